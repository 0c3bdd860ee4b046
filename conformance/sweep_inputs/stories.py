"""Translates the stories of a description into the steps that a sweep plays."""

from collections.abc import Iterator, Sequence
from math import inf
from typing import NamedTuple, cast

from kubeproof.conformance.outages.inputs.description import GivenStep
from kubeproof.conformance.outages.inputs.faults import VERBS, Fault
from kubeproof.conformance.outages.inputs.liveness import restart_paused
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.procedures import lay_out, read_procedure
from kubeproof.conformance.outages.inputs.records import ENDPOINT, ETCD, KUBELET
from kubeproof.conformance.outages.inputs.steps import Action
from kubeproof.conformance.sweep.given import ENDING, StoryStep, Verb
from kubeproof.conformance.sweep_inputs.control_plane import find_balancer
from kubeproof.impl.control_plane.cluster import API_SERVER

SYNONYMS = ("restart", "lose", "partition")
"""They differ from another verb only in their targets, or in whether they end."""
VERB_OF = {manner: cast("Verb", verb) for verb, manner in VERBS.items() if verb not in SYNONYMS}
LENGTH_MAX_S = 1800


class Translation(NamedTuple):
    """The steps of a story, or why it cannot be played."""

    steps: list[StoryStep]
    obstacle: str = ""


def translate_story(plane: Plane, name: str, given: Sequence[GivenStep]) -> Translation:
    """Return a story whose first step is at the time 0. Raises InvalidKey."""
    entries = read_procedure(plane, name, given, ("stories", name), is_story=True, has_caches=True).entries
    schedule = restart_paused(plane, lay_out(plane, entries))
    # Stops and starts have become the beginnings and ends of faults.
    faults = [fault for fault in schedule if not (fault.step and fault.step.action in (Action.STOP, Action.START))]
    if not faults:
        return Translation([], "it has no fault")
    if obstacle := next((text for fault in faults for text in _list_obstacles(plane, fault)), ""):
        return Translation([], obstacle)
    first = min(fault.start for fault in faults)
    if max(fault.end if fault.end < inf else fault.start for fault in faults) - first > LENGTH_MAX_S:
        return Translation([], f"it lasts for more than {LENGTH_MAX_S // 60} minutes")
    return Translation([_translate(part.delay(-first)) for fault in faults for part in _split_balancer(plane, fault)])


def _split_balancer(plane: Plane, fault: Fault) -> Iterator[Fault]:
    """Yield a fault of its own for the endpoint, which has none of the machines of a sweep."""
    balancer = find_balancer(plane)
    if not (balancer and fault.hits(balancer, ENDPOINT)):
        yield fault
        return
    yield fault._replace(hosts=(balancer,), component=ENDPOINT)
    if fault.component is None and (others := tuple(host for host in fault.hosts if host != balancer)):
        yield fault._replace(hosts=others)


def _list_obstacles(plane: Plane, fault: Fault) -> Iterator[str]:
    if fault.step:
        yield f"`{fault.step}` is a step of maintenance"
    elif fault.component in plane.operators:
        yield f"a sweep runs no operator, such as {fault.component}"
    elif fault.component == ENDPOINT and not find_balancer(plane):
        yield "the endpoint of a sweep has no replicas"
    elif fault.hits(find_balancer(plane) or "", ENDPOINT) and not fault.manner.resets_connections:
        yield "the endpoint of a sweep can only refuse all connections, as after `crash: endpoint`"


def _translate(fault: Fault) -> StoryStep:
    return StoryStep(
        "lag" if fault.is_lag else VERB_OF[fault.manner],
        fault.hosts,
        fault.component,
        round(1000 * fault.start),
        round(1000 * fault.end) if fault.end < inf else None,
        round(1000 * fault.latency),
        fault.share,
        fault.passes_checks,
    )


def has_deaf_member(plane: Plane, steps: Sequence[StoryStep]) -> bool:
    """Whether some, but not all, members of an external etcd stop serving without resetting their connections."""
    members = {*plane.list_hosts(ETCD)}
    for step in steps:
        is_hit = step.component in (None, ETCD) and (not step.hosts or not members.isdisjoint(step.hosts))
        if is_hit and step.verb not in ("crash", "stop") and len(members) > 1 and not members <= {*step.hosts}:
            return True
    return False


def stops_server(plane: Plane, steps: Sequence[StoryStep]) -> bool:
    """Whether an API server gets SIGTERM."""
    masters = {*plane.list_hosts(API_SERVER)}
    return any(step.verb == "stop" and step.component in (None, API_SERVER) and masters & {*step.hosts} for step in steps)


def has_graceful_shutdown(plane: Plane, steps: Sequence[StoryStep]) -> bool:
    """Whether an API server gets SIGTERM, and has a flag with which it still responds to requests after that."""
    timers = [server.timers for server in plane.list_processes(API_SERVER)]
    return stops_server(plane, steps) and any(each.shutdown_delay or each.shutdown.sends_retry_after for each in timers)


def may_lose_nodes(plane: Plane, steps: Sequence[StoryStep]) -> bool:
    """Whether a node may be marked as unreachable during a story."""
    grace_ms = 1000 * plane.eviction_timers[0].controllers.node_monitor_grace_period
    # A kubelet leaves a silent API server only after 45 s.
    is_long = any(step.end_ms is None or step.end_ms >= grace_ms / 2 for step in steps)
    return is_long or any(step.verb in ENDING and step.component == KUBELET for step in steps)
