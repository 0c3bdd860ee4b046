"""Checks `list_consistent` in logs: a list is a snapshot of the store at a revision that its options allow.

When the history has reached a list's revision, the list must contain exactly the live objects that match its selectors. The
pages of a list must share one revision, and neither overlap nor skip an object. A consistent list must not be older than a
write that ended before it started.

That each item has the right version and content is left to the other rules, since an item is a sighting like any other.
"""

from collections import Counter
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from msgspec.structs import replace

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import format_timestamp
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import PARTIAL, Listing, Page, Request, Scope
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import (
    Citation,
    LogFinding,
    ObjectName,
    always,
    make_finding,
)
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import MAX_SUSPECTED
from kubeproof.conformance.systems.kubernetes.logs.facts.selectors import matches
from kubeproof.conformance.systems.kubernetes.logs.history.history import Absence, Version
from kubeproof.conformance.systems.kubernetes.logs.rules.existence import Absences
from kubeproof.conformance.systems.kubernetes.logs.rules.hazards import PAGES_BY_NAMESPACE, match_hazards
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Shared

ID = "list_consistent"


class _PageBreak(NamedTuple):
    """Where a list was cut into pages. `last` is the name up to which they have all items, if that is known."""

    at: int
    place: int
    page: Page
    last: str | None


