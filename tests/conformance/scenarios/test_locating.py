"""An unexpected violation in `verify --shipped` leads to the file of impl/ that has the mistake."""

import gc
import sys
from collections.abc import Callable, Iterator
from dataclasses import replace
from types import CodeType, FunctionType, SimpleNamespace

import pytest
from msgspec import structs

from benchmarks.mutants.mutations import ROOT, Mutation, apply
from kubeproof.conformance.commands.verify.checks import explore_with_refinements, list_explorations, list_faultless_runs
from kubeproof.conformance.explore.compiled.compiling import postpone_machine_code
from kubeproof.conformance.explore.system import Model, Property
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.evidence import FailedGuard
from kubeproof.conformance.run.results.details.exploration import CodePlace, ExplorationDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios import executed, explore, locating
from kubeproof.conformance.scenarios.refine import Rejection
from kubeproof.conformance.scenarios.scenario import Scenario, load
from kubeproof.conformance.scenarios.suspects import FILES_MAX
from kubeproof.models.guards import get_guard_sentence

Plant = Callable[[Mutation], None]


@pytest.fixture
def plant() -> Iterator[Plant]:
    """Replaces a text of impl/ in memory, until the end of the test."""
    replaced: list[tuple[FunctionType, CodeType]] = []
    yield lambda mutation: replaced.extend(apply(mutation))
    for function, code in replaced:
        function.__code__ = code


def verify(check: str) -> Result:
    with postpone_machine_code():
        return (list_explorations() | list_faultless_runs())[f"explore/{check}"](Limits())


def get_code(result: Result) -> list[CodePlace]:
    return result.get_details(ExplorationDetails).code or []


def test_a_rejected_step_comes_before_the_count_and_names_its_object_guard_and_line(plant: Plant) -> None:
    file = "impl/controllers/taint_eviction.py"
    plant(Mutation.of(file, "return None", "return Next(timer)", near=65))
    result = verify("scripted/scripted-lost-nodes")
    assert "states at this size" not in result.message
    assert "p = Pod web" in result.message
    guard = FailedGuard("taint_eviction", "evict", "toleration_has_ended")
    assert guard.guard in result.message
    assert f'The guard requires: "{get_guard_sentence(guard.spec, guard.action, guard.guard)}"' in result.message
    assert result.get_details(ExplorationDetails).guard == guard
    sender, suspect, *_ = get_code(result)
    assert sender.role == "sent"
    assert "delete_by_name(" in (ROOT / sender.file).read_text().splitlines()[sender.line - 1]
    assert f"sent at {sender.file}:{sender.line}" in result.message
    assert suspect.file == file


@pytest.mark.parametrize(
    ("check", "file", "old", "new"),
    [
        (
            "raft/raft-read-alone",
            "impl/raft/raft.py",
            "self.term, self.vote = hard_state.term, hard_state.vote",
            "self.term = hard_state.term",
        ),
        (
            "store/store-refusals",
            "impl/store/mvcc.py",
            "store.revision = max(store.revision, scheduled)",
            "store.revision = min(store.revision, scheduled)",
        ),
        (
            "monitored/monitored-etcd-server",
            "impl/etcd/asking.py",
            "return all(isinstance(each, RangeRequest) and each.serializable for each in (*request.success, *request.failure))",
            "return any(isinstance(each, RangeRequest) and each.serializable for each in (*request.success, *request.failure))",
        ),
        (
            "election/election-failover",
            "impl/election/attempt.py",
            "changed = version != state.observed_version",
            "changed = (version == state.observed_version)",
        ),
        (
            "cluster/cluster-taint",
            "impl/controllers/taint_eviction.py",
            "return min(times, default=None)",
            "return min(times, default=0)",
        ),
        ("worlds/worlds-two-claims", "impl/controllers/volumes.py", "and _mode(wanted) == _mode(offered)", "and True"),
        ("faultless/scripted-endpoints", "impl/controllers/endpoint_slice.py", "(serving and not terminating)", "serving"),
    ],
)
def test_the_changed_file_is_among_a_few(check: str, file: str, old: str, new: str, plant: Plant) -> None:
    plant(Mutation.of(file, old, new))
    tracer = sys.gettrace()
    result = verify(check)
    assert result.verdict is Verdict.VIOLATED
    assert file in [place.file for place in get_code(result)]
    assert f"{file}:" in result.message
    assert len(get_code(result)) <= FILES_MAX + 2
    assert sys.gettrace() is tracer


