"""The real etcd of the tests: KUBEPROOF_ETCD, else the one that is installed.

Under faults, Debian's 3.4 loses and repeats events (etcd#15271, etcd#17529, etcd#18089), and a member may exit. A race decides
whether a run shows that. So the tests that it could fail take the release that tools/etcd pins, in which these bugs are fixed.
"""

import os
import re
from pathlib import Path

import pytest

from kubeproof.conformance.record.etcd.server import find, read_etcd_version
from tests.timing import TIMEOUT_S

BINARY = find(os.environ.get("KUBEPROOF_ETCD"))
IMPATIENT = ("--heartbeat-interval=20", "--election-timeout=200")
"""Elects sooner than by default, which also makes the shortest lease shorter."""
needs_etcd = pytest.mark.skipif(BINARY is None, reason="no etcd is installed")
GO_MOD = Path(__file__).parents[3] / "tools" / "etcd" / "go.mod"


def require_fixed_etcd() -> str:
    """Return the path of an etcd that is at least the pinned release, or skip the test."""
    [pinned] = re.findall(r"go.etcd.io/etcd/server/v3 v(\S+)", GO_MOD.read_text())
    binary = find(os.environ.get("KUBEPROOF_ETCD", "etcd-3.6")) or BINARY
    version = read_etcd_version(binary) if binary else ""
    if binary is None or _parse(version) < _parse(pinned):
        found = f"{binary} is {version}, whose bugs would fail it at random" if binary else "no etcd is installed"
        pytest.skip(f"needs etcd {pinned} or later, but {found}: `.ci/install` builds etcd-3.6, or set KUBEPROOF_ETCD")
    return binary


def _parse(version: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", version)[:3]]


def put_fixed_etcd_first(variables: dict[str, str], folder: Path) -> dict[str, str]:
    """Return an environment in which the command `etcd` is the fixed one, or skip the test. It makes the folder for that."""
    folder.mkdir()
    (folder / "etcd").symlink_to(Path(require_fixed_etcd()).absolute())
    return variables | {"PATH": f"{folder}{os.pathsep}{variables['PATH']}"}


def make_clients_patient(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let no request of a recording fail only because the machine is busy."""
    monkeypatch.setattr("kubeproof.conformance.record.etcd.record.CLIENT_TIMEOUT_S", TIMEOUT_S)
