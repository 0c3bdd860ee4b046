"""The addresses that Endpoints and EndpointSlices have listed for each pod, which tell about pods that the logs never show."""

from bisect import insort
from collections import defaultdict
from collections.abc import Container, Iterable, Iterator

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, items
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call

PUBLISHERS = ("endpoint-controller", "endpointslice-controller")
"""These derive each address from its pod anew, in every write."""

Listings = dict[tuple[str, bool], dict[str, list[float]]]
"""By the uid of a pod and whether the family is IPv6, each address with the sorted starts of the writes that list it."""


def index_addresses(calls: Iterable[Call], custom: Container[str]) -> Listings:
    """Return what the accepted writes have listed. A controller that is `custom` may list anything, and is omitted."""
    listings: Listings = defaultdict(lambda: defaultdict(list))
    for call in calls:
        if call.sender in PUBLISHERS and call.sender not in custom and call.is_accepted:
            for pod, address in {*_list_published(call.body)}:
                insort(listings[pod, is_ipv6(address)][address], call.began)
    return dict(listings)


def read_address(endpoint: Object) -> str:
    """Return the address in an item of Endpoints or of a slice, or "". A pod has only one of each family."""
    return str(endpoint.get("ip") or next(iter(items(endpoint, "addresses")), ""))


def is_ipv6(address: str) -> bool:
    """Whether an address is of the family IPv6."""
    return ":" in address


def _list_published(body: Object | None) -> Iterator[tuple[str, str]]:
    endpoints = [*items(body, "endpoints")]
    for subset in items(body, "subsets"):
        endpoints += items(subset, "addresses") + items(subset, "notReadyAddresses")
    for endpoint in endpoints:
        if pod := at(endpoint, "targetRef", "uid"):
            yield pod, read_address(endpoint)
