"""Ingresses without a class get the default one (plugin DefaultIngressClass)."""

from kubeproof.impl.apiserver.admission.default_classes import newest_default
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.storage import Operation, WatchCaches

IS_DEFAULT = "ingressclass.kubernetes.io/is-default-class"
OLD_CLASS = "kubernetes.io/ingress.class"
"""The annotation that named the class before there was a field."""


class DefaultIngressClass(Admission):
    """Chooses the newest of the default classes, if there are any."""

    resources = ("ingresses.networking.k8s.io",)

    def __init__(self, caches: WatchCaches) -> None:
        self._caches = caches

    def admit(self, write: Write, context: Context) -> Operation[None]:  # noqa: ARG002
        if write.value is None or write.old is not None or write.target.subresource:
            return
        spec = write.value["spec"]
        if spec.get("ingressClassName") is None and OLD_CLASS not in write.value["metadata"].get("annotations", {}):
            name = newest_default(self._caches.below("/ingressclasses"), IS_DEFAULT)
            if name is not None:
                spec["ingressClassName"] = name
        return
        yield
