"""Quotas, addresses and namespaces, in the terms of models/admission.py.

Within the step that serves a request, a server admits an object, reserves what it needs, and writes it. A reservation is a write
of its own, and belongs to the next object that needs it, or else to a request that fails.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from ipaddress import ip_address
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    is_deleted,
    name,
    namespace,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.store import OfStore, Served, is_marked, of_store, path_of
from kubeproof.models import admission as spec

NO_NAMESPACE = "no namespace"
REQUEST = "request"
"""Stands with a revision for what holds a reservation that no object has used."""


class Slot(NamedTuple):
    """An address, or a unit of a quota for objects of a kind. The object at the path `record` stores whether it is reserved."""

    record: str
    kind: str = ""
    number: int = 0


class Admission(OfStore):
    """Quotas count objects of a kind, such as `configmaps: 5`. Those for other resources are left out."""

    specification = spec.admission

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._holders: dict[tuple[int, Slot], str] = {}
        """For what each slot was reserved at each revision."""
        self._terminated: dict[str, int] = {}
        """The revision since which each namespace is being deleted."""
        self._observed: list[tuple[int, str]] = []
        self._admitted: set[str] = set()
        self._server = 0

    def fixed(self) -> Elements:
        slots = [slot for write in self.writes for slot in _slots(write, write.value, "hard")]
        namespaces = [NO_NAMESPACE, *map(uid, self.versions("namespaces"))]
        return {spec.Namespace: namespaces, spec.Slot: slots, spec.Record: [slot.record for slot in slots]}

    def rigid(self, elements: Elements) -> Tuples:
        slots = elements[spec.Slot]
        namespaces = {name(value): uid(value) for value in self.versions("namespaces")}
        needs = [(uid(write.value), slot) for write in self.writes for slot in slots if _needs(write, slot)]
        within = {uid(write.value): namespace(write.value) for write in self.writes}
        return {
            spec.address: [slot for slot in slots if not slot.kind],
            spec.limited: [each for each, slot in needs if slot.kind],
            spec.has_address: [each for each, slot in needs if not slot.kind],
            spec.namespace: [(each, namespaces.get(within.get(each, ""), NO_NAMESPACE)) for each in elements[spec.Object]],
            spec.record: [(slot, slot.record) for slot in slots],
        }

    def state(self) -> Tuples:
        return {
            spec.stored: [each for each, write in self.last.items() if write.new],
            spec.pending: (),
            spec.reserved: [slot for write in self.last.values() for slot in _slots(write, write.new)],
            spec.holds: [(holder, slot) for (_, slot), holder in self._holders.items()],
            spec.terminating: self._terminated,
            spec.removed: [each for each, write in self.latest("namespaces").items() if write.new is None],
            spec.sees_terminating: self._observed,
        }

    def follow(self, writes: Sequence[Write], step: Served) -> Iterator[Proposal]:
        self._server = step.sent.server if step.sent else 0
        self._admitted = set()
        for write in writes:
            self._note_holders(write)
        yield from super().follow(writes, step)
        for server, observed in enumerate(step.observed):
            for each, revision in self._terminated.items():
                if revision <= observed and (server, each) not in self._observed:
                    self._observed.append((server, each))
                    yield "observe", {"s": server, "n": each}

    def _note_holders(self, write: Write) -> None:
        """Requests that come meanwhile are served first, so a new object has the last reservation that it needs."""
        self._holders |= {(write.revision, slot): f"{REQUEST} {write.revision}" for slot in _gained(write)}
        if write.creates:
            unused = [reservation for reservation, holder in self._holders.items() if holder.startswith(REQUEST)]
            needed = {slot.record: (revision, slot) for revision, slot in unused if _needs(write, slot)}
            self._holders |= dict.fromkeys(needed.values(), uid(write.value))

    def explain(self, write: Write) -> Iterator[Proposal]:
        written = uid(write.value)
        server = {"s": self._server}
        holders = {slot: self._holders[write.revision, slot] for slot in _gained(write)}
        for each in [*holders.values(), written] if write.creates else holders.values():
            if each not in self._admitted:
                self._admitted.add(each)
                yield "admit", server | {"o": each}
        for slot, holder in holders.items():
            yield "read_record", server | {"r": slot.record}
            yield "reserve", server | {"o": holder, "x": slot}
            if holder.startswith(REQUEST):
                yield "fail", {"o": holder}
        yield from (("release", {"x": slot}) for slot in sorted(_slots(write, write.old) - _slots(write, write.new)))
        if write.creates:
            yield "write", {"o": written}
        if write.kind == "namespaces" and is_deleted(write.new):
            self._terminated.setdefault(written, write.revision)
            if write.new is None:
                yield from (("drain", {"n": written}), ("remove", {"n": written}))
            elif is_marked(write):
                yield "terminate", {"n": written}
        if write.new is None:
            yield "delete", {"o": written}


def _gained(write: Write) -> list[Slot]:
    return sorted(_slots(write, write.new) - _slots(write, write.old))


def _slots(write: Write, value: Object | None, which: str = "used") -> set[Slot]:
    """The slots in a version of the written object: all of them (`hard`), or those that are reserved (`used`)."""
    if value is None or write.kind not in ("clusterips", "resourcequotas"):
        return set()
    record = path_of(write)
    if write.kind == "clusterips":
        return {Slot(record)}
    amounts = {kind: int(amount) for kind, amount in value["status"].get(which, {}).items() if amount.isdecimal()}
    return {Slot(record, kind, number) for kind, amount in amounts.items() for number in range(amount)}


def _needs(write: Write, slot: Slot) -> bool:
    """Whether an object counts against the quota, or has the address."""
    if slot.kind:
        return write.kind == slot.kind and namespace(write.value) == slot.record.split("/")[1]
    address = at(write.value, "spec", "clusterIP") if write.kind == "services" else None
    return address not in (None, "", "None") and slot.record == f"clusterips/{int(ip_address(address))}"


ADMISSION = of_store(Admission)
