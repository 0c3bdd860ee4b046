"""`conform apiserver` and `record kubernetes-answers` on the reference, behind a front that lacks some features."""

import pytest

import kubeproof
from kubeproof.conformance.conform.apiserver import load, races, reads
from kubeproof.conformance.conform.apiserver.writes import WRITES
from kubeproof.conformance.record.kubernetes import cleanup
from kubeproof.conformance.record.kubernetes.record import EVERYDAY, record
from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.conform.apiserver.front import Bug, run_front
from tests.conformance.serve.server import served

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with served(tmp_path_factory.mktemp("server"), "--api-only") as started:
        yield started


@pytest.fixture(autouse=True)
def be_brief(monkeypatch):
    monkeypatch.setattr(cleanup, "CONTROLLER_S", 0)
    monkeypatch.setattr(load, "TICK_S", 0.1)
    monkeypatch.setattr(reads, "SCOPES", reads.SCOPES[:1])
    monkeypatch.setattr(races, "list_writes", lambda _: WRITES[:1])


def conform(server, bug, folder, **options):
    with run_front(server, bug, folder / "front"):
        return kubeproof.conform_apiserver(kubeconfig=folder / "front", contexts="front", duration_s=0, out=folder, **options)


def list_absent(outcome):
    return {row["name"] for row in outcome.features if row["support"] == "absent"}


def test_a_partial_server_holds_for_what_it_serves(server, tmp_path):
    outcome = conform(server, Bug(rejected=r"watch=|/configmaps|fieldManager|^GET /apis/[^/]+ ", status=405), tmp_path)
    leases = "leases.coordination.k8s.io"
    assert outcome.verdict == "holds", outcome.text
    assert list_absent(outcome) == {"configmaps", "discovery", f"{leases}: watch", f"{leases}: apply"}
    assert outcome.properties["cas_no_lost_update"] == "holds"
    assert not any(name.startswith("watch_") for name in outcome.properties)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("bug", "absent"),
    [
        (Bug(rejected="watch=", status=200), "watch"),
        (Bug(rejected="^PATCH", status=405), "merge patch"),
        (Bug(dropped="BOOKMARK", rejected="sendInitialEvents", status=400), "bookmarks"),
    ],
)
def test_each_absence_is_named(server, bug, absent, tmp_path):
    outcome = conform(server, bug, tmp_path)
    assert outcome.verdict == "holds", outcome.text
    assert f"configmaps: {absent}" in list_absent(outcome)


@pytest.mark.slow
def test_a_bug_is_found_without_watches_and_can_be_accepted(server, tmp_path):
    bug = Bug("dryRun=All", rejected="watch=", status=405)
    file = tmp_path / "accepted.toml"
    first = conform(server, bug, tmp_path, accepted=file, update_accepted=True)
    assert first.properties["rejected_write_has_no_effect"] == "violated"
    second = conform(server, bug, tmp_path, accepted=file)
    assert second.verdict == "holds", second.text
    assert "rejected_write_has_no_effect" in second.not_judged


@pytest.mark.parametrize(
    ("bug", "verdict", "absent"),
    [
        (Bug(rejected="/configmaps", status=404), "holds", {"configmaps"}),
        (Bug(rejected="watch=", status=200), "holds", {"configmaps: watch"}),
    ],
)
def test_the_recorder_always_writes_its_file(server, bug, verdict, absent, tmp_path):
    with run_front(server, bug, tmp_path / "front"):
        record(str(tmp_path / "front"), EVERYDAY, str(tmp_path / "answers"), "front")
    outcome = kubeproof.check(tmp_path / "answers")
    assert (outcome.verdict, list_absent(outcome)) == (verdict, absent), outcome.text


def test_the_recorder_writes_its_file_and_names_an_object_that_it_cannot_read(server, tmp_path, monkeypatch):
    """The creation of the Lease has got no response, so it may exist."""
    monkeypatch.setattr(cleanup, "PATIENCE_S", 1)
    with (
        run_front(server, Bug(rejected="/leases", status=0), tmp_path / "front"),
        pytest.raises(InvalidInput, match=r"could not delete \S+/leases/leader$"),
    ):
        record(str(tmp_path / "front"), EVERYDAY, str(tmp_path / "answers"), "front")
    outcome = kubeproof.check(tmp_path / "answers")
    assert (outcome.verdict, list_absent(outcome)) == ("unknown", set()), outcome.text
