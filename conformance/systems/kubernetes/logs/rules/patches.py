"""Checks `patch_keeps_other_fields` in logs: a patch changes only what it names.

A patch needs no resourceVersion, because the server applies it to the latest version. One that applies it to an older version
undoes the writes in between, and no precondition shows that. So each patched version is compared with the one just before it.
Defaults, pruning and server-side apply also change fields that a patch does not name, so not every difference counts.
"""

from typing import Any

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.facts.content import Difference
from kubeproof.conformance.systems.kubernetes.logs.facts.effects import is_named, is_stored
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Request, Sighting
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import KEPT
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version
from kubeproof.conformance.systems.kubernetes.logs.rules.effects import WORKLOADS
from kubeproof.conformance.systems.kubernetes.logs.rules.mutations import (
    has_policies,
    list_changes,
    may_hide_policy,
    restores_earlier_value,
)
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared
from kubeproof.conformance.systems.kubernetes.objects.fields import at

ID = "patch_keeps_other_fields"
_LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
"""The server maintains this annotation when kubectl applies an object."""


class Patches(Rule):
    """A patch that changes nothing returns the version of another write, so it counts only if it has changed what it names."""

    on_heartbeat = ""

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._patches: list[Sighting] = []
        """The responses to patches at the current revision."""
        self._losses: list[tuple[Version, Version, Request, Difference]] = []

    @property
    def applies(self) -> bool:
        return not self.audited.has_trimmed_requests or self.audited.is_test

    def compared(self, sighting: Sighting, _request: Request) -> None:
        if sighting.patch:
            self._patches.append(sighting)

    def changed(self, version: Version, known: Version | None) -> None:
        if not self._patches:
            return
        patches = self._patches
        self._patches = []
        write = version.write
        if write is None or known is None or known is not version.before or not version.is_direct:
            return
        is_by_patch = any(patch.request is write for patch in patches) and (write.is_new or not (version.rival or version.others))
        is_comparable = version.is_whole and known.is_whole and known.fullest.form in ("", version.fullest.form)
        if is_by_patch and is_comparable:
            self._compare(known, version, write, [msgspec.json.decode(patch.patch) for patch in patches])

    def end(self) -> None:
        for old, new, write, loss in self._losses:
            field, was, now = loss.texts
            reason = f"the patch of {new.what} does not name {field}, but changes it from {was} to {now}"
            if has_policies(self) or (self.history.unexplained[new.life.resource] and not write.is_new):
                self.findings.obstacles.setdefault(ID, f"{reason}, unless a policy or a request that the logs lack has done so")
                continue
            lines = (old.place, f"{field} is {was} at resourceVersion {old.at}"), (write.place, f"the patch gets {new.at}")
            self.violated(ID, new.life, reason, *lines, is_certain=self.history.has_lost_nothing)

    def _compare(self, old: Version, new: Version, write: Request, patches: list[Any]) -> None:
        changes = list_changes(old, new)
        unnamed = [change for change in changes if not any(is_named(change.path, patch) for patch in patches)]
        if len(unnamed) == len(changes) and not write.is_new:
            return
        self.checked(ID)
        is_applied = any(isinstance(patch, dict) and "kind" in patch for patch in patches)
        for change in unnamed:
            if is_applied and not _is_owned_by_update(old, change):
                continue
            if not self._is_loss(old, change):
                continue
            is_rewritten = change.second is not None and not restores_earlier_value(old, change)
            if is_rewritten and may_hide_policy(self, new.life.resource, write):
                reason = f"a MutatingAdmissionPolicy may have changed {change.field} in a patch of {new.what}"
                self.findings.obstacles.setdefault(ID, reason)
            elif len(self._losses) < KEPT:
                self._losses.append((old, new, write, change))
                return

    def _is_loss(self, old: Version, change: Difference) -> bool:
        """Whether neither a default nor pruning explains the change of a field that no patch names."""
        resource = old.life.resource
        is_custom = "." in resource
        if change.path[-1] == _LAST_APPLIED:
            return False
        if not is_stored(resource, change) and not (is_custom and self.audited.is_test):
            is_replaced = all(isinstance(value, str | int | float) for value in (change.first, change.second))
            return is_replaced and (is_custom or resource in WORKLOADS)
        if change.first is not None:
            return True
        # Admission may add a field. But one that the previous write has removed comes from the version before that.
        older = old.before
        if older is None or older.life is not old.life or not older.is_whole:
            return False
        return Difference(change.path, change.second, None) in list_changes(older, old)


def _is_owned_by_update(version: Version, change: Difference) -> bool:
    """Whether a manager owns a field whom server-side apply leaves alone. That removes only what was applied before."""
    keys = [f"f:{key}" for key in change.path]
    entries = at(msgspec.json.decode(version.fullest.content), "metadata", "managedFields")
    if not isinstance(entries, list):
        return False
    return any(at(entry, "operation") == "Update" and at(entry, "fieldsV1", *keys) == {} for entry in entries)
