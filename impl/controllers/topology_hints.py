"""Hints for a Service with `topology-mode: Auto`: each zone is served by a share of the endpoints that matches its processors.

An endpoint serves its own zone, unless that has too many. A slice keeps its hints until it changes or overfills a zone. The
controller of EndpointSlices applies this to each plan. See k8s.io/endpointslice, topologycache.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from math import ceil
from typing import NamedTuple

from kubeproof.impl.apiserver.quantities import parse
from kubeproof.impl.apiserver.registry.service import TOPOLOGY_HINTS, TOPOLOGY_MODE
from kubeproof.impl.client.conditions import has_condition
from kubeproof.impl.client.requests import Object
from kubeproof.impl.controllers.adoption import labels_of
from kubeproof.impl.controllers.slices import Plan
from kubeproof.impl.controllers.ties import Pick

ZONE = "topology.kubernetes.io/zone"
MASTERS = ("node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master")
LEAST_SHARE = 1 / 1.2
"""A zone gets at least this part of its due, so that none of its endpoints is overloaded by more than a fifth."""

Prefer = Callable[[Object], str]
"""Returns the zone that an endpoint is to serve in case of a tie, or "". The release goes by the order of a map."""


class Capacity(NamedTuple):
    """What a node adds to its zone."""

    zone: str
    millicores: int


class Quota(NamedTuple):
    """How many endpoints should serve a zone, and how many may."""

    due: float
    most: int


def is_topology_aware(service: Object) -> bool:
    """Whether an annotation asks for hints. It overrides `trafficDistribution`, and the old one the new one (hintsEnabled)."""
    annotations = service["metadata"].get("annotations") or {}
    return annotations.get(TOPOLOGY_HINTS, annotations.get(TOPOLOGY_MODE)) in ("Auto", "auto")


def read_capacity(node: Object) -> Capacity | None:
    """Return the capacity of a node, or None if it is no ready worker."""
    labels = labels_of(node)
    if not has_condition(node, "Ready") or not labels.keys().isdisjoint(MASTERS):
        return None
    processors = (node["status"].get("allocatable") or {}).get("cpu", "0")
    return Capacity(labels.get(ZONE, ""), -(-parse(processors).nanos // 10**6))


def compute_shares(nodes: Iterable[Object]) -> dict[str, float]:
    """Return each zone's share of all processors. There are none with one zone, or if a node lacks a zone or processors."""
    totals = Counter[str]()
    for zone, millicores in filter(None, map(read_capacity, nodes)):
        if not zone or not millicores:
            return {}
        totals[zone] += millicores
    return {zone: totals[zone] / totals.total() for zone in sorted(totals)} if len(totals) > 1 else {}


def is_overloaded(slices: Iterable[Object], shares: Mapping[str, float]) -> bool:
    """Whether some slices have hints that no longer suit the zones. Only then does a change of nodes wake their Service."""
    served = _count_hints(slices)
    if not served:
        return False
    return not shares or any(served[zone] < ceil(served.total() * share * LEAST_SHARE) for zone, share in shares.items())


def remove_hints(value: Object) -> Object:
    """Return a slice without hints."""
    endpoints = [{name: field for name, field in each.items() if name != "hints"} for each in value.get("endpoints") or ()]
    return value | {"endpoints": endpoints} if endpoints else value


