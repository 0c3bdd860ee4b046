"""Checks that an operator which is cut off from its Lease stops writing before a successor may start.

`plan_cuts` derives the two tests from the fault-free runs, or says why there are none. harness/partition.py plays them, and
`find_late_writes` is their oracle. A test counts only if its step makes the operator write in each run without a fault.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.operators.effects import Effect, make_effect
from kubeproof.conformance.operators.harness.inputs import CUTS, Fault, Step
from kubeproof.conformance.operators.harness.points import make_stable_name
from kubeproof.conformance.operators.harness.record import USER, Record
from kubeproof.conformance.operators.ledger import Entry, Status
from kubeproof.conformance.operators.properties import NO_WRITE_WITHOUT_LEASE
from kubeproof.conformance.run.decision import Account
from kubeproof.conformance.run.findings import ALL_RELEASES, Excuse, Finding, apply_excuses
from kubeproof.conformance.run.gaps import Gap, GapKind
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_object_name

DURATION_MAX_S = 60
"""A test lasts as long as the Lease. With a longer one than this, it runs only if the user selects it."""
SELECTION = "--only '^lease-'"
ADVICE = {
    "lease-hangs": "end each request for the Lease at the renew deadline, and then stop all work or exit",
    "lease-fails": "stop all work or exit when no renewal has succeeded within the renew deadline",
}


def _make_hazard(id_: str, cause: str, effect: str) -> Excuse[Record]:
    def has_cause(_: object, record: Record) -> bool:
        return record.cut is not None and record.cut.cause == cause

    return Excuse(id_, effect, (NO_WRITE_WITHOUT_LEASE,), ALL_RELEASES, has_cause, "docs/findings/client-go-leader-election.md")


HAZARDS = (
    _make_hazard(
        "release_before_cancel",
        "release",
        "a leader keeps writing while it tries to release its expired Lease, as client-go does with ReleaseOnCancel",
    ),
    _make_hazard(
        "unsafe_timers",
        "timers",
        "a leader writes after its Lease has expired, since that is shorter than its retry period and renew deadline together",
    ),
)
"""What client-go allows, too."""


class Cuts(NamedTuple):
    """The faults that apply. If the operator holds a lock and none does, `obstacle` says why and what to do."""

    faults: Sequence[Fault] = ()
    obstacle: str = ""


def plan_cuts(steps: Sequence[Step], samples: Sequence[Record], *, has_selection: bool) -> Cuts:
    """Return the faults for these fault-free runs. If the user `has_selection` of tests, no Lease is too long."""
    records = [record for record in samples if record.ending.reason == "completed"]
    locks = [lock for record in records for lock in record.locks]
    if not locks:
        return Cuts()
    if not all(any(lock.is_contested for lock in record.locks) for record in records):
        lock = next((lock for lock in locks if not lock.is_contested), locks[0])
        if lock.is_personal:
            return Cuts(obstacle=f"{lock} is named after its holder, so it is taken for a heartbeat, and not for an election")
        return Cuts(obstacle=f"the operator takes {lock} only in a step: test such an elector with `kubeproof conform elector`")
    for lock in locks:
        if lock.is_contested and not lock.duration_s:
            return Cuts(obstacle=f"{lock} does not say when a successor may start: set its leaseDurationSeconds")
        if lock.is_contested and lock.duration_s > DURATION_MAX_S and not has_selection:
            return Cuts(obstacle=f"a test would wait {lock.duration_s:g} s for {lock} to expire: run it with {SELECTION}")
    step = _choose_step(steps, records)
    if step is None:
        return Cuts(obstacle="no step makes the operator write in each run without a fault: add one that does")
    return Cuts([Fault(kind, step) for kind in CUTS])


def _choose_step(steps: Sequence[Step], records: Sequence[Record]) -> int | None:
    """Return the first step that gives the operator work. Steps without a rest between them count as their first."""
    first = 1
    for number, step in enumerate(steps, 1):
        if not step.rests and number < len(steps):
            continue
        has_wait = any(joined.verb == "wait" for joined in steps[first - 1 : number])
        if not has_wait and all(_has_work(record, number) for record in records):
            return first
        first = number + 1
    return None


def _has_work(record: Record, step: int) -> bool:
    """Whether the operator writes after the user in a step. Before that it is its webhook, which a standby serves, too."""
    has_written = False
    for write in record.writes:
        if write.step == step and (write.point or write.actor == USER):
            has_written = write.point is not None
    return has_written


def find_late_writes(record: Record) -> Iterator[Effect]:
    """Yield a finding if the operator has written when a successor could have been leader."""
    cut = record.cut
    if not (cut and (writes := cut.list_late_writes(record.writes))):
        return
    first = writes[0]
    value = first.new or first.old
    assert value
    namespace, _, name = make_stable_name(value["metadata"]).rpartition("/")
    target = format_object_name(value["kind"], name, namespace)
    when = "" if cut.active_s is None else f" {cut.active_s:.1f} s after its last renewal,"
    message = f"the operator writes {target}{when} although {cut.lock} lasts {cut.lock.duration_s:g} s"
    resources = {write.key.resource for write in writes}
    finding = make_effect(NO_WRITE_WITHOUT_LEASE, resources, message, first.step, names=[target])
    advice = ADVICE[record.test.faults[0].kind]
    yield apply_excuses(finding._replace(advice=advice), HAZARDS, None, record)


def account_for_cuts(cuts: Cuts, entries: Sequence[Entry]) -> Account:
    """Return what the tests of these faults show about their property, apart from their violations.

    An operator without a lock has no such property.
    """
    name = NO_WRITE_WITHOUT_LEASE
    if cuts.obstacle:
        return Account(outside={name: cuts.obstacle})
    if not cuts.faults:
        return Account()
    if not entries:
        return Account(outside={name: f"its tests have not run: select them with {SELECTION}"})
    account = Account()
    for entry in entries:
        if entry.status is Status.NOT_REACHED and entry.was_starved:
            reason = f"the machine was too busy to time the test `{entry.case}`: repeat it with {SELECTION}, or lower --jobs"
            account.gaps.append(Gap(GapKind.FAILED_WORK, reason, (name,)))
        elif not entry.passed:
            if entry.status is not Status.CONFIRMED:
                account.gaps.append(Gap(GapKind.STOPPED, f"the test `{entry.case}` has not finished", (name,)))
        elif entry.passed.is_event_refused:
            account.outside[name] = (
                f"the step of the test `{entry.case}` is rejected: start the plan with one that needs no webhook"
            )
        elif entry.passed.hazards:
            hazards = [hazard for hazard in HAZARDS if hazard.id in entry.passed.hazards]
            account.findings += [Finding(name, hazard.effect, excuse=hazard) for hazard in hazards]
        else:
            account.checked.append(name)
    return account
