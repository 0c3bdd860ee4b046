"""`kubeproof serve` keeps Secrets and tokens from other users, and accepts only its own tokens."""

from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.serve.journal import FILE
from tests.conformance.serve.server import Server, served
from tests.timing import wait_until

MAPS = "/api/v1/namespaces/default/configmaps"
ACCOUNTS = "/api/v1/namespaces/default/serviceaccounts"


@pytest.mark.parametrize("exist", [False, True])
def test_files_are_for_their_owner_only(tmp_path: Path, exist: bool) -> None:
    files = [tmp_path / name for name in ("kubeconfig", "run", FILE)]
    for file in files if exist else ():
        file.touch()
        file.chmod(0o666)
    with served(tmp_path, "--api-only", "--out", str(tmp_path / "run"), "--data", str(tmp_path)):
        assert {file: file.stat().st_mode & 0o777 for file in tmp_path.iterdir()} == dict.fromkeys(files, 0o600)


def new_token(server: Server) -> str:
    with server.client() as client:
        wait_until(lambda: server.send(client, "POST", ACCOUNTS, {"metadata": {"name": "robot"}})[0] in (201, 409))
        return str(server.send(client, "POST", f"{ACCOUNTS}/robot/token", {"spec": {}})[1]["status"]["token"])


@pytest.mark.parametrize("mode", [("--api-only",), ("--masters", "1", "--nodes", "1")])
def test_the_token_of_another_server_is_rejected_and_not_recorded(tmp_path: Path, mode: tuple[str, ...]) -> None:
    run = tmp_path / "run"
    with served(tmp_path, *mode) as server:
        earlier = new_token(server)
    with served(tmp_path, *mode, "--authorization", "RBAC", "--out", str(run)) as server, server.client() as client:
        admin = server.headers

        def code(token: str) -> int:
            server.headers = {"Authorization": f"Bearer {token}", "Cookie": "session=private"}
            found, _ = server.send(client, "GET", MAPS, {"password": "private"} if token == earlier else None)
            server.headers = admin
            return found

        assert code(earlier) == 401, "the server has no key yet"
        assert (code(new_token(server)), code(earlier)) == (403, 401), "the first is authenticated, and has no role"
    assert earlier.rpartition(".")[2] not in run.read_text()
    assert "private" not in run.read_text()
    if "--api-only" in mode:
        assert check_file(str(run), None, Limits()).verdict == "holds"
