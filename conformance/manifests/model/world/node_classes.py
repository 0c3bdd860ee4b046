"""Sorts the nodes into classes that a group of workloads cannot tell apart, except by their free capacity.

Most groups read the same few labels of nodes, so they share one classification. `topology` divides the classes by capacity.
"""

import json
from collections.abc import Collection, Sequence
from typing import NamedTuple

from kubeproof.conformance.manifests.model.cluster.capacity import ZONE
from kubeproof.conformance.manifests.model.cluster.stoppages import Stoppages, is_down
from kubeproof.conformance.manifests.model.state import Memo
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.scheduler.plugins.spread_constraints import HOSTNAME

COMPARISONS = ("Gt", "Lt")


class Likeness(NamedTuple):
    """What tells nodes apart for a group."""

    words: frozenset[str] | None
    """All keys and values in its rules about nodes. None: every node is different."""
    has_zones: bool = True
    """Whether it matters which nodes share a zone."""
    stoppages: Stoppages | None = None
    """Is given if the roles of nodes in the control plane, and in the state of their zones, can matter."""
    failing: frozenset[str] | None = None
    """Is given if only some nodes may fail."""


Classes = dict[tuple[str, str], list[str]]
"""The names of nodes in the order of the input, by their zone and by a description of all else that they have in common."""


class NodeClasses:
    """The nodes of a cluster, with their classifications so far."""

    def __init__(self, nodes: Sequence[Json]) -> None:
        self.by_name = {node["metadata"]["name"]: node for node in nodes}
        self._numbers = {name: number for number, name in enumerate(self.by_name)}
        self._by_hostname = {node["metadata"]["labels"][HOSTNAME]: name for name, node in self.by_name.items()}
        keys = {key for node in nodes for key in node["metadata"]["labels"]}
        self._telling_words = frozenset([*keys - {HOSTNAME, ZONE}, *COMPARISONS])
        self._classes = Memo(self._classify)

    def classify(self, likeness: Likeness) -> Classes:
        """Return the classes for a group. A node that it names is in a class of its own."""
        words = likeness.words
        if words is None or len(self._by_hostname) < len(self.by_name):
            return self._classes[likeness._replace(words=None)]
        shared = likeness._replace(words=self._telling_words.intersection(words))
        named = {word for word in words if word in self.by_name} | {*filter(None, map(self._by_hostname.get, words))}
        if not named:
            return self._classes[shared]
        others = {key: [name for name in names if name not in named] for key, names in self._classes[shared].items()}
        single = {self._describe(name, likeness._replace(words=None)): [name] for name in named}
        return {key: names for key, names in others.items() if names} | single

    def sort(self, names: Collection[str]) -> list[str]:
        """Return some names in the order of the input."""
        return sorted(names, key=self._numbers.__getitem__)

    def _classify(self, likeness: Likeness) -> Classes:
        classes: Classes = {}
        for name in self.by_name:
            classes.setdefault(self._describe(name, likeness), []).append(name)
        return classes

    def _describe(self, name: str, likeness: Likeness) -> tuple[str, str]:
        node = self.by_name[name]
        labels = node["metadata"]["labels"]
        zone = str(labels.get(ZONE, "")) if likeness.has_zones else ""
        words = likeness.words
        # Gt and Lt tell numbers apart without naming them. All labels but these two are compared below.
        has_number = any(labels.get(key, "").isdecimal() for key in (HOSTNAME, ZONE))
        if words is None or (has_number and any(operator in words for operator in COMPARISONS)):
            return zone, f"{self._numbers[name]:09}"
        relevant = {key: value for key, value in labels.items() if key in words}
        taints = sorted([(taint["key"], taint.get("value", ""), taint["effect"]) for taint in node["spec"].get("taints") or ()])
        condition = [bool(node["spec"].get("unschedulable")), is_down(node), node["status"].get("declaredFeatures")]
        if likeness.stoppages:
            condition += likeness.stoppages.classify(node)
        if likeness.failing is not None:
            condition.append(name in likeness.failing)
        return zone, json.dumps([relevant, taints, condition], sort_keys=True)
