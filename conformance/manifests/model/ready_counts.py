"""Counts the ready pods of all Services and budgets of a group, in every state of a search.

All counts are packed into one integer, with a field of bits for each. That of a node is memoized, so a state costs only one
addition for each node, and the sum is a cheap key for the violations.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import count, islice
from typing import NamedTuple

from kubeproof.conformance.manifests.model.cluster.workloads import get_pod_template
from kubeproof.conformance.manifests.model.state import AVAILABLE, DEAD, PHASE, PREEMPTED, READY, Memo, State
from kubeproof.conformance.manifests.model.world.templates import Template
from kubeproof.conformance.manifests.model.world.world import World
from kubeproof.conformance.systems.kubernetes.objects.references import Ref, make_ref
from kubeproof.impl.apiserver.label_selectors import selector_of

BITS = 20
"""The width of a count, which is enough for a million pods."""


class Counts(NamedTuple):
    """A number for each Service or budget, in the order of the group."""

    services: Sequence[int]
    budgets: Sequence[int]
    carried_budgets: Sequence[int]
    """The same as `budgets`, but with the old pods that the selector will match once they are replaced."""
    preempted: Sequence[int]
    """The pods of each budget that are being preempted."""


class Counters:
    """Packs and unpacks the `Counts` of one world."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._group = group = world.group
        offsets = count(0, BITS)
        sizes = len(group.services), len(group.budgets), len(group.budgets), len(group.budgets)
        self._offsets = Counts(*[[*islice(offsets, size)] for size in sizes])
        """The lowest bit of each count."""
        self._of_hosts = Memo(self._count_host)

    def count(self, state: State) -> int:
        """Return the packed counts of a state."""
        return sum(map(self._of_hosts.__getitem__, state.nodes))

    def pack_ready(self, ready: Mapping[Ref, int]) -> int:
        """Return the packed counts if the Services and budgets have so many ready pods."""
        objects = *self._group.services, *self._group.budgets
        offsets = *self._offsets.services, *self._offsets.budgets
        return sum(ready[make_ref(value)] << offset for value, offset in zip(objects, offsets, strict=True))

    def unpack(self, packed: int) -> Counts:
        """Return the counts in a number."""
        mask = (1 << BITS) - 1
        return Counts(*[[(packed >> offset) & mask for offset in offsets] for offsets in self._offsets])

    def _count_host(self, number: int) -> int:
        host = self._world.hosts.all[number]
        offsets: list[int] = []
        for pod in host.pods:
            template = self._world.templates.get(pod)
            if pod & PHASE in (READY, AVAILABLE) and host.phase < DEAD:
                offsets += [self._offsets.services[service] for service in template.services]
                offsets += [self._offsets.budgets[budget] for budget in template.budgets]
                offsets += [self._offsets.carried_budgets[budget] for budget in self._list_carried(template)]
            elif pod & PHASE == PREEMPTED:
                offsets += [self._offsets.preempted[budget] for budget in template.budgets]
        return sum(1 << offset for offset in offsets)

    def _list_carried(self, template: Template) -> Iterator[int]:
        """Yield the budgets that select a pod, or that have selected it before the change and will select its successor."""
        if not self._world.inventory.former_selectors:
            return
        successor = self._group.workloads[template.workload].updated
        labels = (get_pod_template(successor)["metadata"].get("labels") or {}) if successor else {}
        for number in {*template.budgets, *template.former_budgets}:
            if number in template.budgets or selector_of(self._group.budgets[number]["spec"].get("selector")).matches(labels):
                yield number
