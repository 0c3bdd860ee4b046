"""The pods of a Deployment, in the terms of models/availability.py.

The specification remembers which available pod keeps each place. Here it follows from the stored objects: the oldest available
pods keep the places that are needed, and the next ones those that a ReplicaSet has given up, but not yet deleted.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import cached_property

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    has,
    owners,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Elements, Partly, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.replica_set import AGENT
from kubeproof.conformance.systems.kubernetes.refinement.store import OfStore, of_store
from kubeproof.conformance.systems.kubernetes.rules.replicas import limits
from kubeproof.models import availability as spec


class Availability(OfStore):
    """The available pods, and the places that they keep."""

    specification, kinds = spec.availability, ("replicasets", "pods")

    def leaves_out(self) -> list[str]:
        return [] if len(self.versions("deployments")) == 1 else ["clusters without exactly one Deployment at the start"]

    @cached_property
    def _needed(self) -> int:
        return max(0, limits(self.versions("deployments")[0])[0])

    def rigid(self, _elements: Elements) -> Tuples:
        return {spec.needed: range(self._needed)}

    def _count(self) -> tuple[list[str], int]:
        """Return the available pods, and the number of places: the needed ones, and one for each pod that was given up."""
        ready = {pod: write.new for pod, write in self.latest("pods").items() if has(write.new, "Ready")}
        of = [owner["uid"] for pod in ready.values() for owner in owners(pod)]
        sizes = {each: write.new["spec"]["replicas"] for each, write in self.latest("replicasets").items() if write.new}
        return sorted(ready), self._needed + sum(max(0, of.count(owner) - sizes.get(owner, 0)) for owner in {*of})

    def state(self) -> Tuples:
        available, places = self._count()
        return {
            spec.available: available,
            spec.condemned: range(self._needed, places),
            Partly(spec.excused): [(place, place >= len(available)) for place in range(places)],
            spec.keeper: enumerate(available[:places]),
        }

    def follow(self, writes: Sequence[Write], step: object) -> Iterator[Proposal]:
        old, old_places = self._count()
        yield from super().follow(writes, step)
        new, new_places = self._count()
        for pod in sorted({*new} - {*old}):
            yield "become_available", {"p": pod}
            if len(old) < self._needed:
                yield "keep", {"p": pod, "x": len(old)}
        for pod in sorted({*old} - {*new}):
            yield ("delete", {"p": pod, "x": old_places - 1}) if self.last[pod].actor == AGENT else ("fail", {"p": pod})
        for place in range(old_places, new_places):
            yield "shrink", {"p": new[min(place, len(new) - 1)], "x": place}


AVAILABILITY = of_store(Availability)
