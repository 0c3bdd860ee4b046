"""Reads a trace for display, and derives what a space-time diagram needs: message arrows, and the phases of each actor.

A Run, kubeproof's trace file, is a flat list of events. This module pairs each received or dropped message with its send, and
finds the periods in which an actor was leader, candidate, paused or down. Of a long trace it keeps only the part around the
violation. `kubeproof show`, `export` and the HTML page all start from this History.
"""

from collections import defaultdict, deque
from collections.abc import Hashable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import msgspec

from kubeproof.conformance.run.run import Event, Header, RunReader
from kubeproof.conformance.systems.kubernetes.concealing import conceal_events

NETWORK = "network"
FACTS = "raft-facts"
RAFT_STEPS = "raft-steps"
"""The system of a counterexample of Raft that is displayed with one event for each step."""
SENTENCE = "sentence"
LABEL = "short label"
"""The arguments that describe an event for people. An empty label marks an event inside its actor."""
EVENTS_MAX = 10_000
"""A page or a terminal shows so many events at most: those before the violation, or the first ones."""
AFTER_VIOLATION = 100
"""The number of lines after the violation that are kept of a long trace."""
ROLES = {"StateLeader": "leader", "StateCandidate": "candidate", "StatePreCandidate": "candidate"}
ROLES |= {"leader": "leader", "candidate": "candidate", "pre_candidate": "candidate"}
PHRASES = {"is leader": "leader", "leads": "leader", "paused": "paused", "crashed": "down", "down": "down"}
"""Phases in the states of explored components, which are described in words."""


class Arrow(NamedTuple):
    """A message, with the indexes of the events that send and receive it. If it is lost, `end` is the event that drops it."""

    begin: int
    end: int
    to: str
    is_lost: bool


class Phase(NamedTuple):
    """A period from the event `begin` until before `end`: a role of one actor, or a partition, whose actor is empty."""

    actor: str
    kind: str
    begin: int
    end: int
    text: str


@dataclass
class History:
    """The displayed part of a trace, with the line of each event. `first` events precede it, and none follows if it
    `is_whole`.
    """

    header: Header
    events: list[Event] = field(default_factory=list)
    lines: list[int] = field(default_factory=list)
    first: int = 0
    is_whole: bool = True
    arrows: list[Arrow] = field(default_factory=list)
    phases: list[Phase] = field(default_factory=list)

    @property
    def actors(self) -> list[str]:
        """All actors in the order of their names, the network last."""
        found = {event.actor for event in self.events} | {arrow.to for arrow in self.arrows if arrow.to}
        return sorted(found, key=lambda name: (name == NETWORK, len(name), name))

    def state_after(self, event: Event) -> Mapping[str, Any]:
        """Return the states that an event records, by actor."""
        if event.state is None:
            return {}
        return event.state if self.describes_components else {event.actor: event.state}

    def sentence(self, event: Event) -> str | None:
        """Return an event in words, if the Run has them or is that of a simulated cluster."""
        if self.header.system == "kubernetes" and self.header.options.get("simulation") == "cluster":
            from kubeproof.conformance.systems.kubernetes.simulation.narration import describe_cluster_event

            return describe_cluster_event(event)
        return str((event.args or {}).get(SENTENCE) or "") or None

    @property
    def describes_components(self) -> bool:
        """Whether events show the states of several components in words, as those of explored systems do."""
        return "way" in self.header.options and self.header.system != "raft"


def read_history(path: str, violation: int | None = None, *, whole: bool = False) -> History:
    """Read a Run. Of a long one only the part around the line `violation` is kept, unless `whole`. Raises InvalidInput."""
    reader: RunReader[Event] = RunReader(path)
    numbered = ((number, event) for line, block in reader.blocks() for number, event in enumerate(block, line) if event)
    return build_history(reader.header, numbered, violation, whole=whole)


