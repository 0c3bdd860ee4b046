"""The findings of findings on a running server: they show where they are said to, and impl/store does the same."""

from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.record.etcd.scenarios import SCENARIOS, put_without_previous
from kubeproof.conformance.record.etcd.server import read_etcd_version, run_etcd_cluster
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from tests.conformance.record.etcd import BINARY, IMPATIENT, needs_etcd
from tests.timing import wait_until

pytestmark = pytest.mark.xdist_group("processes")


FINDINGS = Path(__file__).parents[3] / "findings"


@pytest.mark.long
@needs_etcd
@pytest.mark.parametrize("name", SCENARIOS)
def test_a_finding_shows_where_it_is_said_to(name: str, tmp_path: Path) -> None:
    assert BINARY is not None
    recorded = tmp_path / "recorded.ndjson"
    with recorded.open("wb") as file:
        shows = SCENARIOS[name].record(name, BINARY, file)
    version = read_etcd_version(BINARY)
    assert shows == any(version.startswith(f"{line}.") for line in SCENARIOS[name].seen_in), version
    if recorded.read_bytes().startswith(b'{"case"'):
        result = check_file(str(recorded), None, Limits())
        assert result.verdict is Verdict.HOLDS, result.message


@pytest.mark.long
@needs_etcd
def test_one_transaction_takes_a_cluster_away() -> None:
    """Who has not yet heard that the entry is committed lives on, alone."""
    assert BINARY is not None
    with run_etcd_cluster(BINARY, 3, IMPATIENT) as cluster, cluster.members[0].connect() as client:
        for step in put_without_previous:
            client.ask(*step)
        wait_until(lambda: sum(member.is_running for member in cluster.members) <= 1)


@pytest.mark.parametrize("name", SCENARIOS)
def test_every_scenario_has_a_page(name: str) -> None:
    assert any(f"--scenario {name}" in page.read_text() for page in FINDINGS.glob("*.md"))
