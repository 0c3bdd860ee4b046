"""The sizes of a Deployment's ReplicaSets, in the terms of models/surge.py.

Each enlargement is explained as that of a controller which has observed all sizes. A lower limit takes effect when all informers
have caught up.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.model.failover.users import SCALINGS
from kubeproof.conformance.systems.kubernetes.objects.fields import uid
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.failover.steps import beyond, of_failover
from kubeproof.conformance.systems.kubernetes.refinement.scripted.steps import of_scripts
from kubeproof.conformance.systems.kubernetes.rules.replicas import limits, size
from kubeproof.conformance.systems.kubernetes.scripted.execution import CAUGHT_UP, Step
from kubeproof.models import surge as spec


class Surge(Abstraction):
    """The places of the limit, and the ReplicaSet that has each."""

    specification, kinds = spec.surge, ("deployments", "replicasets")

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._limit = 0
        self._holders: dict[int, str] = {}
        """The UID of the ReplicaSet that has each place, or ""."""

    def leaves_out(self) -> list[str]:
        return [] if len({*map(uid, self.versions("deployments"))}) == 1 else ["scripts without exactly one Deployment"]

    def state(self) -> Tuples:
        given = [(holder, place) for place, holder in self._holders.items() if holder]
        return {spec.allowed: self._holders, spec.given: given}

    def follow(self, writes: Sequence[Write], step: object) -> Iterator[Proposal]:
        while isinstance(step, Step) and step.name == CAUGHT_UP and len(self._holders) > self._limit:
            del self._holders[place := self._place_of("")]
            yield "lower_limit", {"x": place}
        yield from super().follow(writes, step)

    def explain(self, write: Write) -> Iterator[Proposal]:
        if write.kind == "deployments":
            _, self._limit = limits(write.value)
            while len(self._holders) < self._limit:
                self._holders[place := max(self._holders, default=0) + 1] = ""
                yield "raise_limit", {"x": place}
        else:
            for _ in range(size(write.old), size(write.new)):
                self._holders[place := self._place_of("")] = uid(write.value)
                yield from (("observe", {}), ("grow", {"o": uid(write.value), "x": place}))
            for _ in range(size(write.new), size(write.old)):
                self._holders[place := self._place_of(uid(write.value))] = ""
                yield "shrink", {"o": uid(write.value), "x": place}

    def _place_of(self, holder: str) -> int:
        return next((place for place, found in self._holders.items() if found == holder), min(self._holders, default=0))


OF_SCRIPTS = of_scripts(Surge)
OF_FAILOVER = of_failover(Surge, lambda cluster: beyond(cluster, "deployment", SCALINGS))
