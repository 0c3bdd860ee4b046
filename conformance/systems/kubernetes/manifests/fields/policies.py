"""Evaluates NetworkPolicies: the connections that they deny although the input calls for them, and those that a change closes.

The cluster may have further policies, or enforce none, so none of these is a violation.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import product
from typing import Literal

from kubeproof.conformance.systems.kubernetes.inputs.decoding import Found, find_pod_template
from kubeproof.conformance.systems.kubernetes.manifests.app_version import AppVersion
from kubeproof.conformance.systems.kubernetes.manifests.fields.addresses import HOST, find_called
from kubeproof.conformance.systems.kubernetes.manifests.fields.containers import resolve_port
from kubeproof.conformance.systems.kubernetes.manifests.fields.permissions import list_bindings
from kubeproof.conformance.systems.kubernetes.manifests.fields.rows import Use, list_ports, read_settings, unmodelled
from kubeproof.conformance.systems.kubernetes.manifests.risks import Risk, locate, make_withdrawal
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.controllers.services import target_port

DNS_PORTS = (53, 5353, "dns")
"""OpenShift's servers listen on 5353."""
API_PORTS = (443, 6443, 8443, 16443)


@unmodelled(("available",))
def is_closed(use: Use) -> object:
    """The NetworkPolicies of the input admit no client to this port of the pods."""
    for server in use.version.selected[use.ref]:
        if policy := _find_denying(use, "ingress", server, None, _list_aliases(use.get_parent(), server)):
            return policy
    return None


@unmodelled()
def lacks_dns(use: Use) -> object:
    """The NetworkPolicies of the input let the pod reach no DNS server."""
    workload = use.version.by_ref[use.ref]
    specs = [policy.value["spec"] for policy in _list_isolating(use.version, "egress", workload)]
    is_sealed = all(spec.get("podSelector") and not spec.get("egress") for spec in specs)
    addresses = HOST.finditer(read_settings(use.version, use.ref.namespace, use.pod))
    if is_sealed and not any(address["marker"] or address["port"] for address in addresses):
        return None  # Its own policy says that it calls nothing, as that of a database often does.
    return _find_denying(use, "egress", workload, None, [("UDP", port) for port in DNS_PORTS])


@unmodelled()
def lacks_api(use: Use) -> object:
    """The account has a role, but the NetworkPolicies of the input let the pod reach no API server."""
    ports: list[tuple[str, int | str]] = [("TCP", port) for port in API_PORTS]
    return list_bindings(use.version, use.ref) and _find_denying(use, "egress", use.version.by_ref[use.ref], None, ports)


@unmodelled()
def calls_closed_service(use: Use) -> object:
    """The NetworkPolicies of the input keep the pod from a Service that its settings address."""
    client = use.version.by_ref[use.ref]
    for service, number in find_called(use, use.pod):
        ports = [port for port in service.value["spec"].get("ports", ()) if number in (None, port["port"])]
        for server in use.version.selected[service.ref]:
            aliases = [alias for port in ports for alias in _list_aliases(port, server)]
            policy = _find_denying(use, "egress", client, server, aliases) or _find_denying(
                use, "ingress", server, client, aliases
            )
            if policy and server.ref != client.ref:
                return policy
    return None


def _list_aliases(port: Json, server: Found) -> list[tuple[str, int | str]]:
    """Return the protocol with the number, and with each name, of the pod's port behind that of a Service."""
    template = server.value["spec"]["template"]
    number = target_port(port, template)
    names = [own["name"] for own in list_ports(template["spec"]) if own["containerPort"] == number and "name" in own]
    return [(port["protocol"], alias) for alias in (number, *names) if alias]


def _find_denying(
    use: Use, direction: Literal["ingress", "egress"], workload: Found, peer: Found | None, ports: list[tuple[str, int | str]]
) -> Ref | None:
    """Return a policy that isolates a workload, unless a rule allows one of some ports for a peer. None stands for any peer."""
    isolating = _list_isolating(use.version, direction, workload)
    for policy in isolating:
        for rule in policy.value["spec"].get(direction, ()):
            has_port = not rule.get("ports") or any(_has_port(entry, *port) for entry in rule["ports"] for port in ports)
            entries = rule.get("from") or rule.get("to")
            if has_port and (not peer or not entries or any(_may_admit(entry, policy, peer) for entry in entries)):
                return None
    return isolating[-1].ref if isolating and ports else None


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
    """Yield a risk for each direction in which a workload loses a peer or a port."""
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
                yield make_withdrawal(ref, locate(policy.origin, "spec", direction), f"{action} ({policy.ref})")
                break
    for policy in new.access["NetworkPolicy"]:
        for direction in ("ingress", "egress"):
            peers = [peer for peer, _ in _list_allowed([policy], direction, {}) if "podSelector" in peer]
            was_peer, is_peer = [any(_may_admit(peer, policy, version.by_ref[ref]) for peer in peers) for version in (old, new)]
            if was_peer and not is_peer:
                yield make_withdrawal(ref, locate(new.by_ref[ref].origin), f"removes the labels by which {policy.ref} admits it")


def _list_allowed(policies: Sequence[Found], direction: str, pod: Json) -> list[tuple[Json, Json]]:
    """Return the pairs of a peer and a port that the policies of a pod allow. An empty one stands for all."""
    if not policies:
        return [({}, {})]
    own = {"ports": list_ports(pod)} if direction == "ingress" else {}
    allowed: list[tuple[Json, Json]] = []
    for policy in policies:
        for rule in policy.value["spec"].get(direction, ()):
            ports = [
                port | {"port": resolve_port(own, port["port"])} if "port" in port else port for port in rule.get("ports", ())
            ]
            allowed += product(rule.get("from") or rule.get("to") or [{}], ports or [{}])
    return allowed


def _covers_peer(new: Json, old: Json) -> bool:
    return not new or (new.keys() == old.keys() and all(part in ({}, old[name]) for name, part in new.items()))


def _covers_port(new: Json, old: Json) -> bool:
    ends = [old.get("port", ""), old.get("endPort", old.get("port", ""))]
    return not new or all(_has_port(new, old.get("protocol", ""), end) for end in ends)
