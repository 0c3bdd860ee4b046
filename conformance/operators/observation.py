"""Condenses the raw record of one operator test into an `Observation`, which can be compared between runs.

It has the normalised state after each step (states.py). Final states alone would miss harm that is done on the way, such as a
volume that is deleted and recreated, or a regenerated password. So it also counts the creations and deletions of each object,
and lists the values that the operator has overwritten.

reference.py learns from the observations of fault-free runs, and oracles.py checks those of tests.
"""

from collections import Counter
from collections.abc import Container, Iterator, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.operators.harness import record as raw
from kubeproof.conformance.operators.harness.record import OPERATOR, USER, Key, Record, RecordedWrite
from kubeproof.conformance.operators.masks import Place
from kubeproof.conformance.operators.states import OF_SETUP, ORDER, Normaliser, RandomNames, State, is_derived
from kubeproof.conformance.systems.kubernetes.objects.fields import is_deleted, owners
from kubeproof.impl.apiserver.strategy import Object

CREATED = "created"
DELETED = "deleted"
AUTHORS = OPERATOR, USER
PLACEMENT_DEPENDENT_KINDS = frozenset({"VolumeAttachment"})
"""How many objects of these kinds the built-in controllers create depends on the nodes to which pods are bound."""
KINDS_WITH_DATA = frozenset({"PersistentVolume", "PersistentVolumeClaim"})


class Rewrite(NamedTuple):
    """The operator has replaced a text outside of the status and the metadata."""

    place: Place
    old: str
    new: str


class Observer:
    """Follows the writes of one run."""

    def __init__(self, random_names: RandomNames, literal: str) -> None:
        self.normaliser = Normaliser(random_names, literal)
        self.authored: set[str] = set()
        """The objects that the operator or the plan has written. The others follow from these."""
        self._initial: dict[Key, Object | None] = {}

    def follow(self, write: RecordedWrite) -> None:
        """Take note of a write."""
        self._initial.setdefault(write.key, write.old)
        self.normaliser.observe(get_written_object(write))
        if write.starts_rollout:
            self.normaliser.rollouts[get_written_object(write)["metadata"]["uid"]] = write.step
        if write.actor in AUTHORS:
            name = self.normaliser.normalise_name(get_written_object(write))
            self.authored |= {name, name + OF_SETUP}
            if write.actor == OPERATOR and write.key.resource == "pods" and is_deleted(write.new) and not is_deleted(write.old):
                self.normaliser.restarts[name] = write.step

    def normalise_state(self, state: raw.State) -> State:
        """Normalise the state after the writes so far."""
        return self.normaliser.normalise_state((self._initial.get(key), value) for key, value in state.items())


class Observation(NamedTuple):
    """A run in normalised form. Objects are identified by their normalised names.

    - `authored`: the objects that the operator or the plan has written.
    - `counts`: how often each name was CREATED and DELETED.
    - `by_components`: the objects that built-in controllers have created.
    - `undone`: the objects that a former leader has created, and that were removed again.
    - `newer`: the objects that were deleted by a request meant for an earlier object of the same name.
    - `restarted`: as in a `Record`.
    """

    states: Sequence[State | None]
    authored: frozenset[str]
    counts: Mapping[tuple[str, str], int]
    by_components: frozenset[str]
    undone: frozenset[str]
    newer: frozenset[str]
    rewrites: Sequence[Rewrite]
    restarted: State | None = None

    @classmethod
    def of(cls, record: Record, random_names: RandomNames, literal: str, known: Mapping[int, State] | None = None) -> Observation:
        """Normalise a record. `known` has the states that were normalised while it ran, by their steps."""
        observer = Observer(random_names, literal)
        states = []
        followed = 0
        # The extra round at the end follows the writes after the last converged state.
        for step, state in enumerate((*record.states, None)):
            while followed < len(record.writes) and (record.writes[followed].step <= step or step == len(record.states)):
                observer.follow(record.writes[followed])
                followed += 1
            states.append(None if state is None else (known or {}).get(step) or observer.normalise_state(state))
        normaliser = observer.normaliser
        counts, undone = _count_creations_and_deletions(
            record.writes, normaliser, {fault.step for fault in record.test.faults if fault.kind == "freeze"}
        )
        made = (
            normaliser.normalise_name(creation.new)
            for creation in record.writes
            if creation.new and not creation.old and creation.actor not in AUTHORS
        )
        newer = frozenset(normaliser.normalise_name(get_written_object(write)) for write in record.writes if write.hits_newer_uid)
        rewrites = [*_find_rewrites(record.writes, normaliser)]
        restarted = None if record.restarted is None else observer.normalise_state(record.restarted)
        return cls(states[:-1], frozenset(observer.authored), counts, frozenset(made), undone, newer, rewrites, restarted)

    def count_comparably(self, authored: frozenset[str]) -> Counter[tuple[str, str]]:
        """Return the counts in a form that is stable between runs. `authored` is that of the fault-free runs.

        The names that built-in controllers choose depend on which templates they have observed, so only their kinds count.
        """
        by_name = authored | (self.authored - self.by_components)
        found = Counter[tuple[str, str]]()
        for (verb, name), count in self.counts.items():
            if name in by_name:
                found[verb, name] += count
            elif (kind := name.partition(" ")[0]) not in PLACEMENT_DEPENDENT_KINDS:
                found[verb, f"{kind} *"] += count
        return found


