# Spreads keys over two Quintet clusters: docs/SCALING.md. Run it on each client's machine.
# Each server is the address of one cluster at HAProxy: see haproxy.cfg.
# The shards' names and weights, hash, hash_tag and distribution decide where a key is. Keep them
# the same on all machines. Don't change them while the shards have keys.

redis:
  listen: 127.0.0.1:6390
  redis: true
  # redis_auth: PASSWORD
  # The default, fnv1a_64, can spread keys unevenly if they differ only at their end.
  hash: murmur
  hash_tag: "{}"
  distribution: ketama
  # With true, the keys of a shard that is down go to another shard, which gives wrong answers.
  auto_eject_hosts: false
  # In milliseconds. Longer than twice the replicas' --answer-timeout, so that their own answer comes
  # first. Under overload, a write can take that long: docs/operations/ailing.md#overload.
  timeout: 11000
  servers:
    - 127.0.0.1:6380:1 shard1
    - 127.0.0.1:6381:1 shard2
