"""`kubeproof serve --masters`: a cluster in real time, with an address for each master."""

from pathlib import Path

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.replay import replay
from tests.conformance.serve.server import Cluster, served
from tests.timing import wait_until

pytest.importorskip("uvicorn")
pytest.importorskip("cryptography")

MAPS = "/api/v1/namespaces/default/configmaps"


def test_each_master_has_an_address(tmp_path: Path) -> None:
    run = tmp_path / "run"
    with served(tmp_path, "--masters", "3", "--nodes", "1", "--out", str(run)) as server:
        masters = [Cluster(server.kubeconfig, f"cp-{number}") for number in (1, 2, 3)]
        with masters[0].client() as first, masters[1].client() as second, masters[2].client() as third:
            first.request("GET", f"{MAPS}?watch=1&fieldSelector=metadata.name=a", headers=server.headers)
            assert masters[1].send(second, "POST", MAPS, {"metadata": {"name": "a"}})[0] == 201
            assert b'"ADDED"' in first.getresponse().readline()
            wait_until(lambda: masters[2].send(third, "GET", "/api/v1/nodes/node-1")[0] == 200)
    assert replay(str(run), Limits()).verdict is Verdict.HOLDS
