"""The benchmarks of `make bench`. The entry point is tools/bench/run.py.

The groups are in sockets, clients, memory, rpc, replicas, wait, failover, watch, gateway, sentinel, commands and
backup. They share these modules:

    bench       one run: its settings, programs, cores and scratch folder
    processes   starts programs, and ends them however the run ends
    servers     starts one server: ours, Redis or memcached
    clusters    starts five replicas: ours, etcd or ZooKeeper
    comparison  puts the same load on several servers in turns
    rounds      the figures of each round, and their ratios
    report      rows, tables and bars
    pages       writes the figures into the docs
    machine     the first lines of the report
"""
