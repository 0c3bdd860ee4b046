"""Containers, pods and claims stay within the limit ranges of their namespace (plugin LimitRanger)."""

from collections.abc import Iterator

from kubeproof.impl.apiserver.admission.rejection import forbidden
from kubeproof.impl.apiserver.amounts import ZERO, Amounts, amounts, of_pod, parsed
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.defaults import part
from kubeproof.impl.apiserver.quantities import MILLI, Quantity
from kubeproof.impl.apiserver.storage import Operation, WatchCaches
from kubeproof.impl.apiserver.strategy import Object

ANNOTATION = "kubernetes.io/limit-ranger"
DEFAULTS = {"requests": "defaultRequest", "limits": "default"}
"""Fields of a container's resources, and the fields of a limit range that they come from."""
CONTAINERS = {"containers": "container", "initContainers": "init container"}


class LimitRanger(Admission):
    """Gives containers the defaults of the limit ranges, and rejects what is too small, too large or too uneven."""

    resources = ("pods", "persistentvolumeclaims")

    def __init__(self, caches: WatchCaches) -> None:
        self._caches = caches

    def admit(self, write: Write, context: Context) -> Operation[None]:  # noqa: ARG002
        if write.value is not None and write.target.kind.resource == "pods" and _is_limited(write):
            for limits in self._limits(write):
                _complete(write.value, limits)
        return
        yield

    def validate(self, write: Write, context: Context) -> Operation[None]:  # noqa: ARG002
        if write.value is None or not _is_limited(write):
            return
        problems = _pod_problems if write.target.kind.resource == "pods" else _claim_problems
        for limits in self._limits(write):
            if found := [*dict.fromkeys(problem for limit in limits for problem in problems(write.value, limit))]:
                raise forbidden(write, found[0] if len(found) == 1 else f"[{', '.join(found)}]")
        return
        yield

    def _limits(self, write: Write) -> list[list[Object]]:
        """The limits of each limit range of the namespace."""
        return [each["spec"].get("limits") or [] for each in self._caches.below(f"/limitranges/{write.target.namespace}")]


def _is_limited(write: Write) -> bool:
    """Whether the write may change the requests of containers or claims."""
    target, old = write.target, write.old
    if old is not None and old["metadata"].get("deletionTimestamp"):
        return False
    if target.kind.resource == "pods":
        return target.subresource == ("" if old is None else "resize")
    return target.kind.resource == "persistentvolumeclaims" and not target.subresource


def _complete(pod: Object, limits: list[Object]) -> None:
    """Set requests and limits that containers have left out, and note it in an annotation."""
    defaults: dict[str, dict[str, str]] = {kind: {} for kind in DEFAULTS}
    for limit in limits:
        if limit.get("type") == "Container":
            for kind, source in DEFAULTS.items():
                defaults[kind] |= limit.get(source) or {}
    notes = []
    for field, title in CONTAINERS.items():
        for container in pod["spec"].get(field) or ():
            resources = part(container, "resources")
            for kind, values in defaults.items():
                given = resources.get(kind) or {}
                if added := sorted(values.keys() - given):
                    resources[kind] = values | given
                    notes.append(f"{', '.join(added)} {kind[:-1]} for {title} {container.get('name', '')}")
    if notes:
        part(pod["metadata"], "annotations")[ANNOTATION] = f"LimitRanger plugin set: {'; '.join(notes)}"


def _pod_problems(pod: Object, limit: Object) -> Iterator[str]:
    spec, kind = pod["spec"], limit.get("type", "")
    if kind == "Container":
        for container in [each for field in CONTAINERS for each in spec.get(field) or ()]:
            resources = container.get("resources")
            yield from _problems(limit, amounts(resources, "requests"), amounts(resources, "limits"))
    elif kind == "Pod":
        yield from _problems(limit, of_pod(spec, "requests"), of_pod(spec, "limits"))


def _claim_problems(claim: Object, limit: Object) -> Iterator[str]:
    """Claims only request storage, so what they request must not exceed the maximum."""
    if limit.get("type") == "PersistentVolumeClaim":
        requests = amounts(claim["spec"].get("resources"), "requests")
        yield from _too_small(limit, requests, {})
        yield from _too_large(limit, requests, requests, "request")


def _problems(limit: Object, requests: Amounts, limits: Amounts) -> Iterator[str]:
    yield from _too_small(limit, requests, limits)
    yield from _too_large(limit, requests, limits, "limit")
    for name, most in parsed(limit.get("maxLimitRequestRatio")).items():
        yield from _too_uneven(
            f"{name} max limit to request ratio per {limit['type']} is {most}, but", most, requests, limits, name
        )


def _too_small(limit: Object, requests: Amounts, limits: Amounts) -> Iterator[str]:
    for name, least in parsed(limit.get("min")).items():
        rule = f"minimum {name} usage per {limit['type']} is {least}"
        if name not in requests:
            yield f"{rule}.  No request is specified"
        elif requests[name].nanos < least.nanos:
            yield f"{rule}, but request is {requests[name]}"
        elif name in limits and limits[name].nanos < least.nanos:
            yield f"{rule}, but limit is {limits[name]}"


def _too_large(limit: Object, requests: Amounts, limits: Amounts, title: str) -> Iterator[str]:
    for name, most in parsed(limit.get("max")).items():
        rule = f"maximum {name} usage per {limit['type']} is {most}"
        if name not in limits:
            yield f"{rule}.  No {title} is specified"
        elif limits[name].nanos > most.nanos:
            yield f"{rule}, but {title} is {limits[name]}"
        elif requests.get(name, ZERO).nanos > most.nanos:
            yield f"{rule}, but request is {requests[name]}"


def _too_uneven(rule: str, most: Quantity, requests: Amounts, limits: Amounts, name: str) -> Iterator[str]:
    request, limit = requests.get(name, ZERO), limits.get(name, ZERO)
    if not request.nanos:
        yield f"{rule} no request is specified or request is 0"
    elif not limit.nanos:
        yield f"{rule} no limit is specified or limit is 0"
    elif (ratio := limit.nanos / request.nanos) * 1000 > most.nanos / MILLI:
        yield f"{rule} provided ratio is {ratio:f}"
