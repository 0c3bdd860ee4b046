"""Creates the self-signed TLS certificate of `kubeproof serve`, and the kubeconfig with which clients find and trust it.

The certificate is its own authority, so the kubeconfig simply embeds it, along with the administrator's token. The file is
readable only by its owner, and starts with a marker, so that a kubeconfig from another source is never overwritten.
"""

from base64 import b64encode
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from ipaddress import ip_address
from pathlib import Path
from typing import NamedTuple

import yaml
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.disk.output_kinds import KUBECONFIG, KUBECONFIG_MARK
from kubeproof.conformance.run.disk.replacing import Output, require_replaceable
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.private_files import make_private

VALID = timedelta(days=365)
SKEW = timedelta(hours=1)
"""Clocks of clients may be behind."""
NAME = "kubeproof"
_DUMPER = getattr(yaml, "CSafeDumper", yaml.SafeDumper)


class Certificate(NamedTuple):
    """A certificate that has signed itself, and its key, both in PEM."""

    certificate: bytes
    key: bytes


def generate_certificate(address: str, now: datetime, hosts: Sequence[str] = ()) -> Certificate:
    """Generate a certificate for a server at an IP address, which may have further DNS names."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, NAME)])
    names = x509.SubjectAlternativeName([*map(x509.DNSName, ("localhost", *hosts)), x509.IPAddress(ip_address(address))])
    usage = dict.fromkeys(("content_commitment", "key_encipherment", "data_encipherment", "key_agreement"), False)
    builder = (
        x509.CertificateBuilder()
        .subject_name(name)
        .issuer_name(name)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - SKEW)
        .not_valid_after(now + VALID)
        .add_extension(names, critical=False)
        # rustls, and so kube-rs, rejects a server whose own certificate is that of a CA (CaUsedAsEndEntity).
        .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        .add_extension(
            x509.KeyUsage(
                digital_signature=True, key_cert_sign=False, crl_sign=False, encipher_only=False, decipher_only=False, **usage
            ),
            critical=True,
        )
        .add_extension(x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH]), critical=False)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
        .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(key.public_key()), critical=False)
    )
    signed = builder.sign(key, hashes.SHA256())
    return Certificate(
        signed.public_bytes(serialization.Encoding.PEM),
        key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()),
    )


def write_certificate(identity: Certificate, folder: Path) -> tuple[Path, Path]:
    """Write a certificate and its key under the names that they have in a Secret. Returns both paths."""
    certificate_file = folder / "tls.crt"
    key_file = folder / "tls.key"
    certificate_file.write_bytes(identity.certificate)
    key_file.write_bytes(identity.key)
    return certificate_file, key_file


def write_kubeconfig(path: Path, urls: Mapping[str, str], authority: bytes, token: str, namespace: str = "") -> None:
    """Write the file that kubectl reads: a context for each server, the first of which is the current one. Raises InvalidInput.

    A kubeconfig that others have written may have the only key to a cluster: it is not replaced.
    """
    data = b64encode(authority).decode()
    context = {"user": "admin"} | ({"namespace": namespace} if namespace else {})
    content = {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [
            {"name": name, "cluster": {"server": url, "certificate-authority-data": data}} for name, url in urls.items()
        ],
        "users": [{"name": "admin", "user": {"token": token}}],
        "contexts": [{"name": name, "context": {"cluster": name, **context}} for name in urls],
        "current-context": next(iter(urls)),
    }
    require_replaceable([Output("--kubeconfig", str(path), KUBECONFIG)])
    try:
        path.touch(mode=0o600)  # it has a secret
        path.open("rb").close()  # otherwise its content is unknown
    except OSError as error:
        raise InvalidInput("--kubeconfig", None, f"cannot write {path}: {error.strerror}") from None
    make_private(path, "--kubeconfig")
    with write_atomically(str(path), "--kubeconfig") as file:
        file.write((KUBECONFIG_MARK + yaml.dump(content, Dumper=_DUMPER, sort_keys=False)).encode())
