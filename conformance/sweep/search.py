"""Runs all branches of a sweep, and sums them up.

Branches share their prefix: each worker follows the schedule once, and forks at each moment. It gets its faults in the order of
their moments, so it never has to go back. Only counts and the shortest branch of each finding are kept, so memory does not grow
with the number of branches. The first violation ends the sweep.
"""

import os
from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.collector import pause_collector
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.findings import AnyFinding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.text.progress import show_progress
from kubeproof.conformance.sweep.branch import Branch, Ending
from kubeproof.conformance.sweep.faults import STORY, Fault
from kubeproof.conformance.sweep.hazards import is_established
from kubeproof.conformance.sweep.outcomes import Outcome
from kubeproof.conformance.sweep.plan import Plan
from kubeproof.conformance.workers.executor import Executor
from kubeproof.conformance.workers.forking import call_in_fork
from kubeproof.conformance.workers.interruptions import INTERRUPTIONS, make_gap

NOTICED_MS = 1000
"""A fault that only delays the work or a client has changed something if it does so by this much."""


class Example(NamedTuple):
    """A branch with a finding. That without a fault has None."""

    fault: Fault | None
    finding: AnyFinding
    length: tuple[int, ...]
    workload: str


class Likeness(NamedTuple):
    """What the branches of a group share."""

    workload: str
    story: str | None
    outcome: Outcome
    hazards: tuple[str, ...]
    is_unchanged: bool


@dataclass
class Group:
    """Branches that end alike: their number for each kind of fault, and the extremes of their times."""

    faults: Counter[str]
    least_work_ms: int
    most_work_ms: int
    most_wait_ms: int


@dataclass
class Tally:
    """What the branches so far have shown."""

    forbidden: Collection[str]
    """The hazards that count as violations."""
    faults: Sequence[tuple[int, Fault]] | None = None
    """All that the sweep has to try, each with the position of its plan, once the schedules are known."""
    schedules: dict[str, Ending] = field(default_factory=dict)
    """How each workload ends without a fault."""
    outcomes: dict[Likeness, Group] = field(default_factory=dict)
    hazards: dict[str, Example] = field(default_factory=dict)
    """The shortest branch with each hazard."""
    violation: Example | None = None
    findings: dict[tuple[str, str], AnyFinding] = field(default_factory=dict)
    """The first finding for each property and excuse."""
    checked: dict[str, None] = field(default_factory=dict)
    outside: dict[str, str] = field(default_factory=dict)
    unfollowed: dict[str, str] = field(default_factory=dict)
    """The specifications in which some branch could not be followed, each with the first reason."""
    gaps: dict[tuple[str, tuple[str, ...] | None], Gap] = field(default_factory=dict)
    """The first gap of each kind for the same properties."""
    tried: int = 0
    is_interrupted: bool = False
    """Whether the user has pressed Ctrl-C."""

    def add(self, fault: Fault | None, ending: Ending) -> None:
        """Count a branch."""
        account = ending.account
        self.checked |= dict.fromkeys(name for name in account.checked if name not in account.outside)
        self.outside = account.outside | self.outside
        for name in account.unfollowed:
            self.unfollowed.setdefault(name, f"in a branch, {account.outside[name]}")
        for gap in account.gaps:
            self.gaps.setdefault((gap.kind, gap.properties), gap)
        for finding in account.findings:
            id_ = finding.excuse.id if finding.excuse else ""
            example = Example(fault, finding, (id_ in ending.rejected, *ending.length), ending.workload)
            if not id_ or id_ in self.forbidden:
                self.violation = self.violation or example
                finding = finding._replace(property=id_ or finding.property, excuse=None)
            elif id_ not in self.hazards or example.length < self.hazards[id_].length:
                self.hazards[id_] = example
            self.findings.setdefault((finding.property, id_), finding)
        if fault:
            self._count(fault, ending)
        else:
            self.schedules[ending.workload] = ending

    def _count(self, fault: Fault, ending: Ending) -> None:
        hazards = tuple(sorted({finding.excuse.id for finding in ending.account.findings if finding.excuse}))
        schedule = self.schedules[ending.workload]
        is_alike = (ending.outcome, ending.summary) == (schedule.outcome, schedule.summary) and not ending.account.findings
        is_unchanged = is_alike and max(ending.work_ms - schedule.work_ms, ending.wait_ms) < NOTICED_MS
        story = fault.target if fault.kind == STORY else None
        likeness = Likeness(ending.workload, story, ending.outcome, hazards, is_unchanged)
        group = self.outcomes.setdefault(likeness, Group(Counter(), ending.work_ms, 0, 0))
        group.faults[fault.kind if story is None else story] += 1
        group.least_work_ms = min(group.least_work_ms, ending.work_ms)
        group.most_work_ms = max(group.most_work_ms, ending.work_ms)
        group.most_wait_ms = max(group.most_wait_ms, ending.wait_ms)
        self.tried += 1

    def make_account(self) -> Account:
        """Return the account of all branches. A property is checked if one has put it to the test, and all were followed."""
        checked = [name for name in self.checked if name not in self.unfollowed]
        outside = {name: reason for name, reason in self.outside.items() if name not in checked} | self.unfollowed
        return Account(checked, [*self.findings.values()], [*self.gaps.values()], outside, [*self.unfollowed])


