"""Finds what a change takes from programs and their clients, such as replicas, memory, permissions and addresses.

Only the program knows whether it needs what it loses, and most withdrawals are intended. So they are warnings.
"""

from collections.abc import Collection, Iterator
from dataclasses import replace
from math import inf

from kubeproof.conformance.manifests.model.cluster.workloads import ROLLING
from kubeproof.conformance.manifests.reading.app_version import AppVersion
from kubeproof.conformance.manifests.review.fields import permissions, policies
from kubeproof.conformance.manifests.review.fields.overlaps import find_overlaps
from kubeproof.conformance.manifests.review.fields.timing import Allowance, TimeLimit, list_time_limits
from kubeproof.conformance.manifests.review.risks import Risk, locate, make_withdrawal
from kubeproof.conformance.systems.kubernetes.inputs.applying.references import Reference
from kubeproof.conformance.systems.kubernetes.inputs.applying.replicas import collect_replicas, find_autoscalers
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Found, find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import get_field, walk
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Key
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.impl.apiserver.quantities import parse

EXPOSED = ("NodePort", "LoadBalancer")
SAFEGUARDS = {
    Allowance.SERVE: (("readinessProbe",), "which may then get requests before it can serve them"),
    Allowance.DROP: (("lifecycle", "preStop"), "which may then stop while it still gets requests"),
}
"""The fields that may do more than a time limit shows: a probe also runs after the start, and a hook may wait without a sleep."""


def find_withdrawals(old: AppVersion, new: AppVersion, pruned: Collection[Ref]) -> Iterator[Risk]:
    """Yield a warning for each such thing that the deployed version provides, and the new one does not."""
    kept = {ref: manifest for ref, manifest in old.unread.items() if ref not in pruned}
    applied = replace(new, unread={**kept, **new.unread})
    yield from _compare_replicas(old, new)
    yield from find_overlaps(old, new)
    shortened = {risk.key: risk for risk in _compare_time_limits(old, new)}
    yield from shortened.values()
    for before in old.objects:
        ref = before.ref
        after = new.by_ref.get(ref)
        if ref in pruned and ref.kind in (*ROLLING, "Service", "PersistentVolumeClaim"):
            users = [*[found.ref for found in old.selected.get(ref, ())], *old.users.get(Reference(ref), ())]
            yield make_withdrawal(ref, locate(before.origin), "removes it", "removed", next(iter(users), None))
        if ref in pruned and ref.kind == "PodDisruptionBudget":
            yield from _find_unprotected(before, old, new)
        if not after or after.is_saved:
            continue
        if ref.kind == "Service":
            yield from _compare_services(before, after)
            yield from (risk for risk in _compare_backends(old, new, after) if risk.key not in shortened)
        elif find_pod_template(after.value):
            yield from _compare_memory(before, after)
            yield from permissions.find_withdrawn(old, applied, ref)
            yield from policies.find_withdrawn(old, applied, ref)
    served = dict(_list_hosts(applied))
    for host, ref in _list_hosts(old):
        if host not in served:
            route = new.unread.get(ref) or old.unread[ref]
            yield make_withdrawal(ref, locate(route.origin), f"removes the host {host}", ("host", host))


def _compare_replicas(old: AppVersion, new: AppVersion) -> Iterator[Risk]:
    """Yield a warning for each workload that is left with one pod or none. The search takes such an outage for intended."""
    former = _find_fewest_replicas(old)
    for ref, replicas in _find_fewest_replicas(new).items():
        if replicas < min(2, former.get(ref, 0)):
            effect = "each drain of its node is an outage" if replicas else "it has no pod"
            action = f"lowers its replicas from {former[ref]} to {replicas}, so that {effect}"
            yield make_withdrawal(ref, locate(new.by_ref[ref].origin, "spec", "replicas"), action, "replicas")


def _find_fewest_replicas(version: AppVersion) -> dict[Ref, int]:
    fewest = {ref: replicas for ref, replicas in collect_replicas(version.objects).items() if ref.kind in ROLLING}
    autoscalers = find_autoscalers(version.objects)
    return fewest | {ref: spec.get("minReplicas") or 1 for ref, spec in autoscalers.items() if fewest.get(ref)}


def _find_unprotected(budget: Found, old: AppVersion, new: AppVersion) -> Iterator[Risk]:
    """Yield a warning for each workload that loses its last budget. The search still has one that awaits pruning by hand."""
    protected = {found.ref for other in new.list_kind("PodDisruptionBudget") for found in new.selected[other.ref]}
    for workload in old.selected[budget.ref]:
        if workload.ref in new.by_ref and workload.ref not in protected:
            action = f"removes it, so once it is pruned, drains may evict all pods of {workload.ref}"
            yield make_withdrawal(budget.ref, locate(budget.origin), action, "removed", workload.ref)


