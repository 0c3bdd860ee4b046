"""Reduces a discovery document to the entries that a request of a script is about.

A cluster has groups of its users, which must not reach a trace, and resources that depend on its release and its feature gates.
So a request names its `entries`: whole groups such as `example.com`, or resources such as `pods` and `pods/status` in the
document of a version. The recorder and the checker drop all others, also from a malformed document.

Resources and verbs are sorted: kube-apiserver lists the custom resources of a group in the order of a Go map. The hash of the
storage version is dropped, since it depends on a feature gate, and on the random name of a script's group. The
server's address is masked.
"""

from collections.abc import Collection
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.normal_form import HIDDEN, normalize_response

_NOT_FOUND = "404 page not found\n"
"""What kube-apiserver sends for a group or a version that it lacks. To a client, a Status means the same."""
_UNORDERED = ("resources", "subresources", "verbs")


def normalize_entries(response: Any, entries: Collection[str]) -> Any:
    """Return the normal form of the response to a request. Without `entries`, that is the usual one."""
    if entries and at(response, "reason") == "NotFound":
        return _NOT_FOUND
    if not entries or not isinstance(response, dict) or response.get("kind") == "Status":
        return normalize_response(response)
    is_whole_group = str(response.get("groupVersion")).partition("/")[0] in entries
    selected = {
        field: [entry for entry in response[field] if _name_entry(entry) in entries]
        for field in (("groups", "items") if is_whole_group else ("groups", "items", "resources"))
        if isinstance(response.get(field), list)
    }
    return _normalize_part(response | selected)


def _name_entry(entry: Any) -> str:
    return str(at(entry, "name") or at(entry, "resource") or at(entry, "subresource") or at(entry, "metadata", "name") or entry)


def _normalize_part(value: Any, field: str = "") -> Any:
    if isinstance(value, dict):
        # Before 1.34, Go writes `creationTimestamp: null` into the metadata of each group.
        omitted = {"storageVersionHash", "creationTimestamp"}
        return {name: _normalize_part(child, name) for name, child in value.items() if name not in omitted}
    if isinstance(value, list):
        return [*map(_normalize_part, sorted(value, key=_name_entry) if field in _UNORDERED else value)]
    return HIDDEN.get(field, value)
