"""Chooses the tests that only an elected program gets, and holds their oracles.

`choose_rollout` says with which standbys the program runs. `plan_cuts` and `plan_handovers` derive the tests from the fault-free
runs. A test counts only if its step makes the program write in each of these runs.

harness/replicas/election.py and harness/faults/partition.py observe what the replicas do, and `find_breaches` turns that into
findings.

These are not violations:

- A standby writes Events, reviews, Leases of its own, timestamps, or an object whose name contains the name of its pod. It
  writes during its start, in a webhook, or without changing anything.
- A replica exits after it was cut off from the Lease, or fails its liveness probe then. It is restarted.
- The leader does not release its Lease at SIGTERM, or has not exited after the patience. The result notes that, since it delays
  each rolling update.

A leader is not cut off from its lock in these cases:

- The lock has no duration, is taken only during a step, or is named after its holder, like a heartbeat.
- No step that the cluster accepts makes the operator write. A step is rejected if no replica serves its webhook any more, so
  start the plan with a step that needs no webhook.

If a workload has several replicas and no election, the expected states are still those of one replica. Once the plan accepts
`never_elects`, all replicas are active in each test with a fault, except an upgrade, and in the test `replicas` without one.

A Deployment that rolls runs two versions at the same time, even with one replica. So if the plan has `deploy` and the program
takes no lock, `upgrade 2` starts the new version beside the older one. Both act on step 3, and then the older one gets SIGTERM.
`one_leader` is violated if the older version changes an object back that the new one has changed at its start, such as a status
with the operator's version. The test cannot tell a reversal from a passing state, such as a phase that the new version sets at
its start and the older one ends.
"""

import socket
from collections.abc import Container, Iterator, Sequence
from functools import partial
from typing import NamedTuple

from kubeproof.conformance.operators.effects import Effect, identify, make_effect
from kubeproof.conformance.operators.harness.control_plane.server import only_updates_times, strip_bookkeeping
from kubeproof.conformance.operators.harness.faults.faults import find_common
from kubeproof.conformance.operators.harness.inputs import CUTS, LOOPBACK, NODE, REFERENCE, Fault, Operator, OwnContainer, Step
from kubeproof.conformance.operators.harness.record import OPERATOR, USER, BreachCause, Key, Record
from kubeproof.conformance.operators.harness.replicas.rollout import ALONE, Rollout, read_rollout
from kubeproof.conformance.operators.harness.timing.points import make_stable_name
from kubeproof.conformance.operators.ledger import Entry, Status
from kubeproof.conformance.operators.properties import (
    NEVER_ELECTS,
    NO_WRITE_WITHOUT_LEASE,
    ONE_LEADER,
    STANDBY_IS_AVAILABLE,
    STANDBY_TAKES_OVER,
)
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.findings import ALL_RELEASES, Excuse, Finding, apply_excuses
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_object_name
from kubeproof.impl.apiserver.strategy import Object

DURATION_MAX_S = 60
"""A test lasts as long as the Lease. With a longer one than this, it runs only if the user selects it."""
SELECTION = "--only '^lease-'"
ADVICE = {
    "lease-hangs": "end each request for the Lease at the renew deadline, and then stop all work or exit",
    "lease-fails": "stop all work or exit when no renewal has succeeded within the renew deadline",
    "lease-lost": "stop all work or exit when the Lease names another holder",
}
BREACHES: dict[BreachCause, tuple[str, str]] = {
    "standby-writes": (NO_WRITE_WITHOUT_LEASE, "start the code that sends this write only when the replica has become leader"),
    "early-release": (NO_WRITE_WITHOUT_LEASE, "at SIGTERM, wait until all workers have stopped, and only then release the Lease"),
    "same-identity": (ONE_LEADER, "give each process an identity of its own, such as the name of its pod with a random suffix"),
    "early-takeover": (ONE_LEADER, "write the Lease only if it is your own or has expired, and with its resourceVersion"),
    "foreign-release": (ONE_LEADER, "release the Lease only if it names this replica as its holder"),
    "other-lock": (ONE_LEADER, "use one lock in all replicas and versions; to rename it, let one version hold both locks"),
    "no-campaign": (STANDBY_TAKES_OVER, "when the elector returns, exit so that the pod restarts, or run the elector again"),
    "no-acquisition": (STANDBY_TAKES_OVER, "take a Lease that has expired or has no holder, and retry after each failure"),
    "failed-holder": (STANDBY_TAKES_OVER, "delete the Pod that owns the lock if its phase is Failed, or elect with a Lease"),
    "not-ready": (STANDBY_IS_AVAILABLE, "let a standby pass the readiness probe, or use the strategy Recreate"),
    "not-live": (STANDBY_IS_AVAILABLE, "serve the liveness probe before the election, and let a standby pass it"),
    "no-webhook": (STANDBY_IS_AVAILABLE, "start the server of the webhooks before the election"),
}
"""The property that each breach violates, and its remedy."""


def _has_cause(cause: str, _finding: object, record: Record) -> bool:
    return record.cut is not None and record.cut.cause == cause


