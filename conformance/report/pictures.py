"""Chooses and prepares the picture of a Run for the HTML page.

A failover gets a sequence diagram (sequence.py), a branch of a sweep a time axis (branch.py), a run of a specification a table
of its states, and every other Run a space-time diagram, which diagram.js draws. With a counterexample comes the picture of the
state after each step (frames.js).

Writing a report never runs code that a stored trace names. So the report of a trace of your own model or specification is
`UNKNOWN` unless you give `--model FILE.py`, and that of a trace from `explore --node COMMAND` is always `UNKNOWN`.
"""

import os
from collections.abc import Collection, Iterable, Mapping, Sequence, Sized
from typing import NamedTuple

from msgspec import structs

from kubeproof.conformance.catalogue import SWEEP
from kubeproof.conformance.interactive.screen import Frame
from kubeproof.conformance.report.branch import Branch, lay_out_branch
from kubeproof.conformance.report.history import (
    LABEL,
    RAFT_STEPS,
    SENTENCE,
    History,
    build_history,
    read_facts,
    read_history,
)
from kubeproof.conformance.report.sequence import Diagram, draw_sequence
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.details.proof import SpecificationState
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.run import SPECIFICATION
from kubeproof.conformance.run.text.renaming import Renaming

LABELS = (LABEL, "verb", "op", "method", "code")
"""The arguments that say more about an event than its action, which is the same for all requests."""


class Picture(NamedTuple):
    """At most one kind of picture, and the file that it shows."""

    source: str = ""
    space_time: Mapping[str, object] | None = None
    sequence: Diagram | None = None
    states: Sequence[SpecificationState] = ()
    frames: Sequence[Frame] = ()
    """For a counterexample, the state after each step, as the interactive page draws it."""
    has_steps: bool = False
    """Whether each item of the evidence is one of its steps."""
    branch: Branch | None = None
    """It lists its own steps."""

    @property
    def is_drawn(self) -> bool:
        """Whether there is a picture."""
        return bool(self.space_time or self.sequence or self.states or self.frames or self.branch)

    @property
    def has_frame_for_each_event(self) -> bool:
        """Whether the diagram selects the frame. If a step has several events, the frames get their own list of steps."""
        events = self.space_time["events"] if self.space_time else self.frames
        return isinstance(events, Sized) and len(events) == len(self.frames)


def is_drawable(subject: str) -> bool:
    """Return whether an input is one file. Merged files have no common order of lines, and a pipe cannot be read again."""
    return subject != "-" and os.path.isfile(subject)


def cite_steps(steps: Iterable[str]) -> list[Evidence]:
    """Return the steps of a counterexample as evidence."""
    return [Evidence(None, None, step) for step in steps]


def draw_run(
    path: str,
    evidence: Sequence[Evidence],
    line: int | None = None,
    *,
    is_fresh: bool = False,
    rules: str | None = None,
    names: Mapping[str, str] = {},
) -> Picture:
    """Return the picture of a Run with a violation at `line`. It `is_fresh` if this command has written it.

    A counterexample is drawn with the user's own `names` in place of the invented ones.
    """
    try:
        history = read_history(path, line)
    except InvalidInput:  # The result says what is wrong with the file.
        return Picture()
    if not history.events:
        return Picture()
    system = history.header.system
    if system == SPECIFICATION:
        return Picture(path, states=_tabulate_states(history))
    if system == SWEEP and (branch := lay_out_branch(history)):
        return Picture(path, branch=branch)

    if history.header.is_counterexample and line is None:
        # A replay does not compare the requests and objects of a failover, which a saved Run may lack.
        needs_model = system == "raft" or (system == "failover" and not is_fresh)
        if steps := _restore_steps(path, history) if needs_model else history:
            return _draw_steps(path, steps, evidence, names or _read_own_names(history))
    if system == "raft":
        from kubeproof.conformance.report.raft import annotate_events

        annotate_events(path, history, rules)
    causes = [item.line for item in evidence if item.file == path]
    return Picture(path, _lay_out_events(history, line, causes), frames=_list_frames(path, history))


