"""Certificates for TLS, made by the program `openssl`."""
import dataclasses
import pathlib
import ssl

from harness.needs import needs

NEW_KEY = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]


@dataclasses.dataclass
class Certificate:
    cert: pathlib.Path
    key: pathlib.Path
    ca: pathlib.Path

    @property
    def flags(self):
        return {"tls_cert": self.cert, "tls_key": self.key, "tls_ca": self.ca}

    def context(self):
        """For a client that shows this certificate, and trusts its authority."""
        context = ssl.create_default_context(cafile=self.ca)
        context.load_cert_chain(self.cert, self.key)
        return context


def make_certificate(box, name="ours", *, signed_by=None, days=2, names="IP:127.0.0.1"):
    """Writes NAME.pem and NAME.key. Without `signed_by` it is its own authority, and can sign others."""
    needs("openssl")
    cert, key = box / f"{name}.pem", box / f"{name}.key"
    words = ["-addext", f"subjectAltName={names}"] if names else []
    if signed_by:
        words += ["-CA", signed_by.cert, "-CAkey", signed_by.key, "-addext", "basicConstraints=CA:FALSE"]
    else:
        words += ["-addext", "keyUsage=digitalSignature,keyCertSign"]  # Python 3.13 demands it of an authority
    box.run("openssl", "req", "-x509", *NEW_KEY, "-days", days, "-subj", f"/CN={name}", "-keyout", key, "-out", cert,
            *words)
    return Certificate(cert, key, signed_by.cert if signed_by else cert)
