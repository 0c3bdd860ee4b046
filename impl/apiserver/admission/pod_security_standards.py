"""The Pod Security Standards: what the levels baseline and restricted forbid in each version (pod-security-admission, policy)."""

from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.errors import quoted
from kubeproof.impl.apiserver.registry.pod_annotations import APPARMOR
from kubeproof.impl.apiserver.strategy import Object

DEFAULT_CAPABILITIES = (
    "AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "MKNOD", "NET_BIND_SERVICE", "SETFCAP", "SETGID",
    "SETPCAP", "SETUID", "SYS_CHROOT",
)  # fmt: skip
SAFE_VOLUMES = "configMap", "csi", "downwardAPI", "emptyDir", "ephemeral", "image", "persistentVolumeClaim", "projected", "secret"
SAFE_PROFILES = "RuntimeDefault", "Localhost"
SELINUX_TYPES = {"": 0, "container_t": 0, "container_init_t": 0, "container_kvm_t": 0, "container_engine_t": 31}
"""Each with the minor version from which on it is allowed, as in SYSCTLS."""
SYSCTLS = {
    "kernel.shm_rmid_forced": 0,
    **{f"net.ipv4.{each}": 0 for each in ("ip_local_port_range", "tcp_syncookies", "ping_group_range")},
    "net.ipv4.ip_unprivileged_port_start": 0,
    "net.ipv4.ip_local_reserved_ports": 27,
    **{f"net.ipv4.tcp_{each}": 29 for each in ("keepalive_time", "fin_timeout", "keepalive_intvl", "keepalive_probes")},
    **{f"net.ipv4.tcp_{each}": 32 for each in ("rmem", "wmem")},
    **{f"net.ipv4.tcp_{each}": 37 for each in ("slow_start_after_idle", "notsent_lowat")},  # k/k#138389
}
SECCOMP_ANNOTATION = "seccomp.security.alpha.kubernetes.io/"
HANDLERS = "livenessProbe", "readinessProbe", "startupProbe", "lifecycle.postStart", "lifecycle.preStop"


class Violation(NamedTuple):
    """The control that a pod violates, and where."""

    reason: str
    detail: str


class _Found(NamedTuple):
    """Forbidden values, and who has them."""

    in_pod: bool
    containers: list[str]
    values: list[Any]

    def __bool__(self) -> bool:
        return bool(self.values)

    @property
    def who(self) -> str:
        return " and ".join(["pod"] * self.in_pod + [_counted("container", self.containers)] * bool(self.containers))


class _Pod:
    """A pod or a template, as it is checked by the standards of the Kubernetes version 1.`minor`."""

    def __init__(self, value: Object, minor: int) -> None:
        self.minor, self.spec = minor, value.get("spec") or {}
        self.annotations: dict[str, str] = _at(value, "metadata.annotations") or {}
        lists = (self.spec.get(name) or () for name in ("initContainers", "containers", "ephemeralContainers"))
        self.containers: list[Object] = [container for each in lists for container in each]
        self.is_windows = minor >= 25 and _at(self.spec, "os.name") == "windows"
        self.has_user_namespace = minor >= 35 and self.spec.get("hostUsers") is False

    def in_containers(self, forbidden: Callable[[Object], Iterable[Any]]) -> _Found:
        """The values that a function finds in the containers."""
        found = [(each.get("name") or "", values) for each in self.containers if (values := [*forbidden(each)])]
        return _Found(False, [name for name, _ in found], [value for _, values in found for value in values])

    def setting(self, path: str, is_forbidden: Callable[[Any], object] = bool) -> _Found:
        """The forbidden values of a field of the security contexts, in the pod and in its containers."""

        def forbidden(holder: Object) -> list[Any]:
            value = _at(holder, f"securityContext.{path}")
            return [value] if value is not None and is_forbidden(value) else []

        own, found = forbidden(self.spec), self.in_containers(forbidden)
        return _Found(bool(own), found.containers, own + found.values)

    def lacking(self, path: str) -> _Found:
        """The containers for which neither they nor the pod set a field of the security context."""
        field = f"securityContext.{path}"
        return self.in_containers(lambda each: [None] * (_at(each, field) is None and _at(self.spec, field) is None))


def violations(value: Object, level: str, minor: int) -> list[Violation]:
    """The violations of a pod or template, in the real server's order. A restricted control replaces its baseline form."""
    if level == "privileged":
        return []
    stricter = [each for each in RESTRICTED if minor >= each.since] if level == "restricted" else []
    replaced = {each.replaces for each in stricter}
    checks = [check for check in BASELINE if check not in replaced] + [each.check for each in stricter]
    pod = _Pod(value, minor)
    return [violation for check in checks for violation in check(pod)]


# ---- baseline


