"""Stores for the tests of other people's clients, and python3-redis as such a client."""
import contextlib

import pytest

from harness.clients import first_answer, is_refusal
from harness.cluster import Cluster
from harness.needs import needs_python
from harness.sandbox import Sandbox
from harness.server import start_server
from harness.stalls import undisturbed
from harness.waiting import TIMEOUT_S

redis = needs_python("redis")


def redis_at(port, **options):
    """It repeats no request, which python3-redis does by default from version 6 on."""
    once = needs_python("redis.retry").Retry(needs_python("redis.backoff").NoBackoff(), 0)
    return redis.Redis("127.0.0.1", port, **{"socket_timeout": TIMEOUT_S, "retry": once, **options})


def redis_of(server, **options):
    return redis_at(server.ports["resp"], **options)


def code_of(error):
    """CLUSTERDOWN or TRYAGAIN, which python3-redis moves from the text into the type from version 6 on."""
    return {"ClusterDownError": "CLUSTERDOWN ", "TryAgainError": "TRYAGAIN "}.get(type(error).__name__, "")


def error_of(call, *arguments):
    """The kind and the text of the error that a call of python3-redis raises. Empty if it succeeds."""
    try:
        call(*arguments)
        return ""
    except redis.RedisError as error:
        return f"{type(error).__name__}: {code_of(error)}{error}"


def until_served(call, *arguments):
    """Repeats a call of python3-redis after a refusal or a lost connection, so a write can take effect twice."""
    def ask():
        try:
            return call(*arguments)
        except redis.ResponseError as error:
            if is_refusal(answer := f"{code_of(error)}{error}"):
                return answer
            raise

    return first_answer(ask, despite=redis.ConnectionError)


@contextlib.contextmanager
def may_be_refused():
    """A stall explains a refusal that python3-redis raises in this block, or in this decorated test."""
    try:
        yield
    except redis.ResponseError as error:
        undisturbed(not is_refusal(f"{code_of(error)}{error}"), f"a request was refused: {error}")
        raise


def shared_ports(name, phases):
    """Makes a fixture: the ports of this name at phase 1's server, or at five replicas. A file's tests share them."""
    @pytest.fixture(scope="module", params=phases, ids="phase{}".format)
    def ports(request):
        with Sandbox() as box:
            if request.param == 1:
                nodes = [start_server(box, 1, **{name: 0})]
            else:
                nodes = Cluster(box, request.param, replicas=5, sync="never").values()
            yield [node.ports[name] for node in nodes]

    return ports


def serve(replicas, **flags):
    """Starts the replicas, or the one server of phase 1 or 2. Returns a client of text for each of the nodes."""
    if replicas.phase >= 3:
        servers = replicas.start_all(resp=0, **flags)
        replicas.works()
    else:
        alone = {"node": None, "peers": None, "data": None, "rpc": replicas.rpc[1] if replicas.phase == 2 else None}
        servers = [replicas.start(1, resp=0, threads=replicas.phase, **alone, **flags)] * len(replicas.rpc)
    return [replicas.box.keep(redis_of(server, decode_responses=True)) for server in servers]
