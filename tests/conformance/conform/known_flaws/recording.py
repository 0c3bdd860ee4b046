"""A stored test of a real component, on which the rules and specifications run again in milliseconds. recorder.py makes one.

It has no findings, only what the harness has told the rules. So an edit of its writes changes the findings as it would in a
cluster, which is how a test states a near miss. Edits name objects as keys are printed, with wildcards: `pods default/web-*`.

`python -m tests.conformance.conform.known_flaws.recording NAME` prints the writes and findings of one.
"""

import lzma
import sys
from fnmatch import fnmatchcase
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import msgspec
from msgspec.structs import replace

from kubeproof.conformance.conform.known_flaws.scene import excuse_findings
from kubeproof.conformance.conform.tester import add_refinement, list_findings
from kubeproof.conformance.operators.harness.control_plane.replacement import Replacement
from kubeproof.conformance.operators.harness.control_plane.rules import Rules
from kubeproof.conformance.operators.harness.inputs import Fault, Operator, OperatorTest, Point, Step
from kubeproof.conformance.operators.harness.record import OPERATOR, USER, Ending, ErrorResponse, Key, Record, RecordedWrite
from kubeproof.conformance.systems.kubernetes.objects.sentences import describe_object_change
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.checker import Checker, select_rules_with
from kubeproof.conformance.systems.kubernetes.rules.cloud import disks_have_one_node
from kubeproof.conformance.systems.kubernetes.rules.rule import BODIES, CONFORM, FLAGS
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.cloud import Cloud

FOLDER = Path(__file__).with_name("recorded")


def _count_nodes(write, history):
    """Check `disks_have_one_node` as if the write reported no attached disk, about which the rule would ask the cloud."""
    return disks_have_one_node.holds(write._replace(new=write.new and write.new | {"status": {}}), history)


CHECKER = Checker([*select_rules_with(BODIES, CONFORM, FLAGS), disks_have_one_node._replace(holds=_count_nodes)])
"""A recording has neither the cloud nor the machines."""


class Event(msgspec.Struct, tag=True, omit_defaults=True, kw_only=True):
    """Something that the rules learn, with real `time` and the clock of the built-in components."""

    step: int = 0
    time: float = 0.0
    now: float = 0.0


class Call(Event):
    """A call of a method of the Rules, other than `check_write`."""

    method: str
    arguments: dict[str, Any] = {}


class Change(Event):
    """A write. `position` is its index in the original record, or None if a record omits it, as it does a heartbeat.

    All positions of a recording stay those of the original, whichever writes an edit adds or drops.
    """

    key: Key
    new: dict[str, Any] | None
    actor: str = USER
    verb: str = ""
    request: tuple[str, str, dict[str, str], dict[str, str], str] | None = None
    position: float | None = None
    replica: int = 0
    observed: float = 0
    point: Point | None = None
    hits_newer_uid: bool = False
    has_former_leader_written: bool = False

    def matches(self, pattern):
        return fnmatchcase(str(self.key), pattern)


