"""Finds the objects that a release creates too late for a pod, or deletes too early.

A pod waits for what it needs, so most orders are harmless. But a deployer that waits for the pod never gets to its later steps:
a `pre-install` hook cannot use the chart's ServiceAccount. And a hook that is deleted on success is gone when the next pod needs
it. Both follow from the steps of `inputs/applying/hooks.py` alone. Each becomes a `Missing`, at which the search stops the pod.

Helm 4.2 was confirmed to behave like this on Kubernetes 1.34.3. The orders of Argo CD and Flux have not been compared with the
real programs.
"""

from collections.abc import Iterator
from typing import NamedTuple

from kubeproof.conformance.manifests.problem import Missing
from kubeproof.conformance.manifests.reading.app_version import AppVersion, exists_everywhere, may_have
from kubeproof.conformance.manifests.reading.changing import NOT_PRUNED
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer
from kubeproof.conformance.systems.kubernetes.inputs.applying.environment import IS_DEFAULT
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import (
    AFTER,
    BEFORE,
    MAIN,
    OPERATIONS,
    TOOLS,
    Operation,
    Step,
    is_applied,
    is_awaited,
    is_deleted,
    is_hook,
    list_steps,
)
from kubeproof.conformance.systems.kubernetes.inputs.applying.references import Reference
from kubeproof.conformance.systems.kubernetes.inputs.applying.updates import has_annotation
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Found
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.scheduler.plugins.claims import LATE


class Cause(NamedTuple):
    """Why a pod lacks an object, and what to do."""

    message: str
    advice: str


