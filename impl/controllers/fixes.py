"""Fixes that Kubernetes lacks, as switches. All are off by default, so the controllers have the flaws of the release.

A scenario turns them on to show what would prevent a hazard: `--set fixes=deletes_with_uid`.
A release that has a fix has it without the switch (impl/release.py).
"""

from dataclasses import dataclass, fields, replace

from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.requests import Object, Resource, delete, delete_by_name
from kubeproof.impl.client.view import key_of
from kubeproof.impl.release import Behaviour, Release


@dataclass(frozen=True, slots=True)
class Fixes:
    """One switch for each flaw of a released controller."""

    deletes_with_uid: bool = False
    """A controller names the uid of the pod or ReplicaSet that it deletes. Otherwise a delayed deletion hits the successor."""
    retries_stale_claims: bool = False
    """A StatefulSet is requeued while the claims of a missing pod belong to its predecessor. Otherwise it stays a pod short."""
    adopts_existing_jobs: bool = False
    """A CronJob lists a Job as active that it created before a crash. Otherwise `Forbid` ignores that Job (k/k#136918)."""
    awaits_own_writes: bool = False
    """Workloads are not reconciled before the cache has all their writes. OWN_WRITES_AWAITED is a part of this."""

    def apply(self, controller: Controller) -> Controller:
        """Return the controller with the fixes that concern how it is run."""
        return controller._replace(expects=None) if self.awaits_own_writes else controller

    def add_released(self, release: Release) -> Fixes:
        """Return these fixes together with those that a release has in full."""
        return replace(self, adopts_existing_jobs=True) if release.has(Behaviour.EXISTING_JOBS_ADOPTED) else self

    def delete(self, resource: Resource, value: Object) -> Request:
        """Return the deletion of an object whose name will be used again."""
        path = resource.path(*key_of(value))
        return delete(path, value["metadata"]["uid"]) if self.deletes_with_uid else delete_by_name(path)


NO_FIXES = Fixes()

KNOWN_FIXES = tuple([switch.name for switch in fields(Fixes)])
"""The names of all switches."""
