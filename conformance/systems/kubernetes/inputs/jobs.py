"""Finds Jobs that would otherwise be ignored, but whose pods a PodDisruptionBudget or a Service selects.

Charts often give all their pods the same labels. Then the pod of a migration hook can block a drain, or receive traffic, so
`kubeproof manifests` must take it into account. `find_hook` recognizes the hooks of Helm and Argo CD, `take_selected_hooks`
brings back those that the decoder has set aside, and `revive_finished_jobs` adds Jobs for the finished pods in a dump.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.decoding import HOOK, HOOK_DELETION, LASTING_HOOKS, Decoder, Found
from kubeproof.conformance.systems.kubernetes.inputs.dumps import find_controller_ref, is_finished
from kubeproof.conformance.systems.kubernetes.inputs.files import BY_RESOURCE
from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.apiserver.strategy import Object

ARGO_HOOK = "argocd.argoproj.io/hook"
ARGO_DELETION = "argocd.argoproj.io/hook-delete-policy"
ARGO_PHASES = {"PreSync", "Sync", "PostSync"}
NAME_LABELS = ("job-name", "batch.kubernetes.io/job-name")
UID_LABELS = ("controller-uid", "batch.kubernetes.io/controller-uid")
FITS_ANYWHERE = {
    "restartPolicy": "Never",
    "containers": [{"name": "main", "image": "finished"}],
    "tolerations": [{"operator": "Exists", "effect": "NoSchedule"}],
}


class Hook(NamedTuple):
    """What the annotations of a Job say about it."""

    runs: bool
    """Whether it is part of an installation or an upgrade that succeeds."""
    is_deleted: bool
    """Whether it is deleted once it has succeeded. By default it stays until its next run."""


def find_hook(job: Object) -> Hook | None:
    """Return what kind of hook a Job is, or None if it is none."""
    annotations = job["metadata"].get("annotations") or {}
    words = {name: {*re.split(r"[\s,]+", str(text))} for name, text in annotations.items() if "/hook" in name}
    if ARGO_HOOK in words:
        return Hook(bool(words[ARGO_HOOK] & ARGO_PHASES), "HookSucceeded" in words.get(ARGO_DELETION, ()))
    if HOOK in words:
        return Hook(bool(words[HOOK] & LASTING_HOOKS), "hook-succeeded" in words.get(HOOK_DELETION, ()))
    return None


def find_selecting(objects: Iterable[Object], namespace: str, labels: Mapping[str, str]) -> list[Object]:
    """Return the budgets and Services among some objects that select a pod."""
    selecting = []
    for value in objects:
        if value["kind"] not in ("PodDisruptionBudget", "Service") or value["metadata"]["namespace"] != namespace:
            continue
        selector = value["spec"].get("selector")
        if value["kind"] == "Service":
            selector = {"matchLabels": selector} if selector else None
        if selector_of(selector).matches(labels):
            selecting.append(value)
    return selecting


def derive_job_pod_labels(name: str, template: Object) -> dict[str, str]:
    """Return the labels that the pods of a Job get, apart from its uid."""
    return dict.fromkeys(NAME_LABELS, name) | ((template.get("metadata") or {}).get("labels") or {})


def take_selected_hooks(decoder: Decoder, objects: Sequence[Found], namespace: str | None) -> list[Found]:
    """Take the hooks of Helm whose pods are selected out of those that a decoder has omitted."""
    selecting = [found.value for found in objects if found.kind.name in ("PodDisruptionBudget", "Service")]
    taken = []
    for number, manifest in enumerate([*decoder.hooks], len(objects)):
        hook = find_hook(manifest.value)
        if not selecting:
            continue
        is_job = (manifest.value["apiVersion"], manifest.value["kind"]) == ("batch/v1", "Job")
        if not (is_job and hook and hook.runs):
            continue
        try:
            job = Decoder(is_strict=False, release=decoder.release).decode(
                BY_RESOURCE["jobs"], manifest, namespace or decoder.choose_namespace(manifest), number
            )
        except InvalidInput:  # It stays among the omitted hooks, which the output names.
            continue
        labels = derive_job_pod_labels(job.ref.name, job.value.get("spec", {}).get("template", {}))
        if find_selecting(selecting, job.ref.namespace, labels):
            decoder.hooks.remove(manifest)
            taken.append(job)
    return taken


def revive_finished_jobs(objects: Sequence[Found]) -> Iterator[Found]:
    """Yield a Job for the first finished pod of a dump that each budget selects.

    The Job needs no capacity. Its only purpose is to leave such a finished pod behind in the search.
    """
    budgets = [found.value for found in objects if found.kind.name == "PodDisruptionBudget"]
    given = {found.ref: found for found in objects}
    active = {find_controller_ref(found.value) for found in objects if found.kind.name == "Pod" and not is_finished(found)}
    for pod in filter(is_finished, objects):
        owner = find_controller_ref(pod.value)
        labels = pod.value["metadata"].get("labels", {})
        if owner is None or owner.kind != "Job" or owner in active:
            continue
        selecting = find_selecting(budgets, owner.namespace, labels)
        job = given.get(owner)
        if not selecting or (job and "ttlSecondsAfterFinished" in job.value["spec"]):
            continue
        budgets = [budget for budget in budgets if budget not in selecting]
        labels = {key: text for key, text in labels.items() if key not in (*NAME_LABELS, *UID_LABELS)}
        value = {
            "apiVersion": "batch/v1",
            "kind": "Job",
            "metadata": {"name": f"{owner.name[:54]}-finished", "namespace": owner.namespace},
            "spec": {"template": {"metadata": {"labels": labels}, "spec": FITS_ANYWHERE}},
        }
        yield Found(BY_RESOURCE["jobs"], value, (job or pod).origin, is_saved=True)
