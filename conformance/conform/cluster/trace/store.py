"""The store of a cluster of which only some kinds are served or watched. A query for another kind ends its rule."""

from collections import defaultdict
from collections.abc import Collection, Mapping
from copy import copy

from kubeproof.conformance.conform.cluster.trace.trace import Trace
from kubeproof.conformance.systems.kubernetes.objects.partial import CONDITIONS, DELETION, LABELS, NODE_NAME, OWNERS, PHASE
from kubeproof.conformance.systems.kubernetes.objects.states import OF, ON, Key, Store, Unrecorded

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
_INDEXED = {
    OF: ((*OWNERS, "uid"), (*OWNERS, "controller"), DELETION, PHASE, (*CONDITIONS, "type"), (*CONDITIONS, "status")),
    ON: (NODE_NAME,),
}
"""By index, the fields by which a store finds or counts objects without reading them again."""
_PRESELECTED = LABELS, NODE_NAME, *[("spec", field) for field in ("affinity", "scaleTargetRef", "selector", "volumes")]
"""The same for a query `among` some objects."""


class WatchedStore(Store):
    """Raises Unrecorded for the kinds that a trace lacks. The `spared` ones count as empty, unless the test has written some."""

    def __init__(self, trace: Trace) -> None:
        super().__init__()
        self.spared: Collection[str] = ()
        self._mistypings = trace.mistypings
        self._watched = {*trace.listed_at}
        if trace.fields.lacks("controllerrevisions"):  # A generic store may serve a kind that no controller uses.
            self._watched.discard("controllerrevisions")
        self._written = {sent.kind for sent in trace.requests}
        if not any(sent.kind == "namespaces" and sent.deletes for sent in trace.requests):
            self._watched.add("namespaces")  # Those that objects name are presumed.

    def require(self, kind: str, index: str = "", value: str = "", among: Mapping[Key, object] | None = None) -> None:  # noqa: ARG002
        self._mistypings.note_search(kind, _INDEXED.get(index, ()) if among is None else _PRESELECTED)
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


def isolate_object(store: Store, kind: str, key: Key) -> Store:
    """Return a view of a store in which an object is the only one of its kind."""
    view = copy(store)
    view.latest = defaultdict(dict, store.latest | {kind: {key: store.latest[kind][key]}})
    view.index = {}
    for entry, keys in store.index.items():
        is_of_kind = isinstance(entry, tuple) and entry[0] == kind
        view.index[entry] = dict.fromkeys(keys.keys() & {key}) if is_of_kind else keys
    return view
