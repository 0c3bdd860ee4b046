"""Records traces/real/raft: `python -m tools.raft_steps`. It needs Go, and takes some minutes.

The reference takes many random walks. The histories of members are kept that add most situations for their length. Then
go.etcd.io/raft takes the steps of these histories, and its outcomes are written.
"""

import gzip
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import combinations
from pathlib import Path
from random import Random
from typing import Any

from msgspec import json

from kubeproof.conformance.commands.verify.checks import REAL
from kubeproof.conformance.explore import system
from kubeproof.conformance.nodes.conversation import OBSERVE, Conversation
from kubeproof.conformance.nodes.options import collect_all_options
from kubeproof.conformance.nodes.outcome import Cause, Reached, encode_call
from kubeproof.conformance.nodes.protocol import SENDS_MAX
from kubeproof.conformance.nodes.random_walks import WalkingCluster
from kubeproof.conformance.nodes.recorded_steps import INIT, Header, Step, digest, take_step
from kubeproof.conformance.nodes.translation import convert_sent
from kubeproof.conformance.scenarios.compare import make_compared_node
from kubeproof.conformance.systems.raft.model.client import READ
from kubeproof.conformance.systems.raft.model.member import CAMPAIGN, ELECTION_TIMEOUT, FORGET_LEADER, RESTART, TRANSFER, Members
from kubeproof.conformance.systems.raft.model.setup import Setup
from kubeproof.conformance.systems.raft.model.state import Running
from kubeproof.impl.raft.types import Message

WALKS, LENGTH = 50, 300
PARTITION = 50
"""The steps after which another member is partitioned, or none. Logs diverge only while a leader is."""
STEPS_MAX = 1_500
"""The steps of one file, which are replayed in about a second."""

_USUAL = {"terms": 99, "proposals": 1, "heartbeats": 1, "crashes": 1, "compactions": 1, "report_snapshots": True}
_SINGLE = {"changes": 1, "add": True, "add_learner": True, "promote": True, "remove": True, "remove_leader": True}
_JOINT = {"changes": 1, "members": 4, "spares": 1, "replace": True, "demote": True, "promote": True, "as_v2": True}
_SLOW = {"slow_writes": 3, "slow_answers": 2, "slow_applies": 3}
SETUPS: Mapping[str, Mapping[str, Any]] = {
    "replication": {"window": 2, "page_bytes": 20, "forward_proposals": True},
    "elections": {"pre_vote": True, "check_quorum": True, "transfers": 1, "forget_leader": True},
    "reads": {"reads": 1, "transfers": 1, "learners": 1, "changes": 1, "promote": True, "remove": True, "remove_two": True},
    "lease-reads": {"reads": 1, "check_quorum": True, "lease_based_reads": True, "transfers": 1},
    "membership": {**_SINGLE, "members": 4, "spares": 1, "transfers": 1, "apply_while_writing": True},
    "joint": {**_JOINT, "reads": 1, "remove_leader": True, "step_down_on_removal": True, "check_quorum": True},
    "explicit-joint": {**_JOINT, "explicit": True, "remove": True, "remove_two": True, "reads": 1, "slow_applies": 4},
    "asynchronous": {**_SLOW, "apply_bytes": 20},
    "asynchronous-membership": {**_SLOW, **_SINGLE, "learners": 1, "transfers": 1, "pre_vote": True},
}


@dataclass
class Walker:
    """A member of the reference on a random walk, with the cause and the situations of each step."""

    members: Members
    number: int
    state: system.Local
    history: list[tuple[Cause, set[object]]] = field(default_factory=list)
    taken: list[system.Transition] = field(default_factory=list)

    def events(self) -> Iterator[system.Event]:
        """Yield the events of the member."""
        return self.members.events(self.number - 1, self.state)

    def take(self, cause: Cause) -> Sequence[system.Message] | None:
        """Take a step and return its messages, or None if the walk ends here."""
        step = take_step(self.members, self.number - 1, self.state, cause)
        if step is None or not isinstance(step.state, Running) or len(step.sends) > SENDS_MAX:
            return None
        assert isinstance(self.state, Running)
        sends = [message for message in step.sends if isinstance(message.body, Message)]
        self.history.append((cause, situations(self.state, cause, step.state)))
        self.taken.append((self.number - 1, self.state, cause, step))
        self.state = step.state
        return sends