class Lists(Absences):
    """Pages come in the order of their versions, and then of their times."""

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._cuts: dict[tuple[str, Scope, str], _PageBreak] = {}
        """By token, the page that has returned it, or else one that has sent it."""

    def listed(self, listing: Listing) -> None:
        at = listing.at
        if namespace := self.history.coverage.namespaces.get(listing.stream):
            listing.scope = replace(listing.scope, namespace=namespace)
        if listing.oldest:
            self.checked(ID)
            if not listing.oldest <= at <= (listing.newest or at):
                self._report(listing, f"was requested at {'exactly' if listing.newest else 'at least'} {listing.oldest}")
        if listing.request is not None:
            self.agenda.run_after(listing.request, partial(self._check_time, listing.resource, listing.request))
        if listing.items is not None:
            self._check_items(listing, listing.items)
            names = {name for name, _ in listing.items}
            if listing.page is not None:
                self._check_page(listing, listing.page, names)
            else:
                self._check_missing(listing, lambda name: name not in names)
                if listing.scope == Scope():
                    self.history.note_list(listing.resource, at)
        elif listing.count is not None:
            self._check_count(listing, listing.count, "", "items")

    def _check_page(self, listing: Listing, page: Page, names: set[str]) -> None:
        """Check that a page has all names after the previous page's, up to its own last one. With selectors it may be empty."""
        after = self._join(listing, page, names) if page.token else ""
        last = max(names, default=after)
        if page.next_token:
            self._note_cut(listing, page.next_token, _PageBreak(listing.at, listing.place, page, last))
            if 0 < page.limit < len(names):  # a server may ignore the limit, but then returns everything
                self._report(listing, f"has {len(names)} items in a page with the limit {page.limit}")
        elif page.remaining:
            self._report(listing, f"has {page.remaining} remaining items, but no token to continue")
        if last is None:
            return
        if page.remaining is not None:
            self._check_count(listing, page.remaining, last, "remaining items")
        first = min(names) if after is None else after
        self._check_missing(listing, lambda name: name not in names and name > first and (name < last or not page.next_token))

    def _join(self, listing: Listing, page: Page, names: set[str]) -> str | None:
        """Compare a page with the one that has returned its token. Return the last name of that one, if it is known."""
        cut = self._cuts.get((listing.resource, listing.scope, page.token))
        if cut is None or cut.page.next_token != page.token:
            self._note_cut(listing, page.token, _PageBreak(listing.at, listing.place, page, None))
            return None
        self.checked(ID)
        problem = ""
        hazards = []
        promised = cut.page.remaining
        rest = page.remaining if page.next_token else 0
        if cut.at != listing.at:
            problem = f"continues one at resourceVersion {cut.at}"
        elif cut.last and names and min(names) <= cut.last:
            problem = f"has {min(names)} in the page after one that ends with {cut.last}"
            hazards.append(PAGES_BY_NAMESPACE)
        elif promised is not None and rest is not None and promised != len(names) + rest:
            problem = f"has {len(names) + rest} items after a page that announces {promised}"
        if problem:
            finding = _describe(listing, problem, (cut.place, "the previous page"))
            self.findings.add(match_hazards(finding, listing, *hazards))
        return None if problem else cut.last

    def _note_cut(self, listing: Listing, token: str, cut: _PageBreak) -> None:
        other = self._cuts.pop((listing.resource, listing.scope, token), None)
        if other is not None and other.page.token == token == cut.page.next_token and other.at != cut.at:
            self._report(listing, f"is continued at resourceVersion {other.at}", (other.place, "the next page"))
        self._cuts[listing.resource, listing.scope, token] = cut
        if len(self._cuts) > MAX_SUSPECTED:
            del self._cuts[next(iter(self._cuts))]

    def _check_count(self, listing: Listing, count: int, after: str, what: str) -> None:
        """Compare a reported number of items with that of the live objects whose names come after `after`."""
        history = self.history
        at = listing.at
        later = [version for version in history.iter_live(listing.resource, listing.scope.namespace) if version.life.name > after]
        least = sum(bool(_is_selected(version, listing.scope)) and history.has_lasted(version, at) for version in later)
        most = None
        if history.knows_all(listing.resource, at, at):
            self.checked(ID)
            most = sum(_is_selected(version, listing.scope) is not False for version in later)
        if count < least or (most is not None and count > most):
            self._report(listing, f"has {count} {what}, but {least} such objects exist", is_certain=history.has_lost_nothing)

    def _check_items(self, listing: Listing, items: list[tuple[str, int]]) -> None:
        scope = listing.scope
        latest = self.history.latest[listing.resource]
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

    def _check_missing(self, listing: Listing, is_omitted: Callable[[str], bool]) -> None:
        scope = listing.scope
        for version in self.history.iter_live(listing.resource, scope.namespace):
            name = version.life.name
            if not is_omitted(name) or not _is_selected(version, scope):
                continue
            self.checked(ID)
            reason = f"the list of {listing.resource} at resourceVersion {listing.at} lacks {name}"
            lines = (version.place, f"{name} has resourceVersion {version.at}"), (listing.place, "the list")
            if not scope.labels and not scope.fields:
                self.note_absence(version, Absence(ID, reason, lines, listing.at, listing.request, self.history.has_lost_nothing))
            elif self.history.has_lasted(
                version, listing.at
            ):  # otherwise a change that no log has may have made it cease to match
                finding = make_finding(ID, version.life, reason, *lines)
                self.findings.add(finding if listing.items else match_hazards(finding, listing, PAGES_BY_NAMESPACE))

    def _check_time(self, resource: str, request: Request) -> None:
        """Check that the revision of a consistent list was the store's latest at some time during the request."""
        window = self.history.find_window(request)
        after = window.after
        before = window.before
        went_back_at = self.history.went_back_at
        if after is not None or before is not None:
            self.checked(ID)
        line = request.place, f"a list that started at {format_timestamp(request.began)} has resourceVersion {request.at}"
        if after is not None and after.at > request.at:
            self.violated(
                ID,
                ObjectName(resource),
                f"a list of {resource} has resourceVersion {request.at}, "
                f"although the store had reached {after.at} before it started",
                (after.place, f"the {after.verb} returns resourceVersion {after.at} at {format_timestamp(after.ended)}"),
                line,
                is_certain=partial(self.clocks.confirms, window._replace(before=None)),
            )
        elif before is not None and before.at <= request.at and (went_back_at is None or request.began > went_back_at):
            self.violated(
                ID,
                ObjectName(resource),
                f"a list of {resource} has resourceVersion {request.at}, but a write that started after it gets only {before.at}",
                (
                    before.place,
                    f"the {before.verb} that started at {format_timestamp(before.began)} gets resourceVersion {before.at}",
                ),
                line,
                is_certain=partial(self.clocks.confirms, window._replace(after=None)),
            )

    def _report(self, listing: Listing, problem: str, *lines: Citation, is_certain: Callable[[], bool] = always) -> None:
        self.findings.add(_describe(listing, problem, *lines), is_certain)


def _describe(listing: Listing, problem: str, *lines: Citation) -> LogFinding:
    reason = f"the list of {listing.resource} at resourceVersion {listing.at} {problem}"
    return make_finding(ID, ObjectName(listing.resource), reason, *lines, (listing.place, "the list"))


def _is_selected(version: Version, scope: Scope) -> bool | None:
    """Whether the selectors of a list match a version; None if the logs do not tell."""
    if not scope.labels and not scope.fields:
        return True
    sighting = version.fullest
    if not sighting.content or (scope.fields and sighting.form == PARTIAL):
        return None
    return matches(sighting.content, scope.labels, scope.fields)
