"""What a user names for a search is used by it, and a node is searched alike under any name. tests/demands has each option."""

import shlex
import shutil
import sys
from pathlib import Path

import pytest

import kubeproof
from kubeproof.conformance.nodes.programs import PROGRAMS
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import How, explore
from kubeproof.conformance.scenarios.scenario import find_shipped

EXAMPLES = Path(__file__).parents[3] / "docs/examples"
CLUSTER = "system: cluster\nsize: {members: 2, terms: 1, proposals: 1, heartbeats: 1, messages: 2}\n"
MODEL = """
from kubeproof import Event, JointEvent, Model, Property, Step

class Clock:
    def initial(self): return [0]
    def events(self, component, state): return []
    def step(self, component, state, event): return Step(state + 1) if event.name == "tick" else None
    def receive(self, component, state, message): return None

def model(ticks=2, leaps=0, drops=0, limit=2, unread=False):
    joint = JointEvent("time", (Event("tick"),), "ticks"), JointEvent("leap", (Event("leap"),), "leaps")
    early = Property("early", "It is early.", lambda state: state <= limit)
    budgets = {"ticks": ticks, "leaps": leaps, "drops": drops}
    return Model(Clock(), ("clock",), budgets=budgets, joint_events=joint, always=(early,))
"""


def write(folder, name, text):
    (folder / name).write_text(text)
    return str(folder / name)


def make_command(path):
    return shlex.join([sys.executable, str(path)])


@pytest.mark.long
@pytest.mark.parametrize("name", PROGRAMS)
def test_a_copy_of_an_adapter_is_searched_like_the_original(name, tmp_path):
    if not PROGRAMS[name].is_built():
        pytest.skip(PROGRAMS[name].explain_not_built())
    nodes = name, shutil.copy(PROGRAMS[name].locate_binary(), tmp_path / "own")
    raft = "system: raft\nsize: {members: 2, changes: 1, compactions: 1, messages: 2}\noptions: {elected: true, remove: true}\n"
    for text, is_raft in (CLUSTER, False), (raft, True):
        by_name, by_path = (explore(write(tmp_path, "s.yaml", text), [], Limits(), How(node=str(node))) for node in nodes)
        events = by_path.details["events"]
        assert (by_name.verdict, by_name.details["events"]) == (by_path.verdict, events)
        assert bool(events.get("change_membership")) == bool(events.get("compact")) == is_raft


def test_a_budget_for_an_event_that_a_custom_adapter_lacks_is_refused():
    with pytest.raises(InvalidInput, match=r"transfers: expected none: .* has no such event \(transfer_leader\)"):
        kubeproof.explore("raft-elections", node=make_command(EXAMPLES / "my_raft.py"), transfers=1)


def test_a_shipped_budget_for_an_event_that_a_node_never_offers_is_unknown(tmp_path):
    source = (EXAMPLES / "my_raft.py").read_text()
    idle = write(tmp_path, "idle.py", source.replace(', "restart"]', "]"))
    settings = {"members": 2, "terms": 1, "proposals": 0, "jobs": 1}
    assert kubeproof.explore("raft-crash", node=make_command(EXAMPLES / "my_raft.py"), **settings)
    outcome = kubeproof.explore("raft-crash", node=make_command(idle), **settings)
    assert (outcome.verdict, "the budget crashes=1 is not used" in outcome.text) == (Verdict.UNKNOWN, True)


def test_the_first_members_of_a_cluster_of_the_reference_campaign(tmp_path):
    assert kubeproof.explore(write(tmp_path, "s.yaml", CLUSTER), node="reference", candidates=1, jobs=1)


@pytest.mark.parametrize(
    ("settings", "unmet"),
    [({"limit": 3}, []), ({"leaps": 1}, ["leaps"]), ({"drops": 1}, ["drops"]), ({"unread": True}, ["unread"])],
)
def test_a_custom_model_uses_its_budgets_and_settings(settings, unmet, tmp_path):
    outcome = kubeproof.explore(write(tmp_path, "clock.py", MODEL), jobs=1, **settings)
    assert bool(outcome) == (not unmet)
    assert all(name in outcome.message for name in unmet)


@pytest.mark.parametrize("name", ["raft-read-at-new-leader", "store-refusals", "watch-future", "election-orderly-release"])
def test_a_limit_a_check_or_a_guard_need_not_change_a_step(name, tmp_path):
    assert kubeproof.explore(shutil.copy(find_shipped(name), tmp_path), jobs=1)


@pytest.mark.parametrize(
    ("system", "setting"),
    [
        ("election", {"fencing": True}),
        ("election", {"release_only_own": True}),
        ("election", {"ticks": 3}),
        ("watch", {"delivery": True}),
    ],
)
def test_a_limit_a_check_or_a_guard_needs_what_it_is_about(system, setting, tmp_path):
    size = {"election": "{candidates: 1}", "watch": "{members: 1}"}[system]
    outcome = kubeproof.explore(write(tmp_path, "s.yaml", f"system: {system}\nsize: {size}\n"), jobs=1, **setting)
    assert (outcome.verdict, f"the setting {next(iter(setting))} changes nothing" in outcome.message) == (Verdict.UNKNOWN, True)


def test_a_fault_needs_only_one_of_the_seeds():
    runs = [kubeproof.simulate(seed=seed, events=150, faults=["membership"]) for seed in range(1, 7)]
    seed = next(seed for seed in range(1, 6) if runs[seed - 1] and not runs[seed])
    assert kubeproof.simulate(seed=seed, seeds=2, events=150, faults=["membership"], jobs=1)
