"""Certificates from deploy/certificates.sh, and the reload of a server's files."""
import re
import signal
import ssl

from harness.needs import needs
from harness.programs import ROOT
from harness.waiting import eventually

SCRIPT = ROOT / "deploy/certificates.sh"


def certificates(box, *options, folder="tls", hosts="localhost,127.0.0.1"):
    """Makes or renews FOLDER/server.pem and client.pem, with their keys and ca.pem. Returns the server's words."""
    needs("openssl")
    box.run(SCRIPT, *options, folder, f"server={hosts}", "client=client")
    return ["--tls-cert", f"{folder}/server.pem", "--tls-key", f"{folder}/server.key", "--tls-ca", f"{folder}/ca.pem"]


def client_context(box, own=None):
    """Trusts tls/ca.pem. With own="tls/client" it shows that certificate."""
    context = ssl.create_default_context(cafile=box / "tls/ca.pem")
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    if own:
        context.load_cert_chain(box / f"{own}.pem", box / f"{own}.key")
    return context


def reloads(server):
    """Sends SIGHUP, and returns whether the server took its files."""
    def outcomes():
        return re.findall(r"event=(reloaded|reload_failed)", server.log.text)

    before = len(outcomes())
    server.signal(signal.SIGHUP)
    return eventually(lambda: outcomes()[before:], what="it does not reload")[-1] == "reloaded"
