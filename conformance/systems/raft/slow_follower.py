"""A model that tests one follower of impl/raft with asynchronous writes, whose log successive leaders overwrite.

The third leader restores an entry that the second has replaced. A whole cluster needs five members for that, which no search
covers. Meanwhile the follower's writes complete, and their responses arrive, at any later time. The state keeps the log that the
rule of the Raft paper yields, so a response that is taken for a later write shows as a difference.
"""

from collections.abc import Iterator
from typing import Any, NamedTuple

from kubeproof.conformance.explore import system
from kubeproof.conformance.explore.system import Event, Model, Property, Step
from kubeproof.conformance.systems.raft.model.member import ANSWER, WRITE, Members
from kubeproof.conformance.systems.raft.model.setup import Setup
from kubeproof.conformance.systems.raft.model.state import Running
from kubeproof.impl.raft import Entry, Message, MessageType

LEADER = 1
FOLLOWER = 3
LOGS = {1: (1, 1), 2: (1, 2), 3: (1, 1, 3)}
"""The terms of the entries of each term's leader."""
COMMITTED = {1: 0, 2: 1, 3: 3}
"""The commit index of each term's leader."""
APPENDS = "appends"


class SlowFollower(NamedTuple):
    """The member, the terms of the entries that it must have, and whether its last step has promised more than is on disk."""

    member: Any
    log: tuple[int, ...] = ()
    has_promised_too_much: bool = False

    def __str__(self) -> str:
        return f"{self.member}; expected terms {list(self.log)}"


class Overwrites:
    """The system. Its one component is the follower."""

    def __init__(self) -> None:
        self._members = Members(Setup(slow_writes=1, slow_answers=1))

    def initial(self) -> tuple[SlowFollower]:
        """Return a follower with an empty log."""
        return (SlowFollower(self._members.initial()[FOLLOWER - 1]),)

    def events(self, _component: int, state: Any) -> Iterator[Event]:
        """Yield the pending work, and appends of the present leader or a later one: of no entry, or of all uncommitted ones."""
        member = state.member
        if not isinstance(member, Running):
            return
        yield from (event for event in self._members.events(FOLLOWER - 1, member) if event.name in (WRITE, ANSWER))
        for term, log in LOGS.items():
            if term >= member.term:
                yield from (Event("append", (term, last), APPENDS) for last in sorted({member.commit, len(log)}))

    def step(self, _component: int, state: Any, event: Event) -> Step:
        """Let the follower handle an append, or complete a piece of work."""
        log = state.log
        if event.name == "append":
            argument: Any = event.argument
            term, last = argument
            append = _build_append(term, state.member.commit, last)
            step = self._members.receive(FOLLOWER - 1, state.member, system.Message(FOLLOWER - 1, append))
            if log[:last] != LOGS[term][:last]:
                log = LOGS[term][:last]
        else:
            step = self._members.step(FOLLOWER - 1, state.member, event)
        assert step is not None
        return Step(SlowFollower(step.state, log, _promises_too_much(step)))

    def receive(self, _component: int, _state: Any, _message: system.Message) -> None:
        """There are no other components."""


def _build_append(term: int, after: int, last: int) -> Message:
    entries = [Entry(entry_term, index) for index, entry_term in enumerate((0, *LOGS[term][:last]))]
    previous, *following = entries[after:]
    return Message(MessageType.MsgApp, FOLLOWER, LEADER, term, previous.term, after, tuple(following), COMMITTED[term])


def _list_terms(entries: tuple[Entry, ...]) -> tuple[int, ...]:
    return tuple([entry.term for entry in entries[1:]])


def _promises_too_much(step: Step) -> bool:
    if not isinstance(step.state, Running):
        return False
    storage = step.state.storage
    stored = _list_terms(storage.entries)
    responses: list[Any] = [sent.body for sent in step.sends]
    return any(
        response.term > storage.hard_state.term or stored[: response.index] != LOGS[response.term][: response.index]
        for response in responses
        if not response.reject
    )


def _has_expected_log(state: Any) -> bool:
    return isinstance(state.member, Running) and _list_terms(state.member.log) == state.log


def _applies_stored_entries(state: Any) -> bool:
    member = state.member
    return not isinstance(member, Running) or _list_terms(member.storage.entries)[: member.applied] == state.log[: member.applied]


def model(appends: int = 3) -> Model:
    """Build the model of a follower that receives so many appends."""
    always = (
        Property("log_is_as_received", "A follower has the log that its appends yield, written or not.", _has_expected_log),
        Property(
            "acknowledged_entries_are_stored",
            "A follower has stored the term and the entries that it acknowledges.",
            lambda state: not state.has_promised_too_much,
        ),
        Property("applied_entries_are_stored", "A follower applies only entries that it has stored.", _applies_stored_entries),
    )
    applied = Property(
        "applies_the_last_log",
        "The follower applies the whole log of the last leader.",
        lambda state: isinstance(state.member, Running) and state.member.applied == len(LOGS[max(LOGS)]),
    )
    return Model(Overwrites(), ("follower",), messages_max=0, budgets={APPENDS: appends}, always=always, sometimes=(applied,))
