"""The kinds and fields that the reference stores but does not act on. Whoever writes one gets a warning.

docs/generated/parts.md lists this table. It has what Kubernetes' own components or a network plugin would act on, and omits
what happens only inside of a container.
"""

from collections.abc import Callable, Iterator
from functools import cache
from typing import Any, NamedTuple

from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.messages import OwnWarning
from kubeproof.impl.apiserver.registry.pod_template import TEMPLATES, template_of
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.strategy import Object


class Gap(NamedTuple):
    """`field` is a path that passes through lists; without one, the gap is the whole kind or subresource."""

    resources: tuple[str, ...]
    field: str
    consequence: str
    applies: Callable[[Any], object] = bool
    """Whether the gap concerns a value of the field."""
    subresource: str = ""
    only_simulated: bool = False
    """Whether only simulated clusters, such as that of `serve --masters`, lack the controller."""

    def warning(self, kind: str) -> str:
        """The warning for an object of a kind."""
        part, where = self.field or self.subresource, " with --masters" if self.only_simulated else ""
        return OwnWarning(f"kubeproof does not implement {part and f'{part} of '}{kind}{where}: {self.consequence}")


def _of(group: str, *plurals: str) -> tuple[str, ...]:
    return tuple(f"{plural}.{group}" for plural in plurals)


REFERENCES = {
    f"{prefix}{suffix}": kind
    for prefix, kind in (("configMap", "ConfigMap"), ("secret", "Secret"))
    for suffix in ("", "Ref", "KeyRef")
}
PODS, CLAIMS = ("pods",), ("persistentvolumeclaims",)
REGISTRATION = "admissionregistration.k8s.io"
GAPS = (
    Gap(_of(REGISTRATION, "validatingadmissionpolicies"), "spec.auditAnnotations", "the server has no audit log"),
    Gap(
        _of(REGISTRATION, "validatingadmissionpolicybindings"),
        "spec.validationActions",
        "Audit has no effect, since the server has no audit log",
        lambda action: action == "Audit",
    ),
    Gap(
        ("namespaces",),
        "metadata.labels",
        "pod-security.kubernetes.io/audit has no effect, since the server has no audit log",
        lambda labels: labels.get("pod-security.kubernetes.io/audit") in ("baseline", "restricted"),
    ),
    Gap(_of("apiregistration.k8s.io", "apiservices"), "spec.service", "the API is not served, and never becomes available"),
    Gap(
        _of("certificates.k8s.io", "certificatesigningrequests"),
        "",
        "the request's signature is not verified, and no built-in signer issues a certificate",
    ),
    Gap(_of("flowcontrol.apiserver.k8s.io", "flowschemas", "prioritylevelconfigurations"), "", "no request is queued or limited"),
    Gap(_of("networking.k8s.io", "networkpolicies"), "", "pods have no traffic that it could restrict"),
    Gap(_of("networking.k8s.io", "ipaddresses", "servicecidrs"), "", "it has no effect on the addresses of Services"),
    Gap(
        _of("rbac.authorization.k8s.io", "roles", "clusterroles"),
        "rules.verbs",
        "the verbs of constrained impersonation allow nothing, only impersonate does",
        lambda verb: verb.startswith(("impersonate:", "impersonate-on:")),
    ),
    Gap(
        _of("resource.k8s.io", "deviceclasses", "resourceclaims", "resourceclaimtemplates", "resourceslices"),
        "",
        "no device is allocated",
    ),
    Gap(_of("storage.k8s.io", "volumeattributesclasses"), "", "no volume is modified"),
    Gap(("serviceaccounts",), "spec.attestations", "the token does not contain them", subresource="token"),
    Gap(CLAIMS, "spec.volumeAttributesClassName", "no volume is modified"),
    Gap(CLAIMS, "spec.dataSourceRef", "the source is neither awaited nor copied"),
    Gap(PODS, "spec.resourceClaims", "the pod is not scheduled"),
    Gap(PODS, "spec.initContainers.restartPolicyRules", "exit codes do not decide about restarts"),
    Gap(PODS, "spec.containers.restartPolicy", "the restartPolicy of the pod applies, without restartPolicyRules"),
    Gap(PODS, "", "the containers never start", subresource="ephemeralcontainers"),
    Gap(PODS, "", "the status does not report the new resources", subresource="resize"),
    Gap(("cronjobs.batch",), "", "no Job is created", only_simulated=True),
    Gap(("horizontalpodautoscalers.autoscaling",), "", "nothing is scaled", only_simulated=True),
    Gap(("replicationcontrollers",), "", "no pod is created", only_simulated=True),
    Gap(PODS, "spec.volumes.ephemeral", "no claim is created, so the pod is not scheduled", only_simulated=True),
)


class Unimplemented(Admission):
    """Warns of the gaps that a write meets, also in its pod template. It is the last plugin, so rejected writes get none."""

    resources = (*dict.fromkeys(resource for gap in GAPS for resource in gap.resources), *TEMPLATES)

    def validate(self, write: Write, context: Context) -> Operation[None]:
        kind, subresource = write.target.kind, write.target.subresource
        if write.value is not None:
            context.warnings += list_warnings(write.value, kind.resource, subresource, kind.name, context)
            if kind.resource in TEMPLATES and not subresource:
                context.warnings += list_warnings(template_of(write.value, kind.resource), "pods", "", "Pod", context)
            if kind.resource == "pods" and write.old is None:
                yield from _warn_of_missing(write.value, context)


def _warn_of_missing(pod: Object, context: Context) -> Operation[None]:
    """The stand-in for containers does not wait for these, since the hook that would create one does not run either."""
    for kind, name in dict.fromkeys(_required(pod["spec"])):
        key = f"/{kind.lower()}s/{pod['metadata']['namespace']}/{name}"
        is_key = bool(name.strip(".")) and "/" not in name  # the names in volumes are not validated
        if not (is_key and (yield from storage.get(key, ignore_not_found=True))):
            text = f"kubeproof starts pods without their {kind} {name}, for which a real kubelet would wait"
            context.warnings.append(OwnWarning(text))


def _required(spec: Object) -> Iterator[tuple[str, str]]:
    """The kind and name of each ConfigMap and Secret that a pod mounts or has in its environment, unless it is optional."""
    sources = [*(spec.get("volumes") or ())]
    for container in (*(spec.get("initContainers") or ()), *spec["containers"]):
        sources += container.get("envFrom") or ()
        sources += [each["valueFrom"] for each in container.get("env") or () if each.get("valueFrom")]
    for source in sources:
        for field, reference in source.items():
            if field in REFERENCES and reference and not reference.get("optional"):
                yield REFERENCES[field], reference.get("secretName") or reference.get("name", "")


def list_warnings(value: Object, resource: str, subresource: str, kind: str, context: Context) -> Iterator[str]:
    """Yield a warning for each gap that an object meets."""
    for gap in _gaps(resource, subresource, context.is_simulated):
        if not gap.field or any(map(gap.applies, _values(value, gap.field))):
            yield gap.warning(kind)


@cache
def _gaps(resource: str, subresource: str, is_simulated: bool) -> list[Gap]:
    about = (gap for gap in GAPS if resource in gap.resources and subresource == gap.subresource)
    return [gap for gap in about if is_simulated or not gap.only_simulated]


def _values(value: Object, path: str) -> list[Any]:
    """The values at a path. Each element of a list counts as one."""
    values = [value]
    for name in path.split("."):
        found = [each[name] for each in values if each.get(name) is not None]
        if not found:
            return []
        values = [element for each in found for element in (each if isinstance(each, list) else (each,))]
    return values
