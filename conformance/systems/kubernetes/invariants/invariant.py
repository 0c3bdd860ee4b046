"""Defines the Invariant: a user's expression in CEL, what it reads, and to what it applies."""

import json
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from fnmatch import fnmatchcase
from functools import lru_cache
from typing import Any

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import explain_unknown_value, suggest_similar
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.invariants.expressions import (
    FUNCTION,
    OBJECT,
    OLD_OBJECT,
    PODS,
    READY_PODS,
    compile_expression,
    list_words,
    name_operation,
    name_variable,
    parse_expression,
)
from kubeproof.conformance.systems.kubernetes.invariants.fields import check_fields, make_list
from kubeproof.conformance.systems.kubernetes.invariants.kinds import has_kind, is_as_written, list_kinds_of_manifests, list_names
from kubeproof.conformance.systems.kubernetes.objects.confidential import OMITTED
from kubeproof.conformance.systems.kubernetes.objects.references import Ref, make_ref
from kubeproof.impl.apiserver import schema
from kubeproof.impl.apiserver.cel import types
from kubeproof.impl.apiserver.cel.programs import Budget, Program, checked
from kubeproof.impl.apiserver.cel.syntax import CompileError, Node
from kubeproof.impl.apiserver.cel.values import EvaluationError, type_of
from kubeproof.impl.apiserver.selectors import Selector
from kubeproof.impl.apiserver.strategy import Kind, Object

WITH_PODS = ("Deployment", "StatefulSet", "DaemonSet")
"""The kinds whose invariants have the variables `pods` and `readyPods`."""
WITH_STATUS = (*WITH_PODS, "ReplicaSet", "Job", "PodDisruptionBudget")
"""The kinds whose status follows their pods."""
ADDED_LABELS = ("/pod-name", "/pod-index", "-hash", "job-name")
"""The endings of labels that controllers add to pods."""
HIDDEN_FAILURE = "the expression fails; its error is not shown, since that may quote a Secret"
OPTIONAL_FIELD = "; a field that is empty or 0 is absent: write has(a.b), or a.?b.orValue(0)"


