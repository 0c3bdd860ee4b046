"""The state of the store is right although servers were away."""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.simulation.truth import Truth
from kubeproof.impl.store.records import Event, EventType, KeyValue


def stored(revision: int) -> KeyValue:
    value = f'{{"kind": "Pod", "metadata": {{"name": "a", "generation": {revision}}}}}'
    return KeyValue(b"/registry/pods/a", 1, revision, revision, value.encode())


def test_changes_that_no_server_has_seen_are_known() -> None:
    truth = Truth()
    truth.take([Event(EventType.PUT, stored(1), None)])
    (change,) = truth.take([Event(EventType.PUT, stored(3), stored(2))])
    assert [each["metadata"]["generation"] for each in (change.old, change.new) if each] == [2, 3]


def test_what_was_read_is_not_taken_again() -> None:
    truth = Truth()
    truth.read([stored(3)])
    assert truth.take([Event(EventType.PUT, stored(2), stored(1))]) == []
