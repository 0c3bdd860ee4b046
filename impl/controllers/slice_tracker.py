"""The EndpointSlices that a process knows of a Service (k8s.io/endpointslice, util/endpointslice_tracker.go).

Kubernetes uses this to notice that its cache is stale. It also decides which changes of slices queue their Service. Both
controllers of EndpointSlices keep a `Tracker` as the memory of each key.
"""

from collections.abc import Collection, Generator, Iterable
from typing import NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Change, Failed, Work
from kubeproof.impl.client.requests import ENDPOINT_SLICES, Object
from kubeproof.impl.client.view import Key, View, key_of
from kubeproof.impl.controllers.adoption import labels_of
from kubeproof.impl.controllers.slices import MANAGED_BY, SERVICE_NAME


class Tracker(NamedTuple):
    """The keys of the known slices, and of those among them that somebody has given another Service or manager."""

    known: frozenset[Key] = frozenset()
    relabelled: frozenset[Key] = frozenset()

    def observe(self, view: View, manager: str, service: Key) -> Tracker:
        """Forget the deleted slices. A relabelled one is never forgotten, since its deletion is not tied to the Service.

        This also forgets a slice that has come and gone without reaching the cache, since a sync sees no events. Kubernetes keeps
        that one, and writes no more slices of the Service (findings/endpoints-after-a-failover.md).
        """
        cached = {key: found for key in self.known if (found := view.get(ENDPOINT_SLICES, key))}
        relabelled = {key for key, found in cached.items() if service not in find_services(manager, [found])}
        relabelled |= self.relabelled - cached.keys()
        return Tracker(frozenset(cached.keys() | relabelled), frozenset(relabelled))

    def is_stale(self, slices: Collection[Object]) -> bool:
        """Return whether a known slice is not among these. Then no slice of the Service is written (StaleSlices)."""
        return not self.known <= {*map(key_of, slices)}


def find_services(manager: str, slices: Iterable[Object | None]) -> list[Key]:
    """Return the Services of those slices that a controller manages."""
    managed = [value for value in slices if value and labels_of(value).get(MANAGED_BY) == manager]
    return [Key(key_of(value).namespace, name) for value in managed if (name := labels_of(value).get(SERVICE_NAME))]


def ignores(change: Change, tracker: Tracker | None) -> bool:
    """Return whether a slice changes without queueing its Service.

    That is so if an unknown slice is deleted, or if a known one keeps its generation, as with new owners or annotations.
    """
    if change.resource != ENDPOINT_SLICES or change.old is None:
        return False
    is_known = tracker is not None and key_of(change.old) in tracker.known
    if change.new is None:
        return not is_known
    return is_known and change.old["metadata"].get("generation") == change.new["metadata"].get("generation")


def track(known: set[Key], work: Work) -> Generator[Request, Response, bool]:
    """Send the requests of some work, and update `known` by their responses. Return whether the work has succeeded."""
    try:
        request = next(work)
        while True:
            response = yield request
            if request.method == "DELETE" and response.code < 300:
                known -= {key for key in known if ENDPOINT_SLICES.path(*key) == request.path}
            elif response.code < 300:
                known.add(key_of(response.body))
            request = work.send(response)
    except StopIteration:
        return True
    except Failed:
        return False