class Ordering:
    """A version that a deployer installs, or applies over the `old` one. Without a change, that is the same version."""

    def __init__(self, old: AppVersion, new: AppVersion, deployer: Deployer) -> None:
        self._old = old
        self._new = new
        self._deployer = deployer
        self._tool = TOOLS[deployer.tool]

    def find_missing(self) -> Iterator[Missing]:
        """Yield what each workload lacks in an installation, in an upgrade, or in both."""
        for reference, users in self._new.users.items():
            target = reference.target
            # The namespace of a release exists before its hooks.
            if target not in self._new.providers or target.kind == "Namespace" or exists_everywhere(target):
                continue
            for user in [self._new.by_ref[ref] for ref in users if not self._new.by_ref[ref].is_saved]:
                first, later = [self._explain(user, reference, operation) for operation in OPERATIONS]
                if cause := first or later:
                    yield Missing(reference, cause.message, not later, user=user.ref, is_late=not first, advice=cause.advice)

    def _explain(self, user: Found, reference: Reference, operation: Operation) -> Cause | None:
        providers = [manifest for manifest in self._new.providers[reference.target] if may_have(manifest, reference.key)]
        if not providers or any(_is_separate(manifest, user) for manifest in providers):
            return None
        if not self._deployer.runs_hooks and any(is_hook(manifest.value, self._deployer) for manifest in providers):
            return None  # Whoever disables the hooks does their work.
        if operation == "upgrade" and self._is_orphaned(reference):
            message = f"Helm deletes {reference.target} in this upgrade, since it has become a hook"
            return Cause(message, "first release it with helm.sh/resource-policy: keep, or give the hook another name")
        if operation == "upgrade" and self._is_deployed(reference):
            return None
        for step in list_steps(user.value, self._deployer, operation):
            causes = [self._compare(user, step, reference, manifest.value, operation) for manifest in providers]
            if all(causes):
                return causes[0]
        claim = self._new.by_ref.get(reference.target)
        if claim and find_binding_mode(claim, self._new) == LATE and awaits_unused(claim, self._new, self._deployer):
            message = f"{self._tool} waits until {claim.ref} is bound, but its class waits for this pod of a later step"
            return Cause(message, f"apply {claim.ref} in the same phase and wave as {user.ref}")
        return None

    def _compare(self, user: Found, step: Step, reference: Reference, provider: Json, operation: Operation) -> Cause | None:
        """Return why one manifest does not provide an object to a workload at a step, or None if it does."""
        target = reference.target
        steps = list_steps(provider, self._deployer, operation)
        if not steps:
            message = f"{self._tool} does not create the hook {target} in an {operation}"
            return Cause(message, f"give {target} the hook phases of {user.ref}")
        if is_awaited(user.value, self._deployer):
            steps = [own for own in steps if own <= step]
        if not steps:
            is_new_key = operation == "upgrade" and self._is_deployed(Reference(target))
            message = f"{self._tool} creates {reference if is_new_key else target} only after it has waited for {user.ref}"
            return Cause(message, self._advise(user, step, reference))
        if is_deleted(provider, self._deployer):
            is_in_time = self._deployer.tool == "argocd" or any(own.phase == step.phase for own in steps)
            if user.kind.name != "Job" or not is_in_time:
                message = f"{self._tool} deletes the hook {target} once it has succeeded"
                return Cause(message, f"let the hook-delete-policy of {target} delete it only before its next creation")
        return None

    def _advise(self, user: Found, step: Step, reference: Reference) -> str:
        if self._deployer.tool == "argocd":
            return f"give {reference.target} a phase and a sync wave that are no later than those of {user.ref}"
        if step.phase == MAIN:
            return f"make {reference.target} an ordinary object, without helm.sh/hook"
        advice = f"give {user.ref} a {reference.target.kind} that is a hook of its phases, with a weight below {step.weight}"
        return f"{advice}, or run it after the other objects" if step.phase == BEFORE else advice

    def _is_deployed(self, reference: Reference) -> bool:
        """Whether the cluster has an object before the upgrade. A dump may omit any."""
        if reference.target not in self._old.providers:
            return reference in self._old.users or any(found.is_saved for found in self._old.objects)
        values = [manifest.value for manifest in self._old.providers[reference.target] if may_have(manifest, reference.key)]
        return any(is_applied(value, self._deployer) and not is_deleted(value, self._deployer) for value in values)

    def _is_orphaned(self, reference: Reference) -> bool:
        """Whether Helm prunes an object that has left the release's manifest, and no later hook creates it again."""
        if self._deployer.tool != "helm":
            return False
        for manifest in self._new.providers[reference.target]:
            if any(step.phase in (MAIN, AFTER) for step in list_steps(manifest.value, self._deployer, "upgrade")):
                return False
        if all(is_hook(self._new.by_ref[user].value, self._deployer) for user in self._new.users[reference]):
            return False
        return any(not has_annotation(manifest.value, NOT_PRUNED) for manifest in self._old.providers.get(reference.target, ()))


def find_binding_mode(claim: Found, version: AppVersion) -> str | None:
    """Return the volumeBindingMode of a claim, or None if its class is not in the input."""
    name = claim.value.get("spec", {}).get("storageClassName")
    if claim.kind.name != "PersistentVolumeClaim" or name == "" or claim.value["spec"].get("volumeName"):
        return "Immediate"
    for class_ in version.list_kind("StorageClass"):
        is_default = class_.value["metadata"].get("annotations", {}).get(IS_DEFAULT) == "true"
        if class_.ref.name == name or (name is None and is_default):
            return str(class_.value["volumeBindingMode"])
    return None


def awaits_unused(claim: Found, version: AppVersion, deployer: Deployer) -> bool:
    """Whether an installation waits for a claim before it gets to the first of its users."""
    own = list_steps(claim.value, deployer, "install")
    users = [version.by_ref[ref] for ref in version.users.get(Reference(claim.ref), ())]
    steps = [step for user in users for step in list_steps(user.value, deployer, "install")]
    return is_awaited(claim.value, deployer) and bool(own and steps) and own[0] < min(steps)


def _is_separate(provider: Manifest, user: Found) -> bool:
    """Whether an object comes from a cluster, from another application, or from a file beside a workload's chart."""
    is_beside_chart = bool(user.origin and user.origin.source and not provider.origin.source)
    return "uid" in provider.metadata or provider.origin.lender is not None or is_beside_chart
