"""Reads the query of a list or watch (apimachinery, pkg/apis/meta/internalversion/validation)."""

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from kubeproof.impl.apiserver.errors import Cause, bad_request, forbidden_field, not_supported
from kubeproof.impl.apiserver.selectors import InvalidSelector, Selector, parse_fields, parse_labels
from kubeproof.impl.apiserver.storage import ListOptions, VersionMatch
from kubeproof.impl.apiserver.strategy import Strategy
from kubeproof.impl.apiserver.write_options import invalid_options

MATCH = "resourceVersionMatch"


class WatchOptions(NamedTuple):
    """Options that only watches have. `initial_events` is None if the resourceVersion decides."""

    initial_events: bool | None = None
    bookmarks: bool = False


def list_options(query: Mapping[str, str], strategy: Strategy) -> ListOptions:
    """The options of a list. Raises ApiError."""
    labels, fields = selectors(query, strategy)
    limit = _integer(query, "limit")
    _integer(query, "timeoutSeconds")
    _require_valid(_of_list(query))
    match, version = VersionMatch(query.get(MATCH, "")), query.get("resourceVersion", "")
    return ListOptions(True, version, match, max(limit, 0), query.get("continue", ""), labels, fields)


def watch_options(query: Mapping[str, str]) -> WatchOptions:
    """The options of a watch. Raises ApiError."""
    _integer(query, "timeoutSeconds")
    _require_valid(_of_watch(query))
    initial = is_true(query, "sendInitialEvents") if "sendInitialEvents" in query else None
    return WatchOptions(initial, is_true(query, "allowWatchBookmarks"))


def selectors(query: Mapping[str, str], strategy: Strategy) -> tuple[Selector, Selector]:
    """The label and field selectors of a query. Raises ApiError."""
    try:
        labels, fields = parse_labels(query.get("labelSelector", "")), parse_fields(query.get("fieldSelector", ""))
    except InvalidSelector as error:
        raise bad_request(f"unable to parse requirement: {error}") from None
    known = strategy.fields({})
    for requirement in fields.requirements:
        if requirement.key not in known:
            raise bad_request(f"field label not supported: {requirement.key}")
    return labels, fields


def is_true(query: Mapping[str, str], name: str) -> bool:
    """Whether an option is set. Everything but "0" and "false" is true."""
    return query.get(name, "0").lower() not in ("0", "false")


def _integer(query: Mapping[str, str], name: str) -> int:
    text = query.get(name, "0")
    try:
        return int(text)
    except ValueError:
        raise bad_request(f'strconv.ParseInt: parsing "{text}": invalid syntax') from None


def _require_valid(causes: Iterator[Cause]) -> None:
    if found := list(causes):
        raise invalid_options("ListOptions", found)


def _of_list(query: Mapping[str, str]) -> Iterator[Cause]:
    match, version = query.get(MATCH, ""), query.get("resourceVersion", "")
    if match:
        if not version:
            yield forbidden_field(MATCH, "resourceVersionMatch is forbidden unless resourceVersion is provided")
        if query.get("continue"):
            yield forbidden_field(MATCH, "resourceVersionMatch is forbidden when continue is provided")
        if match not in (VersionMatch.EXACT, VersionMatch.NOT_OLDER_THAN):
            yield not_supported(MATCH, match, ("Exact", "NotOlderThan", ""))
        if match == VersionMatch.EXACT and version == "0":
            yield forbidden_field(MATCH, 'resourceVersionMatch "exact" is forbidden for resourceVersion "0"')
    if "sendInitialEvents" in query:
        yield forbidden_field("sendInitialEvents", "sendInitialEvents is forbidden for list")


def _of_watch(query: Mapping[str, str]) -> Iterator[Cause]:
    match, has_initial = query.get(MATCH, ""), "sendInitialEvents" in query
    if has_initial and match != VersionMatch.NOT_OLDER_THAN:
        yield forbidden_field(MATCH, "sendInitialEvents requires setting resourceVersionMatch to NotOlderThan")
    if match and not has_initial:
        yield forbidden_field(MATCH, "resourceVersionMatch is forbidden for watch unless sendInitialEvents is provided")
    if match and match != VersionMatch.NOT_OLDER_THAN:
        yield not_supported(MATCH, match, ("NotOlderThan",))
    if query.get("continue") and (match or has_initial):
        yield forbidden_field(MATCH, "resourceVersionMatch is forbidden when continue is provided")
