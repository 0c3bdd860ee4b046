"""`kubeproof serve --etcd` with TLS. No test listens on another address than loopback."""

import subprocess
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.record.etcd.endpoint import Security, connect
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.credentials import Certificate, generate_certificate
from kubeproof.impl.store.requests import PutRequest, PutResponse
from tests.conformance.serve.server import PROGRAM
from tests.conformance.serve.test_etcd import Client

grpc = pytest.importorskip("grpc")
TLS = "--cert-file server.crt --key-file server.key"


def client_certificate() -> Certificate:
    """It is its own authority."""
    key, name, now = ec.generate_private_key(ec.SECP256R1()), x509.Name.from_rfc4514_string("CN=client"), datetime.now(UTC)
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, now - timedelta(hours=1), now + timedelta(hours=1))
    pem = serialization.Encoding.PEM
    private = key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    return Certificate(builder.sign(key, hashes.SHA256()).public_bytes(pem), private)


@pytest.fixture(autouse=True)
def files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    made = {
        "server": generate_certificate("127.0.0.1", datetime.now(UTC)),
        "client": client_certificate(),
        "other": client_certificate(),
    }
    for name, each in made.items():
        Path(f"{name}.crt").write_bytes(each.certificate)
        Path(f"{name}.key").write_bytes(each.key)


def writes(channel: Any) -> bool:
    with channel:
        try:
            return bool(Client(channel).send("KV/Put", PutRequest(b"a", b"1"), PutResponse).header.revision)
        except grpc.RpcError:
            return False


@pytest.mark.parametrize(
    ("options", "accepted"),
    [
        ("", [None, "client", "other"]),
        ("--trusted-ca-file client.crt", ["client"]),
        ("--trusted-ca-file client.crt --client-cert-auth --masters 1", ["client"]),
    ],
)
def test_which_clients_are_served(options: str, accepted: list[str | None]) -> None:
    def credentials(name: str | None) -> Any:
        own = [Path(f"{name}.{part}").read_bytes() for part in ("key", "crt")] if name else []
        return grpc.ssl_channel_credentials(Path("server.crt").read_bytes(), *own)

    with subprocess.Popen([PROGRAM, *f"serve --etcd {TLS} {options}".split()], stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout
            scheme, _, address = process.stdout.readline().split()[0].partition("://")
            assert scheme == "https"
            assert [
                each for each in (None, "client", "other") if writes(grpc.secure_channel(address, credentials(each)))
            ] == accepted
            assert not writes(grpc.insecure_channel(address))
            with connect(address, Security("server.crt", "client.crt", "client.key"), 30) as recorder:
                assert "resp" in recorder.ask("Range", {"key": "a"})
        finally:
            process.terminate()


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("--address 0.0.0.0", "--allow-unauthenticated"),
        ("--address ::", "--allow-unauthenticated"),
        ("--address 192.0.2.1 --masters 3", "--allow-unauthenticated"),
        (f"--address 192.0.2.1 {TLS}", "--allow-unauthenticated"),
        (f"--address 192.0.2.1 {TLS} --trusted-ca-file client.crt", "would listen"),
        ("--address 192.0.2.1 --allow-unauthenticated", "would listen"),
        ("--address 127.0.0.2", "would listen"),
        ("--address ::1", "would listen"),
        (f"{TLS} --client-cert-auth", "needs --trusted-ca-file"),
        ("--trusted-ca-file client.crt", "TLS needs --cert-file and --key-file"),
        ("--cert-file server.crt", "TLS needs --cert-file and --key-file"),
        ("--cert-file server.crt --key-file client.key", "its unencrypted key in client.key"),
        ("--cert-file missing --key-file server.key", "cannot read missing"),
        (f"{TLS} --trusted-ca-file client.key", "expected certificates in PEM in client.key"),
    ],
)
def test_options_are_checked_before_listening(options: str, message: str, monkeypatch: pytest.MonkeyPatch) -> None:
    def listen(*_: object) -> None:
        raise InvalidInput("--port", None, "would listen")

    monkeypatch.setattr("kubeproof.conformance.serve.etcd.server.listen", listen)
    with pytest.raises(InvalidInput, match=message):
        cli.main(["serve", "--etcd", *options.split()], standalone_mode=False)
