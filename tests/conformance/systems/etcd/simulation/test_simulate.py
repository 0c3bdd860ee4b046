"""Simulated clusters of etcd keep their promises, whatever faults happen; with documented bugs they do not."""

import io
from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.failures import SIMULATION, name_failure
from kubeproof.conformance.systems.etcd.simulation.bugs import FOUND, Found
from kubeproof.conformance.systems.etcd.simulation.plan import FAULTS, Plan, make_plan
from kubeproof.conformance.systems.etcd.simulation.rest import check_convergence
from kubeproof.conformance.systems.etcd.simulation.simulate import remake, run_into
from kubeproof.impl.control_plane.api_server import Unobserved
from kubeproof.impl.control_plane.cluster import API_SERVER, Cluster, Options
from kubeproof.impl.etcd.bugs import KNOWN_BUGS as ETCD_BUGS
from kubeproof.impl.sim.world import World
from kubeproof.impl.store import KNOWN_BUGS as STORE_BUGS
from kubeproof.impl.store.requests import LeaseGrantRequest, PutRequest
from tests.conformance.systems.etcd.simulation.seeds import shown
from tests.sampling import sample

QUICK = "open_range_not_seen", "progress_not_synchronised"


def verdict(plan: Plan) -> tuple[Verdict, str | None]:
    return run_into(plan, Limits(), None)[:2]


@pytest.mark.parametrize("nodes", sample([1, 3, 5], [1]))  # `verify --shipped` simulates three and five.
def test_promises_are_kept(nodes: int) -> None:
    assert verdict(make_plan(nodes, 3, ["all"])) == (Verdict.HOLDS, None)


@pytest.mark.slow
@pytest.mark.parametrize("first", range(1, 10_000, 100))
def test_many_clusters_keep_their_promises(first: int) -> None:
    failed = [seed for seed in range(first, first + 100) if verdict(make_plan(3, seed, ["all"]))[0] is not Verdict.HOLDS]
    assert failed == []


def test_a_run_is_repeated_and_checked(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The same plan gives the same bytes, which `kubeproof check` judges in the same way."""
    monkeypatch.setitem(run_into.__globals__, "FAULTS_S", 24)  # `verify --shipped` pins the bytes of whole simulations.
    plan, written, again = make_plan(3, 1, [], ["keys_only_without_lease"]), io.BytesIO(), io.BytesIO()
    outcome = run_into(plan, Limits(), written)
    repeat = remake(plan.options())
    assert repeat is not None
    repeat(Limits(), again)
    assert again.getvalue() == written.getvalue()
    path = tmp_path / "run.ndjson"
    path.write_bytes(written.getvalue())
    result = check_file(str(path), None, Limits())
    assert (result.verdict, result.property) == (outcome.verdict, outcome.property) == (Verdict.VIOLATED, "linearizable")


@pytest.mark.parametrize(
    ("given", "place"),
    [({"nodes": 0}, "--nodes"), ({"seed": -1}, "--seed"), ({"faults": ["rain"]}, "--faults"), ({"bugs": ["none"]}, "--bug")],
)
def test_wrong_parameters_are_named(given: dict[str, object], place: str) -> None:
    with pytest.raises(InvalidInput, match=f"^{place}: "):
        make_plan(**given)  # type: ignore[arg-type]


@pytest.mark.parametrize("row", [pytest.param(each, marks=() if each.bug in QUICK else pytest.mark.slow) for each in FOUND])
def test_a_bug_is_found(row: Found) -> None:
    """With the bug a property is violated that holds without it."""
    assert row.property in shown(row)


def test_members_that_differ_and_leases_that_stay() -> None:
    """Planted in members that have agreed until then."""
    world = World(1)
    cluster = Cluster(world, Options(nodes=0, without=(API_SERVER,)), Unobserved())
    world.run(10_000)
    assert [*check_convergence(cluster.etcd, [])] == []
    stores = [each.member.server.kv for each in cluster.etcd if each.member]
    for number, store in enumerate(stores, 1):
        store.answer(LeaseGrantRequest(100, 7), 0)
        store.answer(PutRequest(b"a", b"", lease=7), 0)
        found = {name for name, _ in check_convergence(cluster.etcd, [])}
        assert found == {"leases_end"} | ({"members_agree"} if number < len(stores) else set())


def test_every_bug_has_a_seed() -> None:
    assert sorted(each.bug for each in FOUND) == sorted({**ETCD_BUGS, **STORE_BUGS})


def test_the_manual_names_every_fault() -> None:
    page = (Path(__file__).parents[5] / "docs" / "generated" / "simulations.md").read_text().partition("## etcd faults")[2]
    assert [name for name in FAULTS if f"`{name_failure(SIMULATION, name)}`" not in page] == []
