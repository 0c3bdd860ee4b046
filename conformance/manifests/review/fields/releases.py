"""The conditions under which a deployer may not apply an object as `inputs/applying/hooks.py` and the search expect."""

from kubeproof.conformance.manifests.model.cluster.workloads import ROLLING
from kubeproof.conformance.manifests.review.fields.rows import Use, unmodelled
from kubeproof.conformance.manifests.review.risks import Effect
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import (
    ARGO_HOOK,
    ARGO_PHASES,
    HELM_PHASES,
    INTEGER,
    is_applied,
    is_awaited,
    is_hook,
    list_steps,
    read_words,
)
from kubeproof.conformance.systems.kubernetes.inputs.applying.references import find_scale_target
from kubeproof.conformance.systems.kubernetes.inputs.applying.replicas import find_autoscalers
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import HOOK, Found
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import get_mapping

UPGRADE = ("rollout",)
OTHER_PHASES = {
    HOOK: ("pre-delete", "post-delete", "pre-rollback", "post-rollback", "test", "test-success", "test-failure", "crd-install"),
    ARGO_HOOK: ("Skip", "SyncFail", "PreDelete", "PostDelete"),
}
"""They belong to no installation and no upgrade that succeeds."""
SERVING = (*ROLLING, "ReplicaSet", "Service", "PodDisruptionBudget", "PersistentVolumeClaim", "Namespace")
"""The kinds whose deletion takes something from running pods or from their clients."""
SYNC_OPTIONS = (
    *("Prune", "PruneLast", "PrunePropagationPolicy", "Delete", "Validate", "SkipDryRunOnMissingResource", "ServerSideApply"),
    *("ClientSideApplyMigration", "Replace", "Force", "CreateNamespace", "ApplyOutOfSyncOnly", "RespectIgnoreDifferences"),
)


@unmodelled(effect=Effect.WARNING)
def has_unknown_phase(use: Use) -> object:
    """It has a phase that the deployer does not know, so the object may never be applied."""
    name = str(use.keys[-1])
    return read_words(use.owner, name) - {*OTHER_PHASES[name], *(HELM_PHASES if name == HOOK else ARGO_PHASES)}


@unmodelled(events=("undo",))
def runs_on_rollback(use: Use) -> object:
    """An undo runs the hooks of an upgrade, and not those of `helm rollback`."""
    return "-rollback" in use.value


@unmodelled(events=UPGRADE)
def is_serving_hook(use: Use) -> object:
    """A hook is not updated like other objects: it is left as it is, or deleted and created anew."""
    if use.ref.kind not in SERVING or not is_hook(use.owner, use.deployer) or not is_applied(use.owner, use.deployer):
        return False
    return use.ref.kind in ROLLING or list_steps(use.owner, use.deployer, "upgrade")


@unmodelled(effect=Effect.WARNING)
def is_no_integer(use: Use) -> object:
    """It is no integer, so the deployer takes it for 0."""
    return not INTEGER.fullmatch(use.value)


@unmodelled(events=UPGRADE)
def is_never_deleted(use: Use) -> object:
    """The hook of the last release is never deleted, so the next one may fail to create it."""
    deleting = {"before-hook-creation", "hook-succeeded", "BeforeHookCreation", "HookSucceeded"}
    runs_again = is_hook(use.owner, use.deployer) and list_steps(use.owner, use.deployer, "upgrade")
    expires = "ttlSecondsAfterFinished" in get_mapping(use.owner, "spec") or not use.ref.name
    return runs_again and not expires and deleting.isdisjoint(read_words(use.owner, str(use.keys[-1])))


@unmodelled(effect=Effect.REMARK)
def has_unknown_option(use: Use) -> object:
    """It has an option that Argo CD does not know."""
    return any(option.partition("=")[0] not in SYNC_OPTIONS for option in read_words(use.owner, str(use.keys[-1])))


@unmodelled(events=UPGRADE, in_dumps=True)
def is_forced(use: Use) -> object:
    """The deployer may delete the object in order to update it."""
    return use.ref.kind in SERVING and "Force=true" in use.value


@unmodelled(events=UPGRADE, in_dumps=True)
def is_replaced(use: Use) -> object:
    """A replacement drops what controllers have written: the replicas, or a claim's volume."""
    is_shared = use.ref.kind == "PersistentVolumeClaim" or use.ref in find_autoscalers(use.version.objects)
    return "Replace=true" in use.value and is_shared


@unmodelled(events=UPGRADE, effect=Effect.REMARK)
def is_not_reconciled(use: Use) -> object:
    """It keeps Flux from applying a new version of the object."""
    return use.ref.kind in (*ROLLING, "Service", "PodDisruptionBudget") and use.value.lower() in (
        "disabled",
        "ignore",
        "ifnotpresent",
    )


@unmodelled()
def suspends_hook(use: Use) -> object:
    """The deployer waits for the hook until something resumes it."""
    return is_hook(use.owner, use.deployer)


@unmodelled(events=("install", "rollout"), effect=Effect.REMARK)
def vanishes_early(use: Use) -> object:
    """The hook is deleted immediately, so Argo CD may miss its end and wait for ever."""
    return use.value == 0 and use.deployer.tool == "argocd" and is_hook(use.owner, use.deployer)


@unmodelled(events=("install",))
def precedes_target(use: Use) -> object:
    """The target is of a later wave, and Argo CD takes the autoscaler for degraded without it."""
    target = use.version.by_ref.get(find_scale_target(use.owner))
    return target and _is_held_up(use, target)


def _is_held_up(use: Use, other: Found) -> bool:
    """Whether an installation applies another object only after it has waited for this one."""
    if other.origin and other.origin.lender:
        return False
    own = list_steps(use.owner, use.deployer, "install")
    steps = list_steps(other.value, use.deployer, "install")
    return is_awaited(use.owner, use.deployer) and bool(own and steps) and own[0] < steps[0]
