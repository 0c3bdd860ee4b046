"""Raft's explored local steps are steps of models/raft; steps of wrong implementations, and planted ones, are not."""

from collections import Counter
from collections.abc import Callable, Set
from dataclasses import replace
from functools import cache
from typing import Any

import pytest

from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.explore.system import Event, Message, Model, Step, Transition
from kubeproof.conformance.refinement.judge import find_ghost_guards
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import NOT_REFINED, How, explore
from kubeproof.conformance.scenarios.refine import Refinement, refine
from kubeproof.conformance.scenarios.scenario import list_shipped, load
from kubeproof.conformance.systems.raft.model.state import Running
from kubeproof.conformance.systems.raft.refinement.raft import RAFT
from kubeproof.impl.raft.types import Entry, MessageType, StateType
from kubeproof.impl.raft.types import Message as RaftMessage
from kubeproof.models import raft as spec
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import Relation, Symbol, ite
from tests.conformance.refinement.locality import Locality
from tests.conformance.refinement.steps import explored
from tests.conformance.refinement.weight import require_weight
from tests.sampling import sample

LEFT_OUT = {
    "raft-membership": ["changes"],
    "raft-joint-change": ["changes"],
    "raft-unapplied-changes": ["changes"],
    "raft-asynchronous-writes": ["slow_writes"],
    "raft-asynchronous-writes-as-in-etcd": ["slow_writes"],
    "raft-overwritten-writes": ["slow_writes", "slow_answers"],
    "raft-unwritten-snapshot": ["slow_writes"],
}
"""Quick scenarios that raft.py does not speak of, with what they have that it leaves out."""

SIZES = {
    "raft-lossy": ("raft-lossy", ("proposals=0",)),
    "raft-transfer": ("raft-transfer", ("proposals=0",)),
    "transfers with PreVote": ("raft-transfer", ("proposals=0", "pre_vote=true")),
    "late pre-votes": ("raft-pre-vote", ("proposals=0", "messages=4")),
    "no proposals": ("raft-crash", ("proposals=0",)),
    "slow apply threads": ("raft-crash", ("candidates=1", "slow_applies=2")),
    "raft-read-index-context-reused": ("raft-read-index-context-reused", ("drops=0",)),
    "raft-lower-term-pre-vote-ignored": ("raft-lower-term-pre-vote-ignored", ("terms=2",)),
}
"""Scenarios that are smaller here, and some that do not ship."""


def named(group: str) -> list[str]:
    return [path.stem for path in list_shipped(group) if path.stem.startswith("raft-") and load(path.stem).system == "raft"]


def model_of(name: str) -> Model:
    return load(*SIZES.get(name, (name, ()))).model()


REFINING = [*(name for name in named("quick") if name not in LEFT_OUT), *(name for name in SIZES if " " in name)]

STEPS_MIN = {
    "raft-read-alone": 10,
    "raft-reads-lagging": 80,
    "raft-live": 100,
    "raft-joint-quorums": 150,
    "raft-joint-reads": 150,
    "raft-reads-with-learner": 150,
    "raft-diverged-reads": 200,
    "raft-read-at-new-leader": 300,
}
"""The least numbers of local steps in the smallest scenarios."""

BUGS: dict[str, tuple[str, Symbol]] = {
    "raft-truncate-without-conflict": ("receive_known_append", spec.log),
    "raft-vote-erased-on-reset": ("receive_new_append", spec.voted),
    "raft-vote-not-stored": ("restart", spec.voted),
    "raft-hard-state-not-stored": ("restart", spec.current),
    "raft-empty-disk-at-restart": ("restart", spec.current),
    "raft-last-entries-lost-at-restart": ("restart", spec.log),
}
"""The closest action to the step of a bug that fails no guard, and what it changes otherwise. Scenarios name failed guards."""

NOT_LIVE = "nobody waits for an answer: safety allows that none comes"
OF_READS = "reads are left out"

