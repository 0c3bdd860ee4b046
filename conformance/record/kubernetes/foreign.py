"""Takes what other writers have stored out of the responses of a script. Add-ons put objects into each new namespace.

An object in a namespace is foreign if no write of the script has returned it, and its `managedFields`, if it has any, name only
other managers. Outside the script's namespaces, the first is enough. Only its name and its namespace are recorded. If it is in
the script's namespace, the line's mark `foreign` names it, so that it is not compared, unless no correct server could have
returned it: it is of another namespace, outside the selectors, there twice, or the script has deleted it. Nor is one without
`managedFields` marked: the server may have invented it.

The labels, annotations and finalizers that only other managers own in a namespace are removed, and the mark names the namespace.
"""

import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from kubeproof.conformance.record.kubernetes.story import Line, RequestScript
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.collection import list_items, replace_items
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.selectors import InvalidSelector, parse_fields, parse_labels

RECORDER = "kubeproof"
"""The manager of a write that names none. The server derives it from the user agent."""
_NAMESPACE = re.compile(r"/namespaces/([^/?]+)/")
_PLURAL = re.compile(r"(?:/api/v1|/apis/[^/]+/[^/]+)(?:/watch)?(?:/namespaces/[^/]+)?/([^/]+)")
_OF_NAMESPACES = re.compile(r"/api/v1(/watch)?/namespaces(/[^/]+(/status|/finalize)?)?/?")


def is_own_page(line: Line, namespace: str) -> bool:
    """Return whether a request is for a page of a collection in one of the script's namespaces."""
    request = _parse(line)
    is_page = request.method == "GET" and bool(request.query.keys() & {"limit", "continue"}) and "watch" not in request.query
    return is_page and _find_namespace(request).startswith(namespace)


class OtherWriters:
    """Takes the responses of one run in order. `bodies` has them all, by the number of the request."""

    def __init__(self, script: RequestScript, bodies: Mapping[int, Any]) -> None:
        self._namespace = script.namespace
        requests = [*map(_parse, script.lines)]
        self._managers = {RECORDER, *(each.query.get("fieldManager") for each in requests)}
        self._managers |= {each.headers.get("user-agent", RECORDER).partition("/")[0] for each in requests}
        # A proxy may replace the user agent. A new object has no other manager than its creator.
        created = [bodies.get(line.step.i) for line in script.lines if line.step.method == "POST"]
        self._managers.update(*map(_list_managers, created))
        writes = [line for line in script.lines if line.is_write]
        self._written = {_identify(bodies.get(line.step.i), _parse(line)) for line in writes}
        self._requests = {line.step.i: request for line, request in zip(script.lines, requests, strict=True)}
        self._opened: dict[str, Request] = {}
        self._deleted: set[str] = set()
        self._beside_pages: dict[str, set[str]] = {}

    def conceal(self, line: Line, body: Any, unpaged: Any = None) -> tuple[Any, list[str]]:
        """Return a response without what others have written, and its mark. `unpaged` is the whole collection of a page."""
        request = self._opened.get(line.step.close, self._requests[line.step.i])
        if line.step.open_:
            self._opened[line.step.open_] = request
        if _OF_NAMESPACES.fullmatch(request.path):
            return self._conceal_metadata(body)
        if self._is_foreign(body, request):
            return _reduce(body), []
        concealed = [value for value in map(_get_object, list_items(body)) if self._is_foreign(value, request)]
        found = [value for value in concealed if self._is_of_add_on(value, request)]
        names = {_name(value) for value in found}
        if unpaged is not None:  # An object on another page changes this one's count and token.
            beside = self._beside_pages.setdefault(request.path, set())
            beside.update(_name(value) for value in list_items(unpaged) if self._is_of_add_on(value, request))
            names |= beside
        names -= self._find_misplaced(found, request, is_watch=isinstance(body, list))
        if request.method == "DELETE" and "dryRun" not in line.text:
            self._deleted.update(filter(None, (at(value, "metadata", "uid") for value in found)))
        if concealed:
            body = replace_items(body, _reduce_all(list_items(body), concealed))
        return body, sorted(names)

    def _is_foreign(self, value: Any, request: Request) -> bool:
        namespace = at(value, "metadata", "namespace")
        plural, name = _identify(value, request)
        if not at(value, "metadata", "name") or not (namespace or _find_namespace(request)):
            return False
        if _is_built_in(plural, str(namespace), name):
            return False
        is_written = (plural, name) in self._written
        has_own_manager = not _list_managers(value).isdisjoint(self._managers)
        if self._is_within(value, request):
            return not (is_written or has_own_manager)
        # The user's objects may have one of the script's managers, such as kubectl. Other methods return only what they write.
        return not (has_own_manager and (is_written or request.method not in ("GET", "DELETE")))

    def _is_of_add_on(self, value: Any, request: Request) -> bool:
        return bool(_list_managers(value)) and self._is_within(value, request) and self._is_foreign(value, request)

    def _is_within(self, value: Any, request: Request) -> bool:
        return any(self._namespace in each for each in (_find_namespace(request), str(at(value, "metadata", "namespace"))))

    def _find_misplaced(self, found: Sequence[Any], request: Request, *, is_watch: bool) -> set[str]:
        """Return the names of the foreign objects that a response must not have."""
        is_current = not is_watch and not request.query.keys() & {"resourceVersion", "continue"}
        counts = Counter(
            (_name(value), at(value, "metadata", "namespace"), is_watch and at(value, "metadata", "resourceVersion"))
            for value in found
        )
        misplaced = {name for (name, *_), count in counts.items() if count > 1}
        for value in found:
            is_gone = at(value, "metadata", "uid") in self._deleted and not at(value, "metadata", "deletionTimestamp")
            if (is_gone and is_current) or not _is_selected(value, request):
                misplaced.add(_name(value))
        return misplaced

    def _conceal_metadata(self, body: Any) -> tuple[Any, list[str]]:
        """Return a response about namespaces without the metadata of others, and the names of the namespaces that had some."""
        amended = [item for item in list_items(body) or [body] if self._drop_their_metadata(item) != item]
        return self._drop_their_metadata(body), sorted({_name(_get_object(item)) for item in amended})

    def _drop_their_metadata(self, item: Any) -> Any:
        if rows := list_items(item):
            return replace_items(item, [*map(self._drop_their_metadata, rows)])
        if _get_object(item) is not item:
            return item | {"object": self._drop_their_metadata(item["object"])}
        entries = items(item, "metadata", "managedFields")
        if not entries or not _name(item).startswith(self._namespace):
            return item
        own = [entry for entry in entries if at(entry, "manager") in self._managers]
        metadata = {**item["metadata"]}
        for field in ("labels", "annotations", "finalizers"):
            theirs = _list_owned(entries, field) - _list_owned(own, field)
            if theirs and (value := metadata.pop(field, None)):
                if isinstance(value, dict):
                    value = {key: text for key, text in value.items() if f"f:{key}" not in theirs}
                else:
                    value = [each for each in value if f'v:"{each}"' not in theirs]
                metadata |= {field: value} if value else {}
        return item | {"metadata": metadata}


