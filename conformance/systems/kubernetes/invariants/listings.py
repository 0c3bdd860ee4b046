"""Works out which objects of a kind can matter to an invariant, from the filters that it applies to their list.

A *listing* is one place in which an expression reads a list of objects. In

    objects("pods").filter(p, p.metadata.labels.app == "db" && !has(p.metadata.deletionTimestamp)).size() >= 2

the two operands of `&&` are *guards*: each reads nothing but one pod, and a pod that fails one cannot change the value. So a
search can leave out the other workloads, and the steps of deleted pods. Guards are evaluated on examples, so that it does not
matter how they are phrased. Whatever is not recognized counts as read.
"""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from functools import lru_cache
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.invariants.expressions import (
    PODS,
    READY_PODS,
    list_words,
    name_operation,
    name_variable,
    split_loop,
)
from kubeproof.conformance.systems.kubernetes.invariants.invariant import ADDED_LABELS, WITH_PODS, Invariant
from kubeproof.conformance.systems.kubernetes.invariants.reads import Reads, find_item_reads, find_reads
from kubeproof.conformance.systems.kubernetes.objects.references import Json, make_ref
from kubeproof.impl.apiserver.cel.programs import Budget, Program
from kubeproof.impl.apiserver.cel.syntax import Node
from kubeproof.impl.apiserver.cel.values import EvaluationError, WithDefaults
from kubeproof.impl.apiserver.strategy import Kind

POD = Kind("", "v1", "Pod", "pods")
CHANGING_WORDS = ("spec", "status", "annotations", "deletionTimestamp", "deletionGracePeriodSeconds", "generation", "finalizers")
"""The fields that a pod may have in one state, and lack in the next."""
ADDED = (*ADDED_LABELS, "pod-template-generation", "controller-uid", "job-completion-index")
"""The endings of all labels that controllers add to pods."""
IGNORING_ORDER = (
    *("size", "all", "exists", "exists_one", "@in", "sum", "min", "max", "sort"),
    *("sets.contains", "sets.intersects", "sets.equivalent"),
)
UNSORTED = ("pods", "replicasets")
"""The resources whose real order follows from generated names, so that no search knows it."""
KEEPING_ORDER = ("map", "distinct", "flatten", "_+_", "_?_:_")


class _Guard(NamedTuple):
    """A test of one object, which must have the `outcome` for that object to matter."""

    item: str
    program: Program
    outcome: bool
    reads: Reads

    def rejects(self, example: Json, known: Collection[str]) -> bool:
        """Whether all objects fail it that agree with an example in the `known` fields."""
        paths = {path for path in self.reads.named if not any(field.startswith(f"{path}.") for field in known)}
        if not all(any(f"{path}.".startswith(f"{field}.") for field in known) for path in paths | self.reads.whole):
            return False
        return self.drops(example)

    def drops(self, value: Json) -> bool:
        """Whether one object fails it."""
        try:
            return self.program.evaluate({self.item: value}, Budget()) is (not self.outcome)
        except EvaluationError:
            return False


class _Filter(NamedTuple):
    """The guards of one loop."""

    guards: Sequence[_Guard]
    is_steady: bool
    """Whether its test can raise an error for a pod only if it does so throughout that pod's life."""


class _Listing(NamedTuple):
    kind: Kind
    filters: Sequence[_Filter]
    """The loops through which the objects pass, the first one first."""
    is_ordered: bool = False
    """Whether the value may depend on the order of the objects, as it does on `objects("nodes")[0]`."""
    has_only_ready_pods: bool = False

    def ignores_state(self, examples: Sequence[Json], field: str) -> bool:
        """Whether a pod does not matter while one of its fields is as in one of the examples."""
        for guards, is_steady in self.filters:
            if all(any(guard.rejects(example, [field]) for guard in guards) for example in examples):
                return True
            if not is_steady:  # An error counts, even if a later loop would drop the pod.
                break
        return self.has_only_ready_pods

    def ignores_object(self, metadata: Json) -> bool:
        """Whether an object with this name, namespace or labels never matters, whatever the labels that controllers add."""
        parent = f"{self.kind.plural}.metadata"
        known = [f"{parent}.{name}" for name in ("name", "namespace", "labels") if metadata.get(name)]
        return any(
            guard.rejects({"metadata": metadata}, known)
            for each in self.filters[:1]
            for guard in each.guards
            if f"{parent}.labels" not in guard.reads.whole and not any(path.endswith(ADDED) for path in guard.reads.named)
        )


def lists_pods(invariant: Invariant) -> bool:
    """Whether an invariant reads pods other than the `readyPods` of a workload."""
    has_own_pods = bool(invariant.resources) and PODS in invariant.program.variables
    return has_own_pods or any(kind.name == "Pod" for kind in (*invariant.kinds, *invariant.subjects))


