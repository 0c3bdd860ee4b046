"""The specification of pods, alone and in templates (kubernetes, pkg/apis/core/v1/defaults.go and validation)."""

from collections.abc import Iterator

from kubeproof.impl.apiserver.checks import address, between, choice, formed, named, qualified
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, duplicate, forbidden_field, invalid_value, required
from kubeproof.impl.apiserver.names import LABEL, SUBDOMAIN
from kubeproof.impl.apiserver.registry import (
    pod_annotations,
    pod_containers,
    pod_level_resources,
    pod_resources,
    pod_scheduling,
    pod_security,
    pod_volumes,
    pod_windows,
)
from kubeproof.impl.apiserver.registry.pod_containers import PodParts
from kubeproof.impl.apiserver.strategy import Object

DISABLED = ("schedulingGroup",)
"""Fields that servers drop unless a feature gate is switched on."""
LISTS = ("containers", "initContainers", "ephemeralContainers")
RESTART_POLICIES = ("Always", "OnFailure", "Never")
DNS_POLICIES = ("ClusterFirstWithHostNet", "ClusterFirst", "Default", "None")
NAMES = {"serviceAccountName": SUBDOMAIN, "nodeName": SUBDOMAIN, "priorityClassName": SUBDOMAIN, "runtimeClassName": SUBDOMAIN}
LABELS = ("hostname", "subdomain")


def default(spec: Object) -> None:
    """Complete a specification."""
    fill(spec, dnsPolicy="ClusterFirst", restartPolicy="Always", schedulerName="default-scheduler")
    fill(spec, securityContext={}, terminationGracePeriodSeconds=30)
    share_account(spec)
    for _, container in all_containers(spec, ""):
        pod_containers.default(container)
    for volume in spec.get("volumes") or ():
        pod_volumes.default(volume)
    for name in DISABLED:
        spec.pop(name, None)


def share_account(spec: Object) -> None:
    """Show the service account under both of its names."""
    if account := spec.get("serviceAccountName") or spec.get("serviceAccount"):
        spec |= {"serviceAccountName": account, "serviceAccount": account}


def all_containers(spec: Object, field: str) -> list[tuple[str, Object]]:
    """The containers of all sorts, with their paths."""
    return [(f"{field}.{name}[{number}]", each) for name in LISTS for number, each in enumerate(spec.get(name) or ())]


def problems(spec: Object, field: str, pod: str | None = None) -> Iterator[Cause]:
    """Problems with a specification. `pod` is the name of the pod; None in a template."""
    volumes, causes = pod_volumes.problems(spec.get("volumes") or (), f"{field}.volumes", pod)
    yield from causes
    claims = spec.get("resourceClaims") or []
    yield from _claims(claims, f"{field}.resourceClaims")
    grace_period, restart_policy = spec.get("terminationGracePeriodSeconds"), spec.get("restartPolicy") or ""
    by_name = {claim["name"]: claim for claim in claims if claim.get("name")}
    parts = PodParts(volumes, by_name, grace_period, restart_policy, spec.get("hostUsers") is not False)
    containers, before, added = (spec.get(name) or [] for name in LISTS)
    yield from pod_containers.problems(containers, parts, f"{field}.containers")
    yield from pod_containers.init_problems(before, containers, parts, f"{field}.initContainers")
    yield from pod_containers.ephemeral_problems(added, [*containers, *before], parts, f"{field}.ephemeralContainers")
    yield from pod_level_resources.problems(spec, f"{field}.resources")
    yield from choice(f"{field}.restartPolicy", restart_policy, RESTART_POLICIES)
    yield from pod_security.pod_problems(spec, field)
    yield from pod_security.system_problems(spec, all_containers(spec, field), field)
    yield from pod_windows.host_process_problems(spec, all_containers(spec, field), field)
    yield from pod_scheduling.problems(spec, field)
    yield from _network(spec, field)
    yield from _references(spec, field)
    yield from between(f"{field}.activeDeadlineSeconds", spec.get("activeDeadlineSeconds"), 1, 2**31 - 1)
    if spec.get("preemptionPolicy") is not None:
        yield from choice(f"{field}.preemptionPolicy", spec["preemptionPolicy"], ("PreemptLowerPriority", "Never"))
    yield from pod_resources.problems({"limits": spec.get("overhead")}, f"{field}.overhead")


