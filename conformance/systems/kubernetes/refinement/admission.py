"""The refinement mapping from API servers to models/admission.py: quotas, cluster IPs and terminating namespaces.

The specification proves that concurrent API servers never exceed a quota or allocate an address twice. It treats both as
"slots": a server admits a request, reserves the slots that it needs, and then writes the object.

The implementation does all this within one step, in which a reservation is a write of its own, such as an update of a quota's
status. The mapping (see abstraction.py) attributes it to the next created object that needs the slot, or else to a request that
fails.
"""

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
from kubeproof.conformance.systems.kubernetes.refinement.store import (
    ApiServerStep,
    StoreAbstraction,
    build_store_mapping,
    format_object_path,
    sets_deletion_timestamp,
)
from kubeproof.models import admission as spec

NO_NAMESPACE = "no namespace"
REQUEST = "request"
"""Followed by a revision, this names the holder of a reservation that no object has used."""


class Slot(NamedTuple):
    """An address, or a unit of a quota for objects of a kind. The object at the path `record` stores whether it is reserved."""

    record: str
    kind: str = ""
    number: int = 0


class Admission(StoreAbstraction):
    """Maps reservations and creations. It covers only quotas that count objects, such as `configmaps: 5`."""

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

    def list_fixed_elements(self) -> Elements:
        slots = [slot for write in self.writes for slot in _read_slots(write, write.value, "hard")]
        namespaces = [NO_NAMESPACE, *map(uid, self.list_versions("namespaces"))]
        return {spec.Namespace: namespaces, spec.Slot: slots, spec.Record: [slot.record for slot in slots]}

    def compute_rigid(self, elements: Elements) -> Tuples:
        slots = elements[spec.Slot]
        namespaces = {name(value): uid(value) for value in self.list_versions("namespaces")}
        needs = [(uid(write.value), slot) for write in self.writes for slot in slots if _needs(write, slot)]
        within = {uid(write.value): namespace(write.value) for write in self.writes}
        return {
            spec.address: [slot for slot in slots if not slot.kind],
            spec.limited: [object_uid for object_uid, slot in needs if slot.kind],
            spec.has_address: [object_uid for object_uid, slot in needs if not slot.kind],
            spec.namespace: [
                (object_uid, namespaces.get(within.get(object_uid, ""), NO_NAMESPACE)) for object_uid in elements[spec.Object]
            ],
            spec.record: [(slot, slot.record) for slot in slots],
        }

    def compute_state(self) -> Tuples:
        return {
            spec.stored: [object_uid for object_uid, write in self.last.items() if write.new],
            spec.pending: (),
            spec.reserved: [slot for write in self.last.values() for slot in _read_slots(write, write.new)],
            spec.holds: [(holder, slot) for (_, slot), holder in self._holders.items()],
            spec.terminating: self._terminated,
            spec.removed: [object_uid for object_uid, write in self.get_latest_writes("namespaces").items() if write.new is None],
            spec.sees_terminating: self._observed,
        }

    def follow(self, writes: Sequence[Write], step: ApiServerStep) -> Iterator[Proposal]:
        self._server = step.sent.server if step.sent else 0
        self._admitted = set()
        for write in writes:
            self._note_holders(write)
        yield from super().follow(writes, step)
        for server, observed in enumerate(step.observed):
            for namespace_uid, revision in self._terminated.items():
                if revision <= observed and (server, namespace_uid) not in self._observed:
                    self._observed.append((server, namespace_uid))
                    yield "observe", {"s": server, "n": namespace_uid}

    def _note_holders(self, write: Write) -> None:
        """Record who holds each reservation.

        Concurrent requests are served first, so a new object holds the latest unused reservation that it needs.
        """
        self._holders |= {(write.revision, slot): f"{REQUEST} {write.revision}" for slot in _find_new_reservations(write)}
        if write.creates:
            unused = [reservation for reservation, holder in self._holders.items() if holder.startswith(REQUEST)]
            needed = {slot.record: (revision, slot) for revision, slot in unused if _needs(write, slot)}
            self._holders |= dict.fromkeys(needed.values(), uid(write.value))

    def explain(self, write: Write) -> Iterator[Proposal]:
        """Map a write to admissions, reservations and releases of slots, and then to the change of the object itself."""
        written = uid(write.value)
        server = {"s": self._server}
        holders = {slot: self._holders[write.revision, slot] for slot in _find_new_reservations(write)}
        requesters = [*holders.values()]
        if write.creates:
            requesters.append(written)
        for requester in requesters:
            if requester not in self._admitted:
                self._admitted.add(requester)
                yield "admit", server | {"o": requester}
        for slot, holder in holders.items():
            yield "read_record", server | {"r": slot.record}
            yield "reserve", server | {"o": holder, "x": slot}
            if holder.startswith(REQUEST):
                yield "fail", {"o": holder}
        for slot in sorted(_read_slots(write, write.old) - _read_slots(write, write.new)):
            yield "release", {"x": slot}
        if write.creates:
            yield "write", {"o": written}
        if write.kind == "namespaces" and is_deleted(write.new):
            self._terminated.setdefault(written, write.revision)
            if write.new is None:
                yield "drain", {"n": written}
                yield "remove", {"n": written}
            elif sets_deletion_timestamp(write):
                yield "terminate", {"n": written}
        if write.new is None:
            yield "delete", {"o": written}


def _find_new_reservations(write: Write) -> list[Slot]:
    return sorted(_read_slots(write, write.new) - _read_slots(write, write.old))


def _read_slots(write: Write, value: Object | None, which: str = "used") -> set[Slot]:
    """Return the slots in a version of the written object: all of them (`hard`), or the reserved ones (`used`)."""
    if value is None or write.kind not in ("clusterips", "resourcequotas"):
        return set()
    record = format_object_path(write)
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


ADMISSION = build_store_mapping(Admission)
