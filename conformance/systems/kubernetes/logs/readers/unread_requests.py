"""Tells which findings the lack of one request could explain, from what is still legible of its line, and from its position.

If the deletion of a pod is missing from an audit log, the pod that replaces it seems to be a surplus. But one damaged line must
not hide the violations in a whole cluster. So a line explains nothing that is in another namespace or was complete long before,
and nothing at all if it visibly is a read.
"""

import re
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Iterable
from functools import cached_property
from itertools import accumulate, chain
from math import inf
from operator import sub

from kubeproof.conformance.run.reading.format import TraceFinding
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import ObjectName
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import EXPLAINED, PROPERTIES
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Context
from kubeproof.conformance.systems.kubernetes.rules.checker import load_all_rules
from kubeproof.conformance.systems.kubernetes.rules.placement import FILTERS, nodes_are_selected, taints_are_tolerated

LONG_BEFORE_S = 120
"""A request may be logged 60 s after its effect (--request-timeout), and a former leader may show itself as much later."""
_VERB = re.compile(rb"\b(?:verb|method)\W{1,8}(\w+)")
"""Only the first is that of the request. Its body may have others."""
_PATH = re.compile(rb"/namespaces/([a-z0-9.-]+)/(\w+)[/?\\\"']")
_ABOUT_NEIGHBOURS = frozenset(rule.id for rule in FILTERS.keys() - {nodes_are_selected, taints_are_tolerated})
"""The rules that compare a bound pod with the pods and volumes of all namespaces."""
_ABOUT_THE_PAST = frozenset({*load_all_rules(), *[each.id for each in PROPERTIES]} - {EXPLAINED.id})
"""The reference infers earlier states from later responses, and a user's invariant may wait for a later write."""


class _Timeline:
    """Bounds when each line of a file was logged, from the `ends` of the requests on some. A truncated line lacks its own."""

    def __init__(self, ends: Iterable[tuple[int, float]]) -> None:
        ordered = sorted(ends)
        self._lines = [line for line, _ in ordered]
        self._times = [time for _, time in ordered]
        self._disorder_s = max(map(sub, accumulate(self._times, max), self._times), default=0)
        """The most by which a line is older than an earlier one."""

    def find_earliest(self, line: int) -> float:
        before = bisect_left(self._lines, line)
        return self._times[before - 1] - self._disorder_s if before else -inf

    def find_latest(self, line: int) -> float:
        before = bisect_left(self._lines, line)
        return self._times[before] + self._disorder_s if before < len(self._times) else inf


class UnreadRequests:
    """Decides about the unread lines of some logs. It may be asked only when all of them are read."""

    def __init__(self, context: Context, locate: Callable[[int], tuple[str, int]]) -> None:
        self._context = context
        self._locate = locate

    def could_explain(self, place: int, start: bytes, finding: TraceFinding) -> bool:
        """Return whether a finding may be due to the lack of the request whose line has this place and this start."""
        return _may_concern(start, finding) and not self._is_long_before(finding, place)

    def _is_long_before(self, finding: TraceFinding, place: int) -> bool:
        """Whether all lines of a finding are much older than a line. Later writes also tell what a snapshot says of the start."""
        if finding.property not in _ABOUT_THE_PAST or not finding.evidence or self._context.audited.listed_at:
            return False
        latest = max(self._timelines[item.file].find_latest(item.line or 0) for item in finding.evidence)
        file, line = self._locate(place)
        return latest + LONG_BEFORE_S + self._context.clocks.shown_s < self._timelines[file].find_earliest(line)

    @cached_property
    def _timelines(self) -> dict[str | None, _Timeline]:
        ends: dict[str | None, list[tuple[int, float]]] = defaultdict(list)
        for exchange in chain.from_iterable(self._context.exchanges.peek()):
            file, line = self._locate(exchange.request.place)
            ends[file].append((line, exchange.ended))
        return defaultdict(lambda: _Timeline(()), {file: _Timeline(its_ends) for file, its_ends in ends.items()})


def _may_concern(start: bytes, finding: TraceFinding) -> bool:
    """Whether a line with this start may be a write of something that a finding rests on."""
    verb = _VERB.search(start)
    if verb and verb[1].lower() in (b"get", b"list", b"watch"):
        return False
    path = _PATH.search(start)
    if path is None or path[2] == b"leases":  # A change of leader explains the writes of a former one in any namespace.
        return True
    if path[2] in (b"pods", b"persistentvolumeclaims") and _is_about_neighbours(finding):
        return True
    namespaces = set(map(_find_namespace, finding.objects))
    # The pods of all namespaces share the nodes, and other objects that have no namespace.
    return not namespaces or "" in namespaces or path[1].decode() in namespaces


def _is_about_neighbours(finding: TraceFinding) -> bool:
    """Whether a finding is about a binding that the other pods may decide, such as one that has freed a host port."""
    requests = [about for about in finding.objects if isinstance(about, str)]
    return finding.property in _ABOUT_NEIGHBOURS or any(request.endswith("/binding") for request in requests)


def _find_namespace(about: object) -> str:
    """Return the namespace of what a finding is about, which is an object or the method and path of a write, if it has one."""
    if isinstance(about, ObjectName):
        return about.name.rpartition("/")[0]
    path = _PATH.search(f"{about}/".encode())
    return path[1].decode() if path else ""
