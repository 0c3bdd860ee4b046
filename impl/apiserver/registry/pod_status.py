"""The status of pods, which kubelets write (kubernetes, ValidatePodStatusUpdate)."""

from collections.abc import Iterator, Mapping, Sequence

from kubeproof.impl.apiserver import addresses
from kubeproof.impl.apiserver.checks import address, at_least, between, formed, immutable, qualified
from kubeproof.impl.apiserver.errors import Cause, duplicate, forbidden_field, invalid_value
from kubeproof.impl.apiserver.names import SUBDOMAIN
from kubeproof.impl.apiserver.strategy import Object

ID_MAX = 2**31 - 1
OF_SYSTEM = ("PodScheduled", "Ready", "Initialized")
STATUSES = {"containerStatuses": "containers", "initContainerStatuses": "initContainers", "ephemeralContainerStatuses": ""}
"""The lists of statuses, with the containers that may start again."""


def default(status: Object) -> None:
    """Let `podIP` be the first of `podIPs`. If they disagree, `podIP` wins, since old kubelets write only that."""
    one, many = status.get("podIP"), status.get("podIPs")
    if one and (not many or many[0].get("ip") != one):
        status["podIPs"] = [{"ip": one}]
    elif many and not one:
        status["podIP"] = many[0].get("ip")
    status.pop("nodeAllocatableResourceClaimStatuses", None)  # No release turns on DRANodeAllocatableResources.


def carry_over(status: Object, old: Object) -> None:
    """Keep the fields that a client cannot clear, because an older one may not know them (preserveOldObservedGeneration)."""
    _keep_unless_set(status, old, "qosClass")
    _keep_unless_set(status, old, "observedGeneration")
    # A type may occur several times. Then its conditions are paired in their order.
    unpaired = [*(old.get("conditions") or ())]
    for condition in status.get("conditions") or ():
        if before := next((each for each in unpaired if each.get("type") == condition.get("type")), None):
            unpaired.remove(before)
            _keep_unless_set(condition, before, "observedGeneration")


def _keep_unless_set(value: Object, old: Object, name: str) -> None:
    if old.get(name) and not value.get(name):
        value[name] = old[name]


def problems(status: Object, old: Object, spec: Object) -> Iterator[Cause]:
    """Problems with a new status: containers that have ended for good do not come back."""
    for number, condition in enumerate(status.get("conditions") or ()):
        yield from at_least(f"status.conditions[{number}].observedGeneration", condition.get("observedGeneration"))
        if condition.get("type") not in OF_SYSTEM:
            yield from qualified(f"status.conditions[{number}].Type", condition.get("type"))
    nominated = status.get("nominatedNodeName")
    if nominated and nominated != old.get("nominatedNodeName"):
        yield from formed("status.nominatedNodeName", nominated, SUBDOMAIN)
    yield from at_least("status.observedGeneration", status.get("observedGeneration"))
    yield from immutable("status.qosClass", status.get("qosClass"), old.get("qosClass"))
    for name, kind in STATUSES.items():
        containers = {each.get("name"): each for each in spec.get(kind) or ()}
        if not kind or not any(map(_restarts_all, containers.values())):
            yield from _transitions(status.get(name) or (), old.get(name) or (), containers, spec, f"status.{name}")
        for number, each in enumerate(status.get(name) or ()):
            if user := (each.get("user") or {}).get("linux"):
                yield from _check_user(user, f"status.{name}[{number}].user.linux")
    yield from _claims(status.get("resourceClaimStatuses") or (), spec)
    for name in ("podIPs", "hostIPs"):
        yield from _addresses([each.get("ip") or "" for each in status.get(name) or ()], f"status.{name}")
    if status.get("hostIPs") and status.get("hostIP") != status["hostIPs"][0].get("ip"):
        yield invalid_value("status.hostIPs[0].ip", status["hostIPs"][0].get("ip"), "must be equal to `hostIP`")


def _transitions(
    statuses: Sequence[Object], old: Sequence[Object], containers: Mapping[str, Object], spec: Object, field: str
) -> Iterator[Cause]:
    current = {each.get("name"): each for each in statuses}
    for number, before in enumerate(old):
        name, ended = before.get("name") or "", (before.get("state") or {}).get("terminated")
        if ended is None or name not in current or (current[name].get("state") or {}).get("terminated") is not None:
            continue
        container = containers.get(name)
        if container is None or not may_restart(container, spec, ended.get("exitCode") or 0):
            yield forbidden_field(f"{field}[{number}].state", "may not be transitioned to non-terminated state")


def _check_user(user: Object, field: str) -> Iterator[Cause]:
    for name in ("uid", "gid"):
        yield from between(f"{field}.{name}", user.get(name), 0, ID_MAX)
    for number, group in enumerate(user.get("supplementalGroups") or ()):
        yield from between(f"{field}.supplementalGroups[{number}]", group, 0, ID_MAX)


def _restarts_all(container: Object) -> bool:
    return any(rule.get("action") == "RestartAllContainers" for rule in container.get("restartPolicyRules") or ())


def may_restart(container: Object, spec: Object, code: int) -> bool:
    """Whether a container starts again after it has ended with this exit code."""
    for rule in container.get("restartPolicyRules") or ():
        codes = rule.get("exitCodes") or {}
        if (code in (codes.get("values") or ())) == (codes.get("operator") == "In"):
            return True
    policy = container.get("restartPolicy") or spec.get("restartPolicy")
    return policy == "Always" or (policy == "OnFailure" and code != 0)


def _claims(statuses: Sequence[Object], spec: Object) -> Iterator[Cause]:
    known = [claim.get("name") for claim in spec.get("resourceClaims") or ()]
    for number, each in enumerate(statuses):
        path = f"status.resourceClaimStatuses[{number}].name"
        if each.get("name") not in known:
            yield invalid_value(path, each.get("name"), "must match the name of an entry in `spec.resourceClaims`")
        if each.get("name") in [other.get("name") for other in statuses[:number]]:
            yield duplicate(path, each.get("name"))
        if each.get("resourceClaimName") is not None:
            yield from formed(path, each["resourceClaimName"], SUBDOMAIN)


def _addresses(found: Sequence[str], field: str) -> Iterator[Cause]:
    for number, each in enumerate(found):
        yield from address(f"{field}[{number}]", each)
    if len(found) > 1 and sorted(map(addresses.family, found)) != ["IPv4", "IPv6"]:
        yield invalid_value(field, found, "may specify no more than one IP for each IP family")
