"""Looks for the requests with which the operator has made the live reads of a decision.

steps.py only checks that a live read could have had its result. A fresh cache gives the same result in most runs, and yet voids
the proof. So the operator must have asked the API server, after the earlier operations of the decision and before its write.
One request may serve several writes, since a design lets any number of reconciles read at the same moment.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Iterator
from functools import partial
from math import inf

from kubeproof.conformance.designs.checker.mapping import DesignMapping
from kubeproof.conformance.designs.checker.past import Past
from kubeproof.conformance.designs.checker.run import Call, RealVersion, Request, Traffic, Truth, Unknown
from kubeproof.conformance.designs.checker.search import Bindings, Condition, evaluate, list_matches
from kubeproof.conformance.systems.kubernetes.logs.facts.selectors import parse_selector
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, meets
from kubeproof.models.typed_store import Kind
from kubeproof.models.typed_store.decisions import Freshness, Miss, Operation, Precondition, Read, Step, Write
from kubeproof.models.typed_store.terms import Attribute, Variable, Version, find_variables, walk

_ANY_VALUE = Unknown("the name of an object does not tell its other fields")


class LiveReads:
    """The requests of the operator whose responses tell the latest state of one object or of several."""

    def __init__(self, mapping: DesignMapping, traffic: Traffic) -> None:
        self._mapping = mapping
        self._traffic = traffic
        calls = sorted(filter(_returns_latest_state, traffic.calls), key=_get_end)
        self._longest = max((call.period.ended - call.period.began for call in calls), default=0.0)
        self._by_resource: defaultdict[str, list[Call]] = defaultdict(list)
        for call in calls:
            self._by_resource[call.resource].append(call)

    def list_conditions(self, step: Step, request: Request) -> Iterator[Condition]:
        """Yield that each live read of a step was sent before the request with its write."""
        variables: frozenset[Version | Variable] = frozenset()
        for count, operation in enumerate(step.earlier, 1):
            match operation:
                case Read():
                    variables |= {operation.version}
                case Miss() if self._needs_request(operation, step):
                    variables |= find_variables(operation.condition) - {operation.version}
                case Write():
                    variables |= {operation.new}
            if isinstance(operation, Read | Miss) and self._needs_request(operation, step):
                failure = (
                    f"it reads the {operation.version.kind.label} live, and the operator has sent no get or list"
                    " without a resourceVersion that has returned this result"
                )
                yield Condition(partial(self._were_sent, step, count, request), variables, failure, operation.origin)

    def _needs_request(self, read: Read | Miss, step: Step) -> bool:
        """A write with the resourceVersion of a cached object proves that a live read would have returned the same."""
        writes = (each for each in (*step.earlier, step.write) if isinstance(each, Write))
        is_confirmed = any(each.target is read.version and each.precondition is Precondition.RESOURCE_VERSION for each in writes)
        return read.freshness is not Freshness.CACHED and read.version.kind in self._mapping.by_kind and not is_confirmed

    def _were_sent(self, step: Step, count: int, write: Request, past: Past, bindings: Bindings) -> Truth:
        """Give each of the first `count` operations the earliest time that it can have, and return whether all have one."""
        time = -inf
        for operation in step.earlier[:count]:
            time = max(time, _find_earliest_time(operation, past, bindings))
            if not isinstance(operation, Read | Miss) or not self._needs_request(operation, step):
                continue
            calls = self._list_between(self._mapping.by_kind[operation.version.kind].resource, time, write)
            if isinstance(operation, Read):
                fitting = self._select_hits(calls, bindings[operation.version], past)
            else:
                fitting = self._select_misses(calls, operation, past, bindings)
            call = next(fitting, None)
            if call is None:
                return False if self._traffic.has_all_reads else _explain_lack(step, operation)
            time = max(time, call.period.began - self._traffic.skew)
        return True

    def _list_between(self, resource: str, start: float, write: Request) -> Iterator[Call]:
        calls = self._by_resource[resource]
        end = (write.period.began if write.call else write.period.ended) + self._traffic.skew
        for position in range(bisect_left(calls, start - self._traffic.skew, key=_get_end), len(calls)):
            call = calls[position]
            if call.period.ended > end + self._longest:
                return
            if call.period.began <= end and call is not write.call:
                yield call

    def _select_hits(self, calls: Iterable[Call], version: RealVersion, past: Past) -> Iterator[Call]:
        """Yield the requests that may have returned a version."""
        replaced = past.get_period(past.get_span(version).until).ended + self._traffic.skew
        for call in calls:
            if call.code != 404 and call.period.began <= replaced and _asks_for(call, version, past):
                yield call

    def _select_misses(self, calls: Iterable[Call], miss: Miss, past: Past, bindings: Bindings) -> Iterator[Call]:
        """Yield the requests that have asked for the objects of a miss, and may have found none."""
        mapping = self._mapping.by_kind[miss.version.kind]
        found = list_matches(miss.version, miss.condition, past, bindings)
        matches = [version for version, truth in found if truth is True and not version.doubt and version.is_removed is False]
        is_by_name = any(
            isinstance(part, Attribute) and part.version is miss.version and part.field.name == "name"
            for part in walk(miss.condition)
        )
        for call in calls:
            if call.is_write and call.has_succeeded and not (is_by_name and call.verb in ("create", "delete")):
                continue  # These two tell that a name was free, and no write tells that there is no other object.
            if _excludes_kind(call, mapping.kind):
                continue
            requested = mapping.guess(_get_scope(call), _ANY_VALUE)
            if requested is None or evaluate(miss.condition, past, {**bindings, miss.version: requested}) is False:
                continue
            if all(_asks_for(call, version, past) and not self._was_stored_during(version, call, past) for version in matches):
                yield call

    def _was_stored_during(self, version: RealVersion, call: Call, past: Past) -> bool:
        span = past.get_span(version)
        since = past.get_period(span.since).ended + self._traffic.skew
        until = past.get_period(min(span.until, span.sure_until)).began - self._traffic.skew
        return since < call.period.began and call.period.ended < until


def _returns_latest_state(call: Call) -> bool:
    """With a resourceVersion, a read may be stale (Kubernetes, "API concepts: semantics for get and list")."""
    if call.verb == "watch" or call.query.get("resourceVersion") or call.query.get("continue"):
        return False
    return call.has_succeeded or call.has_missed_target


def _get_end(call: Call) -> float:
    return call.period.ended


def _get_scope(call: Call) -> str:
    """Return NAMESPACE/NAME of the requested objects. A part that the request leaves open is empty."""
    namespace, _, name = call.key.partition("/")
    terms = parse_selector(call.query.get("fieldSelector", ""))
    fixed = {term["key"]: term["values"][0] for term in terms if term.get("operator") == "In"}
    return f"{fixed.get('metadata.namespace', namespace)}/{fixed.get('metadata.name', name)}"


def covers(call: Call, version: RealVersion) -> bool:
    """Return whether the namespace and the name of a request include an object."""
    pairs = zip(_get_scope(call).split("/"), version.key.split("/"), strict=False)
    return not version.key or all(requested in ("", actual) for requested, actual in pairs)


def _asks_for(call: Call, version: RealVersion, past: Past) -> bool:
    """Return whether a request includes an object, with any of the labels that it has had so far."""
    if not covers(call, version):
        return False
    terms = _list_label_terms(call)
    return version.labels is None or any(all(meets(term, labels) for term in terms) for labels in past.get_labels(version))


def _excludes_kind(call: Call, kind: Kind) -> bool:
    """Return whether the label selector of a list contradicts that of a kind, so that it finds no such object."""
    return any(
        own["key"] == term["key"] and not any(meets(term, {own["key"]: value}) for value in own["values"])
        for own in parse_selector(kind.selector)
        if own["operator"] == "In"
        for term in _list_label_terms(call)
    )


def _list_label_terms(call: Call) -> list[Object]:
    """A term that is not understood excludes nothing."""
    return [term for term in parse_selector(call.query.get("labelSelector", "")) if term]


def _find_earliest_time(operation: Operation, past: Past, bindings: Bindings) -> float:
    match operation:
        case Read(is_removed=True):
            versions = [removal for removal, _ in past.list_removals(bindings[operation.version])]
        case Read():
            versions = [bindings[operation.version]]
        case Write():
            versions = [bindings[operation.new]]
        case _:
            versions = []
    return min((past.get_period(past.get_span(version).since).began for version in versions), default=-inf)


def _explain_lack(step: Step, read: Read | Miss) -> Unknown:
    return Unknown(
        f"the decision {step.decision.name} reads the {read.version.kind.label} live, but the logs have no such get or list:"
        " either the operator reads its cache, or the audit policy omits its reads"
    )
