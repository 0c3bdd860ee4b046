"""Withdraws the claim that a replica is still down, if another log may be that of its next process.

readers/components/replicas.py joins the logs that certainly belong together. This module says where the logs leave that open.
The outages do not depend on it: a running process serves, whichever replica it is.
"""

from collections.abc import Sequence

from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import LAG_S, PROCESSES, Period, Status
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.replicas import find_exit


def doubt_exits(periods: Sequence[Period], logs: Sequence[Log]) -> tuple[list[Period], list[str]]:
    """Return the periods, of which such an exit lasts only until the other log starts, and a remark for each."""
    writers = {line.place: log for log in logs if log.possible_successors for line in log.lines}
    latest = {log.name: log for log in sorted(logs, key=lambda log: log.lines[-1].time)}
    kept = []
    remarks = []
    for period in periods:
        is_down = period.is_open and period.subject in PROCESSES and period.value in (Status.CRASHED, Status.STOPPED)
        log = writers.get(period.place) if is_down else None
        successors = _list_successors(log, logs) if log else []
        if running := [later.name for later in successors if not find_exit(latest[later.name])]:
            kept.append(period.last_until(min(later.lines[0].time for later in successors)))
            question = f"the logs leave open whether {period.name} is still down"
            remarks.append(f"{question}, since its next process may have written the later lines of {join_names(running)}")
        else:
            kept.append(period)
    return kept, [*dict.fromkeys(remarks)]


def _list_successors(log: Log, logs: Sequence[Log]) -> list[Log]:
    """Return the logs that may continue one. None does that of a member whose peers keep missing it."""
    ids = {line.member for line in log.lines if line.member}
    missed = [line.time for peer in logs for line in peer.lines if line.kind is Kind.PROBE_FAILS and line.other in ids]
    return [later for later in log.possible_successors if max(missed, default=0.0) < later.lines[0].time + LAG_S]
