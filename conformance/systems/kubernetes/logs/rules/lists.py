"""A list is the history at one revision that its options allow.

That each item is a version which lasted until then follows from the rules for sightings, as an item is one.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from functools import partial

from msgspec.structs import replace

from kubeproof.conformance.systems.kubernetes.logs.clocks import time_text
from kubeproof.conformance.systems.kubernetes.logs.facts import PARTIAL, Listing, Request, Scope
from kubeproof.conformance.systems.kubernetes.logs.history import Absence, Version
from kubeproof.conformance.systems.kubernetes.logs.properties import always
from kubeproof.conformance.systems.kubernetes.logs.rules.existence import Absences
from kubeproof.conformance.systems.kubernetes.logs.selectors import matches

ID = "list_consistent"


class Lists(Absences):
    def listed(self, listing: Listing) -> None:
        at = listing.at
        if namespace := self.history.coverage.namespaces.get(listing.stream):
            listing.scope = replace(listing.scope, namespace=namespace)
        if listing.oldest:
            self.checked(ID)
            if not listing.oldest <= at <= (listing.newest or at):
                self._report(listing, f"was requested at {'exactly' if listing.newest else 'at least'} {listing.oldest}")
        if listing.request is not None:
            self.agenda.after(listing.request, partial(self._check_time, listing.resource, listing.request))
        if listing.items is not None:
            self._check_items(listing, listing.items)
            self._check_missing(listing, {name for name, _ in listing.items})
            if listing.scope == Scope():
                self.history.note_list(listing.resource, at)
        elif listing.count is not None and self.history.knows_all(listing.resource, at, at):
            selected = [
                _is_selected(each, listing.scope) for each in self.history.live(listing.resource, listing.scope.namespace)
            ]
            self.checked(ID)
            if not selected.count(True) <= listing.count <= len(selected) - selected.count(False):
                self._report(
                    listing,
                    f"has {listing.count} items, but {selected.count(True)} such objects exist",
                    self.history.has_lost_nothing,
                )

    def _check_items(self, listing: Listing, items: list[tuple[str, int]]) -> None:
        scope, latest = listing.scope, self.history.latest[listing.resource]
        for name, times in Counter(name for name, _ in items).items():
            if times > 1:
                self._report(listing, f"has {name} {times} times")
        for name, at in items:
            version = latest.get(name)
            if at > listing.at:
                self._report(listing, f"has {name} with the later resourceVersion {at}")
            elif scope.namespace and not name.startswith(f"{scope.namespace}/"):
                self._report(listing, f"has {name}, which is not in the namespace {scope.namespace}")
            elif version is not None and version.at == at and _is_selected(version, scope) is False:
                self._report(listing, f"has {name}, which does not match {','.join(filter(None, (scope.labels, scope.fields)))}")
            elif version is not None and (version.write or version.streams):
                self.checked(ID)

    def _check_missing(self, listing: Listing, names: set[str]) -> None:
        scope = listing.scope
        for version in self.history.live(listing.resource, scope.namespace):
            name = version.life.name
            if name in names or not scope.first <= name <= (scope.last or name) or not _is_selected(version, scope):
                continue
            self.checked(ID)
            reason = f"the list of {listing.resource} at resourceVersion {listing.at} lacks {name}"
            lines = (version.place, f"{name} has resourceVersion {version.at}"), (listing.place, "the list")
            if not scope.labels and not scope.fields:
                self.note_absence(version, Absence(ID, reason, lines, listing.at, listing.request, self.history.has_lost_nothing))
            elif self.history.lasted(version, listing.at):  # otherwise a change that no log has may have made it cease to match
                self.violated(ID, reason, *lines)

    def _check_time(self, resource: str, request: Request) -> None:
        window = self.history.window(request)
        after, before, went_back_at = window.after, window.before, self.history.went_back_at
        if after is not None or before is not None:
            self.checked(ID)
        line = request.place, f"a list that started at {time_text(request.began)} has resourceVersion {request.at}"
        if after is not None and after.at > request.at:
            self.violated(
                ID,
                f"a list of {resource} has resourceVersion {request.at}, "
                f"although the store had reached {after.at} before it started",
                (after.place, f"the {after.verb} returns resourceVersion {after.at} at {time_text(after.ended)}"),
                line,
                is_certain=partial(self.clocks.confirms, window._replace(before=None)),
            )
        elif before is not None and before.at <= request.at and (went_back_at is None or request.began > went_back_at):
            self.violated(
                ID,
                f"a list of {resource} has resourceVersion {request.at}, but a write that started after it gets only {before.at}",
                (before.place, f"the {before.verb} that started at {time_text(before.began)} gets resourceVersion {before.at}"),
                line,
                is_certain=partial(self.clocks.confirms, window._replace(after=None)),
            )

    def _report(self, listing: Listing, problem: str, is_certain: Callable[[], bool] = always) -> None:
        self.violated(
            ID,
            f"the list of {listing.resource} at resourceVersion {listing.at} {problem}",
            (listing.place, "the list"),
            is_certain=is_certain,
        )


def _is_selected(version: Version, scope: Scope) -> bool | None:
    """Whether the selectors of a list match a version; None if the logs do not tell."""
    if not scope.labels and not scope.fields:
        return True
    sighting = version.fullest
    if not sighting.content or (scope.fields and sighting.form == PARTIAL):
        return None
    return matches(sighting.content, scope.labels, scope.fields)