@lru_cache(1024)
def ignores_deleted_pods(invariant: Invariant) -> bool:
    """Whether no pod can matter once it is being deleted."""
    example = {"metadata": {"deletionTimestamp": "2026-01-01T00:00:00Z"}}
    return all(each.ignores_state([example], "pods.metadata.deletionTimestamp") for each in _list_of(invariant, "pods"))


@lru_cache(1024)
def ignores_unready_pods(invariant: Invariant) -> bool:
    """Whether no pod can matter unless its condition Ready is True."""
    statuses: list[Json] = [
        WithDefaults({}, {"conditions": []}),
        {"conditions": []},
        {"conditions": [{"type": "Ready", "status": "False"}]},
    ]
    examples = [{"status": status} for status in statuses]
    only_readiness = find_reads(invariant).only_readiness
    return all(
        each.has_only_ready_pods or (only_readiness and each.ignores_state(examples, "pods.status.conditions"))
        for each in _list_of(invariant, "pods")
    )


def ignores_pods_that_do_not_run(invariant: Invariant) -> bool:
    """Whether no pod can matter unless it has the phase Running."""
    examples = [{"status": {"phase": phase}} for phase in ("Pending", "Failed", "Succeeded")]
    return all(each.ignores_state(examples, "pods.status.phase") for each in _list_of(invariant, "pods"))


def keeps_ready_pods(invariant: Invariant, count: Node, namespace: str, labels: Json) -> bool:
    """Whether each ready pod of a template passes all tests of a `count`, which is a `size` or an `exists` of filtered pods."""
    example = {
        "metadata": {"namespace": namespace, "labels": labels},
        "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]},
    }
    known = ["pods.status.phase", "pods.metadata.deletionTimestamp", "pods.metadata.namespace"]
    known += [f"pods.metadata.labels.{key}" for key in labels]
    if find_reads(invariant).only_readiness:
        known += ["pods.status.conditions.type", "pods.status.conditions.status"]
    loop = count if count.kind == "loop" else count.parts[0]
    while loop.kind == "loop":
        item = loop.names[0]
        parts = split_loop(loop)
        if not parts or not (parts.is_filter or loop is count) or _list_free_variables(parts.test) != {item}:
            return False
        negated = _Guard(item, Program(parts.test, LIBRARIES), outcome=False, reads=find_item_reads(parts.test, item, POD))
        if any(path.endswith(ADDED) for path in negated.reads.named) or not negated.rejects(example, known):
            return False
        loop = loop.parts[0]
    return True


def ignores_pod(invariant: Invariant, pod: Json, *, is_own: bool, is_ready: bool) -> bool:
    """Whether each listing drops a pod as it is now. One that `is_own` may belong to an `object`."""
    is_listed = {PODS: is_own, READY_PODS: is_own and is_ready}
    return all(kind.plural != "pods" for kind in invariant.subjects) and all(
        any(guard.drops(pod) for each in listing.filters[:1] for guard in each.guards)
        for variable, listing in _find_listings(invariant)
        if listing.kind.plural == "pods" and is_listed.get(variable, True)
    )


def has_guards_for_pods(invariant: Invariant) -> bool:
    """Whether the first filter of some listing of pods has a guard."""
    return any(each.guards for listing in _list_of(invariant, "pods") for each in listing.filters[:1])


def depends_on_order(invariant: Invariant) -> bool:
    """Whether the value may depend on the order in which pods or nodes are listed."""
    return any(reads_order(invariant, resource) for resource in ("pods", "nodes"))


@lru_cache(1024)
def reads_order(invariant: Invariant, resource: str) -> bool:
    """Whether the value may depend on the order in which the objects of a resource are listed."""
    return any(each.is_ordered for each in _list_of(invariant, resource))


def sort_lists(invariant: Invariant, objects: Callable[[Kind], Sequence[Json]]) -> Callable[[Kind], Sequence[Json]]:
    """Return the lists in the order of an API server, wherever an invariant could tell the difference."""

    def list_sorted(kind: Kind) -> Sequence[Json]:
        if kind.plural in UNSORTED or not reads_order(invariant, kind.plural):
            return objects(kind)
        return sorted(objects(kind), key=_make_storage_key)

    return list_sorted


def _make_storage_key(value: Json) -> str:
    """Return the end of an object's key in etcd. The namespace `a-b` precedes `a`, since a hyphen precedes the slash."""
    ref = make_ref(value)
    return f"{ref.namespace}/{ref.name}"


