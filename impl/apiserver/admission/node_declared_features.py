"""Pods are changed only in ways that their node supports (plugin NodeDeclaredFeatureValidator)."""

from collections.abc import Iterator

from kubeproof.impl.apiserver.admission.rejection import forbidden
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.storage import Operation, WatchCaches
from kubeproof.impl.apiserver.strategy import Object


class NodeDeclaredFeatureValidator(Admission):
    """Looks for the features in the status of the node."""

    resources = ("pods",)

    def __init__(self, caches: WatchCaches) -> None:
        self._caches = caches

    def validate(self, write: Write, context: Context) -> Operation[None]:  # noqa: ARG002
        value, old, target = write.value, write.old, write.target
        if value is None or old is None or target.subresource not in ("", "resize"):
            return
        name = value["spec"].get("nodeName")
        needed = {*_needed(value["spec"], old["spec"])} if name else set()
        if not needed:
            return
        node = self._caches.get(f"/nodes/{name}")
        if node is None:
            raise forbidden(write, f'node "{name}" not found')
        if missing := needed - {*node["status"].get("declaredFeatures", ())}:
            shown = ", ".join(sorted(missing))
            raise forbidden(write, f'pod update requires features {shown} which are not available on node "{name}"')
        return
        yield


def _needed(new: Object, old: Object) -> Iterator[str]:
    """The features that a change needs (component-helpers, nodedeclaredfeatures/features)."""
    if new.get("resources") != old.get("resources"):
        yield "InPlacePodLevelResourcesVerticalScaling"
    for before, after in zip(old.get("initContainers", ()), new.get("initContainers", ()), strict=False):
        if before.get("restartPolicy") != "Always" and before["resources"] != after["resources"]:
            yield "InPlacePodVerticalScalingInitContainers"