@dataclass(frozen=True, slots=True)
class Invariant:
    """An expression that must be true in every state or, with `is_eventual`, in every converged state."""

    name: str
    expression: str
    is_eventual: bool = False
    file: str = ""
    line: int | None = None
    field: str = ""
    kinds: tuple[Kind, ...] = ()
    """The kinds that it reads, in the order of the expression. `resolve` finds them."""
    step: int | None = None
    """For an assertion in a plan, the only step after which it must be true."""
    resources: tuple[str, ...] = ()
    """If there are any, it must be true of each `object` of these. `resolve` makes `subjects` of them."""
    subjects: tuple[Kind, ...] = ()
    applications: tuple[str, ...] = ()
    namespaces: tuple[str, ...] = ()
    selector: Selector | None = None
    events: tuple[str, ...] = ()
    message: str = ""
    exempt: tuple[Ref, ...] = ()
    """The objects that are never its `object`, although `objects()` has them."""
    deployed: str = "[]"
    """The values of `oldObject`. They are in JSON, since an invariant is the key of caches."""
    variables: tuple[tuple[str, str], ...] = ()
    """The name of each variable, and the text that has replaced it in the expression, as a `Node` quotes that."""

    @property
    def program(self) -> Program:
        """The compiled expression. Raises CompileError."""
        return compile_expression(self.expression, has_object=bool(self.resources))[0]

    @property
    def names(self) -> tuple[str, ...]:
        """The arguments of objects()."""
        return compile_expression(self.expression, has_object=bool(self.resources))[1]

    @property
    def written_kinds(self) -> list[Kind]:
        """The kinds that it reads as they are written."""
        return [*filter(is_as_written, (*self.kinds, *self.subjects))]

    @property
    def reads_secrets(self) -> bool:
        """Whether its errors and numbers may be confidential."""
        return any(kind.name == "Secret" for kind in self.written_kinds)

    @property
    def reads_old_object(self) -> bool:
        """Whether it compares its `object` with the deployed version."""
        return bool(self.resources) and OLD_OBJECT in self.program.variables

    @property
    def reads_own_pods(self) -> bool:
        """Whether it reads the pods of its `object`."""
        return bool(self.resources and self.program.variables & {PODS, READY_PODS})

    @property
    def is_per_workload(self) -> bool:
        """Whether it relates no workload to another one, so that each can be searched alone."""
        if self.is_about_each and not self.resources:
            return self.kinds[0].name in (*WITH_PODS, "Pod")
        if any(kind.name in (*WITH_STATUS, "Pod") for kind in self.kinds):
            return False
        return bool(self.subjects) and all(kind.name in (*WITH_PODS, "Pod") for kind in self.subjects)

    @property
    def meaning(self) -> object:
        """What decides its verdict for an application to which it applies."""
        nodes = [(node.kind, node.name, node.value, node.names, len(node.parts)) for node in self.program.tree.walk()]
        return nodes, self.is_eventual, self.subjects, self.namespaces, self.selector, self.events

    @property
    def is_about_each(self) -> bool:
        """Whether it has the form objects(KIND).all(...), and reads no objects otherwise."""
        tree = self.program.tree
        reads = [node for node in tree.walk() if node.kind == "variable" and node.name.startswith(FUNCTION + "(")]
        return name_operation(tree) == "all" and reads == tree.parts[:1]

    def reads_only(self, kept: Mapping[str, Any]) -> bool:
        """Whether the expression certainly reads no fields other than those in `kept`.

        `kept` maps each field to its own kept fields, to a list with those of its items, or to None if all of it is kept.
        """
        shapes = {name_variable(name): types.list_of(_convert_kept_fields(kept)) for name in self.names}
        tree = parse_expression(self.expression)[0]
        if any((node.kind, node.name) == ("call", "dyn") for node in tree.walk()):
            return False
        try:
            checked(LIBRARIES, tree, shapes)
        except CompileError:
            return False
        return True

    def may_read(self, field: str, key: str | None = None) -> bool:
        """Whether it names a field outside of has(), and either names a key in it or computes some key."""
        tree = self.program.tree
        names = list_words(tree, ("select",))
        return field in names and (key is None or key in names or any(map(_computes_key, tree.walk())))

    def resolve(self, kinds: Iterable[Kind] | None = None) -> Invariant:
        """Find the kinds that it names among these, or among all of manifests, and check its fields. Raises InvalidInput."""
        known = [*(list_kinds_of_manifests([*self.names, *self.resources]) if kinds is None else kinds)]
        # The core group comes last, so that `events` means what it means to kubectl.
        by_name = {name: kind for kind in sorted(known, key=lambda kind: not kind.group) for name in list_names(kind)}

        def find_kind(name: str, where: str) -> Kind:
            kind = by_name.get(name.lower())
            if kind is None and kinds is None:
                hint = suggest_similar(name, dict.fromkeys(other.plural for other in known))
                hint = hint or "; `kubeproof check LOG --always` reads the other kinds in the logs of a cluster"
                raise self.make_error(f"{where}: expected a kind of manifests, or a custom NAME.GROUP, got {name!r}{hint}")
            if kind is None:
                raise self.make_error(f"{where}: {explain_unknown_value(name, dict.fromkeys(kind.plural for kind in known))}")
            # Strategies have functions, which another process cannot receive.
            return Kind(*kind[:4], namespaced=kind.namespaced)

        found = {name: find_kind(name, f"{FUNCTION}()") for name in self.names}
        subjects = [find_kind(name, "resources") for name in self.resources]
        if self.reads_own_pods and any(kind.name not in WITH_PODS for kind in subjects):
            raise self.make_error(f"resources: expected deployments, statefulsets or daemonsets for `{PODS}` and `{READY_PODS}`")
        if self.reads_old_object and any(map(_selects_old_status, self.program.tree.walk())):
            raise self.make_error(f"expected a field that manifests have: `{OLD_OBJECT}` is a manifest, and has no status")
        shapes = {name_variable(name): make_list([schema.type_of(kind.api_version, kind.name)]) for name, kind in found.items()}
        shapes[OBJECT] = shapes[OLD_OBJECT] = [schema.type_of(kind.api_version, kind.name) for kind in subjects]
        shapes[PODS] = shapes[READY_PODS] = make_list([schema.type_of("v1", "Pod")])
        try:
            check_fields(self.program.tree, shapes)
        except CompileError as error:
            raise self.make_error(str(error)) from None
        return replace(self, kinds=tuple(found.values()), subjects=tuple(subjects))

    def matches(self, value: Object) -> bool:
        """Whether an object is in its namespaces, and has its labels. As in Kubernetes, one without a namespace is in all."""
        if self.exempt and make_ref(value) in self.exempt:
            return False
        metadata = value["metadata"]
        namespace = metadata.get("name" if value["kind"] == "Namespace" else "namespace")
        if self.namespaces and namespace and not any(fnmatchcase(namespace, pattern) for pattern in self.namespaces):
            return False
        return self.selector is None or self.selector.matches(metadata.get("labels") or {})

    def may_observe(self, workload: Object) -> bool:
        """Whether its value may depend on the state of a workload, or on its pods."""
        kinds = {kind.name for kind in self.subjects or self.kinds}
        if not kinds <= {*WITH_PODS, "Pod"} or (self.resources and not self.is_per_workload):
            return True
        if workload["kind"] in kinds and self.matches(workload):
            return True
        return "Pod" in kinds and self.may_match_pods(workload)

    def may_match_pods(self, workload: Object) -> bool:
        """Whether an object has pods that match, whatever the labels that controllers add to them."""
        if not (template := find_pod_template(workload)):
            return False
        requirements = self.selector.requirements if self.selector else ()
        written = Selector(tuple(requirement for requirement in requirements if not requirement.key.endswith(ADDED_LABELS)))
        metadata = workload["metadata"] | {"labels": template.get("metadata", {}).get("labels")}
        return replace(self, selector=written).matches({"kind": "Pod", "metadata": metadata})

    def select(self, objects: Callable[[Kind], Sequence[Object]]) -> list[Object]:
        """Return the values of `object`."""
        return [value for kind in self.subjects for value in objects(kind) if self.matches(value)]

    def compare_with(self, deployed: Iterable[Object]) -> Invariant:
        """Return the invariant whose `oldObject` is among some objects, if it reads that."""
        if not self.reads_old_object:
            return self
        subjects = [value for value in deployed if any(has_kind(value, kind) for kind in self.subjects)]
        return replace(self, deployed=json.dumps(subjects))

    def find_deployed(self, value: Object) -> Object | None:
        """Return the `oldObject` of an object. As in a ValidatingAdmissionPolicy, that of a new one is null."""
        return _index_deployed(self.deployed).get(make_ref(value))

    def bind(self, objects: Callable[[Kind], Sequence[Object]]) -> dict[str, Any]:
        """Return the values of objects(). Without `resources`, they have only the objects that match, and all nodes."""
        variables = {}
        for name, kind in zip(self.names, self.kinds, strict=True):
            is_limited = (self.namespaces or self.selector) and not self.resources and kind.name != "Node"
            variables[name_variable(name)] = [*filter(self.matches, objects(kind))] if is_limited else [*objects(kind)]
        return variables

    def holds(self, objects: Callable[[Kind], Sequence[Object]]) -> bool:
        """Evaluate an invariant without `resources`. Raises InvalidInput if it is neither true nor false."""
        try:
            value = self.program.evaluate(self.bind(objects), Budget())
        except EvaluationError as error:
            raise self.make_error(HIDDEN_FAILURE if self.reads_secrets else explain_failure(error)) from None
        if not isinstance(value, bool):
            raise self.make_error(f"expected true or false, got a value of type {type_of(value)}")
        return value

    def make_error(self, problem: str) -> InvalidInput:
        """Return an error that points to where the expression is written."""
        complaint = shortened(problem)
        error = InvalidInvariant(self.file, self.line, f"{self.field or self.name}: {complaint}")
        error.complaint = complaint
        return error


