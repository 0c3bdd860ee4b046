"""Finds the lines that show a second scheduler, without which an overcommitted node is no hazard, but a scheduler's mistake.

An audit log names the sender of each binding. A watch shows only that pods name different schedulers, or that a pod was pending
while the Lease of the schedulers changed hands.
"""

from __future__ import annotations

from typing import NamedTuple

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.facts.findings import Citation
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import Processes
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version
from kubeproof.conformance.systems.kubernetes.logs.history.tallies import LONGEST_LAG_S
from kubeproof.conformance.systems.kubernetes.rules.placement import get_scheduler_name


class Placement(NamedTuple):
    """A version of a pod on a node, and the last `takeover` of a scheduler's Lease while that pod was pending."""

    version: Version
    takeover: Citation | None


def cite_rival(own: Placement, other: Placement, processes: Processes) -> list[Citation]:
    """Return the lines which show that a second scheduler may have placed the `other` pod unobserved, or none."""
    takeover = own.takeover or other.takeover
    of_lease = [takeover] if takeover else []
    ours = own.version.life.binding
    theirs = other.version.life.binding
    if ours is None or theirs is None:
        return of_lease or _cite_names(other.version, own.version)
    actors = theirs.request.actor, ours.request.actor
    candidates = [processes.name_candidate(actor) for actor in actors]
    first, second = candidates if all(candidates) else [processes.actors[actor].process for actor in actors]
    if first == second:
        return [] if all(candidates) else of_lease  # Replicas may share their user and their address.
    is_recent = ours.request.began - theirs.ended <= LONGEST_LAG_S
    if not is_recent and own.takeover is None:
        return []
    return [(theirs.request.place, f"{first} binds {theirs.name}"), (ours.request.place, f"{second} binds {ours.name}")]


def _cite_names(*pods: Version) -> list[Citation]:
    by_name = {get_scheduler_name(msgspec.json.decode(pod.fullest.content)): pod for pod in pods}
    if len(by_name) == 1:
        return []
    return [(pod.place, f"{pod.life.name} is bound by {name}") for name, pod in by_name.items()]
