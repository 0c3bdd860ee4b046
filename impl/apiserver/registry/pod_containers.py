"""Containers of pods: their defaults and rules (kubernetes, pkg/apis/core/v1/defaults.go and validation)."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from kubeproof.impl.apiserver.checks import PORT_NAME, between, choice, named, unique
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import (
    Cause,
    duplicate,
    forbidden_field,
    invalid_value,
    not_found_value,
    not_supported,
    required,
    too_many,
)
from kubeproof.impl.apiserver.names import LABEL
from kubeproof.impl.apiserver.registry import pod_environment, pod_probes, pod_resources, pod_security, pod_volumes
from kubeproof.impl.apiserver.registry.pod_images import pull_policy
from kubeproof.impl.apiserver.strategy import Object

PROTOCOLS = ("SCTP", "TCP", "UDP")
PULL_POLICIES = ("Always", "IfNotPresent", "Never")
MESSAGE_POLICIES = ("File", "FallbackToLogsOnError")
RESTART_POLICIES = ("Always", "OnFailure", "Never")
RESTART_ACTIONS = ("Restart", "RestartAllContainers")
RULES_MAX, CODES_MAX = 20, 255
RESIZE_POLICIES = ("NotRequired", "RestartContainer")
EPHEMERAL_FORBIDDEN = (
    "ports", "resources", "resizePolicy", "restartPolicy", "restartPolicyRules", *pod_probes.PROBES, "lifecycle",
)  # fmt: skip
"""Fields that are for containers on which others rely."""


class PodParts(NamedTuple):
    """Parts of a pod to which its containers refer."""

    volumes: Mapping[str, Object]
    claims: Mapping[str, Object]
    grace_period: int | None
    restart_policy: str
    uses_host_users: bool


def default(container: Object) -> None:
    """Complete a container."""
    fill(container, imagePullPolicy=pull_policy(container.get("image") or ""))
    fill(container, terminationMessagePath="/dev/termination-log", terminationMessagePolicy="File")
    for port in container.get("ports") or ():
        fill(port, protocol="TCP")
    for variable in container.get("env") or ():
        pod_environment.default(variable)
    pod_probes.default(container)


def request_limits(container: Object) -> None:
    """Let a container request as much as its limits, unless it requests less."""
    resources = container["resources"]
    if resources.get("limits"):
        resources["requests"] = resources["limits"] | (resources.get("requests") or {})


# ---- validation


def problems(containers: Sequence[Object], parts: PodParts, field: str) -> Iterator[Cause]:
    """Problems with the containers of a pod."""
    if not containers:
        yield required(field)
    for number, container in enumerate(containers):
        path = f"{field}[{number}]"
        yield from _container(container, parts, path)
        yield from pod_probes.problems(container, parts.grace_period, path)
        yield from _restart_rules(container, path)
        if container.get("name") in [other.get("name") for other in containers[:number]]:
            yield duplicate(f"{path}.name", container.get("name"))
    yield from _host_ports(containers, field)


def init_problems(containers: Sequence[Object], others: Sequence[Object], parts: PodParts, field: str) -> Iterator[Cause]:
    """Problems with the containers that run before the others."""
    names = {container.get("name") for container in others}
    for number, container in enumerate(containers):
        path, name = f"{field}[{number}]", container.get("name")
        yield from _container(container, parts, path)
        yield from _restart_rules(container, path)
        if name in names:
            yield duplicate(f"{path}.name", name)
        names |= {name} if name else set()
        yield from _host_ports([container], field)
        if container.get("restartPolicy") == "Always":
            yield from pod_probes.problems(container, parts.grace_period, path)
            continue
        for place, policy in enumerate(container.get("resizePolicy") or ()):
            if policy.get("restartPolicy") == "RestartContainer":
                message = "must not be set to 'RestartContainer' for non-sidecar initContainers"
                yield invalid_value(f"{path}.resizePolicy[{place}].restartPolicy", "RestartContainer", message)
        for inner in ("lifecycle", *pod_probes.PROBES):
            if container.get(inner) is not None:
                yield forbidden_field(f"{path}.{inner}", "may not be set for init containers without restartPolicy=Always")


def ephemeral_problems(containers: Sequence[Object], others: Sequence[Object], parts: PodParts, field: str) -> Iterator[Cause]:
    """Problems with the containers that were added to a running pod."""
    lasting = [container.get("name") for container in others]
    for number, container in enumerate(containers):
        path, name, target = f"{field}[{number}]", container.get("name"), container.get("targetContainerName")
        yield from _container(container, parts, path)
        yield from image_problems(container, path)
        if name in [*lasting, *[other.get("name") for other in containers[:number]]]:
            yield duplicate(f"{path}.name", name)
        if target and target not in lasting:
            yield not_found_value(f"{path}.targetContainerName", target)
        for inner in EPHEMERAL_FORBIDDEN:
            if container.get(inner):
                yield forbidden_field(f"{path}.{inner}", "cannot be set for an Ephemeral Container")
        for place, mount in enumerate(container.get("volumeMounts") or ()):
            for inner in ("subPath", "subPathExpr"):
                if mount.get(inner):
                    yield forbidden_field(f"{path}.volumeMounts[{place}].{inner}", "cannot be set for an Ephemeral Container")


def image_problems(container: Object, field: str) -> Iterator[Cause]:
    """Pods need the name of an image as it is; templates may have something around it."""
    image = container.get("image") or ""
    if image != image.strip():
        yield invalid_value(f"{field}.image", image, "must not have leading or trailing whitespace")


def _container(container: Object, parts: PodParts, field: str) -> Iterator[Cause]:
    yield from named(f"{field}.name", container.get("name"), LABEL)
    if not container.get("image"):
        yield required(f"{field}.image")
    yield from choice(f"{field}.terminationMessagePolicy", container.get("terminationMessagePolicy"), MESSAGE_POLICIES)
    yield from choice(f"{field}.imagePullPolicy", container.get("imagePullPolicy"), PULL_POLICIES)
    yield from _ports(container.get("ports") or (), f"{field}.ports")
    yield from pod_environment.problems(container, field)
    yield from pod_volumes.mount_problems(container, parts.volumes, field)
    yield from pod_resources.problems(container.get("resources"), f"{field}.resources", parts.claims)
    yield from _resize_policy(container.get("resizePolicy") or [], parts.restart_policy, f"{field}.resizePolicy")
    security = container.get("securityContext")
    yield from pod_security.container_problems(security, f"{field}.securityContext", uses_host_users=parts.uses_host_users)


def _ports(ports: Iterable[Object], field: str) -> Iterator[Cause]:
    names = set()
    for number, port in enumerate(ports):
        path, name = f"{field}[{number}]", port.get("name")
        if name:
            if problem := PORT_NAME.problem(name):
                yield invalid_value(f"{path}.name", name, problem)
            elif name in names:
                yield duplicate(f"{path}.name", name)
            names.add(name)
        if not port.get("containerPort"):
            yield required(f"{path}.containerPort")
        else:
            yield from between(f"{path}.containerPort", port["containerPort"], 1, 65535)
        yield from between(f"{path}.hostPort", port.get("hostPort") or None, 1, 65535)
        yield from choice(f"{path}.protocol", port.get("protocol"), PROTOCOLS)


def _host_ports(containers: Iterable[Object], field: str) -> Iterator[Cause]:
    """Each port of a node has one container."""
    taken = set()
    for number, container in enumerate(containers):
        for place, port in enumerate(container.get("ports") or ()):
            wanted = (port.get("protocol"), port.get("hostIP") or "", port.get("hostPort") or 0)
            if wanted[2] and wanted in taken:
                yield duplicate(f"{field}[{number}].ports[{place}].hostPort", "/".join(map(str, wanted)))
            taken.add(wanted)


def _restart_rules(container: Object, field: str) -> Iterator[Cause]:
    policy, rules = container.get("restartPolicy"), container.get("restartPolicyRules") or []
    if policy is not None and policy not in RESTART_POLICIES:
        yield not_supported(f"{field}.restartPolicy", policy, RESTART_POLICIES)
    if rules and policy is None:
        yield required(f"{field}.restartPolicy", "must specify restartPolicy when restart rules are used")
    if len(rules) > RULES_MAX:
        yield too_many(f"{field}.restartPolicyRules", len(rules), RULES_MAX)
    for number, rule in enumerate(rules):
        path, codes = f"{field}.restartPolicyRules[{number}]", rule.get("exitCodes")
        if rule.get("action") not in RESTART_ACTIONS:
            yield not_supported(f"{path}.action", rule.get("action"), RESTART_ACTIONS)
        if codes is None:
            yield required(f"{path}.exitCodes")
            continue
        if codes.get("operator") not in ("In", "NotIn"):
            yield not_supported(f"{path}.exitCodes.operator", codes.get("operator"), ("In", "NotIn"))
        if len(codes.get("values") or ()) > CODES_MAX:
            yield too_many(f"{path}.exitCodes.values", len(codes["values"]), CODES_MAX)


def _resize_policy(policies: Sequence[Object], restart_policy: str, field: str) -> Iterator[Cause]:
    yield from unique(f"{field}[{{}}]", [policy.get("resourceName") for policy in policies])
    for policy in policies:
        yield from choice(field, policy.get("resourceName"), ("cpu", "memory"))
        yield from choice(field, policy.get("restartPolicy"), RESIZE_POLICIES)
        if restart_policy == "Never" and policy.get("restartPolicy") != "NotRequired":
            yield invalid_value(field, policy.get("restartPolicy"), "must be 'NotRequired' when `restartPolicy` is 'Never'")
