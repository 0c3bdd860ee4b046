"""Security contexts of pods and containers (kubernetes, pkg/apis/core/validation)."""

import re
from collections.abc import Iterable, Iterator

from kubeproof.impl.apiserver.checks import between, choice
from kubeproof.impl.apiserver.errors import Cause, duplicate, forbidden_field, invalid_value, not_supported, required
from kubeproof.impl.apiserver.registry import pod_windows
from kubeproof.impl.apiserver.strategy import Object

SYSCTL = re.compile(r"([a-z0-9]([-_a-z0-9]*[a-z0-9])?[./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?")
PROFILES = ("Localhost", "RuntimeDefault", "Unconfined")
CHOICES = {
    "fsGroupChangePolicy": ("Always", "OnRootMismatch"),
    "supplementalGroupsPolicy": ("Merge", "Strict"),
    "seLinuxChangePolicy": ("MountOption", "Recursive"),
}
OF_HOST = ("hostNetwork", "hostPID", "hostIPC")
ONLY_LINUX = (
    "appArmorProfile", "seLinuxOptions", "seccompProfile", "fsGroup", "fsGroupChangePolicy", "sysctls", "runAsUser",
    "runAsGroup", "supplementalGroups", "supplementalGroupsPolicy", "seLinuxChangePolicy",
)  # fmt: skip
ONLY_LINUX_CONTAINERS = (
    "appArmorProfile", "seLinuxOptions", "seccompProfile", "capabilities", "readOnlyRootFilesystem", "privileged",
    "allowPrivilegeEscalation", "procMount", "runAsUser", "runAsGroup",
)  # fmt: skip


def pod_problems(spec: Object, field: str) -> Iterator[Cause]:
    """Problems with the security context of a pod, and with what it shares with its node."""
    context, path = spec.get("securityContext") or {}, f"{field}.securityContext"
    yield from _ids(context, path)
    yield from between(f"{path}.fsGroup", context.get("fsGroup"), 0, 2**31 - 1)
    for number, group in enumerate(context.get("supplementalGroups") or ()):
        yield from between(f"{path}.supplementalGroups[{number}]", group, 0, 2**31 - 1)
    if spec.get("shareProcessNamespace") and spec.get("hostPID"):
        yield invalid_value(f"{path}.shareProcessNamespace", True, "ShareProcessNamespace and HostPID cannot both be enabled")
    yield from _sysctls(context.get("sysctls") or (), spec, f"{path}.sysctls")
    for name, supported in CHOICES.items():
        if context.get(name) is not None and context[name] not in supported:
            yield not_supported(f"{path}.{name}", context[name], supported)
    yield from _profiles(context, path)
    if spec.get("hostUsers") is False:
        for name, shown in zip(OF_HOST, ("hostNetwork", "HostPID", "HostIPC"), strict=True):
            if spec.get(name):
                yield forbidden_field(f"{field}.{shown}", "when `pod.Spec.HostUsers` is false")


def container_problems(context: Object | None, field: str, *, uses_host_users: bool) -> Iterator[Cause]:
    """Problems with the security context of a container."""
    context = context or {}
    yield from _ids(context, field)
    if (mount := context.get("procMount")) is not None:
        if mount not in ("Default", "Unmasked"):
            yield not_supported(f"{field}.procMount", mount, ("Default", "Unmasked"))
        elif mount == "Unmasked" and uses_host_users:
            yield invalid_value(f"{field}.procMount", mount, "`hostUsers` must be false to use `Unmasked`")
    if context.get("allowPrivilegeEscalation") is False:
        if context.get("privileged"):
            yield invalid_value(field, context, "cannot set `allowPrivilegeEscalation` to false and `privileged` to true")
        if "CAP_SYS_ADMIN" in ((context.get("capabilities") or {}).get("add") or ()):
            message = "cannot set `allowPrivilegeEscalation` to false and `capabilities.Add` CAP_SYS_ADMIN"
            yield invalid_value(field, context, message)
    yield from _profiles(context, field)


def system_problems(spec: Object, containers: Iterable[tuple[str, Object]], field: str) -> Iterator[Cause]:
    """The fields that the operating system of a pod does not have. `containers` come with their paths."""
    name = (spec.get("os") or {}).get("name")
    if name is None:
        return
    if not name:
        yield required(f"{field}.os.name", "cannot be empty")
        return
    if name not in ("linux", "windows"):
        yield not_supported(f"{field}.os", name, ("linux", "windows"))
        return
    is_linux, message = name == "linux", f"cannot be set for a {name} pod"
    contexts = [
        (f"{path}.securityContext", each.get("securityContext") or {}, ONLY_LINUX_CONTAINERS) for path, each in containers
    ]
    for path, context, names in [(f"{field}.securityContext", spec.get("securityContext") or {}, ONLY_LINUX), *contexts]:
        for inner in ("windowsOptions",) if is_linux else names:
            if context.get(inner) is not None:
                yield forbidden_field(f"{path}.{inner}", message)
    for inner in () if is_linux else ("hostUsers", "hostPID", "hostIPC", "shareProcessNamespace"):
        if spec.get(inner) or (spec.get(inner) is False and inner in ("hostUsers", "shareProcessNamespace")):
            yield forbidden_field(f"{field}.{inner}", message)


def _ids(context: Object, field: str) -> Iterator[Cause]:
    for name in ("runAsUser", "runAsGroup"):
        yield from between(f"{field}.{name}", context.get(name), 0, 2**31 - 1)


def _profiles(context: Object, field: str) -> Iterator[Cause]:
    yield from pod_windows.problems(context.get("windowsOptions"), f"{field}.windowsOptions")
    for name in ("seccompProfile", "appArmorProfile"):
        if (profile := context.get(name)) is None:
            continue
        path, own = f"{field}.{name}", profile.get("localhostProfile")
        yield from choice(f"{path}.type", profile.get("type"), PROFILES)
        if profile.get("type") != "Localhost":
            if own is not None:
                yield invalid_value(f"{path}.localhostProfile", own, "can only be set when type is Localhost")
        elif own is None or (name == "appArmorProfile" and not own):
            yield required(f"{path}.localhostProfile", "must be set when type is Localhost")
        elif name == "seccompProfile" and (own.startswith("/") or ".." in own.split("/")):
            yield invalid_value(f"{path}.localhostProfile", own, "must be a relative path without '..'")
        elif name == "appArmorProfile" and own != own.strip():
            yield invalid_value(f"{path}.localhostProfile", own, "must not be padded with whitespace")


def _sysctls(sysctls: Iterable[Object], spec: Object, field: str) -> Iterator[Cause]:
    names = set()
    for number, sysctl in enumerate(sysctls):
        path, name = f"{field}[{number}].name", sysctl.get("name") or ""
        if not name:
            yield required(path)
        elif len(name) > 253 or not SYSCTL.fullmatch(name):
            yield invalid_value(
                path, name, "must have at most 253 characters and consist of segments with dots or slashes between"
            )
        elif name in names:
            yield duplicate(path, name)
        names.add(name)
        dotted = name.replace("/", ".")
        if (spec.get("hostNetwork") and dotted.startswith("net.")) or (
            spec.get("hostIPC") and dotted.startswith(("kernel.shm", "kernel.msg", "kernel.sem", "fs.mqueue."))
        ):
            yield invalid_value(path, name, "may not be specified when the pod shares this namespace with its node")
