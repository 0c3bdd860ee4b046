"""Groups the failed requests of audit logs for requests.py, and sets apart the denials of a start.

A component gets Forbidden until the API server has loaded its roles. An audit log has no line for a start, so that is recognised
by an access that the component did not use just before, and is granted soon after.
"""

import re
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Sequence
from http import HTTPStatus
from typing import NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.logs.incident.events import Event, Target, find_events
from kubeproof.conformance.systems.kubernetes.logs.incident.starts import START_S

Sender = tuple[str, str, str]
"""A program, its address and its user."""
Access = tuple[Sender, str, Target, str]
"""A sender, a verb, an object and its subresource."""


class Failures(NamedTuple):
    """Some requests of one sender that have failed with one status."""

    first: Event
    end: float
    total: int = 1

    def join(self, other: Failures) -> Failures:
        """Return both groups as one."""
        first = min(self.first, other.first, key=lambda event: event.time)
        return Failures(first, max(self.end, other.end), self.total + other.total)


class FailedRequests:
    """Collects the failures among the events of audit logs."""

    def __init__(self) -> None:
        self._denials: dict[Access, list[Failures]] = defaultdict(list)
        self._others: dict[tuple[Sender, int], Failures] = {}

    def add(self, event: Event) -> None:
        """Count an event if it is a failure."""
        # A disruption budget rejects evictions with 429 by design, and a probe of /readyz fails at each start.
        if not _has_failed(event) or not event.target.resource or event.subresource == "eviction":
            return
        # Controllers try to replace what the deletion of a namespace removes, and expect this response.
        if "NamespaceTerminating" in event.causes:
            return
        failure = Failures(event, event.time)
        if event.is_denied and event.user.startswith("system:") and not event.impersonator:
            runs = self._denials[_get_access(event)]
            if runs and abs(event.time - runs[-1].end) <= START_S:
                failure = runs.pop().join(failure)
            runs.append(failure)
        else:
            _merge(failure, self._others)

    def split(self, paths: Sequence[str], limits: Limits) -> tuple[list[Failures], list[Failures]]:
        """Return the failures of starts and the others, each with the most frequent first."""
        of_starts: dict[tuple[Sender, int], Failures] = {}
        others = dict(self._others)
        for access, grants in self._read_grants(paths, limits).items():
            for run in self._denials[access]:
                _merge(run, of_starts if _is_of_start(run, grants) else others)
        return _rank(of_starts.values()), _rank(others.values())

    def _read_grants(self, paths: Sequence[str], limits: Limits) -> dict[Access, list[float]]:
        """Return the times at which each denied access was granted."""
        if not self._denials:
            return {}
        grants: dict[Access, list[float]] = {access: [] for access in self._denials}
        resources = {f'"{target.resource}"'.encode(errors="replace") for _, _, target, _ in grants}
        users = {re.escape(user).encode(errors="replace") for (_, _, user), *_ in grants}
        pattern = rb'username" *: *"(?:%b)"' % b"|".join(users)
        for path in paths:
            for event in find_events(path, [pattern], limits, lambda text: any(map(text.__contains__, resources))):
                if event.code and not _has_failed(event) and (access := _get_access(event)) in grants:
                    grants[access].append(event.time)
        return {access: sorted(times) for access, times in grants.items()}


def _is_of_start(run: Failures, grants: Sequence[float]) -> bool:
    index = bisect_left(grants, run.first.time - START_S)
    return index < len(grants) and run.end <= grants[index] <= run.first.time + START_S


def _has_failed(event: Event) -> bool:
    return event.code in (401, 403, 429) or event.code >= HTTPStatus.INTERNAL_SERVER_ERROR


def _get_sender(event: Event) -> Sender:
    return event.program, event.address, event.user


def _get_access(event: Event) -> Access:
    # A component gets its configuration only once, and then lists and watches it.
    verb = "get" if event.verb in ("list", "watch") else event.verb
    # A creation is denied before its body is read, so it has no name.
    name = "" if verb == "create" else event.target.name
    return _get_sender(event), verb, Target(event.target.resource, event.target.namespace, name), event.subresource


def _merge(failures: Failures, groups: dict[tuple[Sender, int], Failures]) -> None:
    key = _get_sender(failures.first), failures.first.code
    groups[key] = groups[key].join(failures) if key in groups else failures


def _rank(groups: Iterable[Failures]) -> list[Failures]:
    return sorted(groups, key=lambda group: -group.total)