def _compare_services(before: Found, after: Found) -> Iterator[Risk]:
    old = before.value["spec"]
    new = after.value["spec"]
    if old["type"] in EXPOSED and new["type"] not in (old["type"], "LoadBalancer"):
        yield make_withdrawal(after.ref, locate(after.origin, "spec", "type"), f"removes its {old['type']}", "type")
    for port in sorted(_list_ports(old) - _list_ports(new)):
        yield make_withdrawal(after.ref, locate(after.origin, "spec", "ports"), f"removes the port {port}", ("port", port))


def _compare_backends(old: AppVersion, new: AppVersion, service: Found) -> Iterator[Risk]:
    """Yield a warning for each container behind a Service that loses its readiness probe or its preStop hook."""
    for workload in new.selected.get(service.ref, ()):
        ref = workload.ref
        if ref.kind not in ROLLING or ref not in old.by_ref:
            continue
        former = {container["name"]: container for container in old.get_pod(ref)["containers"]}
        for index, container in enumerate(new.get_pod(ref)["containers"]):
            name = container["name"]
            for allowance, (keys, effect) in SAFEGUARDS.items():
                if get_field(former.get(name), keys) and not get_field(container, keys):
                    location = locate(workload.origin, "spec", "template", "spec", "containers", index)
                    yield make_withdrawal(
                        ref, location, f"removes the {keys[-1]} of the container {name}, {effect}", (allowance, name)
                    )


def _list_ports(spec: Json) -> set[str]:
    return {f"{port['port']}/{port['protocol']}" for port in spec.get("ports", ())}


def _compare_memory(before: Found, after: Found) -> Iterator[Risk]:
    former = {name: limit for name, _, limit in _list_memory_limits(before)}
    for name, keys, limit in _list_memory_limits(after):
        if name in former and parse(limit).nanos < parse(former[name]).nanos:
            action = f"lowers the memory limit of the container {name} from {former[name]} to {limit}"
            yield make_withdrawal(after.ref, locate(after.origin, *keys), action, ("memory", name))


def _list_memory_limits(workload: Found) -> Iterator[tuple[str, tuple[Key, ...], str]]:
    """Yield the name of each container with a limit, the path of that limit, and its value."""
    values = dict(walk(workload.value))
    for keys, value in values.items():
        if keys[-3:] == ("resources", "limits", "memory") and isinstance(keys[-4], int):
            yield values[keys[:-3]]["name"], keys, value


def _compare_time_limits(old: AppVersion, new: AppVersion) -> Iterator[Risk]:
    """Yield a warning for each time to start or to stop that becomes shorter.

    Both versions get the new number of replicas. Scaling is routine, and even a further replica can save a rollout one wave.
    """
    replicas = _find_fewest_replicas(new)
    for ref, after in new.by_ref.items():
        before = old.by_ref.get(ref)
        if not before or after.is_saved or not find_pod_template(after.value):
            continue
        former = {limit.key: limit for limit in list_time_limits(old, before, replicas.get(ref, 0))}
        for limit in list_time_limits(new, after, replicas.get(ref, 0)):
            if limit.key in former and limit.seconds < former[limit.key].seconds:
                yield _report_shorter_limit(before, former[limit.key], after, limit)


def _report_shorter_limit(before: Found, old: TimeLimit, after: Found, new: TimeLimit) -> Risk:
    """Return the warning at the first changed field that decides the limit, or at the workload if another object does."""
    time = f"the time that {new.allowance.value.format(new.container)}"
    if old.seconds == inf:
        action = f"sets a limit of {new.seconds:g} s on {time}"
    else:
        action = f"shortens {time}, from {old.seconds:g} s to {new.seconds:g} s"
    pairs = zip(old.fields, new.fields, strict=False)
    keys = next((keys for former, keys in pairs if get_field(before.value, former) != get_field(after.value, keys)), ())
    if keys and get_field(after.value, keys) is None:
        action = f"removes the {keys[-1]}, and so {action}"
    return make_withdrawal(after.ref, locate(after.origin, *keys), action, new.key)


def _list_hosts(version: AppVersion) -> Iterator[tuple[str, Ref]]:
    """Yield the hosts of Ingresses and routes, each with its object."""
    for ref, manifest in version.unread.items():
        if ref.kind.endswith(("Ingress", "Route")):
            for keys, value in walk(manifest.value.get("spec")):
                if isinstance(value, str) and (keys[-1] == "host" or keys[0] == "hostnames"):
                    yield value, ref
