"""The refinement mapping from the DaemonSet controller to models/daemon_set.

It observes only writes (see abstraction.py). Each write of the controller is explained as that of a leader which has just listed
the given objects. So the template, the node and the node's pods bind the controller, and its expectations do not. The subclass in
scripted/daemon_set.py reads the real cache instead.

A template is named by its generation, which each pod has as a label. So after a rollback, the pods of the restored template
count as outdated, although the controller recognises them by their hash.
"""

import json
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    has_ended,
    is_deleted,
    labels,
    name,
    owners,
    taints,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import (
    Abstraction,
    Elements,
    Proposal,
    Tuples,
)
from kubeproof.conformance.systems.kubernetes.refinement.replica_set import wrap_in_new_leader
from kubeproof.conformance.systems.kubernetes.rules.identities import (
    DAEMON_SET_CONTROLLER,
    get_target_node,
    has_surge,
    is_eligible,
)
from kubeproof.models.daemon_set import state as spec

DAEMON_SETS = "daemonsets"
GENERATION_LABEL = "pod-template-generation"
NO_TEMPLATE = "no template"
NO_NODE = "no node"


class _Pod(NamedTuple):
    node: str
    template: str
    has_ended: bool = False
    is_deleted: bool = False
    is_removed: bool = False


class DaemonSet(Abstraction):
    """Identifies pods by UID, and nodes by name. Removed pods are remembered."""

    specification = spec.daemon_set
    kinds = (DAEMON_SETS, "nodes", "pods")

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._template = NO_TEMPLATE
        self._profiles: dict[str, str] = {}
        self._pods: dict[str, _Pod] = {}
        self._sets: dict[str, Object] = {}
        """A version of the DaemonSet for each template."""
        self._nodes: dict[str, Object] = {}
        """A version of a node for each profile."""
        self._names = {*map(name, self.list_versions("nodes"))}
        self._names.update(get_target_node(pod) for pod in self.list_versions("pods") if is_daemon(pod))

    def list_uncovered(self) -> list[str]:
        versions = self.list_versions(DAEMON_SETS)
        if len({*map(uid, versions)}) != 1 or any(map(is_deleted, versions)):
            return ["clusters without exactly one DaemonSet that stays"]
        pods = [write for write in self.writes if write.kind == "pods" and write.old and write.new]
        if any(is_daemon(write.old) != is_daemon(write.new) for write in pods):
            return ["pods that a DaemonSet adopts or releases"]
        return ["a DaemonSet with maxSurge"] if any(map(has_surge, versions)) else []

    def compute_rigid(self, elements: Elements) -> Tuples:
        pairs = [(t, f) for t in elements[spec.Template] if t in self._sets for f in elements[spec.Profile] if f in self._nodes]
        return {
            spec.suits: [(t, f) for t, f in pairs if is_eligible(self._nodes[f], self._sets[t])],
            spec.tolerates: [(t, f) for t, f in pairs if is_eligible(self._nodes[f], self._sets[t], ("NoExecute",))],
        }

    def compute_state(self) -> Tuples:
        pods = self._pods.items()
        return {
            spec.template: [(self._template,)],
            spec.profile: [(node, self._profiles.get(node, NO_NODE)) for node in self._names],
            spec.created: self._pods,
            spec.ended: [p for p, pod in pods if pod.has_ended],
            spec.deleted: [p for p, pod in pods if pod.is_deleted],
            spec.removed: [p for p, pod in pods if pod.is_removed],
            spec.target: [(p, pod.node) for p, pod in pods],
            spec.template_of: [(p, pod.template) for p, pod in pods],
            spec.creating: (),
            spec.deleting: (),
            spec.leads: (),
        }

    def explain_request(self, *proposals: Proposal) -> list[Proposal]:
        """Return a decision and its outcome as the actions of a leader."""
        return wrap_in_new_leader(*proposals)

    def explain(self, write: Write) -> Iterator[Proposal]:
        if write.kind == DAEMON_SETS:
            template = get_template_generation(write.value)
            self._sets[template] = write.value
            if template != self._template:
                self._template = template
                yield "edit_template", {"t": template}
        elif write.kind == "nodes":
            yield from self._explain_node(name(write.value), write.new)
        elif is_daemon(write.value):
            yield from self._explain_pod(write)

    def _explain_node(self, node: str, value: Object | None) -> Iterator[Proposal]:
        profile = describe_profile(value) if value else NO_NODE
        if value:
            self._nodes[profile] = value
        if profile != self._profiles.get(node, NO_NODE):
            self._profiles[node] = profile
            yield "edit_node", {"n": node, "f": profile}

    def _explain_pod(self, write: Write) -> Iterator[Proposal]:
        value = write.value
        pod = {"p": uid(value)}
        old = self._pods.get(uid(value))
        if old is None:
            old = _Pod(get_target_node(value), labels(value).get(GENERATION_LABEL, NO_TEMPLATE))
            yield from self.explain_request(("create", pod | {"n": old.node}), ("apply_creation", pod))
        if old.is_removed:
            return
        is_gone = write.new is None or (is_deleted(value) and has_ended(value))
        new = old._replace(has_ended=has_ended(value), is_deleted=is_gone or is_deleted(value), is_removed=is_gone)
        self._pods[uid(value)] = new
        if new.has_ended and not old.has_ended:
            yield "end", pod
        if new.is_deleted and not old.is_deleted:
            is_dismissed = write.actor == DAEMON_SET_CONTROLLER
            yield from self.explain_request(("delete", pod), ("apply_deletion", pod)) if is_dismissed else [("evict", pod)]
        if is_gone:
            yield "remove", pod


def describe_profile(node: Object) -> str:
    """Return all that decides whether a node suits a template."""
    return json.dumps([name(node), labels(node), taints(node, "NoSchedule", "NoExecute")], sort_keys=True)


def get_template_generation(daemon_set: Object) -> str:
    """Return how many templates a DaemonSet has had, or "". The store has that as a field, and clients as an annotation."""
    served = at(daemon_set, "metadata", "annotations", "deprecated.daemonset.template.generation")
    return str(at(daemon_set, "spec", "templateGeneration") or served or "")


def is_daemon(pod: Object | None) -> bool:
    """Whether a DaemonSet controls a pod. It ignores one that names no node (getNodesToDaemonPods)."""
    is_controlled = any(owner["kind"] == "DaemonSet" and owner.get("controller") for owner in owners(pod))
    return pod is not None and is_controlled and bool(get_target_node(pod))
