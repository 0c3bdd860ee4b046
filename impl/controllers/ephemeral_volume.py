"""Creates a claim for each ephemeral volume of a pod, which the pod owns (pkg/controller/volume/ephemeral)."""

from collections.abc import Hashable, Iterable

from kubeproof.impl.client.controller import Change, Controller, Next, Reporting, Watched
from kubeproof.impl.client.owners import controller_of
from kubeproof.impl.client.reports import WARNING, Report
from kubeproof.impl.client.requests import PERSISTENT_VOLUME_CLAIMS, PODS, Object, create
from kubeproof.impl.client.view import Key, View, key_of
from kubeproof.impl.controllers.pods import is_deleted, reference_to


def _reconcile(view: View, _memory: None, key: Key, _now: float) -> Reporting:
    pod = view.get(PODS, key)
    if pod is None or is_deleted(pod):
        return None
    for volume in _ephemeral(pod):
        name, template = f"{key.name}-{volume['name']}", volume["ephemeral"]["volumeClaimTemplate"]
        problem, present = "", view.get(PERSISTENT_VOLUME_CLAIMS, (key.namespace, name))
        if present is None:
            metadata = (template.get("metadata") or {}) | {"name": name, "ownerReferences": [reference_to(pod)]}
            response = yield create(
                PERSISTENT_VOLUME_CLAIMS.path(key.namespace), {"metadata": metadata, "spec": template["spec"]}
            )
            problem = f"create PVC {name}: {response.body.get('message')}" if response.code >= 400 else ""
        elif controller_of(present) != pod["metadata"]["uid"]:
            problem = f"PVC {key.namespace}/{name} was not created for pod {key.namespace}/{key.name} (pod is not owner)"
        if problem:
            yield Report(pod, "FailedBinding", f"ephemeral volume {volume['name']}: {problem}", WARNING)
            return Next(has_failed=True)
    return None


def _ephemeral(pod: Object) -> list[Object]:
    return [each for each in pod["spec"].get("volumes") or () if "ephemeral" in each]


def _pod_keys(_view: View, change: Change) -> Iterable[Key]:
    return (key_of(change.value),) if change.new and _ephemeral(change.new) else ()


def _by_claim(pod: Object) -> Iterable[Hashable]:
    """Pods by the claims of their ephemeral volumes."""
    namespace, name = key_of(pod)
    return [Key(namespace, f"{name}-{volume['name']}") for volume in _ephemeral(pod)]


def _claim_keys(view: View, change: Change) -> Iterable[Key]:
    """The pods that need the name of a deleted claim, whoever has owned it (onPVCDelete)."""
    return () if change.new else map(key_of, view.select(PODS, _by_claim, key_of(change.value)))


EPHEMERAL_VOLUME = Controller(
    "ephemeral-volume-controller", (Watched(PODS, _pod_keys), Watched(PERSISTENT_VOLUME_CLAIMS, _claim_keys)), _reconcile
)
