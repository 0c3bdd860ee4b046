"""The reference as a source of facts: hooks around the loops of its simulated members, as a user would put them."""

from collections import Counter, defaultdict, deque
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from typing import Any
from unittest.mock import patch

from kubeproof.conformance.systems.raft.simulation.recorder import Recorder
from kubeproof.impl.cluster.member import Member
from kubeproof.impl.cluster.ready_loop import AsynchronousWrites, SynchronousWrites
from kubeproof.impl.raft.ready import Ready
from kubeproof.impl.raft.types import EMPTY_HARD_STATE, LOCAL_APPEND_THREAD, ConfState, Entry, EntryType, Message

Fact = dict[str, Any]
ROLES = {"become_follower": "follower", "become_candidate": "candidate", "become_leader": "leader"}


def _entries(entries: Iterable[Entry]) -> list[Fact]:
    return [
        {"term": each.term, "data": each.data.hex()} | ({} if each.type is EntryType.EntryNormal else {"changes": []})
        for each in entries
    ]


def _members(state: ConfState) -> Fact:
    return {"voters": list(state.voters), "outgoing": list(state.voters_outgoing)}


class _Hooks:
    def __init__(self) -> None:
        self.facts: list[Fact] = []
        self._writes = Counter[int]()
        self._pending = defaultdict[int, deque[int]](deque)

    def say(self, node: int, fact: str, **fields: Any) -> None:
        self.facts.append({"node": node, "fact": fact, **fields})

    def start(self, member: Member, _peers: object) -> None:
        hard, snapshot, entries = member.store.storage.export()
        self._pending[member.id].clear()
        state = {"term": hard.term, "vote": hard.vote, "commit": hard.commit, "applied": member.applied}
        kept = _entries(each for each in entries[1:] if each.index > snapshot.index)
        log = {"base": snapshot.index, "base_term": snapshot.term, "entries": kept}
        self.say(member.id, "start", **state, **log, **_members(snapshot.conf_state))

    def ready(self, loop: Any, ready: Ready) -> None:
        node, hard = loop._member.id, ready.hard_state
        self._writes[node] += 1
        write = self._writes[node]
        if isinstance(loop, SynchronousWrites) or any(each.to == LOCAL_APPEND_THREAD for each in ready.messages):
            self._pending[node].append(write)
        if hard != EMPTY_HARD_STATE:
            self.say(node, "vote", term=hard.term, vote=hard.vote, write=write)
        if (snapshot := ready.snapshot) is not None:
            self.say(node, "snapshot", index=snapshot.index, term=snapshot.term, write=write, **_members(snapshot.conf_state))
        if ready.entries:
            self.say(node, "append", index=ready.entries[0].index, entries=_entries(ready.entries), write=write)
        if hard != EMPTY_HARD_STATE:
            self.say(node, "commit", index=hard.commit)

    def stored(self, loop: Any, _work: object) -> None:
        self.say(loop._member.id, "stored", writes=[self._pending[loop._member.id].popleft()])

    def trace(self, _recorder: Recorder, action: str, raft: Any, subject: Any) -> None:
        if action in ROLES:
            self.say(raft.id, "role", role=ROLES[action], term=raft.term)
        elif action == "apply_conf_change":
            self.say(raft.id, "config", voters=list(subject.voters.incoming), outgoing=list(subject.voters.outgoing or ()))

    def observe(self, _recorder: Recorder, action: str, node: int, arguments: Mapping[str, Any]) -> None:
        if action == "apply":
            self.say(node, "apply", index=arguments["index"], term=arguments["term"], data=arguments["payload"])
        elif action in ("read_request", "read_served"):
            self.say(node, action, **arguments)
        elif action in ("crash", "panic"):
            self.say(node, action)

    def message(self, node: int, fact: str, message: Message) -> None:
        fields = {name: getattr(message, name) for name in ("to", "term", "index", "log_term", "reject")}
        self.say(node, fact, message={"type": message.type.name, "from": message.from_, **fields})


def _before(hook: Callable[..., None], original: Callable[..., None]) -> Callable[..., None]:
    def both(*arguments: Any) -> None:
        hook(*arguments)
        original(*arguments)

    return both


@contextmanager
def printing_facts() -> Iterator[list[Fact]]:
    """The facts, with messages, of the clusters that are simulated meanwhile."""
    hooks, send = _Hooks(), Member.send

    def sending(member: Member, messages: Iterable[Message]) -> None:
        for each in messages:
            hooks.message(member.id, "send", each)
            send(member, (each,))

    with ExitStack() as patches:
        patches.enter_context(patch.object(Member, "send", sending))
        for owner, name, hook in (
            (Member, "_begin", hooks.start),
            (Member, "receive", lambda member, message: member.up and hooks.message(member.id, "receive", message)),
            (SynchronousWrites, "_write", hooks.ready),
            (SynchronousWrites, "_written", hooks.stored),
            (AsynchronousWrites, "_hand_out", hooks.ready),
            (AsynchronousWrites, "_appended", hooks.stored),
            (Recorder, "trace", hooks.trace),
            (Recorder, "observe", hooks.observe),
        ):
            patches.enter_context(patch.object(owner, name, _before(hook, getattr(owner, name))))
        yield hooks.facts
