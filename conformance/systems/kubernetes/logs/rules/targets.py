"""Checks `bind_to_existing_node` in logs: the target of a binding is a node that exists.

Kubernetes does not guarantee that, since a scheduler may still cache a deleted node. So it is no shared rule, and a binding soon
after the deletion is a hazard.
"""

from functools import partial

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S, Window, format_timestamp
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Outcome
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import make_finding
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version
from kubeproof.conformance.systems.kubernetes.logs.history.tallies import LONGEST_LAG_S
from kubeproof.conformance.systems.kubernetes.logs.rules.assignments import get_logged_node
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule

EXISTING = "bind_to_existing_node"


class Targets(Rule):
    """Checks both the first version of a pod with a nodeName, and each accepted request to pods/binding."""

    resources = ("pods",)

    def changed(self, version: Version, known: Version | None) -> None:
        if known is not None and get_logged_node(known) == "" and (node := get_logged_node(version)):
            if self.history.coverage.names:
                self._check_node(version, known, node)

    def responded(self, outcome: Outcome, window: Window) -> None:
        if outcome.result == facts.BOUND:
            node = self.history.latest["nodes"].get(f"/{outcome.node}")
            if node is None or node.life.is_retired or node.at > window.first:
                self._check_deleted_node(outcome, window)

    def _check_node(self, version: Version, unbound: Version, node: str) -> None:
        """Check that a pod's node has ever existed. A scheduler may not have observed yet that it was just deleted."""
        if not self.history.knows_all("nodes", unbound.at, version.at):
            return
        self.checked(EXISTING)
        if f"/{node}" not in self.history.latest["nodes"]:
            reason = f"pod {version.life.name} is bound to {node}, which does not exist"
            self.violated(EXISTING, version.life, reason, (version.place, f"{version.life.name} is on {node}"))

    def _check_deleted_node(self, binding: Outcome, window: Window) -> None:
        request = binding.request
        versions, are_all = self.history.find_versions_during("nodes", f"/{binding.node}", window.first, window.last)
        line = request.place, f"{binding.name} is bound to it at {format_timestamp(request.began)}"
        if are_all:
            self.checked(EXISTING)
        if are_all and not versions:
            reason = f"pod {binding.name} is bound to {binding.node}, which does not exist"
            self.violated(EXISTING, binding, reason, line, is_certain=partial(self.clocks.confirms, window))
        elif versions and all(version.life is versions[0].life for version in versions):
            life = versions[0].life
            deletion = versions[-1].write if life.removal else life.absence and life.absence.request
            if deletion and deletion.verb == "delete" and request.began - deletion.ended > CLOCKS_DIFFER_S:
                finding = make_finding(
                    EXISTING,
                    binding,
                    f"pod {binding.name} is bound to {binding.node}, which was deleted",
                    (deletion.place, f"{binding.node} is deleted at {format_timestamp(deletion.ended)}"),
                    line,
                )
                may_be_cached = request.began - deletion.ended <= LONGEST_LAG_S
                self.findings.add(finding._replace(is_hazard=may_be_cached), partial(self.clocks.precedes, deletion, request))
