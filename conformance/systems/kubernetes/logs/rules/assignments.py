"""Checks `bind_once` in logs: a pod keeps its node, which is the one that its accepted binding names.

A binding shows in two ways. One is a pod's version with another nodeName, about which the shared rule `bound_once` decides. The
other is an accepted request to pods/binding, whose response has no resourceVersion, so that it is no write of any history. It is
compared with the versions before and after it, which also finds a binding that was acknowledged and then lost.
"""

from functools import partial

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import Window, format_timestamp
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Outcome
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import always
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import Pod
from kubeproof.conformance.systems.kubernetes.logs.history.history import REMEMBERED, Version
from kubeproof.conformance.systems.kubernetes.logs.rules.plain import decode_plain
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.api import bound_once
from kubeproof.conformance.systems.kubernetes.rules.rule import Mismatch

ONCE = "bind_once"


class Assignments(Rule):
    """Compares the nodeName in each version of a pod with its earlier versions and its accepted bindings."""

    resources = ("pods",)

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._unplaced: dict[tuple[str, str], Outcome] = {}
        """By name and uid, the bindings of pods of which the logs have no version."""
        self._no_history = History()
        """The shared rule reads only its write."""

    def changed(self, version: Version, known: Version | None) -> None:
        pod = version.object
        life = version.life
        if type(pod) is not Pod or known is None or type(known.object) is not Pod:
            return
        old_node = known.object.spec.node_name
        node = pod.spec.node_name
        if old_node:
            self.checked(ONCE)
        elif life.binding is not None:
            self._check_after(version, life.binding, self.clocks.find_window(life.binding.request))
        # No missing version can excuse the change of a node, but one may have removed a pod's gates.
        if node != old_node and (old_node or (version.is_direct and version.before is known)):
            self._check_write(version, known, old_node, node)

    def _check_write(self, version: Version, known: Version, old_node: str, node: str) -> None:
        result = bound_once.holds(Write("", "pods", decode_plain(known), decode_plain(version)), self._no_history)
        if not isinstance(result, Mismatch):
            return
        name = version.life.name
        before = f"is on {old_node}" if old_node else "is being deleted or has a scheduling gate"
        after = f"on {node or 'no node'}"
        reason = f"pod {name} {before}, and then {after}"
        lines = (known.place, f"{name} {before}"), (version.place, f"{name} is {after}")
        self.violated(ONCE, version.life, reason, *lines, is_certain=self.history.has_lost_nothing)

    def responded(self, outcome: Outcome, window: Window) -> None:
        """Check an accepted binding against the pod's other bindings, and its versions around it."""
        if outcome.result != facts.BOUND:
            return
        request = outcome.request
        name = outcome.name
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


def get_logged_node(version: Version) -> str | None:
    """Return a pod's nodeName, or None if the logs do not have the content of this version."""
    return version.object.spec.node_name if isinstance(version.object, Pod) else None
