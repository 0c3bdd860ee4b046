"""The recorder for Python, in the loop of an application around the reference's RawNode."""

from collections.abc import Sequence
from functools import partial
from pathlib import Path
from random import Random

import pytest

import kubeproof
from kubeproof.conformance.raft_instrumentation.python.raft_recorder import record, record_write
from kubeproof.impl.raft import Config, ConfState, Entry, MemoryStorage, Message, RawNode, Snapshot, StateType

pytestmark = pytest.mark.fast

IDS = (1, 2, 3)
ROLES = dict(zip(StateType, ("follower", "candidate", "leader", "pre_candidate"), strict=True))


def described(entries: Sequence[Entry]) -> list[dict[str, object]]:
    return [{"term": entry.term, "data": entry.data} for entry in entries]


class Application:
    def __init__(self, node: int, folder: Path, random: Random) -> None:
        self.record = partial(record, str(folder / f"{node}.ndjson"), node)
        self.record_write = partial(record_write, str(folder / f"{node}.ndjson"), node)
        self.storage = MemoryStorage()
        self.storage.apply_snapshot(Snapshot(index=1, term=1, conf_state=ConfState(voters=IDS)))
        self.storage.set_hard_state(self.storage.initial_state()[0]._replace(term=1, commit=1))
        self.config = Config(
            id=node,
            election_tick=10,
            heartbeat_tick=1,
            storage=self.storage,
            draw_election_timeout=lambda ticks: random.randrange(ticks, 2 * ticks),
        )
        self.start()

    def start(self) -> None:
        state, _ = self.storage.initial_state()
        last = self.storage.last_index()
        entries = described(self.storage.entries(2, last + 1, 2**62) if last > 1 else ())
        self.record("start", term=state.term, vote=state.vote, base=1, base_term=1, entries=entries, voters=IDS)
        self.node = RawNode(self.config)

    def work(self) -> list[Message]:
        messages: list[Message] = []
        while self.node.has_ready():
            ready = self.node.ready()
            if ready.soft_state is not None:
                self.record("role", role=ROLES[ready.soft_state.raft_state], term=self.node.basic_status().hard_state.term)
            if ready.hard_state.term:
                with self.record_write("vote", term=ready.hard_state.term, vote=ready.hard_state.vote):
                    self.storage.set_hard_state(ready.hard_state)
            if ready.entries:
                with self.record_write("append", index=ready.entries[0].index, entries=described(ready.entries)):
                    self.storage.append(ready.entries)
            for entry in ready.committed_entries:
                self.record("apply", index=entry.index, term=entry.term, data=entry.data)
            messages += ready.messages
            self.node.advance()
        return messages


def fault_run(folder: Path, *, forgets_votes: bool) -> list[Path]:
    random = Random(1)
    applications = {node: Application(node, folder, random) for node in IDS}
    for step in range(300):
        some = applications[random.choice(IDS)]
        if step % 30 == 29:
            if forgets_votes:
                some.storage.set_hard_state(some.storage.initial_state()[0]._replace(vote=0))
            some.start()
        elif some.node.basic_status().raft_state is StateType.StateLeader:
            some.node.propose(b"%d" % step)
        some.node.tick()
        in_flight = some.work()
        while in_flight:
            message = in_flight.pop(0)
            if random.random() > 0.1:
                applications[message.to].node.step(message)
                in_flight += applications[message.to].work()
    return sorted(folder.iterdir())


def test_a_sound_run_holds(tmp_path: Path) -> None:
    checked = kubeproof.check(*fault_run(tmp_path, forgets_votes=False))
    checked.require("election_safety", "state_machine_safety", "durable_state")


def test_a_forgotten_vote_is_violated(tmp_path: Path) -> None:
    assert kubeproof.check(*fault_run(tmp_path, forgets_votes=True)).property == "durable_state"
