"""Each small search of a deep case of Raft reaches the situation after which it is named."""

from collections.abc import Callable
from dataclasses import replace

import pytest

from kubeproof.conformance.commands.verify.checks import load_smallest
from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.explore.system import Local, Property
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.raft import model as raft
from kubeproof.conformance.systems.raft.model.state import Running


def list_terms(member: Running) -> list[int]:
    return [entry.term for entry in member.log[1:]]


def has_pending_read(member: Running) -> bool:
    return bool(member.node.raft.read_only.pending)


SITUATIONS: dict[str, Callable[[Running, Running], bool]] = {
    "diverged-comeback": lambda one, _: one.campaigns and list_terms(one) == [1, 1, 1],
    "diverged-reads": lambda one, other: has_pending_read(one) and has_pending_read(other),
    "diverged-snapshot": lambda one, _: one.id == 1 and one.storage.snapshot.term == 2,
    "inherited-entry": lambda one, other: one.leads and one.term == 2 and one.commit == 1 and list_terms(other) == [1, 1, 2],
    "joint-change": lambda one, _: one.campaigns and one.config.is_joint,
    "joint-quorums": lambda one, _: one.leads and one.config.is_joint and one.commit == 2,
    "joint-reads": lambda one, _: one.config.is_joint and len(one.node.raft.read_only.pending) == 2,
    "late-pre-votes": lambda one, other: one.campaigns and other.campaigns and one.term == other.term == 3,
    "late-transfer": lambda one, other: one.campaigns and one.log[-1].index < other.commit,
    "overwritten-writes": lambda one, _: len({entry.term for write in one.writes for entry in write.entries}) == 2,
    "read-at-new-leader": lambda one, other: bool(one.node.raft.pending_read_index_messages) and one.commit < other.commit,
    "reads-lagging": lambda one, _: has_pending_read(one) and one.applied < one.commit,
    "reads-with-learner": lambda one, _: has_pending_read(one) and 3 in dict(one.node.raft.read_only.acks),
    "reelected-leader": lambda one, _: one.id == 1 and one.leads and one.term > 1,
    "unapplied-changes": lambda one, other: one.campaigns and one.config != other.config,
    "unwritten-snapshot": lambda one, _: one.id == 1 and one.node.raft.log.unstable.snapshot is not None,
}
"""For each scenario, a predicate on two members."""


@pytest.mark.parametrize("name", SITUATIONS)
def test_a_search_reaches_its_situation(name: str) -> None:
    def is_elsewhere(one: Local, other: Local) -> bool:
        return not (isinstance(one, Running) and isinstance(other, Running) and SITUATIONS[name](one, other))

    model = replace(load_smallest(f"raft-{name}").model(), always=(Property("elsewhere", "", is_elsewhere, 2),))
    with pytest.raises(Broken):
        Exploration(model, Limits()).run()


@pytest.mark.parametrize(
    ("opening", "witnessed"), [("", {"elected"}), ("diverged", {"elected", "diverged"}), ("inherited", {"elected", "inherited"})]
)
def test_an_opening_has_a_witness(opening: str, witnessed: set[str]) -> None:
    model = raft.model(3, messages=3, candidates=1, elected=True, opening=opening)
    exploration = Exploration(model, Limits())
    exploration.run()
    assert exploration.witnessed.keys() == {witness.id for witness in model.sometimes} == witnessed


def test_what_an_opening_leaves_behind_is_neither_a_transfer_nor_an_installed_snapshot() -> None:
    model = raft.model(3, transfers=1, compactions=1, elected=True, opening="diverged")
    holds = {witness.id: witness.holds for witness in model.sometimes}
    former, _, leader = model.system.initial()
    assert not holds["transferred"](leader)
    [compact] = [event for event in model.system.events(0, former) if event.name == "compact"]
    compacted = model.system.step(0, former, compact)
    assert compacted is not None
    [restart] = [event for event in raft.model(3, crashes=1).system.events(0, compacted.state) if event.name == "restart"]
    restarted = model.system.step(0, compacted.state, restart)
    assert restarted is not None
    assert not holds["snapshot_installed"](restarted.state)