def get_written_object(write: RecordedWrite) -> Object:
    """Return the object after a write, or before its deletion."""
    return write.new or write.old or {}


def _count_creations_and_deletions(
    writes: Sequence[RecordedWrite], normaliser: Normaliser, frozen_steps: Container[int]
) -> tuple[Counter[tuple[str, str]], frozenset[str]]:
    """Count creations and deletions. Also return the names of a former leader's creations that were undone.

    No operator can avoid the following, so these objects and their dependents are not counted:

    - A stale cache may still contain a deleted owner. The garbage collector removes what is created for it.
    - Nothing fences a former leader, and its successor can only remove what it creates. If it resumes with a lagging watch, it
      undoes its successor's work, so in the rest of that step only volumes and their claims count.
    """
    counts: Counter[tuple[str, str]] = Counter()
    removed = {write.old["metadata"]["uid"] for write in writes if write.old and not write.new}
    deleted: set[str] = set()
    excused: set[str] = set()
    undone = set()
    contested_step = None
    for write in writes:
        value = get_written_object(write)
        metadata = value["metadata"]
        name = normaliser.normalise_name(value)
        if write.is_by_former_leader and write.step in frozen_steps:
            contested_step = write.step
        if write.step == contested_step and value["kind"] not in KINDS_WITH_DATA:
            excused.add(metadata["uid"])
        if not write.new or "deletionTimestamp" in metadata:
            deleted.add(metadata["uid"])
        has_deleted_owner = any(owner["uid"] in deleted or owner["uid"] in excused for owner in owners(value))
        if not write.old and has_deleted_owner:
            excused.add(metadata["uid"])
        elif not write.old and write.is_by_former_leader and metadata["uid"] in removed:
            excused.add(metadata["uid"])
            undone.add(name)
        if not write.new and value["kind"] == "ReplicaSet" and has_deleted_owner and write.actor not in AUTHORS:
            continue  # A Deployment has two during a rollout, and its own deletion counts.
        if not (write.old and write.new) and metadata["uid"] not in excused and not is_derived(value):
            counts[CREATED if write.new else DELETED, name] += 1
    return counts, frozenset(undone)


def _find_rewrites(writes: Sequence[RecordedWrite], normaliser: Normaliser) -> Iterator[Rewrite]:
    for write in writes:
        if write.actor == OPERATOR and write.old and write.new and not (write.point and write.point.resource.endswith("/status")):
            if all(write.old.get(key) == value for key, value in write.new.items() if key not in ("status", "metadata")):
                continue
            before = normaliser.flatten(write.old)
            after = normaliser.flatten(write.new)
            for path, old in before.items():
                new = after.get(path)
                is_content = path[0] not in ("status", "metadata") and path[-1] != ORDER
                if isinstance(old, str) and isinstance(new, str) and old != new and is_content:
                    yield Rewrite((normaliser.normalise_name(write.new), path), old, new)