HARMLESS = {
    "raft-stale-leader-unanswered": NOT_LIVE,
    "raft-lower-term-pre-vote-ignored": NOT_LIVE,
    "raft-lost-append-not-repeated": NOT_LIVE,
    "raft-pagination-skips-entries": "applying is left out",
    "raft-read-index-before-own-commit": OF_READS,
    "raft-read-index-context-reused": OF_READS,
    "raft-read-served-before-applied": OF_READS,
    "raft-read-served-locally": OF_READS,
    "raft-lease-outlives-election": OF_READS,
}
"""Bugs that break nothing of which raft.py speaks, with the reason: each of their steps is allowed."""


@cache
def taken(name: str) -> tuple[Model, tuple[Transition, ...]]:
    """The model of a scenario, and the local steps that its exploration takes until something is broken."""
    return explored(model_of(name))


@cache
def judged(name: str) -> Refinement:
    return refine(RAFT, *taken(name))


@pytest.mark.parametrize("name", sample(REFINING, quick=["raft-read-alone"]))
def test_every_local_step_is_one_of_the_specification(name: str) -> None:
    found = judged(name)
    assert found.refused == []
    members = [each for each in taken(name)[1] if isinstance(each[1], Running) and isinstance(each[3].state, Running)]
    assert found.judged >= len(members)  # and the steps that lead to where the search begins
    assert len(members) > STEPS_MIN.get(name, 500)


def test_every_scenario_is_judged_or_has_what_raft_leaves_out() -> None:
    left_out = {name: RAFT.leaves_out(model_of(name)) for name in named("quick")}
    assert {name: what for name, what in left_out.items() if what} == LEFT_OUT


def test_every_action_is_used() -> None:
    used: Counter[str] = sum(
        (judged(name).actions for name in ("raft-snapshot", "transfers with PreVote", "slow apply threads")), Counter()
    )
    assert set(spec.raft.actions) == set(used)


def test_late_grants_of_a_pre_vote_count() -> None:
    """That is why grants for the present term count in `campaign_after_pre_vote`, and what `no_disruption` allows for."""

    def is_late(each: Transition) -> bool:
        _, before, cause, step = each
        answer = cause.body if isinstance(cause, Message) else None
        return (
            isinstance(answer, RaftMessage)
            and isinstance(before, Running)
            and isinstance(step.state, Running)
            and (answer.type, answer.term, answer.reject) == (MessageType.MsgPreVoteResp, before.term, False)
            and step.state.role is StateType.StateCandidate
        )

    assert any(map(is_late, taken("late pre-votes")[1]))


@pytest.mark.parametrize("name", BUGS)
def test_a_bug_is_a_step_that_no_action_allows(name: str) -> None:
    refused = [each.why for each in judged(name).refused]
    assert BUGS[name] in {(why.action, why.guard or why.symbol) for why in refused}


@pytest.mark.parametrize("name", HARMLESS)
def test_a_bug_that_breaks_nothing_here_is_allowed(name: str) -> None:
    assert judged(name).refused == []


def test_every_bug_is_refused_or_listed() -> None:
    judgeable = [name for name in named("bugs") if not RAFT.leaves_out(model_of(name))]
    assert {name for name in judgeable if "raft" not in load(name).bug.refused_by} == set(HARMLESS)


def test_only_the_existence_of_history_is_left_to_invariants() -> None:
    erased = {f"{action.name}.{guard}" for action in spec.raft.actions.values() for guard in find_ghost_guards(action)}
    justified = {"send_append", "send_heartbeat", "send_snapshot", "acknowledge_committed", "receive_old_snapshot"}
    assert erased == {*(f"{action}.justification" for action in justified), "send_snapshot.state"}
    assert {"every_commitment_is_justified", "logs_have_no_gaps"} < set(spec.raft.properties)


# ---- why it is enough to look at one member and what was sent

OWN = {
    *(spec.current, spec.left, spec.voted, spec.log, spec.log_reaches, spec.value, spec.committed, spec.compacted),
    spec.leader,
}
SENT = {symbol for symbol in spec.raft.symbols if isinstance(symbol, Relation) and not symbol.rigid and not symbol.ghost} - OWN
RAFT_IS_LOCAL = Locality(OWN, SENT)


def test_actions_read_and_change_own_tuples_and_what_was_sent() -> None:
    assert list(RAFT_IS_LOCAL.find_breaches(spec.raft)) == []


def reads_of_another(do: Action, n: spec.Node, k: spec.Node, t: spec.Term) -> None:
    do.require(spec.current(n, t) & spec.current(k, t), "guard")


