"""An index of the revision ranges in which recorded watches have delivered every change.

Logs have gaps, so a missing line normally proves nothing. But if a watch of pods was open from revision 100 to 200 and
delivered no event for a pod, that pod did not change in between. The history asks `covers` to draw this conclusion, and the
rule about lost events asks `streams` which watches should have delivered a change.
"""

from bisect import bisect_right
from collections import defaultdict
from operator import attrgetter

from kubeproof.conformance.systems.kubernetes.logs.facts.objects import EVENTS
from kubeproof.conformance.systems.kubernetes.logs.facts.streams import EVERYTHING, Span, Stream

Scope = tuple[str, str]
"""A resource, and a namespace or ""."""


class _Sweep:
    """Passes over spans in the order of revisions."""

    def __init__(self, spans: list[Span]) -> None:
        self._ahead = sorted(spans, reverse=True)
        self._open: list[Span] = []

    def advance(self, at: int) -> list[int]:
        """Return the streams whose spans contain a revision."""
        while self._ahead and self._ahead[-1].begin < at:
            self._open.append(self._ahead.pop())
        self._open = [span for span in self._open if span.end >= at]
        return [span.stream for span in self._open]


class Coverage:
    """The ranges (spans) of all watch streams, by resource and namespace.

    `names` has the streams that cover anything, by number. `is_total` is set when a single watch is checked as it arrives: then
    no change of its objects is missing.
    """

    def __init__(self) -> None:
        self.is_total = False
        self.names: dict[int, str] = {}
        self.namespaces: dict[int, str] = {}
        self.selective: dict[str, list[Span]] = defaultdict(list)
        """By resource, the spans of the streams whose selectors are known."""
        self.opened: dict[int, Stream] = {}
        self._spans: dict[Scope, list[Span]] = {}
        self._merged: dict[Scope, list[Span]] = {}
        self._sweeps: dict[Scope | str, _Sweep] = {}

    def add(self, stream: Stream) -> None:
        """Take a stream that has been read to its end."""
        self.opened[stream.number] = stream
        self.namespaces[stream.number] = stream.namespace
        if (spans := stream.finish_spans()) and stream.selectors:
            self.selective[stream.resource].extend(spans)
        elif spans and stream.shows_all:
            self.names[stream.number] = stream.name
            self._spans.setdefault((stream.resource, stream.namespace), []).extend(spans)

    def has_all(self, resource: str) -> bool:
        """Whether a stream has all objects of a resource at some time."""
        return (resource, "") in self._spans

    def covers(self, resource: str, name: str, begin: int, end: int) -> bool:
        """Whether the streams have all changes of an object after `begin`, up to `end`. Without a name, those of all objects."""
        if not self.names or begin >= end:
            return self.is_total or begin >= end
        scope = self._find_scope(resource, name)
        if scope not in self._merged:
            self._merged[scope] = _merge_spans(self._list_spans(scope))
        spans = self._merged[scope]
        index = bisect_right(spans, begin, key=attrgetter("begin"))
        return index > 0 and end <= spans[index - 1].end

    def has_outlasted(self, resource: str, begin: int, end: int) -> bool:
        """Whether a watch of all objects was open from one revision until long after another."""
        streams = [each for each in self.opened.values() if each.resource == resource and each.shows_all and not each.namespace]
        return any(each.outlasted and each.outlasted.begin <= begin and end <= each.outlasted.end for each in streams)

    def find_covering_streams(self, resource: str, name: str, at: int) -> list[int]:
        """Return the streams that must have delivered a change. Calls must come in ascending order of `at`."""
        scope = self._find_scope(resource, name)
        if scope not in self._sweeps:
            self._sweeps[scope] = _Sweep(self._list_spans(scope))
        return self._sweeps[scope].advance(at)

    def find_selective_streams(self, resource: str, at: int) -> list[Stream]:
        """Return the streams that must have delivered a change if it matches their selectors. `at` must ascend, too."""
        if resource not in self._sweeps:
            self._sweeps[resource] = _Sweep(self.selective[resource])
        return [self.opened[number] for number in dict.fromkeys(self._sweeps[resource].advance(at))]

    def _find_scope(self, resource: str, name: str) -> Scope:
        scope = resource, name.partition("/")[0]
        return scope if scope in self._spans else (resource, "")

    def _list_spans(self, scope: Scope) -> list[Span]:
        """Return the sorted spans that cover a scope: its own, those of all namespaces, and except for Events those of etcd."""
        resource = scope[0]
        scopes = {scope, (resource, ""), (resource if resource == EVENTS else EVERYTHING, "")}
        return sorted(span for wider in scopes for span in self._spans.get(wider, ()))


def _merge_spans(spans: list[Span]) -> list[Span]:
    merged: list[Span] = []
    for span in spans:
        if merged and span.begin <= merged[-1].end:
            merged[-1] = merged[-1]._replace(end=max(span.end, merged[-1].end))
        else:
            merged.append(span)
    return merged
