"""The pods of a Deployment, in the terms of models/availability.py.

The specification remembers which available pod keeps each place. Here it follows from the stored objects: the oldest available
pods keep the places that are needed, and the next ones those that a ReplicaSet has given up, but not yet deleted.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from kubeproof.conformance.refinement.judge import Known, World
from kubeproof.conformance.systems.kubernetes.model.api import Api, Sent, Stored, View
from kubeproof.conformance.systems.kubernetes.model.objects import condition
from kubeproof.conformance.systems.kubernetes.refinement.replica_set import AGENT
from kubeproof.conformance.systems.kubernetes.refinement.store import Proposal, StoreMap, of_store, owners
from kubeproof.models import availability as spec

DEPLOYMENTS = "/registry/deployments/"


class Pods(NamedTuple):
    """The available pods by their uids, and how many of them ReplicaSets have given up."""

    available: tuple[str, ...] = ()
    condemned: int = 0


def leaves_out(api: Api) -> list[str]:
    """Why a cluster cannot be checked; empty if it can."""
    if sum(key.startswith(DEPLOYMENTS) for key in api.first) != 1:
        return ["clusters without exactly one Deployment at the start"]
    return []


class Availability(StoreMap):
    """The available pods, and the places that they keep."""

    specification = spec.availability

    def world(self) -> World:
        (deployment,) = View(self.api, self.api.initial()).all("deployments")
        self.needed = deployment["spec"]["replicas"] - deployment["spec"]["strategy"]["rollingUpdate"]["maxUnavailable"]
        found = [self.pods(state) for state in self.states]
        places = range(self.needed + max(each.condemned for each in found) + 1)
        pods = sorted({pod for each in found for pod in each.available})
        return World({spec.Pod: pods, spec.Place: places}, {spec.needed: {(place,) for place in range(self.needed)}}, {})

    def pods(self, state: Stored | None) -> Pods:
        """The pods in a state."""
        if state is None:
            return Pods()
        view = View(self.api, state)
        ready = [pod for pod in view.all("pods") if condition(pod, "Ready") == "True"]
        of = [owner["uid"] for pod in ready for owner in owners(pod)]
        sizes = {each["metadata"]["uid"]: each["spec"]["replicas"] for each in view.all("replicasets")}
        condemned = sum(max(0, of.count(owner) - sizes.get(owner, 0)) for owner in {*of})
        return Pods(tuple(sorted([pod["metadata"]["uid"] for pod in ready])), condemned)

    def known(self, state: Stored | None) -> Known:
        known, (available, condemned) = Known(), self.pods(state)
        known.close(spec.available, (), *available)
        known.close(spec.condemned, (), *range(self.needed, self.needed + condemned))
        for place in range(self.needed + condemned):
            known.set(spec.excused, (place,), place >= len(available))
            if place < len(available):
                known.assign(spec.keeper, (place,), available[place])
        return known

    def calls(self, before: Stored | None, after: Stored, sent: Sent | None) -> Iterator[Proposal]:
        old, new = self.pods(before), self.pods(after)
        for pod in sorted({*new.available} - {*old.available}):
            yield "become_available", {"p": pod}
            if len(old.available) < self.needed:
                yield "keep", {"p": pod, "x": len(old.available)}
        is_controller = sent is not None and sent.agent.endswith(AGENT)
        for pod in sorted({*old.available} - {*new.available}):
            if is_controller:
                yield "delete", {"p": pod, "x": self.needed + old.condemned - 1}
            else:
                yield "fail", {"p": pod}
        for place in range(self.needed + old.condemned, self.needed + new.condemned):
            yield "shrink", {"p": new.available[min(place, len(new.available) - 1)], "x": place}


AVAILABILITY = of_store(Availability, leaves_out)
