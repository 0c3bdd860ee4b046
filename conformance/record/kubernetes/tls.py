"""Builds the TLS context for a connection to an API server, from the certificates and keys of a kubeconfig.

These often exist only in memory, as `client-key-data` or an exec plugin's output, but Python's ssl module loads keys only from
files. They are passed through anonymous files, so that no private key is ever left on disk. Verification is configured to
accept the certificates that kubectl accepts.
"""

import os
import ssl
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from typing import IO

from kubeproof.conformance.record.kubernetes.credentials import Credentials
from kubeproof.conformance.record.kubernetes.entries import Cluster


class _SharedContext(ssl.SSLContext):
    """A context that the threads of all streams can use concurrently."""

    def set_alpn_protocols(self, _protocols: Iterable[str]) -> None:
        """Do nothing. urllib3 calls this for each connection, and OpenSSL would free a list that another thread is reading."""


def create_context(cluster: Cluster, credentials: Credentials) -> ssl.SSLContext:
    """Trust the cluster's authority or else the system's, and show the client certificate if there is one. Raises SSLError."""
    # The default context demands key identifiers, which older EKS lacks (kubernetes-client/python#2394).
    context = _SharedContext(ssl.PROTOCOL_TLS_CLIENT)
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN  # Go also trusts an intermediate authority by itself
    if cluster.insecure_skip_tls_verify:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    if authority := cluster.read_authority():
        with _expose(authority) as path:
            context.load_verify_locations(path)
    else:
        context.load_default_certs()
    if credentials.certificate:
        with _expose(credentials.certificate) as certificate_path, _expose(credentials.key) as key_path:
            context.load_cert_chain(certificate_path, key_path, password="")
    return context


@contextmanager
def _expose(content: bytes) -> Iterator[str]:
    """Yield a path for ssl, which reads keys only from files. The file is in no folder, so not even SIGKILL leaves it behind."""
    with _open_nameless() as file:
        file.write(content)
        file.seek(0)
        yield f"/dev/fd/{file.fileno()}"


def _open_nameless() -> IO[bytes]:
    if hasattr(os, "memfd_create"):  # It needs no writable folder, which a pod may lack.
        with suppress(OSError):
            return open(os.memfd_create("pem"), "w+b")
    return tempfile.TemporaryFile()