def _make_hazard(id_: str, cause: str, effect: str) -> Excuse[Record]:
    page = "findings/client-go-leader-election.md"
    return Excuse(id_, effect, (NO_WRITE_WITHOUT_LEASE,), ALL_RELEASES, partial(_has_cause, cause), page)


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


def find_obstacle(operator: Operator, probe: Record) -> str:
    """Return why an elected program cannot be tested with a standby, or ""."""
    if probe.fixed_ports:
        return "two replicas would listen on the same port of this machine"
    # The plan or the harness gives these values to each replica, although they would differ between real pods.
    shared = {*operator.environment.values(), *(word.rpartition("=")[2] for word in operator.command[1:])}
    shared |= {NODE, LOOPBACK, socket.gethostname()}
    if any(lock.is_contested and lock.holder in shared for lock in probe.locks):
        return "each replica would get the same identity in the test: put {replica} into the argument or variable that has it"
    if not read_rollout(operator.container).has_standby:
        return "its workload has one replica, and stops that before it starts another"
    return ""


def is_elected(operator: Operator, probe: Record) -> bool:
    """Whether a process takes a lock for which its replicas compete. The reference has no elector that could be tested."""
    return operator.command[0] != REFERENCE and any(lock.is_contested for lock in probe.locks)


def doubt_election(own: OwnContainer | None, probe: Record) -> Effect | None:
    """Return a doubt if a workload has several replicas, and no lock at their start would keep all but one of them idle."""
    has_election = any(lock.is_contested for lock in probe.locks) if probe.locks else probe.elects_leader
    if not own or read_rollout(own).replicas == 1 or has_election:
        return None
    workload = f"{own.workload.value['kind']} {own.workload.name}"
    problem = f"{workload} has several replicas, but the operator elects no leader, and only one replica ran"
    if probe.fixed_ports:
        return make_effect(NEVER_ELECTS, ["ports"], f"{problem}, since all would listen on one port: give it {{port}}")
    return make_effect(NEVER_ELECTS, ["replicas"], f"{problem}: turn on its election, or accept this to test them all at once")


def choose_rollout(operator: Operator, probe: Record, accepted: Container[str] = ()) -> Rollout:
    """Return the replicas with which a program is tested. The `probe` is a run without a fault.

    A plan that has `accepted` the lack of an election says that the program is meant to be active in all replicas.
    """
    if not probe.fixed_ports and (doubt := doubt_election(operator.container, probe)) and identify(doubt) in accepted:
        deployed = read_rollout(operator.container)
        return ALONE._replace(overlaps_unelected=deployed.overlaps, peers=deployed.replicas - 1)
    if operator.container and not (probe.locks or probe.elects_leader or probe.fixed_ports):
        return ALONE._replace(overlaps_unelected=read_rollout(operator.container).overlaps)
    if not is_elected(operator, probe) or find_obstacle(operator, probe):
        return ALONE
    return read_rollout(operator.container)._replace(fails_over=not probe.has_lock_for_life)


def plan_handovers(steps: Sequence[Step], samples: Sequence[Record]) -> list[Fault]:
    """Return a shutdown of the leader before each step that makes it write, and another one at the first of these writes."""
    records = [record for record in samples if record.ending.reason == "completed"]
    if not records:
        return []
    points = [*filter(None, find_common([[write.point for write in record.writes if write.point] for record in records]))]
    firsts = {point.step: point for point in reversed(points) if point.step and steps[point.step - 1].verb != "wait"}
    return [Fault("handover", step, point) for step in sorted(firsts) for point in (None, firsts[step])]


def plan_eviction(operator: Operator, probe: Record, handovers: Sequence[Fault]) -> list[Fault]:
    """Return a handover in which a failed pod keeps its lock for life. A StatefulSet would delete that pod itself."""
    if not (operator.container and probe.has_lock_for_life) or read_rollout(operator.container).keeps_names:
        return []
    return [fault._replace(is_evicted=True) for fault in handovers[:1]]


class Cuts(NamedTuple):
    """The faults that apply. If the operator holds a lock and none does, `obstacle` says why and what to do."""

    faults: Sequence[Fault] = ()
    obstacle: str = ""


def plan_cuts(steps: Sequence[Step], samples: Sequence[Record], *, has_selection: bool, has_standby: bool = True) -> Cuts:
    """Return the faults for these fault-free runs. If the user `has_selection` of tests, no Lease is too long."""
    records = [record for record in samples if record.ending.reason == "completed"]
    locks = [lock for record in records for lock in record.locks]
    if not locks or any(record.has_lock_for_life for record in records):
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
    return Cuts([Fault(kind, step) for kind in CUTS if has_standby or kind != "lease-lost"])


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


def find_breaches(record: Record) -> Iterator[Effect]:
    """Yield the findings about the election of a test. Two leaders come first, since they explain the writes of a standby."""
    for breach in sorted(record.breaches, key=lambda breach: BREACHES[breach.cause][0] != ONE_LEADER):
        property_, advice = BREACHES[breach.cause]
        yield make_effect(property_, [breach.cause, breach.resource], breach.message, breach.step)._replace(advice=advice)
    yield from find_late_writes(record)
    yield from find_undone_write(record)


