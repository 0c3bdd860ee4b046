"""Finds the handlers of an operator on kopf that have failed in a fault-free run, and not succeeded since, for health.py.

There are two kinds of evidence. kopf keeps the failures of a handler of changes in the object while it retries (kopf_notes.py),
whatever the operator logs. Only the log tells of timers, daemons and the failures that are not retried
(harness/timeline/handler_runs.py).

The log has no success for an indexer, for a daemon that still runs, or with `--quiet`. A failure is then over if its retry was
due and has logged none. If kopf does not say when that is due, it is over if the operator has since worked on the object.
"""

from collections.abc import Iterator, Sequence
from math import inf

from kubeproof.conformance.operators.effects import Effect, make_effect
from kubeproof.conformance.operators.evidence import is_bookkeeping
from kubeproof.conformance.operators.harness.record import OPERATOR, HandlerRun, Record, RecordedWrite
from kubeproof.conformance.operators.kopf_notes import read_progress
from kubeproof.conformance.operators.properties import KEEPS_FAILING
from kubeproof.conformance.operators.reconciles import HOW_TO_WAIT, concerns, is_gone, is_overdue
from kubeproof.conformance.run.text.english import shortened

ADVICE = f"correct the handler; {HOW_TO_WAIT}"


def find_failing_handlers(record: Record) -> Iterator[tuple[str, Effect]]:
    """Yield the error of each handler that does not recover, with its finding. One handler may occur several times."""
    for step, kind, id_, subject, error in (*_find_logged_failures(record), *_find_stored_failures(record)):
        handler = " of ".join(filter(None, (f"the {kind} {id_}", subject)))
        message = f"{handler} has not succeeded at the end of step {step}: it {shortened(record.conceal(error))}"
        yield error, make_effect(KEEPS_FAILING, [f"{kind} {id_.replace('/', '.')}"], message, step)._replace(advice=ADVICE)


def _find_stored_failures(record: Record) -> Iterator[tuple[int, str, str, str, str]]:
    """Yield the failures in the last converged version of each object."""
    last = {
        (key, value["metadata"].get("uid")): (step, value)
        for step, state in enumerate(record.states)
        for key, value in (state or {}).items()
        if step and value
    }
    for (key, _), (step, value) in last.items():
        for id_, progress in read_progress(value).items():
            # A handler that waits for its sub-handlers counts each wait as a retry.
            if progress.get("retries") and not progress.get("success") and not progress.get("subrefs"):
                subject = "/".join(filter(None, (key.namespace, key.name)))
                yield step, "handler", id_, subject, f"failed: {progress.get('message') or 'kopf has no message'}"


def _find_logged_failures(record: Record) -> Iterator[tuple[int, str, str, str, str]]:
    logs_successes = any(not run.failure for run in record.handler_runs)
    # The operator does not start if an activity fails, so that only shows what the log has.
    failing = dict.fromkeys(run.subject for run in record.handler_runs if run.failure and run.kind != "activity")
    for kind, id_, namespace, name in failing:
        runs = [run for run in record.handler_runs if (run.kind, run.id) == (kind, id_)]
        if name:  # A long line of JSON is cut before its object.
            runs = [run for run in runs if (run.namespace, run.name) == (namespace, name)]
        has_successes = logs_successes and kind in ("handler", "timer")
        for (step, position), end_s in zip(record.converged, record.converged_s, strict=True):
            earlier = [run for run in runs if run.step <= step]
            if not (step and earlier and earlier[-1].failure):
                continue
            last = earlier[-1]
            writes = record.writes[last.position : position]
            if last.delay_s == inf:
                # kopf ignores the failure for this event, and runs the handler again for the next.
                has_recovered = not has_successes and "ill ignore" in last.failure and _has_worked(last, writes)
            elif any(not run.failure for run in runs[len(earlier) :]) or is_gone(namespace, name, record.writes[:position]):
                has_recovered = True
            else:
                has_recovered = not has_successes and _has_recovered_silently(earlier, writes, end_s)
            if not has_recovered:
                yield step, kind, id_, "/".join(filter(None, (namespace, name))), last.failure
                break


def _has_recovered_silently(runs: Sequence[HandlerRun], writes: Sequence[RecordedWrite], end_s: float) -> bool:
    last = runs[-1]
    if last.delay_s is not None:
        return is_overdue(end_s - last.time_s, last.delay_s)
    if last.kind == "handler":  # The object has its progress.
        return True
    if len(runs) > 1 and runs[-2].failure:
        return is_overdue(end_s - last.time_s, last.time_s - runs[-2].time_s)
    return _has_worked(last, writes)


def _has_worked(run: HandlerRun, writes: Sequence[RecordedWrite]) -> bool:
    return any(write.actor == OPERATOR and concerns(write, run.name) and not is_bookkeeping(write) for write in writes)
