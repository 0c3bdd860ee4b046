"""The membership changes that the Raft model may propose to a leader: add, remove, promote, demote or replace a member.

Offering every possible change would make the state space too large. So there is one representative of each kind that can fail
differently, such as "remove the last voter", and a scenario selects among them by the options of `Setup`.
"""

from kubeproof.conformance.systems.raft.model.setup import Setup
from kubeproof.impl.raft import ConfState
from kubeproof.impl.raft.confchange import (
    ConfChange,
    ConfChangeSingle,
    ConfChangeTransition,
    ConfChangeType,
    ConfChangeV2,
)

ADD = ConfChangeType.ConfChangeAddNode
REMOVE = ConfChangeType.ConfChangeRemoveNode
ADD_LEARNER = ConfChangeType.ConfChangeAddLearnerNode

LEAVE = ConfChangeV2()
"""The empty change, which leaves a joint membership."""


def list_changes(setup: Setup, current: ConfState) -> list[ConfChange | ConfChangeV2]:
    """Return the changes that may be proposed to a leader with this membership, except those without effect."""
    if current.voters_outgoing:
        return [LEAVE] if setup.explicit else []
    return [
        *[_wrap_single_change(setup, change) for change in _list_single_changes(setup) if _has_effect(current, change)],
        *_list_replacements(setup, current),
    ]


def find_change_targets(setup: Setup) -> set[int]:
    """Return the members that some change may add, remove, promote or demote."""
    replacements = [single for change in _list_replacements(setup, setup.conf_state) for single in change.changes]
    return {change.node_id for change in (*_list_single_changes(setup), *replacements)}


def _list_single_changes(setup: Setup) -> list[ConfChangeSingle]:
    voters = setup.conf_state.voters
    learners = setup.conf_state.learners
    choices = (
        (setup.add, ADD, setup.spare_ids[:1]),
        (setup.add_learner, ADD_LEARNER, setup.spare_ids[:1]),
        (setup.promote, ADD, (learners or setup.spare_ids)[:1]),
        (setup.demote, ADD_LEARNER, voters[-1:]),
        (setup.remove, REMOVE, voters[-1:]),
        (setup.remove_two, REMOVE, voters[-2:]),
        (setup.remove_leader, REMOVE, voters[:1]),
    )
    return [ConfChangeSingle(kind, target) for is_enabled, kind, ids in choices if is_enabled for target in ids]


def _has_effect(current: ConfState, change: ConfChangeSingle) -> bool:
    if change.type is ADD:
        return change.node_id not in current.voters
    if change.type is ADD_LEARNER:
        return change.node_id not in current.learners
    return change.node_id in current.voters and len(current.voters) > 1


def _wrap_single_change(setup: Setup, change: ConfChangeSingle) -> ConfChange | ConfChangeV2:
    return ConfChangeV2(changes=(change,)) if setup.as_v2 else ConfChange(change.type, change.node_id)


def _list_replacements(setup: Setup, current: ConfState) -> list[ConfChangeV2]:
    """Return the joint change that replaces the last voter by the first learner or spare, if it is enabled and possible."""
    old = setup.conf_state.voters[-1]
    new = (*setup.conf_state.learners, *setup.spare_ids)[:1]
    if not (setup.replace and new) or old not in current.voters or new[0] in current.voters:
        return []
    implicit = ConfChangeTransition.ConfChangeTransitionJointImplicit
    explicit = ConfChangeTransition.ConfChangeTransitionJointExplicit
    changes = ConfChangeSingle(REMOVE, old), ConfChangeSingle(ADD, new[0])
    return [ConfChangeV2(explicit if setup.explicit else implicit, changes)]