def _app_armor(pod: _Pod) -> Iterator[Violation]:
    found = pod.setting("appArmorProfile.type", lambda type_: type_ not in SAFE_PROFILES)
    annotations = sorted(
        f"{name}={quoted(value)}"
        for name, value in pod.annotations.items()
        if name.startswith(APPARMOR) and value not in ("", "runtime/default") and not value.startswith("localhost/")
    )
    if values := sorted({*found.values}) + annotations:
        who = " and ".join(filter(None, (found.who, _plural("annotation", annotations) if annotations else "")))
        yield Violation(
            _plural("forbidden AppArmor profile", values), f"{who} must not set AppArmor profile type to {_all(values)}"
        )


def _added_capabilities(pod: _Pod, allowed: Iterable[str]) -> str:
    found = pod.in_containers(lambda each: {*(_at(each, "securityContext.capabilities.add") or ())}.difference(allowed))
    return f"{found.who} must not include {_distinct(found.values)} in securityContext.capabilities.add" if found else ""


def _capabilities(pod: _Pod) -> Iterator[Violation]:
    if detail := _added_capabilities(pod, DEFAULT_CAPABILITIES):
        yield Violation("non-default capabilities", detail)


def _host_namespaces(pod: _Pod) -> Iterator[Violation]:
    if shared := [f"{name}=true" for name in ("hostNetwork", "hostPID", "hostIPC") if pod.spec.get(name)]:
        yield Violation("host namespaces", ", ".join(shared))


def _host_paths(pod: _Pod) -> Iterator[Violation]:
    if names := [each["name"] for each in pod.spec.get("volumes") or () if each.get("hostPath") is not None]:
        yield Violation("hostPath volumes", _counted("volume", names))


def _host_ports(pod: _Pod) -> Iterator[Violation]:
    if found := pod.in_containers(lambda each: filter(None, (port.get("hostPort") for port in each.get("ports") or ()))):
        ports = sorted({*map(str, found.values)})
        yield Violation("hostPort", f"{_users('container', found.containers)} {_plural('hostPort', ports)} {', '.join(ports)}")


def _probe_hosts(pod: _Pod) -> Iterator[Violation]:
    paths = [f"{handler}.{action}.host" for handler in HANDLERS for action in ("httpGet", "tcpSocket")]
    if pod.minor >= 34 and (found := pod.in_containers(lambda each: filter(None, (_at(each, path) for path in paths)))):
        what = "probe or lifecycle host"
        yield Violation(what, f"{_users('container', sorted(found.containers))} {_counted(what, sorted({*found.values}))}")


def _privileged(pod: _Pod) -> Iterator[Violation]:
    if found := pod.setting("privileged"):
        yield Violation("privileged", f"{found.who} must not set securityContext.privileged=true")


def _proc_mount(pod: _Pod) -> Iterator[Violation]:
    if not pod.has_user_namespace:
        yield from _default_proc_mount(pod)


def _se_linux(pod: _Pod) -> Iterator[Violation]:
    def is_safe(type_: str | None) -> bool:
        return _is_allowed(type_ or "", SELINUX_TYPES, pod)

    if found := pod.setting("seLinuxOptions", lambda each: not is_safe(each.get("type")) or each.get("user") or each.get("role")):
        types = sorted({each["type"] for each in found.values if not is_safe(each.get("type"))})
        details = [_counted("type", types)] * bool(types)
        details += [f"{name} may not be set" for name in ("user", "role") if any(each.get(name) for each in found.values)]
        yield Violation("seLinuxOptions", f"{found.who} set forbidden securityContext.seLinuxOptions: {'; '.join(details)}")


def _seccomp(pod: _Pod) -> Iterator[Violation]:
    if pod.minor < 19:
        yield from _seccomp_annotations(pod)
    elif found := pod.setting("seccompProfile.type", lambda type_: type_ not in SAFE_PROFILES):
        detail = f"{found.who} must not set securityContext.seccompProfile.type to {_distinct(found.values)}"
        yield Violation("seccompProfile", detail)


def _seccomp_annotations(pod: _Pod) -> Iterator[Violation]:
    names = {f"{SECCOMP_ANNOTATION}pod", *(f"container.{SECCOMP_ANNOTATION}{each.get('name')}" for each in pod.containers)}
    forbidden = sorted(
        f"{name}={quoted(value)}"
        for name, value in pod.annotations.items()
        if name in names and value not in ("runtime/default", "docker/default") and not value.startswith("localhost/")
    )
    if forbidden:
        yield Violation("seccompProfile", f"forbidden {_plural('annotation', forbidden)} {', '.join(forbidden)}")


def _sysctls(pod: _Pod) -> Iterator[Violation]:
    names = (each["name"] for each in _at(pod.spec, "securityContext.sysctls") or ())
    if forbidden := [name for name in names if not _is_allowed(name, SYSCTLS, pod)]:
        yield Violation("forbidden sysctls", ", ".join(forbidden))


