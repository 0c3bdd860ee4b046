"""Fixes that Kubernetes lacks, as switches. All are off by default, so the controllers have the flaws of the release.

A scenario turns them on to show what would prevent a hazard: `--set fixes=deletes_with_uid`.
"""

from __future__ import annotations

from dataclasses import dataclass, fields


@dataclass(frozen=True, slots=True)
class Fixes:
    """One switch for each flaw of a released controller."""

    deletes_with_uid: bool = False
    """A controller deletes a pod with its uid as a precondition. Otherwise a delayed deletion hits the pod's successor."""
    retries_stale_claims: bool = False
    """A StatefulSet is requeued while the claims of a missing pod belong to its predecessor. Otherwise it stays a pod short."""
    adopts_existing_jobs: bool = False
    """A CronJob lists a Job as active that it created before a crash. Otherwise `Forbid` ignores that Job (k/k#136918)."""


NO_FIXES = Fixes()

KNOWN_FIXES = tuple([switch.name for switch in fields(Fixes)])
"""The names of all switches."""
