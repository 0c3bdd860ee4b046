"""The class of a pod's runtime says what the runtime itself needs, and on which nodes it is (plugin RuntimeClass)."""

from kubeproof.impl.apiserver.admission.lookup import looked_up
from kubeproof.impl.apiserver.admission.rejection import forbidden
from kubeproof.impl.apiserver.amounts import parsed
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.storage import Operation, WatchCaches
from kubeproof.impl.apiserver.strategy import Object

OTHER_OVERHEAD = "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead"


class RuntimeClass(Admission):
    """Completes the pod, and rejects one that says something else."""

    resources = ("pods",)

    def __init__(self, caches: WatchCaches) -> None:
        self._caches = caches

    def admit(self, write: Write, context: Context) -> Operation[None]:  # noqa: ARG002
        if write.value is None or write.old is not None or write.target.subresource:
            return
        spec = write.value["spec"]
        found = yield from self._class(write)
        if overhead := found.get("overhead", {}).get("podFixed"):
            if spec.get("overhead") and parsed(spec["overhead"]) != parsed(overhead):
                raise forbidden(write, OTHER_OVERHEAD)
            spec["overhead"] = dict(overhead)
        if scheduling := found.get("scheduling"):
            _place(write, spec, scheduling)

    def validate(self, write: Write, context: Context) -> Operation[None]:  # noqa: ARG002
        if write.value is None or write.old is not None or write.target.subresource:
            return
        found = yield from self._class(write)
        overhead, given = found.get("overhead", {}).get("podFixed"), write.value["spec"].get("overhead")
        if given and "overhead" not in found:
            raise forbidden(write, "pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead")
        if parsed(given) != parsed(overhead):
            raise forbidden(write, OTHER_OVERHEAD)

    def _class(self, write: Write) -> Operation[Object]:
        """The class that a pod names. Raises ApiError if there is none."""
        assert write.value is not None
        name = write.value["spec"].get("runtimeClassName")
        if name is None:
            return {}
        found = yield from looked_up(self._caches, "/runtimeclasses", name)
        if not found:
            raise forbidden(write, f'pod rejected: RuntimeClass "{name}" not found')
        return found


def _place(write: Write, spec: Object, scheduling: Object) -> None:
    selector = spec.get("nodeSelector", {})
    for label, value in scheduling.get("nodeSelector", {}).items():
        if selector.get(label, value) != value:
            text = f"runtimeClass.scheduling.nodeSelector[{label}] = {value}; pod.spec.nodeSelector[{label}] = {selector[label]}"
            raise forbidden(write, f"conflict: {text}")
        spec["nodeSelector"] = selector = selector | {label: value}
    if given := scheduling.get("tolerations"):
        spec["tolerations"] = _merged([*spec.get("tolerations", ()), *given])


def _merged(tolerations: list[Object]) -> list[Object]:
    """The tolerations without those that another one covers (kubernetes, pkg/util/tolerations)."""
    merged: list[Object] = []
    for number, each in enumerate(tolerations):
        later = [other for other in tolerations[number + 1 :] if other != each]
        if not any(_covers(other, each) for other in (*merged, *later)):
            merged.append(each)
    return merged


def _covers(wide: Object, narrow: Object) -> bool:
    if wide == narrow:
        return True
    exists = wide.get("operator") == "Exists"
    if narrow.get("key") != wide.get("key") and (wide.get("key") or not exists):
        return False
    if wide.get("effect") not in (None, narrow.get("effect")):
        return False
    seconds, shorter = wide.get("tolerationSeconds"), narrow.get("tolerationSeconds")
    if wide.get("effect") == "NoExecute" and seconds is not None and (shorter is None or shorter > seconds):
        return False
    return exists or (narrow.get("operator") == "Equal" and narrow.get("value") == wide.get("value"))