def _claims(claims: list[Object], field: str) -> Iterator[Cause]:
    names: list[str] = []
    for number, claim in enumerate(claims):
        path, name = f"{field}[{number}]", claim.get("name") or ""
        if name and name in names:
            yield duplicate(f"{path}.name", name)
        else:
            yield from named(f"{path}.name", name, LABEL)
        names.append(name)
        sources = [inner for inner in ("resourceClaimName", "resourceClaimTemplateName") if claim.get(inner) is not None]
        if len(sources) != 1:
            yield invalid_value(path, claim, "must specify one of: `resourceClaimName`, `resourceClaimTemplateName`")
        for inner in sources:
            yield from formed(f"{path}.{inner}", claim[inner], SUBDOMAIN)


def _references(spec: Object, field: str) -> Iterator[Cause]:
    for names, form in ((NAMES, SUBDOMAIN), (LABELS, LABEL)):
        for name in names:
            if spec.get(name) and (problem := form.problem(spec[name])):
                yield invalid_value(f"{field}.{name}", spec[name], problem)
    for number, gate in enumerate(spec.get("readinessGates") or ()):
        yield from qualified(f"{field}.readinessGates[{number}].conditionType", gate.get("conditionType"))


def _network(spec: Object, field: str) -> Iterator[Cause]:
    policy, config, path = spec.get("dnsPolicy"), spec.get("dnsConfig"), f"{field}.dnsConfig"
    yield from choice(f"{field}.dnsPolicy", policy, DNS_POLICIES)
    servers, searches = (config or {}).get("nameservers") or [], (config or {}).get("searches") or []
    if policy == "None" and config is None:
        yield required(path, "must provide `dnsConfig` when `dnsPolicy` is None")
    elif policy == "None" and not servers:
        yield required(f"{path}.nameservers", "must provide at least one DNS nameserver when `dnsPolicy` is None")
    if len(servers) > 3:
        yield invalid_value(f"{path}.nameservers", servers, "must not have more than 3 nameservers")
    for number, server in enumerate(servers):
        yield from address(f"{path}.nameservers[{number}]", server)
    if len(searches) > 32 or len(" ".join(searches)) > 2048:
        yield invalid_value(f"{path}.searches", searches, "must not have more than 32 search paths or 2048 characters")
    for number, search in enumerate(searches):
        if search != "." and (problem := SUBDOMAIN.problem(search.removesuffix(".").replace("_", "-"))):
            yield invalid_value(f"{path}.searches[{number}]", search, problem)
    for number, option in enumerate((config or {}).get("options") or ()):
        if not option.get("name"):
            yield required(f"{path}.options[{number}]", "must not be empty")
    for number, alias in enumerate(spec.get("hostAliases") or ()):
        yield from address(f"{field}.hostAliases[{number}].ip", alias.get("ip"))
        for place, name in enumerate(alias.get("hostnames") or ()):
            if problem := SUBDOMAIN.problem(name):
                yield invalid_value(f"{field}.hostAliases[{number}].hostnames[{place}]", name, problem)


def host_port_problems(spec: Object, field: str, *, is_pod: bool) -> Iterator[Cause]:
    """On the network of the node a container has the ports that it uses. Templates may leave them out."""
    if not spec.get("hostNetwork"):
        return
    for number, container in enumerate(spec.get("containers") or ()):
        for place, port in enumerate(container.get("ports") or ()):
            on_host = port.get("hostPort") or 0
            if (is_pod or on_host) and on_host != port.get("containerPort"):
                path = f"{field}.containers[{number}].ports[{place}].hostPort"
                yield invalid_value(path, on_host, "must match `containerPort` when `hostNetwork` is true")


def template_problems(template: Object, field: str) -> Iterator[Cause]:
    """Problems with the specification of a template."""
    spec, path = template.get("spec") or {}, f"{field}.spec"
    annotations = (template.get("metadata") or {}).get("annotations") or {}
    yield from pod_annotations.problems(annotations, spec, f"{field}.annotations")
    yield from problems(spec, path)
    yield from host_port_problems(spec, path, is_pod=False)
    if spec.get("ephemeralContainers"):
        yield forbidden_field(f"{path}.ephemeralContainers", "ephemeral containers not allowed in pod template")
