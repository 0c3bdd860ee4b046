"""Diffs the writes of a real component against those of the reference, for the same plan and the same faults.

`kubeproof conform` reports the result as sentences such as "only the component deletes pod web-*". They show where the
reference does not model the real component.

Controllers work concurrently and some wait for timers, so order and steps are ignored. Each run is reduced to a multiset of
*acts* (creates, deletes, binds, changes a field) and the final statuses, with normalised names.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping
from itertools import takewhile
from typing import NamedTuple

from kubeproof.conformance.operators.harness.record import Key, Record, RecordedWrite
from kubeproof.conformance.operators.observation import Observer, get_written_object
from kubeproof.conformance.operators.states import Fields, Normaliser, Path, RandomNames, Value, format_field_path, is_derived
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, is_deleted, node_of
from kubeproof.conformance.systems.kubernetes.objects.sentences import join_with_and
from kubeproof.conformance.systems.kubernetes.objects.writes import SCHEDULER

STATUS_PREFIX = "status: "
"""Starts each sentence that is only about a status."""
IGNORED = re.compile(r"\.message$|Time$|terminatingReplicas|nominatedNodeName|^metadata\.deletion")
"""Messages are for people, and times follow from the clock. Of the releases, only 1.35 and later write terminatingReplicas, and
nominate a node for a pod that waits for its volumes."""
Statuses = Counter[tuple[Path, Value]]


class _Act(NamedTuple):
    """A write other than that of a status: what is done to which object, and for an update to which field."""

    verb: str
    target: str


class _Writes(NamedTuple):
    """The acts of a component, and the fields of the statuses that it has left. Objects with generated names share theirs."""

    acts: Counter[_Act]
    statuses: Mapping[str, Statuses]


def list_write_differences(real: Record, reference: Record, setup: Mapping[Key, Object]) -> list[str]:
    """Return a sentence for each difference, first those of the acts. Equal differences in other tests have equal sentences."""
    real_writes = _summarize(real, setup)
    reference_writes = _summarize(reference, setup)
    return [
        *_compare_acts(real_writes.acts, reference_writes.acts),
        *_compare_statuses(real_writes.statuses, reference_writes.statuses),
    ]


def _compare_acts(real: Counter[_Act], reference: Counter[_Act]) -> Iterator[str]:
    for act in sorted(real.keys() | reference.keys()):
        if not reference[act]:
            yield f"only the component {act.verb} {act.target}"
        elif not real[act]:
            yield f"only the reference {act.verb} {act.target}"
        elif real[act] != reference[act]:
            how = "more" if real[act] > reference[act] else "less"
            yield f"the component {act.verb} {act.target} {how} often than the reference"


def _compare_statuses(real: Mapping[str, Statuses], reference: Mapping[str, Statuses]) -> Iterator[str]:
    """Compare the final statuses. Those in between depend on which events were batched."""
    for target in sorted(real.keys() & reference.keys()):
        paths = {path for (path, _), _ in real[target].items() ^ reference[target].items()}
        if paths:
            fields = join_with_and(sorted(map(format_field_path, paths)))
            yield f"{STATUS_PREFIX}{target} ends with another {fields} than in the reference"


def _summarize(record: Record, setup: Mapping[Key, Object]) -> _Writes:
    observer = Observer(RandomNames(), "")
    for key, value in setup.items():
        if not key.resource.endswith(".k8s.io"):  # No write refers to the hundreds of roles.
            observer.normaliser.observe(value)
    for write in record.writes:
        observer.follow(write)
    return _Writes(_count_acts(record, observer.normaliser), _collect_statuses(record, observer.normaliser))


def _count_acts(record: Record, normaliser: Normaliser) -> Counter[_Act]:
    acts = Counter[_Act]()
    for write in record.writes:
        if not write.replica:
            continue
        target = _name_target(write, normaliser.normalise_name(get_written_object(write)))
        verb = _find_verb(write)
        if verb == "deletes" and is_derived(get_written_object(write)):
            acts[_Act(verb, target)] = 1  # Its controller creates it again, as often as it wins the race with the collector.
        elif verb:
            acts[_Act(verb, target)] += 1
        elif write.old and write.new:
            old, new = (_drop_ignored(normaliser.flatten(value | {"status": None})) for value in (write.old, write.new))
            fields = {_name_field(path) for path, _ in old.items() ^ new.items()}
            acts.update(_Act("changes", f"{field} of {target}") for field in fields)
    return acts


def _collect_statuses(record: Record, normaliser: Normaliser) -> Mapping[str, Statuses]:
    """Return the last status of each object in which the component has written one. That of a pod is its kubelet's."""
    reported = {write.key for write in record.writes if write.replica and at(write.old, "status") != at(write.new, "status")}
    final = {write.key: write.new for write in record.writes if write.key in reported and write.key.resource != "pods"}
    statuses = defaultdict[str, Statuses](Counter)
    for value in filter(None, final.values()):
        fields = _drop_ignored(normaliser.flatten(value | {"spec": None}))
        statuses[_mask_minutes(normaliser.normalise_name(value))].update(_keep_status(fields).items())
    return statuses


def _name_field(path: Path) -> str:
    """Return the start of a path, without the items of lists, which may have generated names."""
    return format_field_path(tuple(takewhile(lambda key: not key.startswith("["), path[:3])))


def _mask_minutes(name: str) -> str:
    """Mask the scheduled time, in minutes, with which the name of a CronJob's Job ends."""
    return re.sub(r"-\d{8}\b", "-*", name)


def _find_verb(write: RecordedWrite) -> str:
    """Return what a write does to an object as a whole, or ""."""
    if write.old is None:
        return "creates"
    if is_deleted(write.new) and not is_deleted(write.old):
        return "deletes"
    if write.new is None:
        # A pod that is on no node yet is marked and removed by the same request.
        return "" if write.verb == "delete" and write.old["metadata"].get("deletionGracePeriodSeconds") == 0 else "removes"
    return "binds" if write.key.resource == "pods" and node_of(write.new) != node_of(write.old) else ""


def _name_target(write: RecordedWrite, name: str) -> str:
    """Name the object of a write. A scheduler may bind or preempt any pod of equal priority, so only that identifies it."""
    if write.controller == SCHEDULER and write.key.resource == "pods":
        return f"a pod with priority {get_written_object(write)['spec'].get('priority', 0)}"
    return _mask_minutes(name)


def _drop_ignored(fields: Fields) -> Fields:
    return {path: value for path, value in fields.items() if not IGNORED.search(format_field_path(path))}


def _keep_status(fields: Fields) -> Fields:
    """Return the fields of the status, except zero and empty ones, which may be written or omitted."""
    return {path[1:]: value for path, value in fields.items() if path[0] == "status" and value not in (0, "{}")}