def read_facts(path: str, violation: int | None = None) -> History | None:
    """Read a file of `raft-facts` like a Run. Return None if it has no facts. Raises InvalidInput."""
    from kubeproof.conformance.systems.raft.facts.events import read_fact_events

    history = build_history(Header(system=FACTS), read_fact_events(path), violation, whole=False)
    return history if history.events else None


def build_history(header: Header, numbered: Iterable[tuple[int, Event]], violation: int | None, *, whole: bool) -> History:
    """Keep the first EVENTS_MAX events, or slide that window until it has passed the line `violation`."""
    history = History(header)
    events: deque[tuple[int, Event]] = deque()
    count = 0
    for number, event in numbered:
        if len(events) == EVENTS_MAX and not whole:
            if violation is None or number > violation + AFTER_VIOLATION:
                history.is_whole = False
                break
            events.popleft()
        events.append((number, event))
        count += 1
    history.first = count - len(events)
    history.lines = [number for number, _ in events]
    history.events = conceal_events(header, [event for _, event in events])
    history.arrows = [*_match_messages(history)]
    history.phases = sorted(_find_phases(history), key=lambda phase: phase.begin)
    return history


def _get_list(args: Mapping[str, Any] | None, name: str) -> list[Any]:
    """Return an argument if it is a list. A Run is also displayed if its checker has rejected it."""
    value = (args or {}).get(name)
    return value if isinstance(value, list) else []


# ---- messages


def _match_messages(history: History) -> Iterator[Arrow]:
    """Connect each receipt or drop with the earliest equal message that is in flight."""
    in_flight: defaultdict[Hashable, deque[int]] = defaultdict(deque)
    for number, event in enumerate(history.events):
        message = event.message
        if history.describes_components:  # Such a step lists what it sends as "receiver: body".
            for text in _get_list(event.args, "sends"):
                to, _, body = str(text).partition(": ")
                in_flight[to, body].append(number)
        if message is None:
            continue
        if history.describes_components:
            key: Hashable = (event.actor, str(message.get("body")))
        else:
            key = msgspec.json.encode(message, order="deterministic")
        if event.action in ("send", "duplicate"):
            in_flight[key].append(number)
        elif in_flight[key]:
            to = event.actor if event.action == "receive" else str(message.get("to", ""))
            yield Arrow(in_flight[key].popleft(), number, to, event.action == "drop")


# ---- phases


def _find_phases(history: History) -> Iterator[Phase]:
    """Yield each phase when it ends. The phases of one actor may overlap, as when a leader is paused."""
    open_: dict[tuple[str, str], tuple[str, int]] = {}
    for number, event in enumerate(history.events):
        for actor, now in _list_current_phases(history, event):
            for kind in [kind for owner, kind in open_ if owner == actor]:
                text, begin = open_[actor, kind]
                if now.get(kind) != text:
                    yield Phase(actor, kind, begin, number, text)
                    del open_[actor, kind]
            for kind, text in now.items():
                open_.setdefault((actor, kind), (text, number))
    for (actor, kind), (text, begin) in open_.items():
        yield Phase(actor, kind, begin, len(history.events), text)


def _list_current_phases(history: History, event: Event) -> Iterator[tuple[str, dict[str, str]]]:
    """Yield each actor whose phases an event determines, with the label of each kind of phase that it is now in."""
    if event.action in ("partition", "heal"):
        groups = " | ".join(" ".join(map(str, group)) for group in _get_list(event.args, "groups") if isinstance(group, list))
        yield "", {"partition": groups} if event.action == "partition" else {}
    elif event.action == "crash":
        yield event.actor, {"down": ""}
    else:
        for actor, state in history.state_after(event).items():
            yield actor, _read_phases(state)


def _read_phases(state: Any) -> dict[str, str]:
    """Return the phases in an actor's state, which is either the fields of a Raft node or a description in words."""
    if isinstance(state, Mapping):
        kind = ROLES.get(str(state.get("role")))
        if not kind:
            return {}
        return {kind: f"term {state['term']}" if "term" in state else ""}
    return {PHRASES[phrase]: "" for phrase in str(state).split(", ") if phrase in PHRASES}
