"""Finds the Jobs that the decoder's objects lack, and the budgets and Services that select their pods.

`add_hooks` brings back the hooks that the decoder has set aside. Charts often give all their pods the same labels. Then even a
finished pod can block a drain, so `revive_finished_jobs` adds Jobs for those in a dump.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import count

from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer
from kubeproof.conformance.systems.kubernetes.inputs.applying.dumps import find_controller_ref, is_finished
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import is_applied, is_hook
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Decoder, Found
from kubeproof.conformance.systems.kubernetes.inputs.decoding.versions import resolve_kind
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import BY_RESOURCE, Manifest
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.apiserver.selectors import Selector
from kubeproof.impl.apiserver.strategy import Object

NAME_LABELS = ("job-name", "batch.kubernetes.io/job-name")
UID_LABELS = ("controller-uid", "batch.kubernetes.io/controller-uid")
FITS_ANYWHERE = {
    "restartPolicy": "Never",
    "containers": [{"name": "main", "image": "finished"}],
    "tolerations": [{"operator": "Exists", "effect": "NoSchedule"}],
}


def find_selecting(objects: Iterable[Object], namespace: str, labels: Mapping[str, str]) -> list[Object]:
    """Return the budgets and Services among some objects that select a pod."""
    selecting = []
    for value in objects:
        if value["kind"] not in ("PodDisruptionBudget", "Service") or value["metadata"]["namespace"] != namespace:
            continue
        if read_selector(value).matches(labels):
            selecting.append(value)
    return selecting


def read_selector(value: Object) -> Selector:
    """Return the selector of a budget or a Service."""
    selector = value["spec"].get("selector")
    if value["kind"] == "Service":
        selector = {"matchLabels": selector} if selector else None
    return selector_of(selector)


def derive_job_pod_labels(name: str, template: Object) -> dict[str, str]:
    """Return the labels that the pods of a Job get, apart from its uid."""
    return dict.fromkeys(NAME_LABELS, name) | ((template.get("metadata") or {}).get("labels") or {})


def add_hooks(objects: Sequence[Found], decoder: Decoder, deployer: Deployer, namespace: str | None) -> list[Found]:
    """Return the objects that a deployer applies, with a Job for each hook that runs a pod. Raises InvalidInput."""
    lenient = Decoder(is_strict=False, choice=decoder.choice, remarks=decoder.remarks)
    candidates = [*objects]
    for manifest in [*decoder.hooks]:
        if is_applied(manifest.value, deployer) and (kind := resolve_kind(manifest, ("jobs", "pods"))):
            decoder.hooks.remove(manifest)
            candidates.append(lenient.decode(kind, manifest, namespace or decoder.choose_namespace(manifest), 0))
    applied: list[Found] = []
    for found in candidates:
        if found.is_saved or not is_hook(found.value, deployer):
            applied.append(found)
        elif not is_applied(found.value, deployer):
            if found.origin:
                decoder.hooks.append(Manifest(found.value, found.origin))
        elif found.kind.name in ("Job", "Pod"):
            job = _convert_hook(found, {other.ref for other in applied})
            if job.ref != found.ref:
                decoder.remarks[str(job.ref)] = f"{found.origin}: the hook {found.ref} is explored as {job.ref}"
            applied.append(job)
        else:
            applied.append(found)
    return applied


def _convert_hook(hook: Found, taken: Collection[Ref]) -> Found:
    """Return a hook as a Job with a name of its own. Hooks of different phases may share one."""
    metadata = dict(hook.value["metadata"])
    spec = hook.value["spec"]
    if hook.kind.name == "Pod":
        spec = {"template": {"metadata": {"labels": metadata.get("labels", {})}, "spec": spec | {"restartPolicy": "Never"}}}
    numbers = count(2)
    while Ref("Job", hook.ref.namespace, metadata["name"]) in taken:
        metadata["name"] = f"{hook.ref.name[:59]}-{next(numbers)}"
    return Found(BY_RESOURCE["jobs"], {"apiVersion": "batch/v1", "kind": "Job", "metadata": metadata, "spec": spec}, hook.origin)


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