def _host_process(pod: _Pod) -> Iterator[Violation]:
    if found := pod.setting("windowsOptions.hostProcess"):
        yield Violation("hostProcess", f"{found.who} must not set securityContext.windowsOptions.hostProcess=true")


# ---- restricted


def _no_escalation(pod: _Pod) -> Iterator[Violation]:
    field = "securityContext.allowPrivilegeEscalation"
    if not pod.is_windows and (found := pod.in_containers(lambda each: [True] * (_at(each, field) is not False))):
        yield Violation("allowPrivilegeEscalation != false", f"{found.who} must set {field}=false")


def _no_capabilities(pod: _Pod) -> Iterator[Violation]:
    field = "securityContext.capabilities.drop"
    keeping = pod.in_containers(lambda each: {"ALL"}.difference(_at(each, field) or ()))
    details = [f'{keeping.who} must set {field}=["ALL"]' if keeping else "", _added_capabilities(pod, ["NET_BIND_SERVICE"])]
    if not pod.is_windows and any(details):
        yield Violation("unrestricted capabilities", "; ".join(filter(None, details)))


def _default_proc_mount(pod: _Pod) -> Iterator[Violation]:
    if found := pod.setting("procMount", lambda type_: type_ != "Default"):
        yield Violation("procMount", f"{found.who} must not set securityContext.procMount to {_distinct(found.values)}")


def _safe_volumes(pod: _Pod) -> Iterator[Violation]:
    volumes = [each for each in pod.spec.get("volumes") or () if all(each.get(type_) is None for type_ in SAFE_VOLUMES)]
    if volumes:
        types = sorted({type_ for each in volumes for type_, source in each.items() if isinstance(source, dict)})
        who = _users("volume", [each["name"] for each in volumes])
        yield Violation("restricted volume types", f"{who} {_counted('restricted volume type', types)}")


def _non_root(pod: _Pod) -> Iterator[Violation]:
    if pod.has_user_namespace:
        return
    if found := pod.setting("runAsNonRoot", lambda value: not value):
        yield Violation("runAsNonRoot != true", f"{found.who} must not set securityContext.runAsNonRoot=false")
    elif found := pod.lacking("runAsNonRoot"):
        yield Violation("runAsNonRoot != true", f"pod or {found.who} must set securityContext.runAsNonRoot=true")


def _non_root_user(pod: _Pod) -> Iterator[Violation]:
    if not pod.has_user_namespace and (found := pod.setting("runAsUser", lambda user: user == 0)):
        yield Violation("runAsUser=0", f"{found.who} must not set runAsUser=0")


def _seccomp_profile(pod: _Pod) -> Iterator[Violation]:
    if pod.is_windows:
        return
    if forbidden := [*_seccomp(pod)]:
        yield from forbidden
    elif found := pod.lacking("seccompProfile"):
        detail = f'pod or {found.who} must set securityContext.seccompProfile.type to "RuntimeDefault" or "Localhost"'
        yield Violation("seccompProfile", detail)


_Check = Callable[[_Pod], Iterator[Violation]]


class _Restriction(NamedTuple):
    check: _Check
    since: int
    replaces: _Check | None = None


BASELINE: tuple[_Check, ...] = (
    _app_armor, _capabilities, _host_namespaces, _host_paths, _host_ports, _probe_hosts, _privileged, _proc_mount, _se_linux,
    _seccomp, _sysctls, _host_process,
)  # fmt: skip
RESTRICTED = (
    _Restriction(_no_escalation, 8),
    _Restriction(_no_capabilities, 22, _capabilities),
    _Restriction(_default_proc_mount, 35, _proc_mount),
    _Restriction(_safe_volumes, 0, _host_paths),
    _Restriction(_non_root, 0),
    _Restriction(_non_root_user, 23),
    _Restriction(_seccomp_profile, 19, _seccomp),
)


# ---- fields and words


def _at(value: Any, path: str) -> Any:
    for name in path.split("."):
        value = value.get(name) if value else None
    return value


def _is_allowed(name: str, since: dict[str, int], pod: _Pod) -> bool:
    return name in since and pod.minor >= since[name]


def _all(texts: Iterable[str]) -> str:
    return ", ".join(f'"{each}"' for each in texts)


def _distinct(texts: Iterable[str]) -> str:
    return _all(sorted({*texts}))


def _plural(noun: str, things: list[str]) -> str:
    return noun if len(things) == 1 else f"{noun}s"


def _counted(noun: str, names: list[str]) -> str:
    return f"{_plural(noun, names)} {_all(names)}"


def _users(noun: str, names: list[str]) -> str:
    return f"{_counted(noun, names)} {'uses' if len(names) == 1 else 'use'}"
