"""Checks pod bindings in logs: a pod is bound once (`bind_once`), and to a node that exists (`bind_to_existing_node`).

A binding shows in two ways: as a pod's version with a nodeName, and as an accepted request to pods/binding, whose response has
no resourceVersion. This rule compares versions with each other, and each accepted request with the versions before and after
it. So it also finds a binding that was acknowledged and then lost.
"""

from __future__ import annotations

from functools import partial

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S, Window, format_timestamp
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Outcome
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import always, make_finding
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import Pod
from kubeproof.conformance.systems.kubernetes.logs.history.history import REMEMBERED, Version
from kubeproof.conformance.systems.kubernetes.logs.history.tallies import LONGEST_LAG_S
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared

ONCE = "bind_once"
EXISTING = "bind_to_existing_node"


class Bindings(Rule):
    """Compares the nodeName in each version of a pod with its earlier versions and its accepted bindings."""

    resources = ("pods",)

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._unplaced: dict[tuple[str, str], Outcome] = {}
        """By name and uid, the bindings of pods of which the logs have no version."""

    def changed(self, version: Version, known: Version | None) -> None:
        pod = version.object
        life = version.life
        if type(pod) is not Pod or known is None or type(known.object) is not Pod:
            return
        old_node = known.object.spec.node_name
        node = pod.spec.node_name
        if old_node:
            self.checked(ONCE)
            if node != old_node:
                reason = f"pod {life.name} is on {old_node}, and then on {node or 'no node'}"
                lines = (known.place, f"{life.name} is on {old_node}"), (version.place, f"{life.name} is on {node or 'no node'}")
                self.violated(ONCE, version.life, reason, *lines, is_certain=self.history.has_lost_nothing)
            return
        if life.binding is not None:
            self._check_after(version, life.binding, self.clocks.find_window(life.binding.request))
        if node and self.history.coverage.names:
            self._check_node(version, known, node)

    def responded(self, outcome: Outcome, window: Window) -> None:
        """Check an accepted binding against its node, the pod's other bindings, and the pod's versions around it."""
        if outcome.result != facts.BOUND:
            return
        request = outcome.request
        name = outcome.name
        node = self.history.latest["nodes"].get(f"/{outcome.node}")
        if node is None or node.life.is_retired or node.at > window.first:
            self._check_deleted_node(outcome, window)
        versions = self.history.list_versions_since("pods", name, window.first)
        pod_versions = [candidate for candidate in versions if candidate.life.uid == outcome.uid or not outcome.uid]
        # The logs have no version of the pod, or several pods have had its name.
        if not pod_versions or pod_versions[-1].life is not pod_versions[0].life:
            self._check_twice(self._unplaced.pop((name, outcome.uid), None), outcome)
            if outcome.uid:
                self._unplaced[name, outcome.uid] = outcome
                if len(self._unplaced) > REMEMBERED:
                    del self._unplaced[next(iter(self._unplaced))]
            return
        life = pod_versions[0].life
        self._check_twice(life.binding or self._unplaced.pop((name, outcome.uid), None), outcome)
        life.binding = outcome
        if pod_versions[0].at <= window.first and (old_node := get_logged_node(pod_versions[0])):
            self.violated(
                ONCE,
                outcome,
                f"pod {name} is bound to {outcome.node}, although it is on {old_node}",
                (pod_versions[0].place, f"{name} is on {old_node}"),
                (request.place, f"{name} is bound to {outcome.node} at {format_timestamp(request.began)}"),
                is_certain=partial(self.clocks.confirms, window._replace(before=None)),
            )
        for version in pod_versions:
            self._check_after(version, outcome, window)

    def _check_twice(self, first: Outcome | None, second: Outcome) -> None:
        if first is None or (first.request.began, first.ended, first.node) == (second.request.began, second.ended, second.node):
            return  # a line may be in a log twice
        lines = [(binding.request.place, f"{binding.name} is bound to {binding.node}") for binding in (first, second)]
        reason = f"pod {second.name} is bound to {first.node} and to {second.node}"
        self.violated(ONCE, second, reason, *lines, is_certain=self.history.has_lost_nothing)

    def _check_after(self, version: Version, binding: Outcome, window: Window) -> None:
        """Check that a version of a pod has the binding's node, unless the version may have been replaced before the binding."""
        node = get_logged_node(version)
        request = binding.request
        if node is None:
            return
        self.checked(ONCE)
        if node == binding.node:
            return
        if node:
            property_ = ONCE
            state = f"is on {node}"
            is_certain = always
        else:
            property_ = "watch_reliable" if version.streams else "acknowledged_write_is_kept"
            state = "is on no node afterwards"
            # An unbound version is wrong only if it has outlived the binding: it is the last one, was read later, or has
            # lasted.
            if version.change == facts.DELETED:
                is_certain = always
            elif version.read is not None and self.clocks.precedes(request, version.read):
                is_certain = partial(self.clocks.precedes, request, version.read)
            elif (
                window.before is not None
                and window.before.at > window.first
                and self.history.has_lasted(version, window.before.at - 1)
            ):
                is_certain = partial(self.clocks.confirms, window._replace(after=None))
            else:
                return
        self.violated(
            property_,
            version.life,
            f"pod {binding.name} is bound to {binding.node}, but {state}",
            (request.place, f"it is bound to {binding.node} at {format_timestamp(request.ended)}"),
            (version.place, f"it {state} at resourceVersion {version.at}"),
            is_certain=lambda: is_certain() and self.history.has_lost_nothing(),
        )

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


def get_logged_node(version: Version) -> str | None:
    """Return a pod's nodeName, or None if the logs do not have the content of this version."""
    return version.object.spec.node_name if isinstance(version.object, Pod) else None
