"""Ingress: routes requests from outside to services by host and path. Its class names the controller that does it."""

import re
from collections.abc import Iterator

from kubeproof.impl.apiserver import addresses
from kubeproof.impl.apiserver.checks import PORT_NAME, address, between, domain_prefixed, formed, immutable
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value, not_supported, required, too_long
from kubeproof.impl.apiserver.names import LABEL, PATH_SEGMENT, SUBDOMAIN, NameFormat
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

WILDCARD = NameFormat(
    re.compile(rf"\*\.{SUBDOMAIN.pattern.pattern}"),
    SUBDOMAIN.most,
    "a wildcard DNS-1123 subdomain must start with '*.', followed by a valid DNS subdomain",
)
PATH_TYPES = ("Exact", "ImplementationSpecific", "Prefix")
NOT_IN_PATHS, NOT_AT_THEIR_END = ("//", "/./", "/../", "%2f", "%2F"), ("/..", "/.")
CLASS_ANNOTATION = "kubernetes.io/ingress.class"
CONTROLLER_MAX = 250


class IngressStrategy(Strategy):
    """The status has the addresses of the load balancer."""

    keeps_generation = True
    subresources = ("status",)

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:
        if subresource == "status":
            yield from _status(value.get("status") or {})
            return
        spec, name = value["spec"], value["spec"].get("ingressClassName")
        backend, rules = spec.get("defaultBackend"), spec.get("rules") or []
        if backend is None and not rules:
            yield invalid_value("spec", rules, "either `defaultBackend` or `rules` must be specified")
        if backend is not None:
            yield from _backend(backend, "spec.defaultBackend")
        for number, rule in enumerate(rules):
            yield from _rule(rule, f"spec.rules[{number}]")
        for number, tls in enumerate(spec.get("tls") or ()):
            for place, host in enumerate(tls.get("hosts") or ()):
                yield from formed(f"spec.tls[{number}].hosts[{place}]", host, WILDCARD if "*" in host else SUBDOMAIN)
            if tls.get("secretName"):
                yield from formed(f"spec.tls[{number}].secretName", tls["secretName"], SUBDOMAIN)
        if name is not None:
            yield from formed("spec.ingressClassName", name, SUBDOMAIN)
        annotation = (value["metadata"].get("annotations") or {}).get(CLASS_ANNOTATION)
        if old is None and None not in (name, annotation) and name != annotation:
            message = "must match `ingressClassName` when both are specified"
            yield invalid_value(f"annotations.{CLASS_ANNOTATION}", annotation, message)


def _rule(rule: Object, field: str) -> Iterator[Cause]:
    if host := rule.get("host"):
        if addresses.parsed(host):
            yield invalid_value(f"{field}.host", host, "must be a DNS name, not an IP address")
        yield from formed(f"{field}.host", host, WILDCARD if "*" in host else SUBDOMAIN)
    if (http := rule.get("http")) is None:
        return
    if not http.get("paths"):
        yield required(f"{field}.http.paths")
    for number, path in enumerate(http.get("paths") or ()):
        yield from _path(path, f"{field}.http.paths[{number}]")


def _path(path: Object, field: str) -> Iterator[Cause]:
    kind, text = path.get("pathType"), path.get("path") or ""
    if kind is None:
        yield required(f"{field}.pathType", "pathType must be specified")
        return
    if kind not in PATH_TYPES:
        yield not_supported(f"{field}.pathType", kind, PATH_TYPES)
    elif not text.startswith("/") and (text or kind != "ImplementationSpecific"):
        yield invalid_value(f"{field}.path", text, "must be an absolute path")
    elif kind != "ImplementationSpecific" and (any(part in text for part in NOT_IN_PATHS) or text.endswith(NOT_AT_THEIR_END)):
        yield invalid_value(f"{field}.path", text, f"must not contain any of {', '.join(NOT_IN_PATHS)}, nor end in /. or /..")
    yield from _backend(path.get("backend") or {}, f"{field}.backend")


def _backend(backend: Object, field: str) -> Iterator[Cause]:
    resource, service = backend.get("resource"), backend.get("service") or {}
    if (resource is None) == (backend.get("service") is None):
        yield invalid_value(field, "", "one of resource and service backends is required, and not both")
    elif resource is not None:
        yield from reference_problems(resource, f"{field}.resource")
    else:
        if not service.get("name"):
            yield required(f"{field}.service.name")
        else:
            yield from formed(f"{field}.service.name", service["name"], LABEL)
        port = service.get("port") or {}
        name, number = port.get("name"), port.get("number")
        if name and number:
            yield invalid_value(field, "", "cannot set both port name & port number")
        elif name:
            yield from formed(f"{field}.service.port.name", name, PORT_NAME)
        elif number:
            yield from between(f"{field}.service.port.number", number, 1, 65535)
        else:
            yield required(field, "port name or number is required")


def reference_problems(reference: Object, field: str) -> Iterator[Cause]:
    """Problems with a reference to an object of any kind."""
    if reference.get("apiGroup") is not None:
        yield from formed(f"{field}.apiGroup", reference["apiGroup"], SUBDOMAIN)
    for name in ("kind", "name"):
        if not reference.get(name):
            yield required(f"{field}.{name}")
        else:
            yield from formed(f"{field}.{name}", reference[name], PATH_SEGMENT)


def _status(status: Object) -> Iterator[Cause]:
    for number, point in enumerate((status.get("loadBalancer") or {}).get("ingress") or ()):
        path, host = f"status.loadBalancer.ingress[{number}]", point.get("hostname")
        if point.get("ip"):
            yield from address(f"{path}.ip", point["ip"])
        if host:
            yield from formed(f"{path}.hostname", host, SUBDOMAIN)
            if addresses.parsed(host):
                yield invalid_value(f"{path}.hostname", host, "must be a DNS name, not an IP address")


# ---- classes


class IngressClassStrategy(Strategy):
    """A class keeps its controller."""

    keeps_generation = True

    def default(self, value: Object) -> None:
        if (parameters := value["spec"].get("parameters")) is not None:
            fill(parameters, scope="Cluster")

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        spec = value["spec"]
        controller, parameters = spec.get("controller") or "", spec.get("parameters")
        if len(controller) > CONTROLLER_MAX:
            yield too_long("spec.controller", CONTROLLER_MAX)
        yield from domain_prefixed("spec.controller", controller)
        if old is not None:
            yield from immutable("spec.controller", controller, old["spec"].get("controller") or "")
        if parameters is None:
            return
        yield from reference_problems(parameters, "spec.parameters")
        scope, namespace, path = parameters["scope"], parameters.get("namespace"), "spec.parameters.namespace"
        if scope not in ("Cluster", "Namespace"):
            yield not_supported("spec.parameters.scope", scope, ("Cluster", "Namespace"))
        elif scope == "Cluster":
            if namespace is not None:
                yield forbidden_field(path, "`parameters.scope` is set to 'Cluster'")
        elif namespace is None:
            yield required(path, "`parameters.scope` is set to 'Namespace'")
        else:
            yield from formed(path, namespace, LABEL)


INGRESS = Kind("networking.k8s.io", "v1", "Ingress", "ingresses", IngressStrategy(), short_names=("ing",))
INGRESS_CLASS = Kind("networking.k8s.io", "v1", "IngressClass", "ingressclasses", IngressClassStrategy(), namespaced=False)
