"""Adds the API servers that fall silent to the incident timeline.

A server sends requests to itself every ten seconds, under a uid of its process. If these end while another continues, it has
stopped, or its log was copied earlier. So the silence counts as a fault only if a leader has stopped renewing at the same time.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import chain, pairwise
from operator import attrgetter

from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S, SERVER_RENEWAL_S
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Request
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Context
from kubeproof.conformance.systems.kubernetes.logs.facts.tenures import Tenure
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Mark, Place, Timeline, Weight
from kubeproof.conformance.systems.kubernetes.logs.incident.wording import shorten_lease_name
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import Depth

SILENT_S = SERVER_RENEWAL_S + CLOCKS_DIFFER_S
LANE = "kube-apiserver"


def draw_silent_servers(
    context: Context, tenures: Mapping[str, Sequence[Tenure]], timeline: Timeline, locate: Callable[[int], Place]
) -> None:
    """Add the end of each process of an API server that another one has outlasted. `tenures` are by their Leases."""
    ends: dict[str, tuple[float, int]] = {}
    latest = 0.0
    for number, clock in enumerate(context.clocks.all):
        for uid, process in clock.servers.items():
            end = clock.latest if len(clock.servers) == 1 else process.last, number
            ends[uid] = max(end, ends.get(uid, end))
            latest = max(latest, process.last)
    for time, number in ends.values():
        if time + SILENT_S < latest and (last := _find_last_request(context, number, time)):
            mark = Mark(time, Weight.HINT, "an API server falls silent", locate(last.place))
            if leases := [shorten_lease_name(lease) for lease, own in tenures.items() if _loses_leader(own, time)]:
                what = f"{mark.what}, with the leader of {join_names(sorted(leases))}"
                mark = mark._replace(weight=Weight.FAULT, what=what, depth=Depth.STOP)
            timeline.add(LANE, mark)


def _loses_leader(tenures: Iterable[Tenure], time: float) -> bool:
    return any(abs(former.last.time - time) <= SERVER_RENEWAL_S and new.first.time > time for former, new in pairwise(tenures))


def _find_last_request(context: Context, clock: int, time: float) -> Request | None:
    """Return a line shortly before a time. The clock of a long log has forgotten its early responses."""
    kept = (exchange.request for exchange in chain.from_iterable(context.exchanges.peek()))
    for requests in context.clocks.all[clock].responses, kept:
        earlier = (request for request in requests if request.clock == clock and request.ended <= time)
        if last := max(earlier, key=attrgetter("ended"), default=None):
            return last
    return None