def add_hints(plan: Plan, unchanged: Sequence[Object], shares: Mapping[str, float], pick: Pick, prefer: Prefer) -> Plan:
    """Return a plan whose slices have hints, and which also changes those whose hints cannot stay. `pick` orders slices."""
    quotas = _compute_quotas(shares, len([*_list_ready([*plan.new, *plan.changed, *unchanged])]))
    kept: list[Object] = []
    outdated = []
    for value in reversed(pick(unchanged, len(unchanged))):
        if _may_keep(value, _count_hints(kept), quotas):
            kept.append(value)
        else:
            outdated.append(value)
    new = [*map(remove_hints, pick(plan.new, len(plan.new)))]
    changed = [*map(remove_hints, [*pick(plan.changed, len(plan.changed)), *reversed(outdated)])]
    endpoints = [*_list_ready([*new, *changed])]
    if not quotas or not all(each.get("zone") for each in endpoints):
        hinted = [remove_hints(value) for value in unchanged if value != remove_hints(value)]
        return Plan(plan.new, [*plan.changed, *hinted], plan.surplus)
    for endpoint, zone in zip(endpoints, _assign_zones(endpoints, _count_hints(kept), quotas, prefer), strict=True):
        endpoint["hints"] = {"forZones": [{"name": zone}]}
    return Plan(new, changed, plan.surplus)


def _compute_quotas(shares: Mapping[str, float], endpoints: int) -> dict[str, Quota]:
    """Return no quotas if the endpoints are too few to give each zone its least share (getAllocations)."""
    least = {zone: ceil(share * endpoints * LEAST_SHARE) for zone, share in shares.items()}
    spare = endpoints - sum(least.values())
    if spare < 0 or not endpoints:
        return {}
    return {zone: Quota(max(share * endpoints, least[zone]), least[zone] + spare) for zone, share in shares.items()}


def _may_keep(value: Object, served: Counter[str], quotas: Mapping[str, Quota]) -> bool:
    if not all(map(list_hinted_zones, _list_ready([value]))):
        return False
    return all(zone in quotas and served[zone] + count <= quotas[zone].most for zone, count in _count_hints([value]).items())


def _assign_zones(endpoints: Sequence[Object], kept: Counter[str], quotas: Mapping[str, Quota], prefer: Prefer) -> Iterator[str]:
    """Yield the zone that each endpoint serves. The first ones of a zone with too many serve others (redistributeHints)."""
    at_home = Counter(each["zone"] for each in endpoints)
    surplus = {zone: kept[zone] + at_home[zone] - quota.due for zone, quota in quotas.items()}
    preferred = at_home.copy()
    preferred.subtract(map(prefer, endpoints))
    given, received = _count_moves(surplus, preferred)
    for endpoint in endpoints:
        zone = endpoint["zone"]
        if given[zone] > 0:
            given[zone] -= 1
            zone = prefer(endpoint) if received[prefer(endpoint)] > 0 else min(+received)
            received[zone] -= 1
        yield zone


def _count_moves(surplus: dict[str, float], preferred: Counter[str]) -> tuple[Counter[str], Counter[str]]:
    """Return how many endpoints each zone gives and receives. One moves while that helps a zone fully, and both by half.

    `preferred` is the number that each zone would rather give, or as a negative one receive (getGivingAndReceivingZones).
    """
    given, received = Counter[str](), Counter[str]()
    while True:
        ranks = {zone: (amount, preferred[zone] - given[zone] + received[zone]) for zone, amount in surplus.items()}
        giver = max(ranks, key=ranks.__getitem__)
        receiver = min(ranks, key=ranks.__getitem__)
        amounts = surplus[giver], -surplus[receiver]
        if max(amounts) < 1 or min(amounts) < 0.5:
            return given, received
        # A zone that has passed its due does not turn around.
        surplus = surplus | {giver: max(0, surplus[giver] - 1), receiver: min(0, surplus[receiver] + 1)}
        given[giver] += 1
        received[receiver] += 1


def list_hinted_zones(endpoint: Object) -> list[str]:
    """Return the zones that an endpoint serves."""
    return [zone["name"] for zone in (endpoint.get("hints") or {}).get("forZones") or ()]


def _count_hints(slices: Iterable[Object]) -> Counter[str]:
    return Counter(zone for endpoint in _list_ready(slices) for zone in list_hinted_zones(endpoint))


def _list_ready(slices: Iterable[Object]) -> Iterator[Object]:
    return (each for value in slices for each in value.get("endpoints") or () if (each.get("conditions") or {}).get("ready"))