def _is_built_in(plural: str, namespace: str, name: str) -> bool:
    """Return whether each API server creates an object itself, so that it is compared with that of the reference."""
    if plural in ("roles", "rolebindings"):
        return namespace in ("kube-system", "kube-public") and name.startswith(("system:", "extension-apiserver-"))
    return plural in ("services", "endpoints", "endpointslices") and (namespace, name) == ("default", "kubernetes")


def _parse(line: Line) -> Request:
    return Request.to(line.step.method, line.step.path, line.step.headers)


def _find_namespace(request: Request) -> str:
    found = _NAMESPACE.search(request.path)
    return found[1] if found else ""


def _identify(value: Any, request: Request) -> tuple[str, str]:
    """Return the resource and the name of an object in a response. An add-on may name its objects after the namespace."""
    found = _PLURAL.match(request.path)
    return found[1] if found else "", _name(value)


def _get_object(item: Any) -> Any:
    """Return the object of an event or a row, or else the item itself."""
    if not at(item, "object", "metadata") or "metadata" in item:
        return item
    rows = list_items(item["object"])  # The event of a watch for tables has a table with one row.
    return _get_object(rows[0]) if len(rows) == 1 else item["object"]


def _name(value: Any) -> str:
    return str(at(value, "metadata", "name"))


def _list_managers(value: Any) -> set[str]:
    return {at(entry, "manager") for entry in items(value, "metadata", "managedFields")}


def _list_owned(entries: Iterable[Any], field: str) -> set[str]:
    return {key for entry in entries for key in at(entry, "fieldsV1", "f:metadata", f"f:{field}") or ()}


def _is_selected(value: Any, request: Request) -> bool:
    """Return whether an object may be among those that a request asks for. It need not show each field that is selectable."""
    try:
        labels = parse_labels(request.query.get("labelSelector", ""))
        fields = parse_fields(request.query.get("fieldSelector", ""))
    except InvalidSelector:
        return False
    shown = {each.key: text for each in fields.requirements if isinstance(text := at(value, *each.key.split(".")), str)}
    return (
        _find_namespace(request) in ("", at(value, "metadata", "namespace"))
        and labels.matches(at(value, "metadata", "labels") or {})
        and all(each.matches(shown) for each in fields.requirements if each.key in shown)
    )


def _reduce_all(entries: Sequence[Any], foreign: Sequence[Any]) -> list[Any]:
    """Reduce the items that have foreign objects. Only the first event of a watch defines columns, so the next one gets those."""
    reduced = []
    columns = None
    for item in entries:
        if _get_object(item) in foreign:
            columns = columns or at(item, "object", "columnDefinitions")
            reduced.append(_reduce(item))
        elif columns and at(item, "object", "rows"):
            reduced.append(item | {"object": item["object"] | {"columnDefinitions": columns}})
            columns = None
        else:
            reduced.append(item)
    return reduced


def _reduce(item: Any) -> Any:
    """Return an object, an event or a row with only the name and the namespace of the object."""
    value = _get_object(item)
    stub = {"metadata": {key: at(value, "metadata", key) for key in ("name", "namespace")}}
    if value is item:
        return stub
    return {"type": item["type"], "object": stub} if "type" in item else {"cells": [], "object": stub}
