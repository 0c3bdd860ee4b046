"""Gives the reference the feature gates that a log shows by their fields, in place of the defaults of its release."""

from typing import NamedTuple, cast
from weakref import WeakKeyDictionary

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.write_validation.caches import Cache
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.impl.client.requests import DEPLOYMENTS, REPLICA_SETS
from kubeproof.impl.release import Behaviour, Release

_COUNTS_TERMINATING: WeakKeyDictionary[Store, dict[Release, bool]] = WeakKeyDictionary()


class _Gated(NamedTuple):
    """A release with one behaviour reversed. It has all that the controllers of workloads ask of a Release."""

    original: Release
    changed: Behaviour

    def has(self, behaviour: Behaviour) -> bool:
        return self.original.has(behaviour) != (behaviour is self.changed)


def get_release(view: Cache) -> Release:
    """Return the release of a cache, without the gate that was set."""
    release: Release | _Gated = view.release
    return release.original if isinstance(release, _Gated) else release


def set_gate(view: Cache, behaviour: Behaviour, *, is_on: bool) -> None:
    """Turn a behaviour on or off for the syncs on a cache. The components of a test have known gates, which stay."""
    if view.release.has(behaviour) != is_on and not view.store.settings.is_complete:
        view.release = cast("Release", _Gated(get_release(view), behaviour))


def read_terminating_gate(view: Cache) -> None:
    """Set DeploymentReplicaSetTerminatingReplicas as all statuses of a release have it. If they disagree, the default stays."""
    if view.store not in _COUNTS_TERMINATING:
        _COUNTS_TERMINATING[view.store] = _find_agreement(view.store)
    is_on = _COUNTS_TERMINATING[view.store].get(get_release(view))
    if is_on is not None:
        set_gate(view, Behaviour.TERMINATING_REPLICAS, is_on=is_on)


def _find_agreement(store: Store) -> dict[Release, bool]:
    shown = set()
    for call in store.calls:
        if call.release and call.body and call.subresource == "status" and call.resource in (REPLICA_SETS, DEPLOYMENTS):
            has_count = at(call.body, "status", "terminatingReplicas") is not None
            # A Deployment also omits the count while one of its ReplicaSets has none.
            if has_count or call.resource == REPLICA_SETS:
                shown.add((call.release, has_count))
    return {release: has_count for release, has_count in shown if (release, not has_count) not in shown}
