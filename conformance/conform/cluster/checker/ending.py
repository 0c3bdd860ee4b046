"""Reports a trace that ends before the cluster must have converged, with what has kept it from coming to rest."""

from collections.abc import Iterator, Sequence
from math import inf

from kubeproof.conformance.conform.cluster.checker.rests import CONVERGED_RULES
from kubeproof.conformance.conform.cluster.comparison.failovers import DURABLE
from kubeproof.conformance.conform.cluster.trace.periods import find_end, is_heartbeat
from kubeproof.conformance.conform.cluster.trace.trace import NOWHERE, TEST, Change, Trace
from kubeproof.conformance.conform.explanations import EXPLAINED
from kubeproof.conformance.run.results.gaps import Doubt, Gap, GapKind
from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.systems.kubernetes.objects.fields import controller, name, namespace, uid

TOO_EARLY = "the recording ends before the scheduler and the controllers must have finished their work"
CHECKED_AT_RESTS = (*(rule.id for rule in CONVERGED_RULES), EXPLAINED, DURABLE)


def report_missing_rest(trace: Trace, wait_s: float | None) -> Iterator[Gap]:
    """Yield a gap if a test has named no rest, or if a recording has no rest of `wait_s` after its last request."""
    if wait_s is not None:
        last_request = max(sent.began for sent in trace.requests)
        if all(rest.is_short or rest.time <= last_request for rest in trace.rests):
            doubt = _explain_early_end(trace, wait_s)
            yield Gap(GapKind.UNCHECKED, f"{TOO_EARLY}: {'; '.join(doubt.why)}", CHECKED_AT_RESTS, doubts=(doubt,))
    elif not trace.rests:
        reason = "the cluster was never at rest: record for longer after each step"
        if trace.broken_at or trace.outages:
            reason = "no rest of the cluster is recorded, and its watches have failed or have ended immediately"
        yield Gap(GapKind.UNCHECKED, reason, CHECKED_AT_RESTS)


def report_unfinished_plan(plan: str, trace: Trace) -> Iterator[Gap]:
    """Yield a gap if a plan of a saved Run has a request or a fault after its last rest.

    A running test knows why a plan has ended, and accounts for that itself (player.py). `report_missing_rest` covers a plan
    without any rest. A kubelet's request is no step of the plan, and may follow its end.
    """
    last_rest = max((rest.time for rest in trace.rests), default=inf)
    late = [sent for sent in trace.requests if sent.actor == TEST and sent.began >= last_rest]
    if late or any(fault >= last_rest for fault in trace.faults):
        cause = f"{late[0].method} {late[0].path}" if late else "a fault"
        reason = f"the plan {plan} has no rest after {cause}, so the effects of that were not checked"
        fix = "check the whole Run; if the test itself has ended the plan early, remove the cause that it has reported"
        path, line = late[0].line if late else NOWHERE
        place = (path, line) if path else None
        yield Gap(GapKind.UNCHECKED, reason, CHECKED_AT_RESTS, place, doubts=(Doubt(reason, fixes=(fix,)),))


def _explain_early_end(trace: Trace, wait_s: float) -> Doubt:
    end = find_end(trace)
    waited_s = end - max(sent.ended for sent in trace.requests)
    since = end - min(wait_s, waited_s)
    why = [f"its watches end {int(waited_s)} s after your last request" if waited_s >= 0 else "your requests outlast its watches"]
    steps = [f"record for {wait_s:g} s after your last request and the cluster's last write"]
    if trace.broken_at or any(resumed > since for _, resumed in trace.outages):
        kinds = f"the watch of {join_names(sorted(trace.broken_at))}" if trace.broken_at else "a watch"
        why.append(f"{kinds} has failed, so writes may have been missed")
        steps.insert(0, "remove the cause of the error that the recording has for that watch")
    # After a shorter wait, the writes may just be those that the last request has caused.
    recent = [change for change in trace.changes if since < change.time <= end and not is_heartbeat(change)]
    if recent and waited_s >= wait_s:
        changed = join_names(_name_owners(recent, trace))
        why.append(f"in the last {wait_s:g} s, the cluster has still changed {changed}, or their dependents")
        steps.insert(0, "suspend or delete what never stops changing, such as a CronJob that runs every minute")
    return Doubt(TOO_EARLY, tuple(why), (", and then ".join(steps),))


def _name_owners(changes: Sequence[Change], trace: Trace) -> Iterator[str]:
    """Yield the topmost controller of each changed object, such as the CronJob of a pod, or else the object itself."""
    by_uid = {uid(change.new): change.new for change in (*trace.start, *trace.changes) if change.new}
    for value in filter(None, (change.new or change.old for change in changes)):
        visited = set()  # A wrong cluster may have a cycle of owners.
        while (owner := controller(value)) in by_uid and owner not in visited:
            visited.add(owner)
            value = by_uid[owner]
        yield f"{value['kind']} {'/'.join(filter(None, (namespace(value), name(value))))}"