def situations(before: Running, cause: Cause, after: Running) -> set[object]:
    """Return what is special about a step. A wrong variable or a wrong bound matters only in some order of indexes and terms."""
    raft, log = before.node.raft, before.log
    indexes = [before.applied, before.commit, log[0].index, log[-1].index, raft.log.unstable.offset_in_progress - 1]
    indexes += [after.commit, after.log[-1].index, next((each.index for each in before.changes), -9), raft.pending_conf_index]
    terms = [before.term, log[-1].term]
    if isinstance(cause, system.Event):
        kind: object = cause.name
    elif isinstance(message := cause.body, Message):
        kind = message.type, message.reject, (message.term > before.term) - (message.term < before.term)
        named = message.snapshot or message
        indexes += [named.index, message.index + len(message.entries), message.commit]
        indexes += [each for member, known in raft.tracker.progress if member == message.from_ for each in known[:2]]
        terms += [named.term if message.snapshot else message.log_term]
    else:
        kind = "read"
    config = before.config
    flags: tuple[object, ...] = (
        config.is_joint,
        len(config.voters.incoming),
        raft.is_learner,
        bool(raft.vote),
        bool(raft.lead),
        after.role,
    )
    flags += bool(raft.lead_transferee), bool(raft.log.unstable.snapshot), bool(before.writes), bool(before.applies)
    orders = [max(-2, min(2, one - other)) for numbers in (indexes, terms) for one, other in combinations(numbers, 2)]
    by_term = [(order, terms[-1] < terms[1]) for order in orders[: len(indexes) * 4]]
    return {(kind, before.role, flags), *((kind, before.role, *each) for each in enumerate([*orders, *by_term]))}


def walk(members: Members, random: Random, length: int) -> list[Walker]:
    """Return the members at the end of a random walk."""
    setup = members.setup
    walkers = [Walker(members, number, members.initial()[number - 1]) for number in setup.ids]
    # With the usual weights, few leaders would last until they commit an entry.
    rare = {name: random.choice((0.02, 0.1)) for name in (CAMPAIGN, RESTART, ELECTION_TIMEOUT, TRANSFER, FORGET_LEADER, READ)}
    cluster = WalkingCluster(setup, walkers, random, rare)
    partitioned = [random.choice((0, 0, *setup.ids)) for _ in range(0, length, PARTITION)]
    for step in range(length):
        if (chosen := cluster.choose_step()) is None:
            break
        number, cause = chosen
        if (sends := walkers[number - 1].take(cause)) is None:
            break
        cluster.in_flight += [each for each in sends if partitioned[step // PARTITION] not in (number, each.to + 1)]
    return walkers


def chosen(walkers: Sequence[Walker]) -> Iterator[tuple[int, list[Cause]]]:
    """Yield members with the starts of their histories, greedily by new situations for each step."""
    firsts = [{each: at for at, (_, found) in reversed([*enumerate(it.history, 1)]) for each in found} for it in walkers]
    steps = 0
    while steps < STEPS_MAX and any(firsts):
        best = max(
            (index for index, it in enumerate(firsts) if it), key=lambda it: len(firsts[it]) / (max(firsts[it].values()) + 30)
        )
        taken, length = set(firsts[best]), max(firsts[best].values())
        yield walkers[best].number, [cause for cause, _ in walkers[best].history[:length]]
        steps += length
        firsts = [{each: at for each, at in first.items() if each not in taken} for first in firsts]


def recorded(conversation: Conversation, number: int, causes: Sequence[Cause]) -> Iterator[Step]:
    """Yield the steps that a member of the library takes."""
    line, observation = conversation.exchange([conversation.encode_init(number), OBSERVE])
    conversation.check_init_response(line)
    yield Step(INIT, number, digest=digest(Reached(conversation.decode_observation(observation), ())))
    for cause in causes:
        line, observation = conversation.exchange([encode_call(cause), OBSERVE])
        yield Step.of(
            cause,
            Reached(
                conversation.decode_observation(observation),
                tuple(map(convert_sent, conversation.decode_step_response(line).sends)),
            ),
        )


def record(path: Path, fields: dict[str, Any], histories: Iterable[tuple[int, Sequence[Cause]]]) -> None:
    """Let members of the library take the steps of these histories, and write the outcomes."""
    setup = Setup(**fields)
    with make_compared_node("etcd-raft", setup, {**collect_all_options(setup), "keeps_states": False}) as child:
        conversation = child.start_conversation()
        try:
            steps = [step for history in histories for step in recorded(conversation, *history)]
        finally:
            conversation.end()
    text = json.Encoder().encode_lines([Header(conversation.greeting.name, fields), *steps])
    path.write_bytes(gzip.compress(text, mtime=0))
    print(f"{path.name}: {len(steps):,} steps", flush=True)


def main() -> None:
    """Write a file for each setup."""
    for name, own in SETUPS.items():
        fields: dict[str, Any] = {**_USUAL, **own}
        members = Members(Setup(**fields))
        random = Random(name)
        walkers = [walker for _ in range(WALKS) for walker in walk(members, random, LENGTH)]
        record(REAL / "raft" / f"{name}.ndjson.gz", fields, chosen(walkers))


if __name__ == "__main__":
    main()