def draw_facts(path: str, evidence: Sequence[Evidence], line: int | None) -> Picture:
    """Return the picture of a file with facts of Raft."""
    causes = [item.line for item in evidence if item.file == path]
    if causes:
        line = causes[-1]
    history = read_facts(path, line)
    return Picture(path, _lay_out_events(history, line, causes)) if history else Picture()


def _restore_steps(path: str, history: History) -> History | None:
    """Return a counterexample as its model describes it, with one event for each step, or None if it does not recur."""
    from kubeproof.conformance.report.raft import annotate_steps
    from kubeproof.conformance.scenarios.recorded import list_step_events
    from kubeproof.conformance.scenarios.replay import restore_path

    restored = restore_path(path)
    if restored is None:
        return None
    events = list_step_events(*restored)
    header = history.header
    if header.system == "raft":
        annotate_steps(events, *restored)
        header = structs.replace(header, system=RAFT_STEPS)
    return build_history(header, enumerate(events, 2), None, whole=True) if events else None


def _read_own_names(history: History) -> Mapping[str, str]:
    from kubeproof.conformance.scenarios.recorded import read_names

    return read_names(history.header)


def _draw_steps(path: str, history: History, evidence: Sequence[Evidence], names: Mapping[str, str]) -> Picture:
    has_steps = len(evidence) == len(history.events)
    frames = Renaming(names).rename(_list_frames(path, history))
    if sequence := draw_sequence(history, names):
        return Picture(path, sequence=sequence, frames=frames, has_steps=has_steps)
    return Picture(path, _lay_out_events(history, history.lines[-1]), frames=frames, has_steps=has_steps)


def _list_frames(path: str, history: History) -> Sequence[Frame]:
    """Return the state after each step of a counterexample, or nothing if that takes a user's code or a third party's."""
    from kubeproof.conformance.interactive.runs import open_run

    if not history.header.is_counterexample or history.header.options.get("node"):
        return ()
    try:
        _, *frames = open_run(path).list_frames()
    except InvalidInput:
        return ()
    return frames


def _tabulate_states(history: History) -> list[SpecificationState]:
    """Return the states of a run of a specification. Tuples that are false throughout are omitted."""
    values = [event.state or {} for event in history.events]
    names = [name for name in values[0] if any(state.get(name) is not False for state in values)]
    states: list[SpecificationState] = []
    for event, state in zip(history.events, values, strict=True):
        arguments = ", ".join(f"{name}={value}" for name, value in (event.args or {}).items() if name != SENTENCE)
        step = f"{event.action}({arguments})" if states else ""
        states.append(SpecificationState(step, {name: state.get(name, "") for name in names}))
    return states


def _lay_out_events(history: History, violation: int | None, causes: Collection[object] = ()) -> Mapping[str, object]:
    """Return a space-time diagram as the JSON that diagram.js reads. `causes` are the lines of the evidence."""
    actors = history.actors
    actors += sorted({phase.actor for phase in history.phases if phase.actor}.difference(actors))
    lane_of = {actor: number for number, actor in enumerate(actors)}
    events = []
    for line, event in zip(history.lines, history.events, strict=True):
        args = event.args or {}
        events.append(
            {
                "actor": lane_of[event.actor],
                "action": event.action,
                "label": next((str(args[name]) for name in LABELS if name in args), event.action),
                "sentence": history.sentence(event),
                "line": line,
                "time": event.time_ms,
                "args": {name: value for name, value in args.items() if name not in (LABEL, SENTENCE)} or None,
                "message": event.message,
                "states": dict(history.state_after(event)),
            }
        )
    return {
        "actors": actors,
        "first": history.first,
        "ends": history.is_whole,
        "violation": history.lines.index(violation) if violation in history.lines else None,
        "causes": [number for number, line in enumerate(history.lines) if line in causes],
        "hasSteps": history.describes_components,
        "hasStates": any(event["states"] for event in events),
        "events": events,
        "arrows": [(begin, end, lane_of[to or history.events[end].actor], lost) for begin, end, to, lost in history.arrows],
        "phases": [(lane_of.get(actor, -1), *others) for actor, *others in history.phases],
    }
