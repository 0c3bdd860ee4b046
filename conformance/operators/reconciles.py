"""Finds the reconciles of a fault-free run that still fail when a step ends, for health.py.

Such an operator may send no failing request and write no status, for example if it misses an object in its cache. Only its log
tells (harness/timeline/reconcile_errors.py). But these libraries log no success by default, and a correct operator often fails a
few times. So a reconcile counts as recovered on either of two signs:

- After the last error, the operator has written its object or a child of it, or a step has changed that object.
- The next retry was due, and has logged no error. In controller-runtime, the default delay starts at 5 ms and doubles with
  each failure (client-go's ItemExponentialFailureRateLimiter). In the Java Operator SDK it starts at 2 s. A slower one shows in
  the interval between the last two errors.

A terminal error is never retried, and kube-rs has no default delay, so only the first sign applies to these. evidence.py finds
conflicts that persist, and handlers.py the failures under kopf.
"""

import re
from collections.abc import Iterator, Sequence
from math import inf

from kubeproof.conformance.operators.effects import Effect, make_effect
from kubeproof.conformance.operators.evidence import FAILURES_MIN, drop_numbers, list_active_steps
from kubeproof.conformance.operators.harness.record import OPERATOR, USER, ReconcileError, Record, RecordedWrite
from kubeproof.conformance.operators.observation import get_written_object
from kubeproof.conformance.operators.properties import KEEPS_FAILING
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.kubernetes.objects.fields import items

FIRST_DELAY_S = 0.005
DOUBLINGS_MAX = 18
"""The default delay stops growing at 1,000 s."""
LATENESS_S = 0.1
"""A retry is overdue after one and a half times its delay, and this time."""
CONFLICT = "the object has been modified"
OUTDATED = re.compile(r"already exists|Precondition failed")
STALE_CACHE = re.compile(rf"not found|{OUTDATED.pattern}")
"""A correct operator gets these errors once after its own write, and its retry then has nothing to do."""
UNKNOWN_KIND = re.compile(r'no matches for kind \\?"(\w+)')
NOT_STARTED = "if kind is a CRD, it should be installed before calling Start"
"""controller-runtime logs this while a watch waits for its kind. The controller then reconciles nothing (source.Kind)."""
HOW_TO_PROVIDE = "if the operator misses an object, create that in an earlier step of the plan, or add it to `setup`"
HOW_TO_WAIT = f"{HOW_TO_PROVIDE}; if a later retry succeeds, raise --patience"
HOW_TO_DEFINE = "add the CustomResourceDefinition of that kind to `setup` in the plan"


def find_failing_reconciles(record: Record) -> Iterator[tuple[str, Effect]]:
    """Yield the last error of each reconcile that has not recovered at the end of a step, with its finding."""
    by_object: dict[tuple[str, str, str], list[ReconcileError]] = {}
    for error in record.reconcile_errors:
        if CONFLICT not in error.text:
            by_object.setdefault(error.subject, []).append(error)
    for errors in by_object.values():
        if failure := _find_failure(errors, record):
            step, error = failure
            subject = "/".join(filter(None, (error.namespace, error.name)))
            reconcile = f"the reconcile of {subject}" if subject else "a reconcile"
            if error.controller:
                reconcile += f" by the controller {error.controller}"
            message = f"{reconcile} still fails at the end of step {step}: {shortened(record.conceal(error.text))}"
            # The text and the name may have random parts, which must not change the id.
            effect = make_effect(KEEPS_FAILING, [f"reconcile {error.controller}"], message, step)
            advice = HOW_TO_WAIT if error.is_silent_until_retry or 0 < (error.delay_s or 0) < inf else HOW_TO_PROVIDE
            yield error.text, effect._replace(advice=HOW_TO_DEFINE if UNKNOWN_KIND.search(error.text) else advice)


