"""Prepares Raft's Runs for the space-time diagram: each event gets a sentence, a short label and its node's log.

A Run has no logs, so they come from the trace checker, which derives them from the messages. A counterexample has several
events for each step, and is drawn from the model's steps instead.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from kubeproof.conformance.report.history import LABEL, SENTENCE, History
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CannotBeJudged, Rejected
from kubeproof.conformance.run.reading.ndjson import read_blocks
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.run import Event, RunReader
from kubeproof.conformance.systems.raft.facts.events import ENTRIES_SHOWN
from kubeproof.conformance.systems.raft.formats import open_run
from kubeproof.conformance.systems.raft.paper import RunChecker
from kubeproof.conformance.systems.raft.paper.sentences import describe_raft_event
from kubeproof.conformance.systems.raft.trace import RaftChecker, raft_events
from kubeproof.impl.raft.types import LOCAL_APPEND_THREAD, LOCAL_APPLY_THREAD, Message

if TYPE_CHECKING:
    from kubeproof.conformance.explore.system import Model
    from kubeproof.conformance.scenarios.recorded import Way

THREADS = {str(LOCAL_APPEND_THREAD): "storage", str(LOCAL_APPLY_THREAD): "state machine"}
"""etcd-io/raft addresses the parts of a node with these ids."""
LABELS = {"ready": "", "replicate": "append", "change_conf": "propose voters", "apply_conf_change": "voters"}
ROLE_NAMES = {
    "StateFollower": "follower",
    "StatePreCandidate": "pre_candidate",
    "StateCandidate": "candidate",
    "StateLeader": "leader",
}


def annotate_events(path: str, history: History, rules: str | None) -> None:
    """Add sentences, labels and logs to the events of a Run. Logs are unknown after the first violation."""
    shown = dict(zip(history.lines, history.events, strict=True))
    is_accepted = True
    with suppress(InvalidInput):  # The result says what is wrong with the file.
        reader, checker = open_run(path, read_blocks(path), Limits(), rules)
        assert isinstance(reader, RunReader)
        assert isinstance(checker, RaftChecker | RunChecker)
        for line, typed in reader.numbered():
            if line > history.lines[-1]:
                break
            log = None
            if is_accepted:
                try:
                    checker.take(line, typed)
                except Rejected, CannotBeJudged:
                    is_accepted = False
                log = checker.get_log(typed.actor)
            if event := shown.get(line):
                _annotate_event(event, typed)
                if log is not None and event.state is not None:
                    event.state["log"] = log.list_last_terms(ENTRIES_SHOWN)


def _annotate_event(event: Event, typed: raft_events.Event) -> None:
    label = LABELS.get(event.action, event.action.removeprefix("become_"))
    sentence = _describe_event(event, typed)
    if event.message and isinstance(typed, raft_events.Send | raft_events.Receive):
        message = typed.message
        field = "to" if event.action == "send" else "from"
        peer = event.message.get(field, "")
        label = message.type
        if peer in THREADS:
            event.message[field] = THREADS[peer]
            sentence = f"node {event.actor} {event.action}s a {message.type} {field} its {THREADS[peer]}"
        elif peer in ("", event.actor):
            sentence = f"node {event.actor} {event.action}s a local {message.type}"
        if peer in ("", event.actor, *THREADS):
            label = ""
    event.args = (event.args or {}) | {SENTENCE: sentence, LABEL: label}
    if event.state:
        event.state = {name: value for name, value in event.state.items() if value not in ([], None)}
        if event.state.get("vote") == "":
            event.state["vote"] = "none"
        if "role" in event.state:
            event.state["role"] = ROLE_NAMES[event.state["role"]]


def _describe_event(event: Event, typed: raft_events.Event) -> str:
    """Return the sentence of an event. The checker has one only for those that it can reject."""
    match event.action:
        case "drop" | "duplicate":
            message = event.message or {}
            return f"the network {event.action}s a {message.get('type')} to node {message.get('to')}"
        case "partition":
            return "the network is partitioned"
        case "heal":
            return "the partition ends"
        case "crash":
            return f"node {event.actor} crashes"
        case "read_request":
            return f"node {event.actor} receives a read from a client"
    return describe_raft_event(typed, is_starting=False)


def annotate_steps(events: list[Event], model: Model, way: Way) -> None:
    """Put the event of each step that has a message on the lane of its receiver, with the type as a label."""
    for event, (action, _) in zip(events, way, strict=True):
        if action.message is not None and isinstance(action.message.body, Message):
            event.actor = model.component_names[action.message.to]
            if action.taken:
                event.args = (event.args or {}) | {LABEL: action.message.body.type.name}
