"""Defines the Scene, which is all that the cause of an excuse may look at, and applies excuses to the findings of a test.

A scene has writes, faults and errors as data. It has no sentences, and nothing that happens after the step of its finding.
"""

import re
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from kubeproof.conformance.conform.components import find_version
from kubeproof.conformance.operators.harness.control_plane.scripts import find_due_rules, load_script
from kubeproof.conformance.operators.harness.inputs import REFERENCE, Operator
from kubeproof.conformance.operators.harness.record import Key, Record, RecordedWrite, build_history
from kubeproof.conformance.run.results.findings import Excuse, Finding, Version, apply_excuses
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, uid
from kubeproof.conformance.systems.kubernetes.objects.states import Objects


class Scene:
    """A test up to the end of a step. A *position* is a number of writes, and so the index of the next one.

    A wrong state is found again after each step that leaves it so. `wrong_steps` are all steps with the same finding.
    """

    def __init__(
        self, operator: Operator, setup: Mapping[Key, Object], record: Record, step: int, wrong_steps: Collection[int | None]
    ) -> None:
        self.step = step
        self.faults = {
            fault: position
            for fault, position in zip(record.test.faults, record.reached, strict=False)
            if position is not None and fault.step <= step
        }
        """The faults that have happened, each with its position."""
        self.errors = [error for error in record.errors if error.step <= step]
        self._take_writes(setup, [write for write in record.writes if write.step <= step])
        self.first_step = self._find_first_step(operator, wrong_steps)
        """The step after the last check of a converged state at which the object was right."""
        self.start = sum(write.step < self.first_step for write in self.recorded)
        """The position at the start of that step."""
        self.has_race = not all(earlier.rests for earlier in operator.steps[: max(step - 1, 0)][self.first_step - 1 :])
        """Whether a step has followed another without a rest since then. That races with the component as `next-step` does."""
        self.release = identify_release(operator, record)

    def _take_writes(self, setup: Mapping[Key, Object], writes: Sequence[RecordedWrite]) -> None:
        self.recorded = writes
        """All writes, each with its key, its replica, and the position that this had observed."""
        self.cluster = build_history(setup, writes)
        """Its states have their positions as numbers."""
        self.history = self.cluster.writes
        """The same writes in the form that rules have."""
        self.objects = self.cluster.objects
        """The state at the end of the step."""

    def get_state(self, position: int) -> Objects:
        """Return what was stored before the write at a position."""
        return self.cluster.get_state(position)

    def list_positions(self, value: Object, change: str | None = None) -> list[int]:
        """Return the positions of all writes of an object, or of those that make one kind of change."""
        positions = [position for position, write in enumerate(self.history) if uid(write.value) == uid(value)]
        return [position for position in positions if change in (None, self.history[position].change)]

    def list_unobserved(self, position: int) -> Sequence[RecordedWrite]:
        """Return the earlier writes that a replica may not have observed when it made the write at a position."""
        return self.recorded[self.recorded[position].observed : position]

    def _find_first_step(self, operator: Operator, wrong_steps: Collection[int | None]) -> int:
        joined = {number for number, step in enumerate(operator.steps, 1) if not step.rests}
        if operator.script:
            script = load_script(operator.script)
            joined.update(step for step in range(1, self.step) if not find_due_rules(script, step))
        for fault in self.faults:
            joined.update(range(fault.step, fault.step + fault.span - 1))
        first = self.step
        while first - 1 in joined or first - 1 in wrong_steps:
            first -= 1
        return first


def excuse_findings(
    findings: Sequence[Finding[Key, Any]],
    excuses: Sequence[Excuse[Scene]],
    operator: Operator,
    setup: Mapping[Key, Object],
    record: Record,
) -> list[Finding[Key, Any]]:
    """Return the findings of a test, each with the first excuse that fits it, if any."""
    excused = []
    for finding in findings:
        step = record.ending.step if finding.step is None else finding.step
        wrong_steps = {other.step for other in findings if _is_same(other, finding)}
        scene = Scene(operator, setup, record, step, wrong_steps)
        excused.append(apply_excuses(finding, excuses, scene.release, scene))
    return excused


def _is_same(first: Finding[Key, Any], second: Finding[Key, Any]) -> bool:
    return (first.property, first.code, first.objects[:1]) == (second.property, second.code, second.objects[:1])


def identify_release(operator: Operator, record: Record) -> Version | None:
    """Return the release whose flaws a component may have: the one that it reports, or else the one that the user names."""
    if logged := parse_version(find_version(record)):
        return logged
    if operator.minor and not operator.older:
        return 1, operator.minor
    if operator.command[0] != REFERENCE:
        return parse_version(operator.named_release)
    return parse_version(operator.release)


def parse_version(text: str | None) -> Version | None:
    """Return the minor release of a version of Kubernetes, such as 1.34 or v1.34.3, or None for any other text."""
    found = re.match(r"v?1\.(\d+)", text or "")
    return (1, int(found[1])) if found else None
