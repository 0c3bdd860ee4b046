"""Suggests the audit policy rules that would make unchecked properties checkable (Kubernetes, "Auditing").

Most properties need the bodies of requests and responses, which many audit policies omit. For the properties that the given
logs could not decide, verdicts.py gets from here the `level: RequestResponse` rules to add to the policy, as YAML.
"""

from collections import defaultdict
from collections.abc import Container, Iterable
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts.objects import KINDS
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Audited
from kubeproof.conformance.systems.kubernetes.rules.rule import Rule

WRITES = ("create", "update", "patch", "delete")
AUDIT_POLICY = """\
apiVersion: audit.k8s.io/v1
kind: Policy
omitManagedFields: true
omitStages: [RequestReceived]
rules:
  - level: Metadata # their content is secret, or of no use here
    resources:
      - group: ""
        resources: [secrets, configmaps, serviceaccounts/token, events]
      - group: events.k8s.io
      - group: authentication.k8s.io
  - level: None
    nonResourceURLs: ["*"]
  - level: RequestResponse
    verbs: [create, update, patch, delete, deletecollection, get]
  - level: Metadata
"""
"""What `kubeproof check --audit-policy` prints. It omits the bodies of lists, which are large."""
WITHOUT_BODIES = frozenset({"secrets", "configmaps", "serviceaccounts", "events", "tokenreviews", "selfsubjectreviews"})
"""The resources of which that policy logs some writes without bodies."""


class PolicyRule(NamedTuple):
    """A rule of an audit policy that logs some verbs with their bodies, for resources of one API group."""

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
"""The properties that need each policy rule. All others need a recorded watch, which no audit log replaces."""


def find_fully_logged(audited: Audited) -> set[str]:
    """Return the resources for which AUDIT_POLICY would log no more of the writes than the cluster's policy seems to."""
    needed = {*KINDS, "leases"}
    # A policy that logs what no check needs has a rule for all resources. So a kind without writes has had none.
    logs_all = bool(audited.requested - (needed - WITHOUT_BODIES))
    if logs_all and "leases" in audited.with_bodies and audited.without_bodies <= WITHOUT_BODIES:
        return needed
    return audited.with_bodies - audited.without_bodies


def lacks_writes(suggested: Iterable[str]) -> bool:
    """Return whether some suggested rules are about writes. Those about reads are suggested whatever the policy is."""
    about_reads = {str(rule) for rule in _NEEDED if rule.verbs != WRITES}
    return not about_reads.issuperset(suggested)


def suggest_policy_rules(unchecked: Iterable[str], with_bodies: Container[str]) -> dict[str, list[str]]:
    """Return the rules that the policy seems to lack, each with the unchecked properties that need it.

    `with_bodies` are the resources whose writes are logged with bodies.
    """
    unchecked = list(unchecked)
    missing = {}
    for rule, properties in _NEEDED.items():
        resources = [resource for resource in rule.resources if "/" not in resource]
        if rule.verbs == WRITES and all(resource in with_bodies for resource in resources):
            continue  # The policy already logs these writes.
        if names := [name for name in unchecked if name in properties]:
            missing[str(rule)] = names
    return missing


def suggest_policy_for_controllers(unchecked: Iterable[Rule], with_bodies: Container[str]) -> dict[str, list[str]]:
    """Do what `suggest_policy_rules` does for unchecked rules about controllers, with one policy rule for each API group."""
    resources: dict[str, dict[str, None]] = defaultdict(dict)
    ids: dict[str, dict[str, None]] = defaultdict(dict)
    for rule in unchecked:
        for kind in (*rule.kinds, *rule.reads):
            if kind in KINDS and kind not in with_bodies:
                resources[KINDS[kind].group] |= dict.fromkeys((kind, f"{kind}/*"))
                ids[KINDS[kind].group][rule.id] = None
    verbs = (*WRITES, "deletecollection")
    return {str(PolicyRule(tuple(names), verbs, group)): [*ids[group]] for group, names in resources.items()}
