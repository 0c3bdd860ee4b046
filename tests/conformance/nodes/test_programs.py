"""The nodes of tikv's raft and hashicorp/raft. Their tests are skipped until `kubeproof adapters` has built them."""

import shlex
import sys
from pathlib import Path
from typing import Any

import pytest
from msgspec import json

from kubeproof.conformance.commands.verify import shipped as verify
from kubeproof.conformance.explore.plain import make_initial_state
from kubeproof.conformance.nodes import properties
from kubeproof.conformance.nodes.catalogue import create_node
from kubeproof.conformance.nodes.child import Child
from kubeproof.conformance.nodes.node import Event, Panic, Role, Sent
from kubeproof.conformance.nodes.programs import HASHICORP, PROGRAMS, TIKV, Program
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.run import Header
from kubeproof.conformance.scenarios import recorded, track_record
from kubeproof.conformance.scenarios.compare import compare_observable
from kubeproof.conformance.scenarios.explore import How, explore
from kubeproof.conformance.scenarios.replay import replay
from kubeproof.conformance.scenarios.scenario import FULL, list_shipped

DOCS = Path(__file__).parents[3] / "docs"
STALE_ENTRIES = DOCS.parent / "findings" / "hashicorp-raft-stale-entries.ndjson"
PRIORITIES = "tikv-raft-pre-vote-rejected-in-term-zero"
SHORT_SCENARIO = "tikv-raft-removed-leader"


def needs(program: Program) -> pytest.MarkDecorator:
    return pytest.mark.skipif(not program.is_built(), reason=str(program.explain_not_built()))


BOTH = [pytest.param(each.name, marks=needs(each)) for each in (HASHICORP, TIKV)]
SCENARIOS = [
    pytest.param(path.stem, marks=[needs(program), pytest.mark.long if path.stem == SHORT_SCENARIO else pytest.mark.slow])
    for program in (HASHICORP, TIKV)
    for path in list_shipped(FULL)
    if path.stem.startswith(program.name)
]


@pytest.fixture(autouse=True)
def _evidence_goes_elsewhere(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


def child(name: str, **options: bool) -> Child:
    node = create_node(name, 3, options)
    assert isinstance(node, Child)
    return node


@pytest.mark.long
def test_what_is_not_built_is_named_and_not_counted(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    plan = verify.make_plan()
    assert plan.skipped == [
        "skipped, and not counted: hashicorp-raft-restart, tikv-raft-restart "
        "(`kubeproof adapters hashicorp-raft tikv-raft` builds the nodes)"
    ]
    assert "nodes of other libraries" not in [name for name, _ in verify.run_groups(plan, Limits)]
    assert "`kubeproof adapters tikv-raft`" in str(track_record.find_skip_reason(track_record.load_bugs()[PRIORITIES]))
    with pytest.raises(InvalidInput, match="tikv-raft is not built"):
        track_record.check_bug(PRIORITIES, Limits())


@pytest.mark.parametrize("program", PROGRAMS.values(), ids=PROGRAMS)
def test_all_sources_are_there(program: Program) -> None:
    assert [pattern for pattern in program.toolchain.files if not any(program.sources.glob(pattern))] == []


@pytest.mark.long
@pytest.mark.parametrize("name", BOTH)
def test_the_manual_names_their_events_and_options(name: str) -> None:
    page = (DOCS / "exploring-nodes.md").read_text() + (DOCS / "generated/settings.md").read_text()
    with child(name) as node:
        assert [each for each in (*node.greeting.events, *node.greeting.options) if f"`{each}`" not in page] == []


@pytest.mark.long
@pytest.mark.parametrize("name", BOTH)
def test_they_can_begin_with_a_leader(name: str) -> None:
    with child(name, elected=True) as node:
        seen = [node.observe(number, node.initial(number)) for number in (1, 2, 3)]
    assert [each.role for each in seen] == [Role.LEADER, Role.FOLLOWER, Role.FOLLOWER]
    assert {(each.leader, each.log, each.commit_index) for each in seen} == {(1, seen[0].log, seen[0].log[-1].index)}


@pytest.mark.long
@needs(HASHICORP)
def test_a_panic_in_a_goroutine_is_a_response() -> None:
    """The entry leaves a gap, which the library finds when it applies the log."""
    body = {"type": "AppendEntries", "term": 1, "index": 1, "log_term": 1, "entries": [{"index": 5, "term": 1}], "commit": 5}
    with child(HASHICORP.name) as node:
        first = node.initial(1)
        with pytest.raises(Panic, match=r"^log not found$"):
            node.receive(1, first, 2, Sent(1, "AppendEntries", json.encode(body).decode(), 1))
        assert node.step(1, first, Event("campaign")) is not None


@pytest.mark.long
def test_a_budget_for_an_event_that_the_node_lacks_is_rejected() -> None:
    node = shlex.join([sys.executable, str(DOCS / "examples" / "my_raft.py")])
    with pytest.raises(InvalidInput, match=r"transfers: expected none: .* has no such event"):
        explore("raft-elections", ["transfers=1"], Limits(), How(node=node))


@pytest.mark.long
@needs(HASHICORP)
def test_transfers_of_hashicorp_are_searched() -> None:
    """A budget that is never used would make the result unknown."""
    settings = ["members=2", "terms=3", "elected=true", "candidates=1", "transfers=1", "proposals=1"]
    assert explore("raft-elections", settings, Limits(), How(node=HASHICORP.name)).verdict is Verdict.HOLDS


@pytest.mark.parametrize("name", SCENARIOS)
def test_scenarios_end_as_expected(name: str) -> None:
    assert explore(name, (), Limits()).details["as_expected"]


@pytest.mark.long
@pytest.mark.parametrize("name", BOTH)
def test_a_planted_bug_is_found(name: str) -> None:
    result = explore(f"{name}-restart", ["node.vote_not_stored=true"], Limits())
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "votes_once")


@pytest.mark.long
@needs(TIKV)
def test_a_response_before_the_write_is_found() -> None:
    result = explore("tikv-raft-snapshots", ["node.sent_before_written=true"], Limits())
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "acknowledged_entries_kept")


@pytest.mark.long
@needs(TIKV)
def test_the_documented_bug_is_found_and_its_control_holds() -> None:
    result = track_record.check_bug(PRIORITIES, Limits())
    assert (result.verdict, result.details["steps"]) == (Verdict.HOLDS, 2)


@pytest.mark.long
@needs(TIKV)
def test_a_removed_leader_that_steps_down_does_not_panic() -> None:
    assert explore("tikv-raft-removed-leader", ["step_down_on_removal=true"], Limits()).verdict is Verdict.HOLDS


@pytest.mark.slow
@needs(TIKV)
def test_tikv_differs_from_etcd_in_two_ways() -> None:
    differences: Any = compare_observable("raft-elections", [], TIKV.name, Limits()).details["differences"]
    assert [(each["fields"], each["count"]) for each in differences] == [(["commit_index"], 36), (["sends"], 6)]


@pytest.mark.slow
@needs(HASHICORP)
def test_a_stale_entry_is_committed_in_the_last_step_of_the_finding() -> None:
    assert replay(str(STALE_ENTRIES), Limits()).verdict is Verdict.HOLDS
    scenario, numbers = recorded.read_header(json.decode(STALE_ENTRIES.read_bytes().splitlines()[0], type=Header))
    model = scenario.model()
    cluster: Any = model.system
    states = [make_initial_state(model), *[state for _, state in recorded.take(model, numbers, Limits())]]
    agree = [properties.state_machine_safety(*map(cluster.observe, state.locals[2:])) for state in states]
    assert agree == [True] * 33 + [False]
