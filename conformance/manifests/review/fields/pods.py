"""The conditions under which a field of a pod breaks a rule of the kubelet, or needs what the search does not model."""

import re

from kubeproof.conformance.manifests.reading.app_version import may_have
from kubeproof.conformance.manifests.review.fields.rows import (
    Use,
    unmodelled,
    violates,
)
from kubeproof.conformance.manifests.review.risks import CONTAINERS_CREATED, NAMES_RESOLVE, READINESS, Effect
from kubeproof.conformance.systems.kubernetes.inputs.applying.references import SOURCES
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.apiserver.quantities import parse

SAFE_SYSCTLS = re.compile(
    r"kernel.shm_rmid_forced|net.ipv4.(?:ping_group_range|ip_(?:local_port_range|unprivileged_port_start|local_reserved_ports)"
    r"|tcp_(?:syncookies|keepalive_(?:time|intvl|probes)|fin_timeout|[rw]mem))"
)
"""From pkg/kubelet/sysctl/safe_sysctls.go. A slash may stand for a dot."""
IMAGE = re.compile(
    r"(?:[\w.\[\]:-]+/)?[a-z0-9][a-z0-9._-]*(?:/[a-z0-9][a-z0-9._-]*)*(?::\w[\w.-]{0,127})?"
    r"(?:@sha(?:256:[0-9a-f]{64}|384:[0-9a-f]{96}|512:[0-9a-f]{128}))?"
)
"""It accepts every name that the grammar of github.com/distribution/reference does."""
VARIABLE = re.compile(r"\$[{(A-Za-z_]|\{\{|<path:")
MEMORY_MIN = parse("6Mi")
LARGEST = {"cpu": parse("96"), "memory": parse("500Gi")}
"""Few clusters have nodes for larger requests."""


@unmodelled(in_dumps=True)
def names_other_scheduler(use: Use) -> object:
    """Only the default scheduler is run."""
    return use.value != "default-scheduler"


@unmodelled(in_dumps=True)
def ends_bare_pod(use: Use) -> object:
    """The kubelet ends the pod at that time, and nothing replaces it."""
    return use.ref.kind == "Pod"


@unmodelled(in_dumps=True)
def keeps_pod(use: Use) -> object:
    """A deleted pod stays until something removes its finalizer."""
    return "template" in use.keys or use.ref.kind == "Pod"


@unmodelled(events=("drain", "upgrade"), effect=Effect.REMARK)
def tolerates_cordon(use: Use) -> object:
    """The replacement of an evicted pod may return to the cordoned node, and is then lost when that node is shut down."""
    toleration = use.get_parent()
    has_key = toleration.get("key") in (None, "node.kubernetes.io/unschedulable")
    has_effect = toleration.get("effect") in (None, "NoSchedule")
    return use.ref.kind in ("Deployment", "StatefulSet", "ReplicaSet") and has_key and has_effect


@unmodelled(effect=Effect.REMARK)
def is_unsafe_sysctl(use: Use) -> object:
    """The kubelet rejects the pod unless its --allowed-unsafe-sysctls has this one."""
    return not SAFE_SYSCTLS.fullmatch(use.value)


@unmodelled(effect=Effect.REMARK)
def lacks_os_selector(use: Use) -> object:
    """The scheduler ignores it, and a kubelet of another system rejects the pod."""
    return use.value != use.pod.get("nodeSelector", {}).get("kubernetes.io/os", "linux")


@violates(CONTAINERS_CREATED, "write the image as [REGISTRY/]NAME[:TAG][@DIGEST], with NAME in lower case and no empty part")
def is_invalid_image(use: Use) -> object:
    """The kubelet cannot parse this name of an image."""
    # See applyDefaultImageTag in pkg/kubelet/images/image_manager.go.
    return not IMAGE.fullmatch(use.value) and not VARIABLE.search(use.value)


@unmodelled(effect=Effect.REMARK)
def has_variable(use: Use) -> object:
    """Something must replace the variable in this name of an image."""
    return VARIABLE.search(use.value)


@unmodelled(effect=Effect.REMARK)
def never_pulls(use: Use) -> object:
    """The container starts only on a node that already has its image."""
    return use.value == "Never"


@unmodelled(fix="correct the amount or its unit, such as Mi")
def has_tiny_memory(use: Use) -> object:
    """A runtime may not start a container in less than 6Mi of memory; the suffix m means thousandths of a byte."""
    is_tiny = 0 < parse(use.value.get("memory", "0")).nanos < MEMORY_MIN.nanos
    return use.descend("memory") if is_tiny else None


@unmodelled(fix="correct the amount or its unit; if your nodes are that large, add the Nodes to the input")
def is_huge_request(use: Use) -> object:
    """Few real nodes fit this request, so the pod may stay Pending."""
    for name, most in LARGEST.items():
        field = "requests" if name in use.value.get("requests", {}) else "limits"
        if parse(use.value.get(field, {}).get(name, "0")).nanos > most.nanos and not use.version.list_kind("Node"):
            return use.descend(field, name)
    return None


@violates(CONTAINERS_CREATED, "give the hook a port number, or the name of one of the container's ports")
def fails_post_start(use: Use) -> object:
    """The container lacks this port, and the kubelet kills a container whose postStart hook fails."""
    port = use.value.get("httpGet", {}).get("port")
    return (
        isinstance(port, str)
        and not port.isdecimal()
        and all(own.get("name") != port for own in use.get_parent(2).get("ports", ()))
    )


@unmodelled(in_dumps=True)
def names_other_controller(use: Use) -> object:
    """Only the built-in Job controller is run."""
    return use.value != "kubernetes.io/job-controller"


@violates(CONTAINERS_CREATED, "define the variable under `env` of the container")
def lacks_variable(use: Use) -> object:
    """The container lacks a variable of this expression, without which the kubelet does not create it."""
    container = use.get_parent(3)
    names = {variable["name"] for variable in container.get("env", ())}
    return "envFrom" not in container and not names.issuperset(re.findall(r"\$\((\w+)\)", use.value))


@violates(NAMES_RESOLVE, "set subPath to a file that the volume has, or add that file to it")
def lacks_sub_path(use: Use) -> object:
    """Its ConfigMap or Secret has no such file, so the kubelet mounts an empty folder instead."""
    # See makeMounts in pkg/kubelet/kubelet_pods.go.
    volumes = {volume["name"]: volume for volume in use.pod.get("volumes", ())}
    path = use.value.removeprefix("./")
    for kind, word in SOURCES.items():
        source = volumes.get(use.get_parent()["name"], {}).get(word)
        if not source or source.get("optional") or path == ".":
            continue
        if "items" in source:
            return not any(item["path"].removeprefix("./").startswith(path) for item in source["items"])
        providers = use.version.providers.get(Ref(kind, use.ref.namespace, source.get("name") or source.get("secretName", "")))
        return providers and not any(may_have(manifest, path) for manifest in providers)
    return False


@unmodelled(READINESS, fix="name the condition that the controller of the gate sets")
def is_never_opened(use: Use) -> bool:
    """No controller opens this readiness gate, since Kubernetes sets the condition only on a ready or a disrupted pod."""
    return use.value in ("Ready", "DisruptionTarget")