class Recording(msgspec.Struct):
    """Each edit changes the recording and returns it. `source` is the program that has run, and `rests` has each step's field."""

    source: str
    minor: int
    flags: list[str]
    replaces: tuple[str, ...]
    rests: list[bool]
    faults: list[tuple[Fault, int | None]]
    errors: list[ErrorResponse]
    ending: Ending
    setup: list[tuple[Key, dict[str, Any]]]
    events: list[Call | Change]

    @classmethod
    def load(cls, name):
        return msgspec.json.decode(lzma.decompress((FOLDER / f"{name}.json.xz").read_bytes()), type=cls)

    def save(self, name):
        (FOLDER / f"{name}.json.xz").write_bytes(lzma.compress(msgspec.json.encode(self)))

    # ---- checks

    def check(self, excuses=()):
        """Return the findings of the rules and specifications, each with the excuse that fits it."""
        operator, setup, record = self.replay()
        return excuse_findings(list_findings(record), excuses, operator, setup, record)

    def replay(self):
        """Return the operator, the objects of the setup, and the record with what the rules find now."""
        steps = tuple(Step("wait", {}, rests=rests) for rests in self.rests)
        operator = Operator((self.source, *self.flags), (), steps, replaces=self.replaces, minor=self.minor)
        rules, writes = self._run_rules(operator)
        record = Record(
            OperatorTest(tuple(fault for fault, _ in self.faults)),
            self.ending,
            writes=tuple(writes),
            reached=tuple(position and self._shift(position) for _, position in self.faults),
            errors=tuple(error._replace(position=self._shift(error.position)) for error in self.errors),
            checked_rules=frozenset(rules.monitor.checked),
            rule_findings=tuple(rules.findings),
        )
        setup = dict(self.setup)
        return operator, setup, add_refinement(record, setup, self.replaces)

    def _run_rules(self, operator):
        event = self.events[0]
        creations = [Write("", key.kind, None, value) for key, value in self.setup]
        rules = Rules(Replacement(operator), Cloud(), (), creations, SimpleNamespace(read=lambda: event.time))
        rules.monitor.checker = CHECKER
        objects = dict(self.setup)
        writes = []
        for event in self.events:
            rules.step = event.step
            rules.position = len(writes)
            if isinstance(event, Call):
                getattr(rules, event.method)(**event.arguments)
                continue
            rules.has_former_leader_written |= event.has_former_leader_written
            request = Request(*event.request[:-1], event.request[-1].encode("latin-1")) if event.request else Request("", "")
            old = objects.get(event.key)
            objects[event.key] = event.new
            recorded = None
            if _is_recorded(event):
                recorded = self._make_write(event, old)
                writes.append(recorded)
            rules.check_write(Write(event.actor, event.key.kind, old, event.new, request), event.now, recorded)
        return rules, writes

    def _make_write(self, change, old):
        write = RecordedWrite(change.step, change.actor, change.verb, change.key, old, change.new)
        if not change.replica:
            return write
        return write._replace(
            actor=OPERATOR,
            controller=change.actor,
            replica=change.replica,
            observed=self._shift(change.observed),
            point=change.point,
            hits_newer_uid=change.hits_newer_uid,
        )

    def _shift(self, position):
        """Return what a position of the original is after the edits."""
        return sum(event.position < position for event in self.events if _is_recorded(event))

    # ---- edits

    def select(self, pattern, **fields):
        """Return the writes of some objects whose fields have these values, such as `step=2, replica=1`. There must be one."""
        changes = [event for event in self.events if isinstance(event, Change) and event.matches(pattern)]
        changes = [change for change in changes if all(getattr(change, field) == value for field, value in fields.items())]
        assert changes, (pattern, fields)
        return changes

    def edit(self, pattern, patch, **fields):
        """Apply a merge patch to what each selected write has stored."""
        for change in self.select(pattern, **fields):
            change.new = change.new and _merge(change.new, patch)
        return self

    def drop(self, pattern, **fields):
        """Remove the selected writes."""
        dropped = self.select(pattern, **fields)
        self.events = [event for event in self.events if event not in dropped]
        return self

    def write(self, pattern, patch, *, step=None, **fields):
        """Add a write at the end of a step, by default the last: a merge patch, or None for a removal.

        It is the user's, unless `fields` has an `actor` and a `replica`. By default, that has `observed` all writes.
        """
        key, value = self._find_latest(pattern, step)
        if patch is None:
            return self.add(key, None, step=step, **{"verb": "delete", **fields})
        return self.add(key, _merge(value, patch), step=step, **{"verb": "patch", **fields})

    def copy(self, pattern, name, patch=None, *, step=None, **fields):
        """Like `write`, but create a copy of the object under a name, which is also its UID."""
        key, value = self._find_latest(pattern, step)
        value = _merge(value, {"metadata": {"name": name, "uid": name}})
        return self.add(key._replace(name=name), _merge(value, patch or {}), step=step, **{"verb": "create", **fields})

    def add(self, key, value, *, step=None, **fields):
        """Like `write`, but store a whole object."""
        end = self._find_end(step)
        last = self.events[end - 1]
        position = max((event.position for event in self.events[:end] if _is_recorded(event)), default=-1) + 0.001
        change = Change(key, value, step=last.step, time=last.time, now=last.now, position=position, observed=position)
        self.events.insert(end, replace(change, **fields))
        return self

    def add_step(self):
        """Add a step without writes, after all caches have caught up."""
        last = self.events[-1]
        moment = {"step": last.step + 1, "time": last.time, "now": last.now}
        self.events.append(Call("note_settled", {"is_any_cache_stale": False}, **moment))
        self.events.append(Call("check_converged", {"now": last.now}, **moment))
        self.rests.append(True)
        return self

    def _find_end(self, step):
        """Return the index of the check that ends a step, or that after its last event if it has none."""
        step = self.events[-1].step if step is None else step
        indexes = [index for index, event in enumerate(self.events) if event.step == step]
        checks = [index for index in indexes if getattr(self.events[index], "method", "") == "check_converged"]
        return checks[-1] if checks else indexes[-1] + 1

    def _find_latest(self, pattern, step):
        stored = [(event.key, event.new) for event in self.events[: self._find_end(step)] if isinstance(event, Change)]
        return [(key, value) for key, value in self.setup + stored if value and fnmatchcase(str(key), pattern)][-1]


def _is_recorded(event):
    return isinstance(event, Change) and event.position is not None


def _merge(value, patch):
    if not isinstance(patch, dict):
        return patch
    merged = dict(value or {})
    for field, part in patch.items():
        merged[field] = _merge(merged.get(field), part)
    return {field: part for field, part in merged.items() if part is not None}


def _print(recording):
    _, _, record = recording.replay()
    print(recording.source, *(f"{fault} at {position}" for fault, position in recording.faults))
    for position, write in enumerate(record.writes):
        author = f"{write.controller} #{write.replica} (observed {write.observed})" if write.replica else write.actor
        print(f"{position} step {write.step}: {author}:", *describe_object_change(write.old, write.new))
    print(*record.errors, sep="\n")
    for finding in recording.check():
        print(f"{finding.message} [{finding.code}]", *finding.objects)


if __name__ == "__main__":
    for argument in sys.argv[1:]:
        _print(Recording.load(argument))
