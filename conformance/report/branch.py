"""Prepares the drawing of one branch of a sweep for branch.js, with a lane for each process.

What goes wrong in a failover is mostly a request that outlives a fault. So a fault is a band, and each write is a line from its
request to its commit. A drawing that is pasted into a bug report has no tooltips, so the steps that explain its finding have
captions. conformance/sweep/story.py says which arguments the events have. Older Runs lack some, and get a poorer drawing.
"""

from collections.abc import Iterator, Sequence

import msgspec
from msgspec import Struct

from kubeproof.conformance.report.history import History
from kubeproof.conformance.report.lines import make_printable

MARKS = {"election": "leader", "release": "leader", "failure": "rejected", "recovery": "recovery"}
"""The kind of the mark of each action that is not an ordinary write."""
ONLY_TOLD = ("start", "request", "finding")
"""These have no mark: a request is the start of a line, and a finding concerns all lanes."""


class Band(Struct):
    """A `fault`, or the `delay` that one causes. All times are milliseconds since the start of the cluster, as in the Run."""

    kind: str
    begin: float
    end: float
    text: str


class Mark(Struct):
    """A `write`, a `rejected` one, a change of the `leader`, or the `recovery` from a fault."""

    kind: str
    begin: float
    """When its request was sent."""
    end: float
    text: str
    has_caption: bool
    is_cited: bool


class Lane(Struct):
    """What happens to a process, or to a whole machine."""

    name: str
    machine: str
    """Empty if the name tells it."""
    bands: list[Band] = []
    marks: list[Mark] = []


class Branch(Struct):
    """All that branch.js draws, and the `steps` that the page lists below that."""

    name: str
    """That of its hazard or property, from which a download gets its own."""
    introduction: str
    lanes: list[Lane]
    finding: str
    steps: list[str]


class _Step(Struct):
    """An event with its arguments, or one of its `delays`."""

    machine: str
    time_ms: float
    sentence: str
    action: str = ""
    process: str = ""
    sent_ms: float | None = None
    write: str = ""
    is_cited: bool = False
    target: str = ""
    until_ms: float | None = None
    delays: list[_Step] = []

    def __post_init__(self) -> None:
        # XML forbids control characters, so with one of them a download would not open.
        self.machine, self.sentence, self.process, self.target = map(
            make_printable, (self.machine, self.sentence, self.process, self.target)
        )


def lay_out_branch(history: History) -> Branch | None:
    """Return the drawing, or None for a Run that has nothing to draw, or whose events were edited beyond recognition."""
    fields = [
        {"sentence": event.action, **(event.args or {}), "machine": event.actor, "time_ms": event.time_ms, "action": event.action}
        for event in history.events
    ]
    try:
        steps = msgspec.convert(fields, list[_Step])
    except msgspec.ValidationError:
        return None
    lanes = _fill_lanes(steps)
    if not lanes:
        return None
    options = history.header.options
    name = make_printable(str(options.get("hazard") or options.get("property") or "branch"))
    cluster = make_printable(f"Kubernetes {options.get('release', '')}".strip())
    introduction = f'This is a branch of "kubeproof explore sweep", on its reference cluster of {cluster}.'
    if "fault" in options and options["fault"] is None:
        introduction += " It has no fault."
    if start := [step.sentence for step in steps if step.action == "start"]:
        introduction += f" At the start, {'; '.join(start)}."
    finding = next((step.sentence for step in steps if step.action == "finding"), "")
    return Branch(name, introduction, lanes, finding, [*map(_tell, steps)])


def _fill_lanes(steps: Sequence[_Step]) -> list[Lane]:
    lanes: dict[tuple[str, str], Lane] = {}
    last_ms = max(step.time_ms for step in steps)

    def find_lane(step: _Step) -> Lane:
        name = step.process or step.target or step.machine
        return lanes.setdefault((step.machine, name), Lane(name, "" if step.machine in name or " " in name else step.machine))

    def add_band(kind: str, step: _Step) -> None:
        end_ms = last_ms if step.until_ms is None else min(step.until_ms, last_ms)
        find_lane(step).bands.append(Band(kind, step.time_ms, end_ms, _tell_period(step)))

    for step in steps:
        if step.target:
            add_band("fault", step)
        for delay in step.delays:
            if delay.time_ms <= last_ms:
                add_band("delay", delay)
    marked = [step for step in steps if not step.target and step.action not in ONLY_TOLD]
    captioned = {*map(id, _select_captioned(marked))}
    for step in marked:
        kind = MARKS.get(step.action, "write")
        mark = Mark(kind, step.sent_ms or step.time_ms, step.time_ms, _tell(step), id(step) in captioned, step.is_cited)
        find_lane(step).marks.append(mark)
    return [lanes[key] for key in sorted(lanes)]


def _select_captioned(steps: list[_Step]) -> Iterator[_Step]:
    """Yield the first write, those that explain the finding, each new leader with one of its writes, and each recovery.

    Older Runs do not say which steps are writes, so all of theirs get a caption.
    """
    writes = [step for step in steps if step.sent_ms is not None]
    explaining = _select_cited(writes)
    if not explaining and writes[-1:] == steps[-1:]:  # The last write of a whole run is often a routine update.
        explaining = [*[step for step in writes if step.action not in ("update", "failure")][-1:], *writes[-1:]]
    yield from (*writes[:1], *explaining)
    for number, step in enumerate(steps):
        if step.sent_ms is None or MARKS.get(step.action) == "leader":
            yield step
        if step.action == "election":
            own = [later for later in steps[number + 1 :] if later.process == step.process and later.sent_ms is not None]
            if not any(each in explaining for each in own):
                yield from own[:1]


def _select_cited(writes: Sequence[_Step]) -> list[_Step]:
    """Return the write of the finding, and the last similar one before it, which it often repeats or contradicts."""
    for number, cited in enumerate(writes):
        if cited.is_cited:
            similar = [step for step in writes[:number] if step.write == cited.write and step.action != "failure"]
            return [*similar[-1:], cited]
    return []


def _tell(step: _Step) -> str:
    return f"{step.time_ms / 1000:.3f} s: {step.sentence}"


def _tell_period(step: _Step) -> str:
    """Add the duration, unless the sentence has it. A second clause announces a delay, which has a band of its own."""
    duration_ms = 0 if step.until_ms is None else step.until_ms - step.time_ms
    duration = f"{duration_ms / 1000:.1f} s" if duration_ms >= 1000 else f"{duration_ms:.0f} ms"
    first, separator, rest = _tell(step).partition("; ")
    return f"{first} (for {duration}){separator}{rest}" if duration_ms and step.action != "late_message" else _tell(step)