class InvalidInvariant(InvalidInput):
    """An error in an invariant."""

    complaint: str
    """The problem without the name of the invariant."""


def explain_failure(error: EvaluationError) -> str:
    """Return the message for an expression that has no value."""
    hint = OPTIONAL_FIELD if "no such key" in str(error) else ""
    problem = re.sub(r'(?s)".*"', OMITTED, str(error))  # A conversion quotes its argument, whose field is unknown here.
    return f"the expression fails: {problem}{hint}"


@lru_cache(64)
def _index_deployed(text: str) -> dict[Ref, Object]:
    return {make_ref(value): value for value in json.loads(text)}


def _selects_old_status(node: Node) -> bool:
    if not node.parts or (node.parts[0].kind, node.parts[0].name) != ("variable", OLD_OBJECT):
        return False
    return "status" in (node.name, node.parts[-1].value)


def _computes_key(node: Node) -> bool:
    """Whether a node is a[k] with a variable key, or a loop over keys and values."""
    if node.kind == "loop":
        return len(node.names) > 1
    return node.name in ("_[_]", "_[?_]") and node.parts[1].kind != "literal"


def _convert_kept_fields(kept: Any, name: str = "object") -> types.Type:
    if kept is None:
        return types.DYN
    if isinstance(kept, list):
        return types.list_of(_convert_kept_fields(kept[0], name))
    return types.object_of(name, {field: _convert_kept_fields(inner, f"{name}.{field}") for field, inner in kept.items()})