def asks_what_was_not_sent(do: Action, n: spec.Node, t: spec.Term) -> None:
    do.require(spec.current(n, t) & ~spec.begun(t), "guard")


def changes_of_another(do: Action, n: spec.Node, k: spec.Node, t: spec.Term) -> None:
    do.add(spec.leader, n, t)
    do.add(spec.leader, k, t)


def takes_back(do: Action, n: spec.Node, t: spec.Term) -> None:
    do.require(spec.current(n, t), "guard")
    do.remove(spec.begun, t)


def makes_of_another(do: Action, n: spec.Node, k: spec.Node) -> None:
    do.set(spec.committed, lambda m, i: ite(m == n, spec.committed(k, i), spec.committed(m, i)))


@pytest.mark.parametrize(
    ("wrong", "breach"),
    [
        (reads_of_another, "reads_of_another.guard reads current of another"),
        (asks_what_was_not_sent, "asks_what_was_not_sent.guard reads that begun is false"),
        (changes_of_another, "changes_of_another changes leader of others"),
        (takes_back, "takes_back takes begun back"),
        (makes_of_another, "makes_of_another makes committed of what it reads committed of another"),
    ],
)
def test_an_action_that_is_not_local_is_found(wrong: Callable[..., None], breach: str) -> None:
    action = Action.declared_by(wrong)
    assert breach in RAFT_IS_LOCAL.find_breaches(replace(spec.raft, actions={action.name: action}))


# ---- planted bugs: each relation carries weight


@cache
def state_of(role: StateType) -> Running:
    """A member of this role in term 2 that has voted, and has two entries, of which one is committed."""
    found = (state for each in taken("no proposals")[1] for state in (each[3].state,) if isinstance(state, Running))
    return next(
        state
        for state in found
        if (state.role, state.term, len(state.log) > 2, state.commit) == (role, 2, True, 1)
        and state.node.raft.vote
        and state.log[1].term == 1
    )


def with_raft(member: Running, /, **changes: Any) -> Running:
    return member._replace(node=member.node._replace(raft=member.node.raft._replace(**changes)))


def with_commit(member: Running, commit: int) -> Running:
    return with_raft(member, log=member.node.raft.log._replace(committed=commit))


def with_entries(member: Running, *entries: Entry) -> Running:
    return member._replace(storage=member.storage._replace(entries=entries))


def with_votes(member: Running, role: StateType) -> Running:
    tracker = member.node.raft.tracker._replace(votes=tuple((other, True) for other in (1, 2, 3)))
    return with_raft(member, tracker=tracker, state=role)


def with_matches(member: Running) -> Running:
    tracker = member.node.raft.tracker
    progress = tuple((other, known._replace(match=member.log[-1].index)) for other, known in tracker.progress)
    return with_raft(member, tracker=tracker._replace(progress=progress))


def with_value(member: Running) -> Running:
    *others, last = member.storage.entries
    return with_entries(member, *others, last._replace(data=b"another"))


def compacted(member: Running) -> Running:
    _, first, *others = member.storage.entries
    return with_entries(member, Entry(first.term, first.index), *others)


FOLLOWER, CANDIDATE, LEADER, PRE_CANDIDATE = StateType
CHANGES: dict[str, tuple[StateType, Callable[[Running], Running], Set[Symbol]]] = {
    "the term rises": (
        FOLLOWER,
        lambda member: with_raft(member, term=3, vote=0),
        {spec.current, spec.left, spec.begun},
    ),
    "the vote changes": (FOLLOWER, lambda member: with_raft(member, vote=member.node.raft.vote % 3 + 1), {spec.voted}),
    "an entry is lost": (
        FOLLOWER,
        lambda member: with_entries(member, *member.storage.entries[:-1]),
        {spec.log, spec.log_reaches},
    ),
    "an entry has another value": (FOLLOWER, with_value, {spec.value}),
    "the commit index falls": (FOLLOWER, lambda member: with_commit(member, 0), {spec.committed}),
    "the log is compacted": (FOLLOWER, compacted, {spec.compacted}),
    "a leader is a candidate": (LEADER, lambda member: with_raft(member, state=CANDIDATE), {spec.leader}),
    "acknowledgements are made up": (LEADER, with_matches, {spec.acked}),
    "votes are made up": (FOLLOWER, lambda member: with_votes(member, CANDIDATE), {spec.leader, spec.vote_granted}),
    "pre-votes are made up": (FOLLOWER, lambda member: with_votes(member, PRE_CANDIDATE), {spec.pre_vote_granted}),
}
"""Of each bug: where it is planted, what comes of nothing, and what shows that."""

