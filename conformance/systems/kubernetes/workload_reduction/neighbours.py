"""Finds what other workloads can do to the pods of a workload. The model has one workload at a time, and so lacks all of it."""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.conformance.systems.kubernetes.workload_reduction import omissions
from kubeproof.conformance.systems.kubernetes.workload_reduction.omissions import Omission
from kubeproof.conformance.systems.kubernetes.workload_reduction.owners import KINDS, UserWorkload
from kubeproof.conformance.systems.kubernetes.workload_reduction.placement import Surroundings


def note_neighbours(owners: Sequence[UserWorkload], cluster: Surroundings) -> None:
    """Give each workload the omissions that are due to other objects."""
    pods = [owner.pod for owner in owners] + [*filter(_is_loose_pod, cluster.objects)]
    avoiding = [pod for pod in pods if _list_terms(pod)]
    with_ports = [owner for owner in owners if owner.placement.has_host_port]
    has_webhook = any(map(_intercepts_pods, _list_webhooks(cluster)))

    def list_omissions(owner: UserWorkload) -> Iterator[Omission]:
        if _list_terms(owner.pod) and any(_may_avoid(owner.pod, pod) for pod in pods):
            yield omissions.OTHER_PODS
        elif any(_may_avoid(pod, owner.pod) for pod in avoiding):
            yield omissions.AVOIDED
        if _is_crowded(owner, owners):
            yield omissions.CROWDING
        if owner.placement.has_host_port and any(_share_port(owner, other) for other in with_ports):
            yield omissions.SHARED_PORT
        if has_webhook:
            yield omissions.WEBHOOKS

    for owner in owners:
        owner.of_neighbours = [*list_omissions(owner)]


def _is_loose_pod(value: Json) -> bool:
    return value["kind"] == "Pod" and not any(reference.get("kind") in KINDS for reference in fields.owners(value))


def _list_terms(pod: Json) -> Sequence[Json]:
    return fields.items(pod, "spec", "affinity", "podAntiAffinity", fields.REQUIRED)


def _may_avoid(pod: Json, other: Json) -> bool:
    """Whether a required anti-affinity may select another pod. The labels of namespaces are rarely among the files."""
    for term in _list_terms(pod) if other is not pod else ():
        is_within = "namespaceSelector" in term or fields.namespace(other) in (term.get("namespaces") or [fields.namespace(pod)])
        if is_within and fields.selects(term.get("labelSelector"), fields.labels(other)):
            return True
    return False


def _is_crowded(owner: UserWorkload, owners: Sequence[UserWorkload]) -> bool:
    """Whether a pod may get the last slot of a node. As in `UserWorkload`, the scheduler is taken to fill nodes evenly."""
    nodes = len(owner.placement.nodes)
    others = [other for other in owners if _are_neighbours(owner, other)]
    load = sum(each.placement.share * each.replicas * min(1, nodes / len(each.placement.nodes)) for each in (owner, *others))
    return bool(others) and load > 1 and load + owner.placement.share * (nodes + 1) > nodes


def _share_port(owner: UserWorkload, other: UserWorkload) -> bool:
    return _are_neighbours(owner, other) and not _list_ports(owner).isdisjoint(_list_ports(other))


def _are_neighbours(owner: UserWorkload, other: UserWorkload) -> bool:
    return other is not owner and not owner.placement.node_names.isdisjoint(other.placement.node_names)


def _list_ports(owner: UserWorkload) -> set[tuple[int, str]]:
    ports = [port for container in owner.pod["spec"]["containers"] for port in container.get("ports", ())]
    return {(port["hostPort"], port.get("protocol", "TCP")) for port in ports if port.get("hostPort")}


def _list_webhooks(cluster: Surroundings) -> list[Json]:
    configurations = [*cluster.select("MutatingWebhookConfiguration"), *cluster.select("ValidatingWebhookConfiguration")]
    return [webhook for value in configurations for webhook in fields.items(value, "webhooks")]


def _intercepts_pods(webhook: Json) -> bool:
    """Whether no pod is admitted while a webhook is down, which may be until one of these pods runs."""
    resources = {name for rule in fields.items(webhook, "rules") for name in rule.get("resources") or ()}
    return webhook.get("failurePolicy") != "Ignore" and not resources.isdisjoint(("pods", "pods/*", "*", "*/*"))
