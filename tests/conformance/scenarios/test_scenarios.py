"""Scenarios: what ships comes out as expected, and what cannot be explored is refused with one clear line."""

from pathlib import Path

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.run import RunReader
from kubeproof.conformance.scenarios.explore import explore
from kubeproof.conformance.scenarios.refine import find_refinement_map
from kubeproof.conformance.scenarios.scenario import FULL, QUICK, list_shipped, load
from tests.sampling import sample
from tests.timing import expire_after


@pytest.mark.parametrize(
    "path",
    sample(list_shipped(), quick=[path for path in list_shipped() if path.stem == "cluster-binding"]),
    ids=lambda path: path.stem,
)
def test_what_ships_comes_out_as_expected(path: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    result = explore(path.stem, (), Limits())
    assert result.details["as_expected"], result.message
    assert load(path.stem).get_pinned_count() == result.details.get("distinct")
    is_searched_to_the_end = result.verdict is Verdict.HOLDS or result.property == "refinement"  # That is checked afterwards.
    assert result.details["complete"] is is_searched_to_the_end
    if not is_searched_to_the_end:
        run = RunReader[object](str(result.details["counterexample"]))
        assert run.header.system == load(path.stem).system
        assert len(list(run)) >= int(str(result.details["steps"]))


@pytest.mark.parametrize(
    "path",
    [pytest.param(path, marks=pytest.mark.slow if path.stem == "backup-restore" else ()) for path in list_shipped()],
    ids=lambda path: path.stem,
)
def test_every_pinned_count_is_right(path: Path) -> None:
    usual, smallest = load(path.stem).size, load(path.stem).shrink_to_smallest().size
    for pinned in load(path.stem).distinct:
        if pinned.size in (usual, smallest):
            continue  # explored above, or by `kubeproof verify`
        settings = [f"{key}={value}" for key, value in pinned.size.items()]
        assert explore(path.stem, settings, Limits()).details["distinct"] == pinned.states


def write(folder: Path, text: str) -> str:
    path = folder / "own.yaml"
    path.write_text(text)
    return str(path)


OWN = "system: register\nsize: {servers: 1, clients: 1}\nexpected: holds\n"


def test_a_witness_that_is_never_seen_is_reported(tmp_path: Path) -> None:
    result = explore(write(tmp_path, OWN), (), Limits())
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "sometimes")
    assert "reads_anothers" in result.message


def test_another_count_than_the_pinned_one_is_reported(tmp_path: Path) -> None:
    own = OWN.replace("clients: 1", "clients: 2") + "distinct: [{size: {servers: 1, clients: 2}, states: 67}]\n"
    result = explore(write(tmp_path, own), (), Limits())
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "pinned_count")
    assert "expected 67" in result.message
    assert "got 68" in result.message


def test_a_limit_is_unknown() -> None:
    result = explore("two-phase-commit", ("managers=14",), expire_after(checks=3))
    assert (result.verdict, result.details["complete"]) == (Verdict.UNKNOWN, False)


@pytest.mark.parametrize(
    "setting", ["", "servers", "servers=", "servers=-1", "servers=x", "servers=0", "masters=1", "servers=1e3"]
)
def test_unknown_settings_are_rejected(setting: str) -> None:
    with pytest.raises(InvalidInput):
        load("register", (setting,))


@pytest.mark.parametrize("name", ["nosuch", "/nonexistent.yaml", "", "/", "\x00.yaml"])
def test_missing_scenarios_are_rejected(name: str) -> None:
    with pytest.raises(InvalidInput):
        load(name)


def test_what_it_refines_must_be_able_to_judge_it(tmp_path: Path) -> None:
    with pytest.raises(InvalidInput, match="the specification raft does not cover other systems than raft"):
        explore(write(tmp_path, OWN + "refines: [raft]\n"), [], Limits())


SCRIPTED = "scripted", "worlds"
NOT_REFINING = {
    "coordinated-election": "a clock can be behind, which the specification excludes",
    "register": "it has no specification",
    "two-phase-commit": "likewise",
    "follower": "its leader is no implementation, but sends whatever the specification allows",
    "slow-follower": "likewise",
    "raft-unwritten-snapshot": "no specification has both compacted logs and asynchronous writes",
    "election-timing-safe-release": "a release before the context has ended is no step of `election`, though harmless there",
    "election-timing-operators": "its time is symbolic; the same steps are judged at durations of up to 64 ticks",
    "election-pauses": "the lease is shorter than the axiom `timing` asks for",
    "failover": "users enlarge it, which refinement would slow down; failover-scaling has its steps",
    "failover-informers": "its components are those of cluster-..., whose steps are checked",
    "failover-pause": "likewise",
    "raft-snapshot-full": "no specification has both compacted logs and changes of membership",
    "etcd-reads-full": "etcd-reads has the same kinds of step",
    "etcd-snapshot-crash": "`mvcc` has no snapshots, which are the hypothesis faithful_snapshots",
    "etcd-two-snapshots-full": "likewise",
    **dict.fromkeys(
        [f"monitored-{name}" for name in ("candidates", "electors", "etcd-cluster", "etcd-server", "etcd-store")]
        + ["monitored-etcd-extremes", "monitored-etcd-parallel-syncs", "monitored-etcd-transactions"],
        "a whole execution is one transition, whose steps are checked by rules",
    ),
}
"""What holds, and is held against no specification, with the reason."""


def test_whatever_holds_refines_a_specification_that_speaks_of_it() -> None:
    holding = {path.stem: load(path.stem) for group in (QUICK, FULL) for path in list_shipped(group)}
    holding = {name: scenario for name, scenario in holding.items() if scenario.expected is Verdict.HOLDS}
    # Most scripts are about controllers without a specification. Their rules are checked instead.
    # Specifications do not judge third-party nodes.
    unrefined = {name for name, each in holding.items() if not (each.refines or each.system in SCRIPTED or each.node)}
    assert unrefined == set(NOT_REFINING)
    # `kubeproof verify --shipped` explores the quick ones, and needs their mappings for that.
    for name in sorted(holding.keys() & {path.stem for path in list_shipped(FULL)}):
        for spec in holding[name].refines if holding[name].system != "sweep" else ():
            find_refinement_map(spec, holding[name].model())
