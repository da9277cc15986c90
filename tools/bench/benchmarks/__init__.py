"""The benchmarks of `make bench`. The entry point is tools/bench/run.py.

The groups are in sockets, pipelines, memory, rpc, writes, replicas, durable, failover, watch, gateway, backup,
lifetime, overload, counts and baseline. They share these modules:

    bench       one run: its settings, programs, cores and scratch folder
    processes   starts programs, and ends them however the run ends
    servers     starts one server: ours, Redis or memcached
    clusters    starts replicas: ours, etcd or Redis
    comparison  puts the same load on several servers in turns
    redis_load  puts load on a server by redis-benchmark
    timing      gives syncs a fixed length, and slows clocks
    callgrind   counts what each function of a server costs
    stages      divides that cost among the stages of an operation
    rounds      the figures of each round, and their ratios
    report      prints rows, tables and goals, and keeps the numbers
    tables      says which of them the docs show, and in which words
    pages       writes these tables into the docs; charts draws their charts
    machine     the first lines of the report
"""
