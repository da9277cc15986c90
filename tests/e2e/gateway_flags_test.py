"""The flags of `quintet gateway` that need neither gRPC nor etcd."""
import shutil

import pytest

from harness.certificates import make_certificate
from harness.needs import needs
from harness.programs import flag_words

FAR_HOST = "192.0.2.1"
ACCEPTED = "`make gateway` builds it"


@pytest.fixture
def gateway(box):
    """Runs a copy of `quintet` without an etcd_gateway beside it, which checks the flags and ends.

    It runs in a network of its own, where FAR_HOST is its own address and no name server can be reached.
    """
    needs("unshare", "ip")
    set_up = f'ip link set lo up && ip address add {FAR_HOST}/32 dev lo && exec "$@"'
    network = ["unshare", "--map-root-user", "--net", "sh", "-c", set_up, "sh"]
    if box.run(*network, "true", status=None).status != 0:
        pytest.skip("this machine allows no private network")
    copy = shutil.copy(box.program("quintet"), box / "quintet")
    return lambda status, **flags: box.run(*network, copy, "gateway", *flag_words(**flags), status=status).complaint()


@pytest.mark.parametrize("guard", ["password", "certificate"])
def test_a_gateway_that_guards_keys_sends_them_beyond_loopback_only_with_tls_or_insecure(box, gateway, guard):
    tls = make_certificate(box).flags
    guarded = {"password_file": box.write("password", "open sesame")} if guard == "password" else tls
    near, far, unresolved = "127.0.0.1:2379,localhost:2379", f"{FAR_HOST}:2379", "no..name:2379"
    for member in far, unresolved:
        said = gateway(2, etcd=f"{near},{member}", **guarded)
        assert f"--etcd: {member} may be another machine" in said and "give --etcd-ca, or --insecure" in said
    assert ACCEPTED in gateway(1, etcd=near, **guarded)
    assert ACCEPTED in gateway(1, etcd=far, insecure=True, **guarded)
    assert ACCEPTED in gateway(1, etcd=far, etcd_ca=tls["tls_ca"], **guarded)
    assert ACCEPTED in gateway(1, etcd=far)
