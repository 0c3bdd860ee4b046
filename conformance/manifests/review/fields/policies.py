"""Evaluates NetworkPolicies, to find the connections that a change closes.

The cluster may have further policies, or enforce none, so these are only warnings.
"""

from collections.abc import Iterator, Sequence
from itertools import product

from kubeproof.conformance.manifests.reading.app_version import AppVersion
from kubeproof.conformance.manifests.review.fields.rows import list_ports
from kubeproof.conformance.manifests.review.risks import Risk, locate, make_withdrawal
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Found, find_pod_template
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.impl.apiserver.label_selectors import selector_of


def _has_port(entry: Json, protocol: str, port: int | str) -> bool:
    first = entry.get("port", port)
    is_in_range = isinstance(port, int) and isinstance(first, int) and first <= port <= entry.get("endPort", first)
    return entry["protocol"] == protocol and (first == port or is_in_range)


def _may_admit(entry: Json, policy: Found, peer: Found) -> bool:
    """Whether a rule's peer may be a workload. The addresses of pods and the labels of namespaces are not known."""
    is_near = "ipBlock" in entry or "namespaceSelector" in entry or policy.ref.namespace == peer.ref.namespace
    return is_near and _selects(entry, peer)


def _selects(part: Json, workload: Found) -> bool:
    labels = (find_pod_template(workload.value) or {}).get("metadata", {}).get("labels", {})
    return selector_of(part.get("podSelector", {})).matches(labels)


def _list_isolating(version: AppVersion, direction: str, workload: Found) -> list[Found]:
    near = [policy for policy in version.access["NetworkPolicy"] if policy.ref.namespace == workload.ref.namespace]
    selecting = [policy for policy in near if _selects(policy.value["spec"], workload)]
    return [policy for policy in selecting if direction.title() in policy.value["spec"]["policyTypes"]]


def find_withdrawn(old: AppVersion, new: AppVersion, ref: Ref) -> Iterator[Risk]:
    """Yield a warning for each direction in which a workload loses a peer or a port."""
    for direction in ("ingress", "egress"):
        before = _list_isolating(old, direction, old.by_ref[ref])
        after = _list_isolating(new, direction, new.by_ref[ref])
        kept = _list_allowed(after, direction, new.get_pod(ref))
        for peer, port in _list_allowed(before, direction, old.get_pod(ref)):
            if not any(_covers_peer(other, peer) and _covers_port(entry, port) for other, entry in kept):
                unchanged = [policy.value for policy in before]
                policy = next((policy for policy in after if policy.value not in unchanged), after[0])
                action = (
                    f"denies {direction} that was allowed, on port {port['port']}"
                    if "port" in port
                    else f"restricts its {direction}"
                )
                yield make_withdrawal(ref, locate(policy.origin, "spec", direction), f"{action} ({policy.ref})", direction)
                break
    for policy in new.access["NetworkPolicy"]:
        for direction in ("ingress", "egress"):
            peers = [peer for peer, _ in _list_allowed([policy], direction, {}) if "podSelector" in peer]
            was_peer, is_peer = [any(_may_admit(peer, policy, version.by_ref[ref]) for peer in peers) for version in (old, new)]
            if was_peer and not is_peer:
                yield make_withdrawal(
                    ref, locate(new.by_ref[ref].origin), f"removes the labels by which {policy.ref} admits it", "peer", policy.ref
                )


def _list_allowed(policies: Sequence[Found], direction: str, pod: Json) -> list[tuple[Json, Json]]:
    """Return the pairs of a peer and a port that the policies of a pod allow. An empty one stands for all."""
    if not policies:
        return [({}, {})]
    numbers = {port.get("name"): port["containerPort"] for port in list_ports(pod)} if direction == "ingress" else {}
    allowed: list[tuple[Json, Json]] = []
    for policy in policies:
        for rule in policy.value["spec"].get(direction, ()):
            ports = [
                port | {"port": numbers.get(port["port"], port["port"])} if "port" in port else port
                for port in rule.get("ports", ())
            ]
            allowed += product(rule.get("from") or rule.get("to") or [{}], ports or [{}])
    return allowed


def _covers_peer(new: Json, old: Json) -> bool:
    return not new or (new.keys() == old.keys() and all(part in ({}, old[name]) for name, part in new.items()))


def _covers_port(new: Json, old: Json) -> bool:
    first: int | str = old.get("port", "")
    ends = [first, old.get("endPort", first)]
    return not new or all(_has_port(new, old.get("protocol", ""), end) for end in ends)
