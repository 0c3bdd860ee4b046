"""The order in which Helm, Argo CD and Flux apply the objects of a release, and what they wait for on the way.

`list_steps` reads an object's annotations, and returns the `Step`s at which an installation or an upgrade applies it. The search
of `kubeproof manifests` follows these steps, and `ordering` compares those of a pod with those of the objects that it needs.

The sources are Helm's pkg/action/hooks.go, and Argo CD's guide to sync waves. Argo CD reads Helm's annotations on an object
without its own, and cannot tell an installation from an upgrade. A Kustomization of Flux knows no hooks.

If no Application, HelmRelease or Kustomization says which tool you use, kubeproof assumes Helm, without `--wait` unless you
give that option. It assumes Argo CD instead if an object has only Argo CD's annotations for ordering. Tests, and the hooks for
deletions and failures, are not run.
"""

import re
from collections.abc import Iterable
from typing import Literal, NamedTuple

from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import HOOK, HOOK_DELETION
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import get_mapping
from kubeproof.impl.apiserver.strategy import Object

WEIGHT = "helm.sh/hook-weight"
ARGO_HOOK = "argocd.argoproj.io/hook"
ARGO_DELETION = "argocd.argoproj.io/hook-delete-policy"
WAVE = "argocd.argoproj.io/sync-wave"
ORDERING = (HOOK, WEIGHT, ARGO_HOOK, WAVE)
INTEGER = re.compile(r"[+-]?[0-9]{1,18}")
TOOLS = {"helm": "Helm", "argocd": "Argo CD", "flux": "Flux"}
ADOPTION_ADVICE = "give it another name, delete the deployed object first, or upgrade with --take-ownership"

Operation = Literal["install", "upgrade"]
OPERATIONS: tuple[Operation, ...] = ("install", "upgrade")
BEFORE, MAIN, AFTER = range(3)
ARGO_PHASES = {"PreSync": BEFORE, "Sync": MAIN, "PostSync": AFTER}
HELM_PHASES = {"pre-install": BEFORE, "pre-upgrade": BEFORE, "post-install": AFTER, "post-upgrade": AFTER}
KIND_ORDER = ("PriorityClass", "ServiceAccount", "Secret", "ConfigMap", "PersistentVolumeClaim", "Service", "Pod", "Job")
"""The part of Helm's order of kinds that matters to a hook's pod. It decides between hooks of equal weight and name."""


class Step(NamedTuple):
    """A position in a release. Objects at equal steps are applied concurrently."""

    phase: int = MAIN
    weight: int = 0
    """The weight of a hook, or a sync wave."""
    name: str = ""
    kind: int = 0


def read_annotations(value: Object) -> dict[str, str]:
    """Return the annotations of an object that may not have been validated."""
    metadata = value.get("metadata")
    annotations = metadata.get("annotations") if isinstance(metadata, dict) else None
    return {name: str(text) for name, text in annotations.items()} if isinstance(annotations, dict) else {}


def read_words(value: Object, annotation: str) -> set[str]:
    """Return the entries of an annotation that is a list with commas."""
    return {word.strip() for word in read_annotations(value).get(annotation, "").split(",")} - {""}


def guess_deployer(objects: Iterable[Object]) -> Deployer:
    """Return Argo CD if it alone can order one of the objects, and otherwise Helm, which by default waits only for hooks."""
    for names in map(read_annotations, objects):
        if HOOK not in names and (ARGO_HOOK in names or WAVE in names):
            return Deployer("argocd", waits=True)
    return Deployer("helm", waits=False)


def is_hook(value: Object, deployer: Deployer) -> bool:
    """Whether a deployer takes an object for a hook."""
    annotations = read_annotations(value)
    if deployer.tool == "argocd":
        return ARGO_HOOK in annotations or annotations.get(HOOK, "crd-install") != "crd-install"
    return deployer.tool == "helm" and HOOK in annotations


def list_steps(value: Object, deployer: Deployer, operation: Operation) -> list[Step]:
    """Return the steps at which an operation applies an object, in their order. Only a hook can have none, or several."""
    if not is_hook(value, deployer):
        return [Step(MAIN, _read_number(value, WAVE, WEIGHT) if deployer.tool == "argocd" else 0)]
    if not deployer.runs_hooks:
        return []
    if deployer.tool == "argocd":
        words = read_words(value, ARGO_HOOK) or read_words(value, HOOK)
        phases = {phase for word, phase in (ARGO_PHASES | HELM_PHASES).items() if word in words}
        return [Step(phase, _read_number(value, WAVE, WEIGHT)) for phase in sorted(phases)]
    words = {word.lower() for word in read_words(value, HOOK)}
    kind = KIND_ORDER.index(value["kind"]) if value["kind"] in KIND_ORDER else len(KIND_ORDER)
    step = Step(MAIN, _read_number(value, WEIGHT), str(value["metadata"].get("name")), kind)
    return [step._replace(phase=phase) for word, phase in HELM_PHASES.items() if word in words and word.endswith(operation)]


def is_applied(value: Object, deployer: Deployer) -> bool:
    """Whether an installation or an upgrade that succeeds applies an object."""
    return any(list_steps(value, deployer, operation) for operation in OPERATIONS)


def is_awaited(value: Object, deployer: Deployer) -> bool:
    """Whether the later steps wait until a workload is rolled out or complete, or until a claim is bound."""
    if value["kind"] == "CronJob":
        return False
    if deployer.tool != "helm":
        return deployer.waits
    if is_hook(value, deployer):
        return value["kind"] in ("Job", "Pod")
    return deployer.waits and (deployer.waits_for_jobs or value["kind"] != "Job")


def is_deleted(value: Object, deployer: Deployer) -> bool:
    """Whether an object is a hook that is deleted on success: by Helm after its phase, and by Argo CD after the sync."""
    by_argo = deployer.tool == "argocd" and "HookSucceeded" in read_words(value, ARGO_DELETION)
    return is_hook(value, deployer) and (by_argo or "hook-succeeded" in read_words(value, HOOK_DELETION))


def is_deleted_first(hook: Object, deployer: Deployer) -> bool:
    """Whether a hook replaces an existing object of its name. Both tools do that unless they are given another policy."""
    policies = read_words(hook, HOOK_DELETION)
    if deployer.tool == "argocd":
        policies |= read_words(hook, ARGO_DELETION)
    return not policies or not policies.isdisjoint({"before-hook-creation", "BeforeHookCreation"})


def is_left_in_cluster(value: Object, deployer: Deployer) -> bool:
    """Whether an object of a release that has succeeded still exists at the next one."""
    expires = "ttlSecondsAfterFinished" in get_mapping(value, "spec")
    return is_applied(value, deployer) and not is_deleted(value, deployer) and not expires


def has_marks_of_release(value: Object) -> bool:
    """Whether a manifest itself has what Helm demands of an object that it adopts (pkg/action/validate.go)."""
    is_labelled = get_mapping(value, "metadata", "labels").get("app.kubernetes.io/managed-by") == "Helm"
    return is_labelled and {"meta.helm.sh/release-name", "meta.helm.sh/release-namespace"} <= read_annotations(value).keys()


def _read_number(value: Object, *names: str) -> int:
    """Return the first of some annotations that is an integer. Both tools take anything else for 0."""
    annotations = read_annotations(value)
    return next((int(annotations[name]) for name in names if INTEGER.fullmatch(annotations.get(name, ""))), 0)
