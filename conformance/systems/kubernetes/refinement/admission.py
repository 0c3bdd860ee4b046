"""Quotas, addresses and namespaces, in the terms of models/admission.py.

Within the step that serves a request, a server admits an object, reserves what it needs, and writes it. A reservation is a write
of its own, and belongs to the next object that needs it, or else to a request that fails.
"""

from __future__ import annotations

from collections.abc import Iterator
from ipaddress import ip_address
from typing import NamedTuple

from kubeproof.conformance.refinement.judge import Known, World
from kubeproof.conformance.systems.kubernetes.model.api import Sent, Stored
from kubeproof.conformance.systems.kubernetes.refinement.store import Change, Log, Proposal, StoreMap, of_store, only
from kubeproof.impl.client.requests import Object
from kubeproof.models import admission as spec

QUOTAS, ADDRESSES = "/registry/resourcequotas/", "/registry/clusterips/"
NAMESPACES, SERVICES = "/registry/namespaces/", "/registry/services/"
NO_NAMESPACE = "no namespace"


class Slot(NamedTuple):
    """An address, or a unit of a quota for objects of a kind. The object with the key `record` stores whether it is reserved."""

    record: str
    kind: str = ""
    number: int = 0


class Reservation(NamedTuple):
    """A slot that was reserved by the write of a version."""

    version: int
    slot: Slot


class Admission(StoreMap):
    """Quotas count objects of a kind, such as `configmaps: 5`. Those for other resources are left out."""

    specification = spec.admission

    def world(self) -> World:
        requests = {holder for log in self.logs for holder in self._holders(log).values()} - self.every.keys()
        slots = sorted({slot for change in self.every.values() for slot in _slots(change, "hard")})
        needs = [(name, slot) for name, change in self.every.items() for slot in slots if _needs(change, slot)]
        namespaces = {change.key: name for name, change in self.every.items() if change.key.startswith(NAMESPACES)}
        within = {name: NAMESPACES + change.value["metadata"].get("namespace", "") for name, change in self.every.items()}
        within |= dict.fromkeys(requests, "")
        return World(
            universes={
                spec.Object: sorted({*self.every, *requests}),
                spec.Namespace: [NO_NAMESPACE, *namespaces.values()],
                spec.Server: self.servers,
                spec.Slot: slots,
                spec.Record: sorted({each.record for each in slots}),
            },
            rigid={
                spec.address: {(each,) for each in slots if not each.kind},
                spec.limited: {(name,) for name, slot in needs if slot.kind},
                spec.has_address: {(name,) for name, slot in needs if not slot.kind},
            },
            values={
                spec.namespace: {
                    (each,): namespaces.get(within.get(each, ""), NO_NAMESPACE) for each in (*self.every, *requests)
                },
                spec.record: {(each,): each.record for each in slots},
            },
        )

    def known(self, state: Stored | None) -> Known:
        known, last = Known(), self.last(state)
        stored = {name: change for name, change in last.items() if change.new}
        known.close(spec.stored, (), *stored)
        known.close(spec.pending, ())
        known.close(spec.reserved, (), *(slot for change in stored.values() for slot in _slots(change, "used")))
        only(known, spec.holds, ((holder, each.slot) for each, holder in self._holders(self.log(state)).items()))
        known.close(spec.terminating, (), *self._terminating(state, 0))
        known.close(spec.removed, (), *(name for name, change in last.items() if _is_gone(change)))
        for server in self.servers:
            known.close(spec.sees_terminating, (server,), *self._terminating(state, server))
        return known

    def _terminating(self, state: Stored | None, server: int) -> list[str]:
        """The namespaces that are being deleted or gone, as far as a server has seen."""
        seen = {each.uid: each for changes in self.shown(state, server) for each in changes}
        return [name for name, change in seen.items() if _is_gone(change) or _ends(change)]

    def _holders(self, log: Log) -> dict[Reservation, str]:
        """For what each reservation was made. Requests that come meanwhile are served first, so the last reservation counts."""
        holders: dict[Reservation, str] = {}
        for change in (each for changes in self.changes(log) for each in changes):
            holders |= {Reservation(change.version, each): f"request {change.version}" for each in _gained(change)}
            if change.old is None:
                needed = {
                    each.slot.record: each for each in holders if _needs(change, each.slot) and holders[each] not in self.every
                }
                holders |= dict.fromkeys(needed.values(), change.uid)
        return holders

    def calls(self, before: Stored | None, after: Stored, sent: Sent | None) -> Iterator[Proposal]:
        server, holders = sent.server if sent else 0, self._holders(self.log(after))
        admitted = set[str]()
        for change in self.new(before, after):
            created = [change.uid] if change.old is None else []
            for each in dict.fromkeys((*(holders[Reservation(change.version, slot)] for slot in _gained(change)), *created)):
                if each not in admitted:
                    admitted.add(each)
                    yield "admit", {"s": server, "o": each}
            for slot in _gained(change):
                holder = holders[Reservation(change.version, slot)]
                yield "read_record", {"s": server, "r": slot.record}
                yield "reserve", {"s": server, "o": holder, "x": slot}
                if holder not in self.every:
                    yield "fail", {"o": holder}
            yield from (("release", {"x": slot}) for slot in _lost(change))
            yield from (("write", {"o": each}) for each in created)
            yield from _deleted(change)
        for number in self.servers:
            seen = set(self._terminating(before, number))
            yield from (("observe", {"s": number, "n": name}) for name in self._terminating(after, number) if name not in seen)


def _deleted(change: Change) -> Iterator[Proposal]:
    """The end of an object, and the end of a namespace in its steps."""
    if _ends(change) and not (change.old and "deletionTimestamp" in change.old["metadata"]):
        yield "terminate", {"n": change.uid}
    if _is_gone(change):
        yield "drain", {"n": change.uid}
        yield "remove", {"n": change.uid}
    if change.new is None:
        yield "delete", {"o": change.uid}


def _is_gone(change: Change) -> bool:
    return change.key.startswith(NAMESPACES) and change.new is None


def _ends(change: Change) -> bool:
    return change.key.startswith(NAMESPACES) and change.new is not None and "deletionTimestamp" in change.new["metadata"]


def _slots(change: Change, which: str) -> set[Slot]:
    """The slots of a record: all of them (`hard`), or those that are reserved (`used`)."""
    return _of(change.key, change.value, which)


def _gained(change: Change) -> list[Slot]:
    return sorted(_of(change.key, change.new, "used") - _of(change.key, change.old, "used"))


def _lost(change: Change) -> list[Slot]:
    return sorted(_of(change.key, change.old, "used") - _of(change.key, change.new, "used"))


def _of(key: str, value: Object | None, which: str) -> set[Slot]:
    if value is None:
        return set()
    if key.startswith(ADDRESSES):
        return {Slot(key)}
    amounts = value["status"].get(which, {}) if key.startswith(QUOTAS) else {}
    return {Slot(key, kind, number) for kind, amount in amounts.items() if amount.isdecimal() for number in range(int(amount))}


def _needs(change: Change, slot: Slot) -> bool:
    """Whether an object counts against the quota, or has the address."""
    if slot.kind:
        namespace = slot.record.removeprefix(QUOTAS).partition("/")[0]
        return change.key.startswith(f"/registry/{slot.kind}/{namespace}/")
    address = change.value.get("spec", {}).get("clusterIP", "None") if change.key.startswith(SERVICES) else "None"
    return address not in ("", "None") and slot.record == f"{ADDRESSES}{int(ip_address(address))}"


ADMISSION = of_store(Admission)
