"""Fixes that Kubernetes lacks, as switches. All are off by default, so the controllers have the flaws of the release.

A scenario turns them on to show what would prevent a hazard: `--set fixes=deletes_with_uid`.
"""

from __future__ import annotations

from dataclasses import dataclass, fields

from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.requests import Object, Resource, delete, delete_by_name
from kubeproof.impl.client.view import key_of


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
    """Workloads are not reconciled before the cache has all their writes. Kubernetes 1.36 does this for those that own pods."""

    def apply(self, controller: Controller) -> Controller:
        """Return the controller with the fixes that concern how it is run."""
        return controller._replace(expects=None) if self.awaits_own_writes else controller

    def delete(self, resource: Resource, value: Object) -> Request:
        """Return the deletion of an object whose name will be used again."""
        path = resource.path(*key_of(value))
        return delete(path, value["metadata"]["uid"]) if self.deletes_with_uid else delete_by_name(path)


NO_FIXES = Fixes()

KNOWN_FIXES = tuple([switch.name for switch in fields(Fixes)])
"""The names of all switches."""
