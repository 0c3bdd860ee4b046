"""The rules of an audit policy that make properties checkable (Kubernetes, "Auditing")."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterable
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts.objects import KINDS
from kubeproof.conformance.systems.kubernetes.rules.rule import Rule

WRITES = ("create", "update", "patch", "delete")


class PolicyRule(NamedTuple):
    """Logs some verbs with their bodies, for resources of one group."""

    resources: tuple[str, ...]
    verbs: tuple[str, ...] = WRITES
    group: str = ""

    def __str__(self) -> str:
        verbs = ", ".join(self.verbs)
        resources = ", ".join(self.resources)
        return f'{{level: RequestResponse, verbs: [{verbs}], resources: [{{group: "{self.group}", resources: [{resources}]}}]}}'


_PODS = PolicyRule(("pods", "pods/*", "nodes", "nodes/*"))
_LEASES = PolicyRule(("leases",), group="coordination.k8s.io")
_NEEDED = {
    _PODS: (
        *("no_change_after_delete", "revision_not_reused", "revision_unique", "cas_no_lost_update", "delete_hits_uid"),
        *("bind_once", "bind_within_capacity", "no_evict_healthy", "revisions_follow_time", "metadata_never_goes_back"),
        *("write_takes_effect", "generation_counts_changes"),
    ),
    _LEASES: (
        *("release_only_own", "lease_takeover_after_expiry", "one_active_leader", "no_evict_healthy"),
        "lease_transitions_counted",
    ),
    PolicyRule(("pods", "resourcequotas", "resourcequotas/*")): ("quota_never_exceeded",),
    PolicyRule(("services",)): ("unique_cluster_ip",),
    PolicyRule(("pods",), ("get",)): ("acknowledged_write_is_kept",),
    PolicyRule(("pods",), ("list",)): ("list_consistent",),
}
"""The other properties need a recorded watch, which no audit log replaces."""


def missing_rules(unchecked: Iterable[str], with_bodies: Container[str]) -> dict[str, list[str]]:
    """The rules that the policy seems to lack, each with the unchecked properties that need it.

    `with_bodies` are the resources whose writes are logged with bodies.
    """
    unchecked = list(unchecked)
    return {
        str(rule): names
        for rule, properties in _NEEDED.items()
        if rule.verbs != WRITES or any(each not in with_bodies for each in rule.resources if "/" not in each)
        if (names := [each for each in unchecked if each in properties])
    }


def rules_for_controllers(unchecked: Iterable[Rule], with_bodies: Container[str]) -> dict[str, list[str]]:
    """As `missing_rules` for rules about controllers, with one rule of the policy for each API group."""
    resources: dict[str, dict[str, None]] = defaultdict(dict)
    ids: dict[str, dict[str, None]] = defaultdict(dict)
    for rule in unchecked:
        for kind in (*rule.kinds, *rule.reads):
            if kind in KINDS and kind not in with_bodies:
                resources[KINDS[kind].group] |= dict.fromkeys((kind, f"{kind}/*"))
                ids[KINDS[kind].group][rule.id] = None
    verbs = (*WRITES, "deletecollection")
    return {str(PolicyRule(tuple(names), verbs, group)): [*ids[group]] for group, names in resources.items()}
