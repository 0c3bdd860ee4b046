"""Pods have the number of their priority class (plugin Priority)."""

from kubeproof.impl.apiserver.admission.rejection import forbidden, is_about
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.registry.priority_class import SYSTEM
from kubeproof.impl.apiserver.storage import Operation, WatchCaches
from kubeproof.impl.apiserver.strategy import Object

NO_CLASS: Object = {"value": 0, "preemptionPolicy": "PreemptLowerPriority"}
FIELDS = {"priority": "value", "preemptionPolicy": "preemptionPolicy"}
"""Fields of a pod, and the fields of its class that they come from."""


class Priority(Admission):
    """A class may be the default for pods that name none: only one."""

    resources = ("pods", "priorityclasses.scheduling.k8s.io")

    def __init__(self, caches: WatchCaches) -> None:
        self._caches = caches

    def admit(self, write: Write, context: Context) -> Operation[None]:  # noqa: ARG002
        if write.value is None or not is_about(write, "pods"):
            return
        spec = write.value["spec"]
        if write.old is not None:
            for field in FIELDS:
                if spec.get(field) is None and field in write.old["spec"]:
                    spec[field] = write.old["spec"][field]
            return
        name = spec.get("priorityClassName")
        if name:
            found = self._caches.get(f"/priorityclasses/{name}")
            if found is None:
                raise forbidden(write, f"no PriorityClass with name {name} was found")
        else:
            defaults = self._defaults()
            found = min(defaults, key=lambda each: int(each["value"]), default=NO_CLASS)
            if defaults:
                spec["priorityClassName"] = found["metadata"]["name"]
        for field, source in FIELDS.items():
            if spec.get(field) not in (None, found[source]):
                message = f"{field} ({spec[field]}) must not be provided in pod spec; its PriorityClass has {found[source]}"
                raise forbidden(write, message)
            spec[field] = found[source]
        return
        yield

    def validate(self, write: Write, context: Context) -> Operation[None]:  # noqa: ARG002
        if not is_about(write, "priorityclasses.scheduling.k8s.io"):
            return
        if write.value is None:
            if write.target.name in SYSTEM:
                raise forbidden(write, "this is a system priority class and cannot be deleted")
        elif write.value.get("globalDefault"):
            for other in self._defaults():
                if write.old is None or other["metadata"]["name"] != write.value["metadata"]["name"]:
                    raise forbidden(write, f"PriorityClass {other['metadata']['name']} is already marked as default")
        return
        yield

    def _defaults(self) -> list[Object]:
        return [each for each in self._caches.below("/priorityclasses") if each.get("globalDefault")]