def find_undone_write(record: Record) -> Iterator[Effect]:
    """Yield a finding if, without an election, the older version has reverted what the new one had changed at its start.

    That both write is not enough, since two versions that want the same state do no harm.
    """
    if record.terms or not record.test.overlaps:
        return
    faults = zip(record.test.faults, record.reached, strict=True)
    step, position = next((fault.step, position) for fault, position in faults if fault.kind == "upgrade")
    if position is None:
        return
    before: dict[Key, Object] = {}
    for write in record.writes[position:]:
        if write.actor != OPERATOR or not (write.old and write.new) or only_updates_times(write.old, write.new):
            continue
        if not write.is_by_former_leader and write.step == step:
            before.setdefault(write.key, strip_bookkeeping(write.old))
        elif write.is_by_former_leader and before.get(write.key) == strip_bookkeeping(write.new):
            target = _name_object(write.new)
            message = f"the new version changes {target}, and the older one, which still runs, changes it back"
            finding = make_effect(ONE_LEADER, ["no-election", write.key.resource], message, write.step)
            yield finding._replace(advice="elect a leader, or give the workload the strategy Recreate")
            return


def _name_object(value: Object) -> str:
    namespace, _, name = make_stable_name(value["metadata"]).rpartition("/")
    return format_object_name(value["kind"], name, namespace)


def list_checked(record: Record) -> Iterator[str]:
    """Yield the properties of an election that a test could have violated. `account_for_cuts` has the remaining one."""
    if record.has_standby and any(fault.kind in ("standby", "upgrade") for fault in record.test.faults):
        yield ONE_LEADER
    if any(term.has_waited for term in record.terms):
        yield STANDBY_TAKES_OVER
    if record.is_standby_examined:
        yield STANDBY_IS_AVAILABLE


def blame_successor(finding: Effect, record: Record) -> Effect:
    """Add to the finding of a wrong state what a change of leader has to do with it."""
    terms = [term for term in record.terms if finding.step is not None and term.step <= finding.step]
    if len(terms) < 2:
        return finding
    term = terms[-1]
    name = record.test.name_replica(term.replica, record.title)
    is_second = any(earlier.replica == term.replica for earlier in terms[:-1])
    is_idle = all((write.actor, write.replica) != (OPERATOR, term.replica) for write in record.writes[term.position :])
    skips_step = any(fault.kind in ("handover", *CUTS) and not fault.point for fault in record.test.faults)
    is_taken_before = any((write.step, write.actor) == (finding.step, USER) for write in record.writes[: term.position])
    catch_up = "when a replica becomes leader, reconcile all objects, and also the deletions that it has observed as a standby"
    if is_second and is_idle:
        cause = f"{name} holds {term.lock} for a second time, but does nothing"
        advice = "start the workers, queues and informers anew in each term, or exit when the Lease is lost"
    elif is_second:
        cause = f"{name} is leader for a second time"
        advice = "end the workers and drop the state of a term when it ends, or exit when the Lease is lost"
    elif term.has_waited and is_idle:
        cause = f"{name} holds {term.lock}, but has done nothing since it was a standby"
        advice = catch_up
    elif skips_step and is_taken_before:
        cause = f"no replica was leader when the step was taken, and {name} has taken over afterwards"
        advice = f"{catch_up}; read the state that it needs then, and not at its start"
    else:
        return finding
    return finding._replace(message=f"{finding.message} ({cause})", advice=advice)


def find_late_writes(record: Record) -> Iterator[Effect]:
    """Yield a finding if the operator has written when a successor could have been leader."""
    cut = record.cut
    if not (cut and (writes := cut.list_late_writes(record.writes))):
        return
    first = writes[0]
    value = first.new or first.old
    assert value
    target = _name_object(value)
    when = "" if cut.active_s is None else f" {cut.active_s:.1f} s after its last renewal,"
    message = f"{record.title} writes {target}{when} although {cut.lock} lasts {cut.lock.duration_s:g} s"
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
        elif entry.failure and (cut := entry.failure.record.cut) and cut.end is not None:
            if all(finding.property != name for finding in entry.failure.findings):  # It has failed only after the cut.
                account.checked.append(name)
        elif not entry.passed:
            if entry.status is not Status.CONFIRMED:
                account.gaps.append(Gap(GapKind.STOPPED, f"the test `{entry.case}` has not finished", (name,)))
        elif entry.passed.is_event_refused and entry.case.kinds == "lease-lost":
            continue  # Its standby could not run, which a note says.
        elif entry.passed.is_event_refused:
            account.outside[name] = (
                f"the step of the test `{entry.case}` is rejected: start the plan with one that needs no webhook"
            )
        elif hazards := [hazard for hazard in HAZARDS if hazard.id in entry.passed.hazards]:
            account.findings += [Finding(name, hazard.effect, excuse=hazard) for hazard in hazards]
        else:
            account.checked.append(name)
    return account