def may_list(invariant: Invariant, workload: Json) -> bool:
    """Whether a workload, or what belongs to it, can matter through `objects()`, and not only as the `object`."""
    metadata = workload["metadata"]
    labels = (find_pod_template(workload) or workload).get("metadata", {}).get("labels") or {}
    for variable, listing in _find_listings(invariant):
        kind = listing.kind.name
        if variable in (PODS, READY_PODS):
            continue
        if kind == "Pod" and not listing.ignores_object({"namespace": metadata["namespace"], "labels": labels}):
            return True
        if kind in WITH_PODS and kind == workload["kind"] and not listing.ignores_object(metadata):
            return True
        if kind in ("ReplicaSet", "Job", "PodDisruptionBudget"):
            return True
    return False


def _list_of(invariant: Invariant, resource: str) -> list[_Listing]:
    listings = [listing for _, listing in _find_listings(invariant)] + [_Listing(kind, ()) for kind in invariant.subjects]
    return [listing for listing in listings if listing.kind.plural == resource]


@lru_cache(1024)
def _find_listings(invariant: Invariant) -> Sequence[tuple[str, _Listing]]:
    """Return each listing of a resolved invariant, with its variable."""
    tree = invariant.program.tree
    kinds = {name_variable(name): kind for name, kind in zip(invariant.names, invariant.kinds, strict=True)}
    if invariant.subjects:
        kinds |= {PODS: POD, READY_PODS: POD}
    parents = {part: node for node in tree.walk() for part in node.parts}
    found = []
    for node in tree.walk():
        if node.kind == "variable" and node.name in kinds:
            kind = kinds[node.name]
            filters = [*_follow_filters(node, kind, parents, kinds.keys())]
            found.append((node.name, _Listing(kind, filters, _is_ordered(node, parents), node.name == READY_PODS)))
    return found


def _follow_filters(node: Node, kind: Kind, parents: Mapping[Node, Node], lists: Collection[str]) -> Iterator[_Filter]:
    while (loop := parents.get(node)) and loop.parts[0] is node and (parts := split_loop(loop)):
        item = loop.names[0]
        guards = [
            _Guard(item, Program(test, LIBRARIES), outcome, find_item_reads(test, item, kind))
            for test, outcome in _list_necessary(parts.test, outcome=parts.outcome)
            if _list_free_variables(test) == {item}
        ]
        is_steady = list_words(parts.test).isdisjoint(CHANGING_WORDS) and _list_free_variables(parts.test).isdisjoint(lists)
        yield _Filter(guards, is_steady)
        if not parts.is_filter:
            return
        node = loop


def _list_necessary(test: Node, *, outcome: bool) -> Iterator[tuple[Node, bool]]:
    """Yield parts of a test with the outcome that each must have, for the test to have its outcome or an error."""
    operation = name_operation(test)
    if operation == "!_":
        yield from _list_necessary(test.parts[0], outcome=not outcome)
    elif operation == ("_&&_" if outcome else "_||_"):
        for part in test.parts:
            yield from _list_necessary(part, outcome=outcome)
    else:
        yield test, outcome


def _list_free_variables(node: Node) -> set[str]:
    if node.kind == "variable":
        return {node.name}
    found = [_list_free_variables(part) for part in node.parts]
    if node.kind == "loop":
        over, first, condition, step, result = found
        return over | first | ((condition | step) - {*node.names, node.name}) | (result - {node.name})
    return set().union(*found)


def _is_ordered(node: Node, parents: Mapping[Node, Node]) -> bool:
    """Whether a list, or one that is made of it, reaches an operation that can tell its order."""
    parent = parents.get(node)
    if parent is None or (parent.kind == "loop" and (parent.parts[0] is not node or len(parent.names) > 1)):
        return True
    operation = name_operation(parent)
    if operation == "@in":
        return parent.parts[0] is node
    if operation in ("_==_", "_!=_"):  # A list of at most one item has only one order.
        return not any(part.kind == "list" and len(part.parts) <= 1 for part in parent.parts)
    if operation in IGNORING_ORDER or _picks_by_name(parent):
        return False
    return operation not in KEEPING_ORDER or _is_ordered(parent, parents)


def _picks_by_name(loop: Node) -> bool:
    """Whether a loop keeps at most one object, as `objects("nodes").filter(n, n.metadata.name == p.spec.nodeName)` does.

    Other lists may have the same name in several namespaces.
    """
    parts = split_loop(loop)
    if not parts or loop.parts[0].kind != "variable" or loop.parts[0].name not in (name_variable("nodes"), PODS, READY_PODS):
        return False
    for test, outcome in _list_necessary(parts.test, outcome=parts.outcome):
        sides = [part for part in test.parts if loop.names[0] in _list_free_variables(part)]
        if outcome and name_operation(test) == "_==_" and len(sides) == 1:
            if [each.name for each in sides[0].walk()] == ["name", "metadata", loop.names[0]]:
                return True
    return False
