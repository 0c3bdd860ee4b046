"""Selectors of nodes by labels and name (component-helpers, scheduling/corev1/nodeaffinity)."""

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from kubeproof.impl.apiserver.names import is_value
from kubeproof.impl.apiserver.selectors import Requirement, Selector
from kubeproof.impl.scheduler.framework import ObjectInfo, PodInfo, remembered
from kubeproof.impl.scheduler.framework.infos import Object

OPERATORS = {"In": "in", "NotIn": "notin", "Exists": "exists", "DoesNotExist": "!", "Gt": ">", "Lt": "<"}


class Term(NamedTuple):
    """Selects nodes that meet all requirements."""

    labels: Selector
    fields: Selector

    def matches(self, node: ObjectInfo) -> bool:
        """Whether the node is selected."""
        return self.labels.matches(node.labels) and self.fields.matches({"metadata.name": node.name})


class NodeSelector(NamedTuple):
    """Selects nodes that have all `labels` and match one of the terms, if there may be some."""

    labels: Selector
    terms: tuple[Term, ...] | None

    def matches(self, node: ObjectInfo) -> bool:
        """Whether the node is selected."""
        return self.labels.matches(node.labels) and (self.terms is None or any(term.matches(node) for term in self.terms))


def terms_of(values: Iterable[Object]) -> tuple[Term, ...]:
    """The terms that can select something: empty and invalid ones select nothing."""
    terms = [each for each in values if each.get("matchExpressions") or each.get("matchFields")]
    return tuple([term_of(each) for each in terms if not why_invalid(each)])


def why_invalid(term: Object) -> str | None:
    """The reason why the scheduler cannot parse a term, although the API server may accept it (labels.NewRequirement)."""
    for number, expression in enumerate(term.get("matchExpressions") or ()):
        for value in expression.get("values") or ():
            if not is_value(value):
                return f'matchExpressions[{number}].values: expected the value of a label, got "{value}"'
            if expression["operator"] in ("Gt", "Lt") and not (value.isdecimal() and int(value) < 2**63):
                return f'matchExpressions[{number}].values: expected an integer of 64 bits, got "{value}"'
    return None


def term_of(value: Object) -> Term:
    """A NodeSelectorTerm."""
    return Term(_selector(value.get("matchExpressions") or ()), _selector(value.get("matchFields") or ()))


@remembered
def required_nodes(pod: PodInfo) -> NodeSelector | None:
    """The nodes that a pod requires by its node selector and affinity. None: it leaves the choice."""
    labels, required = pod.spec.get("nodeSelector"), node_affinity(pod).get("requiredDuringSchedulingIgnoredDuringExecution")
    if not labels and required is None:
        return None
    return NodeSelector(selector_of_labels(labels or {}), None if required is None else terms_of(required["nodeSelectorTerms"]))


def node_affinity(pod: PodInfo) -> Object:
    """The node affinity of a pod; {} if it has none."""
    affinity: Object = (pod.spec.get("affinity") or {}).get("nodeAffinity") or {}
    return affinity


def selector_of_labels(labels: Mapping[str, str]) -> Selector:
    """Selects what has these labels."""
    return Selector(tuple([Requirement(key, "in", (value,)) for key, value in sorted(labels.items())]))


def _selector(expressions: Iterable[Object]) -> Selector:
    return Selector(
        tuple([Requirement(each["key"], OPERATORS[each["operator"]], tuple(each.get("values") or ())) for each in expressions])
    )
