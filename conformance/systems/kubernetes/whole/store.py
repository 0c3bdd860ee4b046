"""The store of a cluster of which only some kinds are served or watched. A query for another kind ends its rule."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from copy import copy

from kubeproof.conformance.systems.kubernetes.objects.states import Key, Store, Unrecorded
from kubeproof.conformance.systems.kubernetes.whole.trace import Trace

OPTIONAL = frozenset(
    {
        "csinodes",
        "customresourcedefinitions",
        "mutatingadmissionpolicies",
        "mutatingwebhookconfigurations",
        "replicationcontrollers",
        "resourcequotas",
        "volumeattachments",
    }
)
"""Rules about other kinds look for these, of which a cluster has none until a client creates some."""


class WatchedStore(Store):
    """Raises Unrecorded for the kinds that a trace lacks. The `spared` ones count as empty, unless the test has written some."""

    def __init__(self, trace: Trace) -> None:
        super().__init__()
        self.spared: Collection[str] = ()
        self._watched = {*trace.listed_at}
        if trace.fields.lacks("controllerrevisions"):  # A generic store may serve a kind that no controller uses.
            self._watched.discard("controllerrevisions")
        self._written = {sent.kind for sent in trace.requests}
        if not any(sent.kind == "namespaces" and sent.deletes for sent in trace.requests):
            self._watched.add("namespaces")  # Those that objects name are presumed.

    def require(self, kind: str, index: str = "", value: str = "", among: Mapping[Key, object] | None = None) -> None:  # noqa: ARG002
        is_empty = (kind in OPTIONAL or kind in self.spared) and kind not in self._written
        if kind not in self._watched and not is_empty:
            raise Unrecorded(kind)

    def require_absence(self, kind: str, key: Key | None = None) -> None:
        if key is None and kind not in self._watched:  # A reference shows that the kind has had objects.
            raise Unrecorded(kind)
        self.require(kind)


def spare_kinds(store: Store, kinds: Collection[str]) -> Store:
    """Return a view of a WatchedStore in which some kinds count as empty if they are not watched."""
    assert isinstance(store, WatchedStore)
    view = copy(store)
    view.spared = kinds
    return view
