"""Finds the times in which the controller manager or the scheduler had no leader, although clients went on writing.

write_validation/omissions.py names the writes that are overdue, but only where the logs have all that a sync reads. A Lease that
is not renewed needs no object. It is no violation: Kubernetes sets no deadline, and the leader may use an API server without a
log.
"""

from collections.abc import Iterator
from itertools import chain

from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Exchange
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import KINDS
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import EXPLAINED
from kubeproof.conformance.systems.kubernetes.logs.history.tallies import LONGEST_LAG_S, RENEWAL_S
from kubeproof.conformance.systems.kubernetes.logs.judge import LogChecker
from kubeproof.conformance.systems.kubernetes.logs.readers.sources import Sources
from kubeproof.conformance.systems.kubernetes.logs.rules.controllers import RENEW_DEADLINE_S
from kubeproof.conformance.systems.kubernetes.objects.writes import MANAGERS, SCHEDULER


def find_absences(checker: LogChecker, files: Sources) -> Iterator[Gap]:
    """Yield for each component the first long time without a leader, in which an object that it acts on was written."""
    _, log_end = checker.history.clocks.find_common_time()
    for component in (MANAGERS[0], SCHEDULER):
        tenures = [tenure for tenure in checker.shared.tenures if tenure.lease == f"kube-system/{component}" and tenure.holder]
        ends = [*[min(tenure.first.time, log_end) for tenure in tenures], log_end][1:]
        for tenure, end in zip(tenures, ends, strict=True):
            start = tenure.last.time
            if end - start > LONGEST_LAG_S and (count := _count_waiting(checker, component, start + RENEWAL_S, end)):
                file, line = files.locate(tenure.last.place)
                reason = (
                    f"{file}:{line}: {component} stops after this renewal of its Lease: it has no leader for "
                    f"{end - start:,.0f} s, while {count:,} {'write waits' if count == 1 else 'writes wait'} for it"
                )
                yield Gap(GapKind.UNSETTLED, reason, (EXPLAINED.id,), (file, line))
                break


def _count_waiting(checker: LogChecker, component: str, since: float, until: float) -> int:
    """Count the writes that call for a component between two times. Return 0 if it was active itself, as in a filtered log."""
    count = 0
    for exchange in chain.from_iterable(checker.context.exchanges.peek()):
        request = exchange.request
        if request.ended >= until:
            break
        if request.began <= since or request.verb == "get" or exchange.code >= 300:
            continue
        if _is_sent_by(component, exchange):
            # A leader stays active until its deadline, and the time of a takeover is from its own clock.
            if since + RENEW_DEADLINE_S < request.began < until - CLOCKS_DIFFER_S:
                return 0
        elif request.ended < until - LONGEST_LAG_S and _calls_for(component, exchange):
            count += 1
    return count


def _is_sent_by(component: str, exchange: Exchange) -> bool:
    if exchange.request.sender == SCHEDULER or exchange.request.subresource == "binding":
        return component == SCHEDULER
    return bool(exchange.agent) and not exchange.cloud_controller and component != SCHEDULER


def _calls_for(component: str, exchange: Exchange) -> bool:
    request = exchange.request
    if component == SCHEDULER:
        return exchange.plural == "pods" and request.verb == "create" and not request.subresource
    return exchange.plural in KINDS and request.subresource != "status"
