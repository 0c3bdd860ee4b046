"""Finds the admission webhooks that could change the table of outages, in which no webhook intercepts a write.

`failurePolicy: Ignore` does not make a webhook harmless. If its pod falls silent, each write first waits for `timeoutSeconds`.
A leader whose request for its Lease times out before that can never renew it, and no successor can take it (gardener#7625).

What is unknown depends on the policy, and on what the webhook intercepts:

- `Fail` for Leases or Nodes: every verdict.
- `Ignore` for Leases, and the timeouts of such webhooks together are at least as long as a leader waits: all that would hold.
- `Ignore` for Leases with a shorter timeout, or Nodes: all that would hold if there is a limit, and otherwise nothing.
- `Ignore` for pods: `pods-replaced`, if that limit is set.

A delay of Leases or Nodes can only make an outage longer, so a limit that is exceeded without it stays `VIOLATED`.
"""

from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.outages.inputs.periods import format_seconds
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.readers.facts import POD_WEBHOOKS, Facts
from kubeproof.conformance.outages.inputs.readers.texts import Field, Text
from kubeproof.conformance.outages.inputs.spec import PODS_REPLACED
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import WEBHOOKS
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest

NAMESPACE_LABEL = "kubernetes.io/metadata.name"
LEASE_NAMESPACES = ("kube-system", "kube-node-lease")
DEFAULT_TIMEOUT_S = 10.0


class Interference(NamedTuple):
    """Sentences on webhooks, by what they could change."""

    with_all: list[str]
    with_times: list[str]
    """These could only make an outage longer, so one that is already too long stays certain."""
    with_pods: list[str]
    """These could change only the time in which pods are replaced."""
    harmless: list[str]
    """These could only make an outage a little longer, and the user has set no limit."""


class _Webhook(NamedTuple):
    definition: Field
    is_mutating: bool

    @property
    def name(self) -> str:
        return self.definition.get("name").text

    @property
    def fails_open(self) -> bool:
        return self.definition.get("failurePolicy").text == "Ignore"

    @property
    def timeout_s(self) -> float:
        text = self.definition.get("timeoutSeconds").text
        return float(text) if text.isdecimal() else DEFAULT_TIMEOUT_S

    def intercepts(self, group: str, resource: str, other_scope: str) -> bool:
        """Whether a rule is for writes of a resource or of a subresource. `other_scope` is the one that the resource lacks."""
        for rule in self.definition.get("rules").list_items():
            if {item.text for item in rule.get("operations").list_items()} == {"CONNECT"}:  # Such as `kubectl exec`.
                continue
            groups = {item.text for item in rule.get("apiGroups").list_items()}
            resources = {item.text.partition("/")[0] for item in rule.get("resources").list_items()}
            if groups & {"*", group} and resources & {"*", resource} and rule.get("scope").text != other_scope:
                return True
        return False

    def exempts(self, namespace: str) -> bool:
        """Whether its selector excludes a namespace by name. No input shows the other labels of the system's namespaces."""
        selector = self.definition.get("namespaceSelector")
        if selector.get("matchLabels", NAMESPACE_LABEL).text not in ("", namespace):
            return True
        for term in selector.get("matchExpressions").list_items():
            is_listed = namespace in [item.text for item in term.get("values").list_items()]
            if term.get("key").text == NAMESPACE_LABEL and term.get("operator").text == ("NotIn" if is_listed else "In"):
                return True
        return False


def assess_webhooks(manifests: Sequence[Manifest], plane: Plane, limits: Collection[str]) -> Interference:
    """Return what the webhooks among some objects could change. `limits` has the names under `require`."""
    webhooks = [*_list_webhooks(manifests)]
    has_other_leases = bool(plane.operators) or any(process.lease for process in plane.processes)
    of_leases = [
        webhook
        for webhook in webhooks
        if webhook.intercepts("coordination.k8s.io", "leases", "Cluster")
        and (has_other_leases or not all(map(webhook.exempts, LEASE_NAMESPACES)))
    ]
    patience_s = float(min(process.timers.election.request_timeout for process in plane.processes))
    blocks_leases = _sum_delays(of_leases) >= patience_s
    found = Interference([], [], [], [])
    for webhook in webhooks:
        subject = f"the webhook {webhook.name}"
        delay = f"by {format_seconds(webhook.timeout_s)} while it is unreachable"
        has_heartbeats = webhook in of_leases or webhook.intercepts("", "nodes", "Namespaced")
        if not webhook.fails_open:
            if has_heartbeats:
                found.with_all.append(f"{subject}, which can reject writes of Leases or Nodes")
        elif webhook in of_leases and blocks_leases:
            effect = f"a leader waits only {format_seconds(patience_s)} for all webhooks together"
            found.with_times.append(f"{subject}, which delays each write of a Lease {delay}, although {effect}")
        elif has_heartbeats:
            (found.with_times if limits else found.harmless).append(f"{subject}, which delays writes of Leases or Nodes {delay}")
        elif PODS_REPLACED in limits and webhook.intercepts("", "pods", "Cluster"):
            found.with_pods.append(f"{subject}, which delays writes of pods {delay}")
    return found


def note_inline(facts: Facts, document: Field) -> None:
    """Note the webhooks in a manifest inside another file. A stored description cannot refer to them, so they are gaps."""
    for configuration in document.walk():
        if configuration.get("kind").text not in WEBHOOKS:
            continue
        for definition in configuration.get("webhooks").list_items():
            webhook = _Webhook(definition, is_mutating=False)
            subject = f"the webhook at {definition.source}, which may intercept"
            advice = "move its manifest to a file of its own"
            if webhook.intercepts("coordination.k8s.io", "leases", "Cluster") or webhook.intercepts("", "nodes", "Namespaced"):
                facts.add_gap("webhooks", f"{subject} writes of Leases or Nodes ({advice})")
            elif webhook.intercepts("", "pods", "Cluster"):
                facts.add_gap(POD_WEBHOOKS, f"{subject} writes of pods ({advice})")


def _list_webhooks(manifests: Sequence[Manifest]) -> Iterator[_Webhook]:
    configurations = {(own.value["kind"], own.name): own for own in manifests if own.value["kind"] in WEBHOOKS}
    for (kind, _), manifest in configurations.items():
        for definition in Field(*manifest, Text(manifest.origin.file, "")).get("webhooks").list_items():
            yield _Webhook(definition, kind.startswith("Mutating"))


def _sum_delays(webhooks: Sequence[_Webhook]) -> float:
    """An API server calls the mutating webhooks one after the other, and then the validating ones concurrently."""
    failing_open = [webhook for webhook in webhooks if webhook.fails_open]
    validating_s = max((webhook.timeout_s for webhook in failing_open if not webhook.is_mutating), default=0.0)
    return validating_s + sum(webhook.timeout_s for webhook in failing_open if webhook.is_mutating)