def find_unstarted_controllers(record: Record) -> Iterator[Effect]:
    """Yield a finding for each kind that a controller waits for, and that nothing defines during the run."""
    written = map(get_written_object, record.writes)
    defined = {value["spec"]["names"]["kind"] for value in written if value["kind"] == "CustomResourceDefinition"}
    for entry in record.timeline:
        if NOT_STARTED in entry.text and (found := UNKNOWN_KIND.search(entry.text)) and found[1] not in defined:
            message = f"a controller cannot start, since the cluster does not have the kind {found[1]}"
            yield make_effect(KEEPS_FAILING, [f"watch {found[1]}"], message)._replace(advice=HOW_TO_DEFINE)


def _find_failure(errors: Sequence[ReconcileError], record: Record) -> tuple[int, ReconcileError] | None:
    """Return the first step at whose end the reconcile of one object still fails, with the error."""
    unretried: list[ReconcileError] = []
    for (step, position), end_s in zip(record.converged, record.converged_s, strict=False):
        earlier = [error for error in errors if error.step <= step]
        # The reconcile of an object of the setup may wait for what the first step creates.
        if not (step and earlier) or any(
            concerns(write, earlier[-1].name) for write in record.writes[earlier[-1].position : position]
        ):
            continue
        last = earlier[-1]
        series = _select_series(earlier)
        if last.delay_s is not None and is_gone(last.namespace, last.name, record.writes[:position]):
            continue
        if last.is_silent_until_retry and OUTDATED.search(last.text):
            continue
        if _is_retry_pending(series, end_s):
            return step, last
        if len(series) == 1 and last.step == step and last.is_returned and not STALE_CACHE.search(last.text):
            unretried.append(last)
    # A retry that is slower than the patience never comes within a step. An error then ends most steps.
    if len(unretried) > 1 and 2 * len(unretried) > len(list_active_steps(record) - {0}):
        return unretried[0].step, unretried[0]
    return None


def _select_series(errors: Sequence[ReconcileError]) -> list[ReconcileError]:
    """Return the occurrences of the last error in its step, and before the first step if it is in that."""
    last = errors[-1]
    text = drop_numbers(last.text)
    recent = (error for error in errors if max(error.step, 1) == max(last.step, 1) and error.is_returned == last.is_returned)
    return [error for error in recent if drop_numbers(error.text) == text]


def _is_retry_pending(series: Sequence[ReconcileError], end_s: float) -> bool:
    """Whether the next retry was not yet overdue at this time. An error whose delay is not known must have recurred."""
    last = series[-1]
    interval_s = last.time_s - series[-2].time_s if len(series) > 1 else 0.0
    if last.delay_s is not None:
        return not is_overdue(end_s - last.time_s, max(last.delay_s, interval_s))
    if len(series) == 1:
        return False
    if last.is_returned:
        delay_s = max(2 * interval_s, FIRST_DELAY_S * 2 ** min(len(series) - 1, DOUBLINGS_MAX))
    else:  # The operator has logged the error itself, and may poll with RequeueAfter.
        delay_s = interval_s
    # Two errors may also stem from two events, between which the reconcile has succeeded.
    has_recurred = len(series) >= FAILURES_MIN or last.position == series[-2].position
    return has_recurred and not is_overdue(end_s - last.time_s, delay_s)


def is_overdue(silence_s: float, delay_s: float) -> bool:
    """Whether a retry with this delay must have come within the time since the last error."""
    return silence_s > 1.5 * delay_s + LATENESS_S


def is_gone(namespace: str, name: str, writes: Sequence[RecordedWrite]) -> bool:
    """Whether these writes have deleted all objects of a name, so that no retry is left. A log need not name the kind."""
    latest = {write.key: write.new for write in writes if (write.key.namespace, write.key.name) == (namespace, name)}
    return bool(latest) and not any(latest.values())


def concerns(write: RecordedWrite, name: str) -> bool:
    """Whether a write shows that the reconcile of an object has come further, or starts another that would log its error."""
    if not name:
        return write.actor == OPERATOR
    owners = [owner.get("name") for owner in items(get_written_object(write), "metadata", "ownerReferences")]
    if write.actor == OPERATOR:
        return name in (write.key.name, *owners)
    return write.actor == USER and name == write.key.name
