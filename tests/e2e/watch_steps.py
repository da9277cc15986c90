"""Servers and clients for the tests of watches."""
import redis
from processes import eventually, start
from replicas_by_hand import BIN, TIMEOUT_S


def serve(cluster, **flags):
    """Starts the phase's replicas, or its one server. Returns a client for each node; those of one server are alike."""
    if cluster.phase > 2:
        cluster.start_all(resp=0, **flags)
        cluster.works()
        return [client_of(replica) for replica in cluster.replicas.values()]
    alone = {"node": None, "peers": None, "data": None, "sync": None, "threads": cluster.phase}
    server = cluster.start(1, resp=0, **alone, **({"rpc": None} if cluster.phase == 1 else {}), **flags)
    return [client_of(server) for _ in cluster.rpc]


def client_of(replica):
    return redis.Redis(port=replica.ports["resp"], host="127.0.0.1", decode_responses=True, socket_timeout=TIMEOUT_S)


def quintet(cluster, subcommand, *words):
    servers = ",".join(list(cluster.rpc.values())[:None if cluster.phase > 2 else 1])
    return start(cluster, [f"{BIN}/quintet", subcommand, "--servers", servers, *map(str, words)], text=True)


def write_despite_failures(client, *command):
    """Only for a command that may be executed twice."""
    def is_done():
        try:
            client.execute_command(*command)
            return True
        except redis.RedisError:
            return False

    eventually(is_done)


def error_of(client, *command):
    try:
        answer = client.execute_command(*command)
    except redis.RedisError as error:
        return f"{type(error).__name__}: {error}"
    raise AssertionError(f"{command} -> {answer}")