class _Worker:
    """Runs the branches that it gets. A copy starts with its own cluster, also on another machine."""

    def __init__(self, plans: Sequence[Plan], limits: Limits) -> None:
        self._plans = plans
        self._limits = limits
        self._trunk: Branch | None = None

    def __call__(self, task: tuple[int, tuple[int, Fault]]) -> tuple[int, Ending]:
        number, (position, fault) = task
        plan = self._plans[position]
        with pause_collector():  # In a fork, a collection would also copy each page.
            if self._trunk is None or self._trunk.plan is not plan or self._trunk.moment > fault.moment:
                self._trunk = Branch(plan)
                self._trunk.start()
            self._trunk.advance(fault.moment)
            finish = partial(_finish, self._trunk, fault, self._limits)
            if hasattr(os, "fork"):
                return number, call_in_fork(finish, self._limits.check)
            self._trunk = None  # The branch uses it up.
            return number, finish()


def _finish(branch: Branch, fault: Fault, limits: Limits) -> Ending:
    return _strip_all(branch.finish(fault, limits))


def _strip_all(ending: Ending) -> Ending:
    """Return the ending without what only its own process needs, and what cannot be pickled."""
    ending.account.findings = [*map(_strip, ending.account.findings)]
    return ending


def _strip(finding: AnyFinding) -> AnyFinding:
    excuse = finding.excuse and finding.excuse._replace(cause=is_established)
    return finding._replace(objects=(), evidence=(), excuse=excuse)


def run_sweep(plans: Sequence[Plan], limits: Limits, executor: Executor, forbidden: Collection[str] = ()) -> Tally:
    """Run the schedules without a fault, and then each branch. The tally does not depend on the executor."""
    tally = Tally(forbidden)
    try:
        faults: list[tuple[int, Fault]] = []
        for position, plan in enumerate(plans):
            with pause_collector():
                ending, found = Branch(plan).survey(limits)
            faults += [(position, fault) for fault in found]
            tally.add(None, _strip_all(ending))
        tally.faults = faults
        tasks = (task for task in enumerate(faults) if not tally.violation)
        early: dict[int, Ending] = {}
        for number, ending in executor.map_unordered(_Worker(plans, limits), tasks, limits.check):
            early[number] = ending
            while tally.tried in early and not tally.violation:
                tally.add(faults[tally.tried][1], early.pop(tally.tried))
            show_progress(f"{tally.tried:,} of {len(faults):,} branches")
    except INTERRUPTIONS as interruption:
        gap = make_gap(interruption)
        tally.gaps = {("", None): gap._replace(reason=f"{gap.reason} after {tally.tried:,} branches")} | tally.gaps
    except KeyboardInterrupt:
        tally.is_interrupted = True
        tally.gaps = {
            ("", None): Gap(
                GapKind.FAILED_WORK, f"it was interrupted after {tally.tried:,} {'branch' if tally.tried == 1 else 'branches'}"
            )
        } | tally.gaps
    return tally
