"""The TLS options of `kubeproof serve --etcd`, which are named as in etcd (client/pkg/transport/listener.go).

`read_tls` loads and validates the files of `--cert-file`, `--key-file` and `--trusted-ca-file`. The store has no other
authentication, so `require_protected` refuses an address beyond loopback unless clients need a certificate.
"""

import ssl
from ipaddress import ip_address
from typing import NamedTuple

from kubeproof.conformance.run.disk.files import read_small
from kubeproof.conformance.run.results.result import InvalidInput

PEM_MAX = 1 << 20


class Tls(NamedTuple):
    """Certificates and a key in PEM. With `trusted`, each client needs a certificate that one of these has signed."""

    certificate: bytes
    key: bytes
    trusted: bytes | None


def read_tls(cert_file: str | None, key_file: str | None, trusted_ca_file: str | None, *, client_cert_auth: bool) -> Tls | None:
    """Read the files; None if there are none. Raises InvalidInput, since gRPC does not say what is wrong with them."""
    if client_cert_auth and trusted_ca_file is None:
        raise InvalidInput("--client-cert-auth", None, "needs --trusted-ca-file")
    if cert_file is None and key_file is None and trusted_ca_file is None:
        return None
    if cert_file is None or key_file is None:
        raise InvalidInput("--cert-file" if cert_file is None else "--key-file", None, "TLS needs --cert-file and --key-file")
    trusted = None if trusted_ca_file is None else _read("--trusted-ca-file", trusted_ca_file)
    tls = Tls(_read("--cert-file", cert_file), _read("--key-file", key_file), trusted)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    try:
        context.load_cert_chain(cert_file, key_file, password="")
    except OSError:
        problem = f"expected a certificate in {cert_file} and its unencrypted key in {key_file}, both in PEM"
        raise InvalidInput("--cert-file", None, problem) from None
    if trusted_ca_file is not None:
        try:
            context.load_verify_locations(trusted_ca_file)
        except OSError:
            raise InvalidInput("--trusted-ca-file", None, f"expected certificates in PEM in {trusted_ca_file}") from None
    return tls


def require_protected(address: str, tls: Tls | None) -> None:
    """Raise InvalidInput if other machines could use a store at this address without a certificate."""
    if not ip_address(address).is_loopback and not (tls and tls.trusted):
        problem = f"every client that reaches {address} could read and write the whole store"
        remedy = "require client certificates with --cert-file, --key-file and --trusted-ca-file, or pass --allow-unauthenticated"
        raise InvalidInput("--address", None, f"{problem}: {remedy}")


def _read(option: str, path: str) -> bytes:
    try:
        return read_small(path, PEM_MAX)
    except OSError as error:
        raise InvalidInput(option, None, f"cannot read {path}: {error.strerror}") from None