def test_a_memoized_sync_of_a_failover_is_traced() -> None:
    scenario = structs.replace(load("failover-binding"), bugs=["bound_pods_bound_again"], refines=["kubelets"], distinct=[])
    result = explore_with_refinements("failover-binding", scenario, Limits(), locates=True)
    assert "impl/apiserver/actions/binding.py" in [place.file for place in get_code(result)]
    assert "updates pod web-1 (spec.nodeName: node-2 -> node-1)" in result.message
    assert "p = web-1, k = node-1" in result.message


def test_nothing_is_traced_if_the_outcome_is_the_expected_one(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(locating, "record_path", lambda *_: pytest.fail("it has traced a path"))
    assert verify("cluster/cluster-taint").message == "holds as expected"
    assert verify("election/election-release-first").message == "violated as expected"


def explore_early_release() -> Result:
    """Explore a scenario with a rejected step as if it had to hold, and with another count than the pinned one."""
    scenario = structs.replace(load("election-release-first"), expected=Verdict.HOLDS, property=None)
    scenario.distinct = [structs.replace(pinned, states=1) for pinned in scenario.distinct]
    with postpone_machine_code():
        return explore_with_refinements("early-release", scenario, Limits(), locates=True)


def test_an_error_while_tracing_leaves_the_violation_and_no_tracer(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(executed, "_retake", lambda *_: {}["lease"])
    tracer = sys.gettrace()
    result = explore_early_release()
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "refinement")
    assert "the specification election forbids" in result.message
    assert "tracing raised KeyError('lease')" in result.message
    assert sys.gettrace() is tracer


def test_the_search_for_a_path_goes_no_deeper_than_the_first_and_the_step_is_still_named(monkeypatch: pytest.MonkeyPatch) -> None:
    paths: list[int] = []

    def record_path(model: Model, path: executed.Steps, rebuild: Callable[[], Model]) -> executed.Executed:
        paths.append(len(path))
        return executed.record_path(model, path, rebuild)

    monkeypatch.setattr(locating, "record_path", record_path)
    whole = explore_early_release()
    monkeypatch.setattr(explore, "Rejection", lambda *known: Rejection(*known[:-1], depth=0))
    alone = explore_early_release()
    assert paths[0] > 2
    assert paths[1] == 1
    assert alone.get_details(ExplorationDetails).guard == whole.get_details(ExplorationDetails).guard
    assert get_code(alone)
    assert "does not hold for n = a. " in alone.message


def test_an_expected_rejection_hides_no_missing_witness(monkeypatch: pytest.MonkeyPatch) -> None:
    build = Scenario.model
    impossible = Property("impossible", "No state is like this.", lambda _: False)
    monkeypatch.setattr(Scenario, "model", lambda scenario: replace(build(scenario), sometimes=(impossible,)))
    result = verify("election/election-release-first")
    assert result.verdict is Verdict.VIOLATED
    assert "no explored state reaches impossible" in result.message


def test_objects_are_named_in_place_of_their_uids() -> None:
    located = locating.Located("", ExplorationDetails(), {"u-1": "Pod web", "u-12": "Pod db"})
    assert located.extend("listed(u-1, u-12) is true, unlike u-123.") == "listed(Pod web, Pod db) is true, unlike u-123."


def test_a_generator_that_earlier_work_has_left_is_no_part_of_a_step():
    namespace = {}
    source = "def wait():\n    try:\n        yield\n    finally:\n        pass\n"
    exec(compile(source, f"{executed.ROOT}/left.py", "exec"), namespace)
    held = [namespace["wait"]()]
    next(held[0])

    class System:
        def retake(self, _path, end_step):
            cycle = [held.pop()]
            cycle.append(cycle)
            del cycle
            if gc.isenabled():  # Any allocation could then start a collection.
                gc.collect()
            end_step(False)

    assert executed.record_path(SimpleNamespace(system=System()), [], None).steps == [[]]
