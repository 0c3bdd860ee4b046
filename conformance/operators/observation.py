"""What the oracles compare of a run: its normalised states, and what was created, deleted and rewritten on the way."""

from __future__ import annotations

from collections import Counter
from collections.abc import Container, Iterator, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.operators.harness import record as raw
from kubeproof.conformance.operators.harness.record import OPERATOR, USER, Key, Record, RecordedWrite
from kubeproof.conformance.operators.masks import Place
from kubeproof.conformance.operators.states import OF_SETUP, ORDER, Normaliser, RandomNames, State, is_derived
from kubeproof.conformance.systems.kubernetes.objects.fields import is_deleted
from kubeproof.impl.apiserver.strategy import Object

CREATED = "created"
DELETED = "deleted"
AUTHORS = OPERATOR, USER
PLACED = frozenset({"VolumeAttachment"})
"""How many objects of these kinds the built-in controllers create depends on the nodes to which pods are bound."""
WITH_DATA = frozenset({"PersistentVolume", "PersistentVolumeClaim"})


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
        self.normaliser.observe(subject_of(write))
        if write.starts_rollout:
            self.normaliser.rollouts[subject_of(write)["metadata"]["uid"]] = write.step
        if write.actor in AUTHORS:
            name = self.normaliser.name(subject_of(write))
            self.authored |= {name, name + OF_SETUP}
            if write.actor == OPERATOR and write.key.resource == "pods" and is_deleted(write.new) and not is_deleted(write.old):
                self.normaliser.restarts[name] = write.step

    def state(self, state: raw.State) -> State:
        """Normalise the state after the writes so far."""
        return self.normaliser.state((self._initial.get(key), value) for key, value in state.items())


class Observation(NamedTuple):
    """A run in normalised form.

    `counts` says how often each name was CREATED and DELETED, `by_components` which ones built-in controllers have created.
    `undone` has what a former leader has created and has not lasted, `newer` what was deleted in place of a predecessor.
    """

    states: Sequence[State | None]
    authored: frozenset[str]
    counts: Mapping[tuple[str, str], int]
    by_components: frozenset[str]
    undone: frozenset[str]
    newer: frozenset[str]
    rewrites: Sequence[Rewrite]

    @classmethod
    def of(cls, record: Record, random_names: RandomNames, literal: str, known: Mapping[int, State] | None = None) -> Observation:
        """Normalise a record. `known` has the states that were normalised while it ran, by their steps."""
        observer = Observer(random_names, literal)
        states = []
        followed = 0
        for step, state in enumerate((*record.states, None)):
            while followed < len(record.writes) and (record.writes[followed].step <= step or step == len(record.states)):
                observer.follow(record.writes[followed])
                followed += 1
            states.append(None if state is None else (known or {}).get(step) or observer.state(state))
        normaliser = observer.normaliser
        counts, undone = _counts(record.writes, normaliser, {each.step for each in record.test.faults if each.kind == "freeze"})
        made = (normaliser.name(each.new) for each in record.writes if each.new and not each.old and each.actor not in AUTHORS)
        newer = frozenset(normaliser.name(subject_of(write)) for write in record.writes if write.hits_newer_uid)
        rewrites = [*_rewrites(record.writes, normaliser)]
        return cls(states[:-1], frozenset(observer.authored), counts, frozenset(made), undone, newer, rewrites)

    def counted(self, authored: frozenset[str]) -> Counter[tuple[str, str]]:
        """The counts in a form that is the same in each run. `authored` has what is written in the runs without a fault.

        The names that built-in controllers choose depend on which templates they have observed, so only their kinds count.
        """
        by_name = authored | (self.authored - self.by_components)
        found = Counter[tuple[str, str]]()
        for (what, name), count in self.counts.items():
            if name in by_name:
                found[what, name] += count
            elif (kind := name.partition(" ")[0]) not in PLACED:
                found[what, f"{kind} *"] += count
        return found


def subject_of(write: RecordedWrite) -> Object:
    """The object after a write, or before its deletion."""
    return write.new or write.old or {}


def _counts(
    writes: Sequence[RecordedWrite], normaliser: Normaliser, frozen_steps: Container[int]
) -> tuple[Counter[tuple[str, str]], frozenset[str]]:
    """Count creations and deletions, except for two that no operator can avoid, and their dependents.

    A cache may still have an owner that is deleted, and the garbage collector removes what is created for it. And nothing fences
    a former leader, whose successor can only remove what it creates. One that resumes with a lagging watch undoes the work
    of its successor, so in the rest of such a step only the deletion of data counts.
    """
    counts: Counter[tuple[str, str]] = Counter()
    removed = {write.old["metadata"]["uid"] for write in writes if write.old and not write.new}
    deleted: set[str] = set()
    excused: set[str] = set()
    undone = set()
    leader = 0
    contested_step = None
    for write in writes:
        value = subject_of(write)
        leader = max(leader, write.replica)
        metadata = value["metadata"]
        name = normaliser.name(value)
        if 0 < write.replica < leader and write.step in frozen_steps:
            contested_step = write.step
        if write.step == contested_step and value["kind"] not in WITH_DATA:
            excused.add(metadata["uid"])
        if not write.new or "deletionTimestamp" in metadata:
            deleted.add(metadata["uid"])
        if not write.old and any(owner["uid"] in deleted | excused for owner in metadata.get("ownerReferences") or ()):
            excused.add(metadata["uid"])
        elif not write.old and 0 < write.replica < leader and metadata["uid"] in removed:
            excused.add(metadata["uid"])
            undone.add(name)
        if not (write.old and write.new) and metadata["uid"] not in excused and not is_derived(value):
            counts[CREATED if write.new else DELETED, name] += 1
    return counts, frozenset(undone)


def _rewrites(writes: Sequence[RecordedWrite], normaliser: Normaliser) -> Iterator[Rewrite]:
    for write in writes:
        if write.actor == OPERATOR and write.old and write.new and not (write.point and write.point.resource.endswith("/status")):
            if all(write.old.get(key) == each for key, each in write.new.items() if key not in ("status", "metadata")):
                continue
            before = normaliser.fields(write.old)
            after = normaliser.fields(write.new)
            for path, old in before.items():
                new = after.get(path)
                is_content = path[0] not in ("status", "metadata") and path[-1] != ORDER
                if isinstance(old, str) and isinstance(new, str) and old != new and is_content:
                    yield Rewrite((normaliser.name(write.new), path), old, new)
