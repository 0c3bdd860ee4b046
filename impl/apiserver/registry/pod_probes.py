"""Probes and lifecycle hooks of containers (kubernetes, pkg/apis/core/validation)."""

import re
from collections.abc import Iterator

from kubeproof.impl.apiserver.checks import at_least, choice, port
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value, required
from kubeproof.impl.apiserver.strategy import Object

PROBES = ("livenessProbe", "readinessProbe", "startupProbe")
HOOKS = ("postStart", "preStop")
HANDLERS = ("exec", "httpGet", "tcpSocket", "grpc", "sleep")
SCHEMES = ("HTTP", "HTTPS")
HEADER = re.compile(r"[-A-Za-z0-9]+")


def default(container: Object) -> None:
    """Complete the probes and hooks of a container."""
    for name in PROBES:
        if (probe := container.get(name)) is not None:
            fill(probe, timeoutSeconds=1, periodSeconds=10, successThreshold=1, failureThreshold=3)
            _default_handler(probe)
            if probe.get("grpc") is not None:
                fill(probe["grpc"], service="")
    lifecycle = container.get("lifecycle") or {}
    lifecycle.pop("stopSignal", None)  # dropped unless the feature gate ContainerStopSignals is switched on
    for name in HOOKS:
        if (hook := lifecycle.get(name)) is not None:
            _default_handler(hook)


def _default_handler(handler: Object) -> None:
    if handler.get("httpGet") is not None:
        fill(handler["httpGet"], path="/", scheme="HTTP")


def problems(container: Object, grace_period: int | None, field: str) -> Iterator[Cause]:
    """Problems with the probes and hooks of a container. `grace_period` is that of its pod."""
    for name in HOOKS:
        if (hook := (container.get("lifecycle") or {}).get(name)) is not None:
            yield from _handler(hook, grace_period, f"{field}.lifecycle.{name}")
    for name in PROBES:
        if (probe := container.get(name)) is None:
            continue
        path = f"{field}.{name}"
        yield from _handler(probe, grace_period, path)
        for inner in ("initialDelaySeconds", "timeoutSeconds", "periodSeconds", "successThreshold", "failureThreshold"):
            yield from at_least(f"{path}.{inner}", probe.get(inner))
        own = probe.get("terminationGracePeriodSeconds")
        yield from at_least(f"{path}.terminationGracePeriodSeconds", own, 1)
        if name == "readinessProbe":
            if own is not None:
                yield invalid_value(f"{path}.terminationGracePeriodSeconds", own, "must not be set for readinessProbes")
        elif probe.get("successThreshold") != 1:
            yield invalid_value(f"{path}.successThreshold", probe.get("successThreshold"), "must be 1")


def _handler(handler: Object, grace_period: int | None, field: str) -> Iterator[Cause]:
    present = [name for name in HANDLERS if handler.get(name) is not None]
    if not present:
        yield required(field, "must specify a handler type")
        return
    for name in present[1:]:
        yield forbidden_field(f"{field}.{name}", "may not specify more than 1 handler type")
    name, path = present[0], f"{field}.{present[0]}"
    action = handler[name]
    match name:
        case "exec" if not action.get("command"):
            yield required(f"{path}.command")
        case "httpGet":
            if not action.get("path"):
                yield required(f"{path}.path")
            yield from port(f"{path}.port", action.get("port"))
            yield from choice(f"{path}.scheme", action.get("scheme"), SCHEMES)
            for header in action.get("httpHeaders") or ():
                if not HEADER.fullmatch(header.get("name") or ""):
                    message = "a valid HTTP header must consist of alphanumeric characters or '-'"
                    yield invalid_value(f"{path}.httpHeaders", header.get("name"), message)
        case "tcpSocket" | "grpc":
            yield from port(f"{path}.port", action.get("port"))
        case "sleep" if grace_period is not None and not 0 <= (action.get("seconds") or 0) <= grace_period:
            message = f"must be non-negative and less than terminationGracePeriodSeconds ({grace_period})"
            yield invalid_value(path, action.get("seconds"), message)
