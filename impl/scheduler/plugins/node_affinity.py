"""NodeAffinity: pods choose nodes by labels and names."""

from collections.abc import Collection, Sequence
from typing import Any

from kubeproof.impl.apiserver.registry.pod_scheduling import node_affinity_problems
from kubeproof.impl.apiserver.schema import NotDecodable, decode
from kubeproof.impl.scheduler.framework import (
    SKIP,
    Change,
    Code,
    CycleState,
    NodeInfo,
    ObjectInfo,
    Plugin,
    PodInfo,
    Setting,
    Status,
    unresolvable,
)
from kubeproof.impl.scheduler.framework.infos import Object
from kubeproof.impl.scheduler.framework.settings import InvalidConfiguration
from kubeproof.impl.scheduler.plugins.node_selectors import Term, node_affinity, required_nodes, terms_of, why_invalid
from kubeproof.impl.scheduler.plugins.normalization import share_of_highest

REJECTION = unresolvable("node(s) didn't match Pod's node affinity/selector")
ADDED_REJECTION = unresolvable("node(s) didn't match scheduler-enforced node affinity")
CONFLICT = unresolvable("pod affinity terms conflict")
IN_PODS = "spec.affinity.nodeAffinity"
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
Preferences = tuple[tuple[Term, int], ...]


class NodeAffinity(Plugin):
    """`added` is an affinity that all pods have in addition to their own."""

    name = "NodeAffinity"

    def __init__(self, added: Object | None = None) -> None:
        required = (added or {}).get(REQUIRED)
        self._added_terms = terms_of(required["nodeSelectorTerms"]) if required else None
        self._added_preferences = _preferences(added or {})

    @classmethod
    def configured(cls, arguments: Setting) -> NodeAffinity:
        arguments.allow("addedAffinity")
        added = arguments.at("addedAffinity")
        return cls() if added.value is None else cls(_checked(added))

    def queueing_hint(self, pod: PodInfo, change: Change) -> bool:
        if change.resource != "nodes" or change.new is None or not self._has_added(change.new):
            return False
        required = required_nodes(pod)
        if required is None:  # the bug changes_overlooked: the added affinity may have rejected the old node
            return change.old is None
        return required.matches(change.new) and not (change.old and required.matches(change.old))

    def pre_filter(self, state: CycleState) -> Status | Collection[str] | None:
        if required_nodes(state.pod) is None and self._added_terms is None:
            return SKIP
        names: set[str] = set()
        terms = (node_affinity(state.pod).get(REQUIRED) or {}).get("nodeSelectorTerms") or ()
        for term in terms:
            of_term = _names(term)
            if of_term is None:
                return None
            names |= of_term
        return (names or CONFLICT) if terms else None

    def filter(self, state: CycleState, node: NodeInfo) -> Status | None:
        if not self._has_added(node.node):
            return ADDED_REJECTION
        required = required_nodes(state.pod)
        return None if required is None or required.matches(node.node) else REJECTION

    def pre_score(self, state: CycleState, nodes: Sequence[NodeInfo]) -> Status | None:
        affinity = node_affinity(state.pod)
        for number, preferred in enumerate(affinity.get(PREFERRED) or ()):
            if problem := why_invalid(preferred["preference"]):
                return Status(Code.ERROR, (f"[{number}].{problem}",))
        state.data[self.name] = self._added_preferences + _preferences(affinity)
        return None if self._added_preferences or affinity.get(PREFERRED) else SKIP

    def score(self, state: CycleState, node: NodeInfo) -> int:
        return sum([weight for term, weight in state.data[self.name] if term.matches(node.node)])

    def normalize(self, scores: Sequence[int]) -> Sequence[int]:
        return share_of_highest(scores)

    def _has_added(self, node: ObjectInfo) -> bool:
        return self._added_terms is None or any(term.matches(node) for term in self._added_terms)


def _checked(setting: Setting) -> Object:
    """The affinity of a configuration. The API server's rules for pods apply, and each term must be one that can be parsed."""
    pod = {"apiVersion": "v1", "kind": "Pod", "spec": {"affinity": {"nodeAffinity": setting.value}}}
    try:
        found, unknown = decode(pod, "v1", "Pod")
        affinity: dict[str, Any] = found["spec"]["affinity"]["nodeAffinity"]
        problems = unknown + [f"{cause.field}: {cause.message}" for cause in node_affinity_problems(affinity, IN_PODS)]
    except NotDecodable as error:
        problems = [str(error)]
    if problems:
        raise InvalidConfiguration(problems[0].replace(IN_PODS, setting.place))
    terms = [*(affinity.get(REQUIRED) or {}).get("nodeSelectorTerms", ())]
    terms += [preferred["preference"] for preferred in affinity.get(PREFERRED) or ()]
    if problem := next(filter(None, map(why_invalid, terms)), None):
        raise InvalidConfiguration(f"{setting.place}: {problem}")
    return affinity


def _names(term: Object) -> set[str] | None:
    """The names of the only nodes that a term can select. None: it does not say."""
    allowed = [
        set(each.get("values") or ())
        for each in term.get("matchFields") or ()
        if each["key"] == "metadata.name" and each["operator"] == "In"
    ]
    return set.intersection(*allowed) if allowed else None


def _preferences(affinity: Object) -> Preferences:
    preferred = affinity.get(PREFERRED) or ()
    return tuple([(term, each["weight"]) for each in preferred for term in terms_of([each["preference"]])])