MESSAGES: dict[MessageType, Set[Symbol]] = {
    MessageType.MsgVote: {spec.vote_requested},
    MessageType.MsgVoteResp: {spec.vote_granted},
    MessageType.MsgPreVote: {spec.pre_vote_requested},
    MessageType.MsgPreVoteResp: {spec.pre_vote_granted},
}
"""What is told without a reason, and what shows that."""


@pytest.mark.parametrize(("role", "change", "shows"), CHANGES.values(), ids=list(CHANGES))
def test_a_planted_change_is_shown_by_its_relations_only(
    role: StateType, change: Callable[[Running], Running], shows: Set[Symbol]
) -> None:
    member = state_of(role)
    require_weight(RAFT, taken("no proposals")[0], (member.id - 1, member, Event("reconnect"), Step(change(member))), shows)


@pytest.mark.parametrize(("kind", "shows"), MESSAGES.items(), ids=[kind.name for kind in MESSAGES])
def test_a_planted_message_is_shown_by_its_relation_only(kind: MessageType, shows: Set[Symbol]) -> None:
    member = state_of(FOLLOWER)
    told = RaftMessage(kind, member.id % 3 + 1, member.id, member.term)
    require_weight(
        RAFT,
        taken("no proposals")[0],
        (member.id - 1, member, Event("reconnect"), Step(member, (Message(told.to - 1, told),))),
        shows,
    )


def test_every_relation_that_changes_carries_weight() -> None:
    shown = {symbol for _, _, shows in CHANGES.values() for symbol in shows} | {
        symbol for shows in MESSAGES.values() for symbol in shows
    }
    # whoever sends these must do so by an action, which guards ask for
    sent_by_actions = {spec.append_sent, spec.heartbeat_sent, spec.snapshot_sent, spec.timeout_now_sent}
    state = {symbol for symbol in spec.raft.symbols if not symbol.rigid and not symbol.ghost}
    assert shown == state - sent_by_actions


# ---- the command


def test_a_scenario_is_judged_on_demand() -> None:
    result = explore("raft-elections", ["terms=1"], Limits(), How(refines=("raft",)))
    assert result.verdict is Verdict.HOLDS
    refines = result.details["refines"]
    assert isinstance(refines, dict)
    assert (refines["raft"]["local_steps"], refines["raft"]["refused"]) == (273, 0)
    assert refines["raft"]["actions"]["become_leader"] > 0 == refines["raft"]["actions"]["compact"]


@pytest.mark.parametrize(
    ("scenario", "name", "expected"),
    [
        ("raft-elections", "paxos", "expected .*raft.*, got paxos"),
        ("two-phase-commit", "raft", "the specification raft does not cover other systems than raft"),
        ("raft-membership", "raft", "the specification raft does not cover changes"),
    ],
)
def test_what_the_map_does_not_speak_of_is_invalid(scenario: str, name: str, expected: str) -> None:
    with pytest.raises(InvalidInput, match=expected):
        explore(scenario, [], Limits(), How(refines=(name,)))


def test_nothing_to_judge_is_no_pass() -> None:
    with pytest.raises(InvalidInput, match="expected steps that the specification raft covers, found none"):
        refine(RAFT, taken("no proposals")[0], [])


def test_a_step_that_no_action_allows_is_told(monkeypatch: pytest.MonkeyPatch) -> None:
    twice = taken("raft-vote-granted-twice")[1]
    monkeypatch.setattr(Exploration, "taken_steps", lambda _: iter(twice))
    result = explore("raft-elections", ["terms=1"], Limits(), How(refines=("raft",)))
    assert (result.verdict, result.property) == (Verdict.VIOLATED, NOT_REFINED)
    assert "its guard voted_for_no_other does not hold" in result.message
