"""Works out which fields of which kinds an invariant may read, without evaluating it.

A search needs this to know whether one of its simplifications could change the invariant's value. A field is written as a path
that starts with the resource and has no indices, such as `pods.status.conditions.type`.

The analysis follows the objects through loops, lists and optional values. It errs on one side only: if a value is used in any
other way, as in `a.status == b.status`, then all fields below it count as read.

A test for presence, such as `has(p.metadata.annotations)`, reads that field but none of its parts. So a simplification that can
empty a whole list or map must name that list or map, and not only the entries that it omits.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from functools import lru_cache
from itertools import permutations, product
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.invariants.expressions import (
    OBJECT,
    PODS,
    READY_PODS,
    name_operation,
    name_variable,
    split_loop,
)
from kubeproof.conformance.systems.kubernetes.invariants.invariant import Invariant
from kubeproof.impl.apiserver import schema
from kubeproof.impl.apiserver.cel.syntax import Node
from kubeproof.impl.apiserver.strategy import Kind

ANY_RESOURCE = "*"
ANY_TYPE = "*"
EQUALITIES = frozenset(("_==_", "_!=_", "@in"))
EXTENDED = "extended"
"""Stands in `Reads.compared` for a literal text that is appended to a field."""
COMPUTED = "computed"
"""Stands there for any other text that is neither a field nor a literal, and for a use as a key."""
IDENTITY = ("metadata", "metadata.namespace", "metadata.name")
OF_READY_PODS = ("pods.metadata.deletionTimestamp", "pods.status.conditions.type", "pods.status.conditions.status")
"""The fields that decide whether a pod is among the `readyPods`."""


@dataclass(frozen=True, slots=True)
class Reads:
    """The fields on which the value of an invariant may depend."""

    named: frozenset[str]
    """The fields that it names, and the resources that it lists."""
    whole: frozenset[str]
    """The fields of which it may read any part."""
    with_text: frozenset[tuple[str, str]] = frozenset()
    """The fields that it uses other than by comparing them with fields, each with the function or operator that does so."""
    item_types: frozenset[tuple[str, str]] = frozenset()
    """The lists whose items it reads or counts, each with the `type` of the items that matter, or with `ANY_TYPE`."""
    item_statuses: frozenset[tuple[str, str]] = frozenset()
    """The same for the `status` of the items."""
    compared: frozenset[tuple[str, str]] = frozenset()
    """The pairs of fields that meet in one operation, in both orders."""

    @property
    def only_readiness(self) -> bool:
        """Whether no condition of a pod matters other than Ready, and that only if it is True."""
        statuses = {status for path, status in self.item_statuses if path == "pods.status.conditions"}
        return self.list_condition_types("pods") <= {"Ready"} and statuses <= {"True"}

    def list_partners(self, field: str) -> set[str]:
        """Return the fields with which a field is compared, and `EXTENDED` or `COMPUTED` if it is used so."""
        return {other for path, other in self.compared if path == field}

    def includes(self, field: str) -> bool:
        """Whether it may read a field, or a part of that. The resource `*` stands for every built-in kind."""
        resource, dot, rest = field.partition(".")
        if resource == ANY_RESOURCE:
            return any(self.includes(path + dot + rest) for path in self.named if "." not in path)
        return any(_is_within(path, field) for path in self.named) or any(_is_within(field, path) for path in self.whole)

    def includes_value(self, field: str) -> bool:
        """Whether it may read the value of a field, and does not only test that it is present."""
        # No expression names such a part, so it is read only together with the whole field.
        return self.includes(f"{field}.any part")

    def list_condition_types(self, resource: str) -> set[str]:
        """Return the types of a resource's conditions on which it may depend. Their number depends on `ANY_TYPE`."""
        field = f"{resource}.status.conditions"
        if self.includes_value(field):
            return {ANY_TYPE}
        return {type_ for path, type_ in self.item_types if path == field}

    def list_text_operations(self, field: str) -> set[str]:
        """Return the operations whose result depends on how a name is spelt, and not only on which other names equal it.

        `p.spec.nodeName == "worker-1"` is one, and so is looking up a text in a map whose keys are names.
        """
        resources = [path for path in self.named if "." not in path]
        paths = {field.replace(ANY_RESOURCE, resource) for resource in resources}
        operations = {operation for path, operation in self.with_text if path in paths}
        has_key = any(path.rpartition(".")[0] in paths for path in self.named)
        return operations | {"_[_]"} if has_key else operations


@lru_cache(1024)
def find_reads(invariant: Invariant) -> Reads:
    """Return the fields that a resolved invariant may read, also through its selectors and through `readyPods`."""
    tree = invariant.program.tree
    variables = {
        name_variable(name): frozenset({_make_origin(kind, nesting=1)})
        for name, kind in zip(invariant.names, invariant.kinds, strict=True)
    }
    analysis = _Analysis()
    if invariant.subjects:
        variables[OBJECT] = frozenset(_make_origin(kind, nesting=0) for kind in invariant.subjects)
        variables[PODS] = variables[READY_PODS] = frozenset({_Origin("pods", schema.type_of("v1", "Pod"), 1)})
        if READY_PODS in invariant.program.variables:
            analysis.named.update(OF_READY_PODS)
    for kind in invariant.subjects or invariant.kinds:
        analysis.named.add(kind.plural)
        if invariant.selector:
            analysis.named.update(f"{kind.plural}.metadata.labels.{each.key}" for each in invariant.selector.requirements)
    analysis.read_whole(analysis.follow(tree, variables))
    return analysis.conclude()


def find_item_reads(test: Node, item: str, kind: Kind) -> Reads:
    """Return the fields that a part of an expression may read of the object in the variable `item`."""
    analysis = _Analysis()
    analysis.read_whole(analysis.follow(test, {item: frozenset({_make_origin(kind, nesting=0)})}))
    return analysis.conclude()


def _is_within(path: str, field: str) -> bool:
    return path == field or path.startswith(f"{field}.")


class _Origin(NamedTuple):
    """A field from which the value of an expression may come."""

    path: str
    type: schema.Type | None
    """The type of the field, or of its items if it is a list. It is None without a schema."""
    nesting: int
    """How many lists enclose the values of that type: 1 for `objects("pods")`, and 0 for one pod."""
    is_filtered: bool = False
    """Whether a loop has already chosen these items by their `type`."""


_Origins = frozenset[_Origin]
_NONE: _Origins = frozenset()


def _make_origin(kind: Kind, nesting: int) -> _Origin:
    return _Origin(kind.plural, schema.type_of(kind.api_version, kind.name), nesting)


def _are_objects(origins: _Origins) -> bool:
    """Whether a value is a whole object or a list of such, and not a field of one."""
    return bool(origins) and all("." not in origin.path for origin in origins)


def _may_be_text(origin: _Origin) -> bool:
    return not origin.nesting and (origin.type is None or origin.type.name == "string")


def _select_field(origin: _Origin, name: str) -> _Origin:
    type_ = None
    if origin.type is not None and name in origin.type.fields:
        type_ = origin.type.fields[name].type
    if type_ is not None and type_.is_list:
        return _Origin(f"{origin.path}.{name}", type_.element, 1)
    return _Origin(f"{origin.path}.{name}", type_, 0)


def _find_chosen(loop: Node, field: str) -> set[str] | None:
    """Return the only values of a field for which an item affects a loop, as in `exists(c, c.type == "Ready" && ...)`."""
    parts = split_loop(loop)
    return _find_values(parts.test, loop.names[0], field, outcome=parts.outcome) if parts else None


def _find_values(test: Node, item: str, field: str, *, outcome: bool) -> set[str] | None:
    """Return the only values of an item's field for which a test can have an outcome, or None if any other may do."""
    operation = name_operation(test)
    if operation == "!_":
        return _find_values(test.parts[0], item, field, outcome=not outcome)
    if operation in ("_&&_", "_||_"):
        operands = [_find_values(part, item, field, outcome=outcome) for part in test.parts]
        limited = [values for values in operands if values is not None]
        needs_both = (operation == "_&&_") == outcome
        if needs_both:
            return limited[0] if limited else None
        return {value for values in limited for value in values} if len(limited) == len(operands) else None
    if operation == ("_==_" if outcome else "_!=_") and any(_is_field_of(part, item, field) for part in test.parts):
        return {part.value for part in test.parts if isinstance(part.value, str)} or None
    return None


def _is_field_of(node: Node, item: str, field: str) -> bool:
    return (node.kind, node.name) == ("select", field) and (node.parts[0].kind, node.parts[0].name) == ("variable", item)


def _is_written_out(node: Node) -> bool:
    return all(each.kind in ("literal", "list") for each in node.walk())


class _Analysis:
    """Collects the fields that an expression reads."""

    def __init__(self) -> None:
        self.named: set[str] = set()
        self.whole: set[str] = set()
        self.with_text: set[tuple[str, str]] = set()
        self.item_types: set[tuple[str, str]] = set()
        self.item_statuses: set[tuple[str, str]] = set()
        self.compared: set[tuple[str, str]] = set()

    def conclude(self) -> Reads:
        """Return what has been collected."""
        return Reads(
            frozenset(self.named),
            frozenset(self.whole),
            frozenset(self.with_text),
            frozenset(self.item_types),
            frozenset(self.item_statuses),
            frozenset(self.compared),
        )

    def read_whole(self, origins: Iterable[_Origin]) -> None:
        """Count all parts of a value as read, so that it need not be followed further."""
        self.whole.update(origin.path for origin in origins)

    def follow(self, node: Node, variables: Mapping[str, _Origins]) -> _Origins:
        """Record what a node reads, and return the fields that its value may contain."""
        if node.kind == "variable":
            origins = variables.get(node.name, _NONE)
            self.named.update(origin.path for origin in origins)
            return origins
        if node.kind == "loop":
            return self._follow_loop(node, variables)
        parts = [self.follow(part, variables) for part in node.parts]
        if node.kind == "select":
            return self._select(parts[0], node.name)
        if node.kind == "has":
            self._select(parts[0], node.name)
            return _NONE
        if node.kind == "list":
            return frozenset(origin._replace(nesting=origin.nesting + 1) for part in parts for origin in part)
        return self._follow_call(node, parts)

    def _follow_call(self, node: Node, parts: list[_Origins]) -> _Origins:
        match name_operation(node):
            case "_?._" | "_[_]" | "_[?_]" if isinstance(node.parts[1].value, str):
                return self._select(parts[0], node.parts[1].value)
            case "@in" if isinstance(node.parts[0].value, str):
                # Without a schema, the field may be a list, whose items are then compared with the text.
                self.read_whole(origin for origin in parts[1] if origin.nesting or origin.type is None)
                self._select(parts[1], node.parts[0].value)
                self._record_text(node, [_NONE, frozenset(origin for origin in parts[1] if origin.nesting)])
                return _NONE
            case "_==_" | "_!=_" | "@in" if all(map(_are_objects, parts)):
                # No two objects of one state have the same kind, namespace and name, so no other field can matter.
                self.named.update(f"{origin.path}.{field}" for part in parts for origin in part for field in IDENTITY)
                return _NONE
            case "_==_" | "_!=_" if any(map(_are_objects, parts)) and any(map(_is_written_out, node.parts)):
                return _NONE  # No object equals a literal, so `filter(...) == []` only counts them.
            case "flatten" if len(parts) == 1 and _are_objects(parts[0]):
                return frozenset(origin._replace(nesting=max(1, origin.nesting - 1)) for origin in parts[0])
            case "_[_]" | "_[?_]" | "first" | "last":
                self._read_keys(parts[1:])
                return self._take_items(parts[0])
            case "size":
                self._take_items(parts[0])
                self.with_text.update((origin.path, "size") for origin in parts[0] if _may_be_text(origin))
                return _NONE
            case "hasValue":
                return _NONE
            case "_+_" | "or" | "orValue" | "_?_:_":
                self._read_arguments(parts[:-2])
                self._record_concatenation(node, parts)
                return parts[-2] | parts[-1]
            case "value" | "optional.of" | "dyn" | "reverse" | "@sortByAssociatedKeys":
                self._read_keys(parts[1:])
                return parts[0]
            case "slice":
                self._read_arguments(parts[1:])
                self._take_items(parts[0])  # Which items it keeps depends on the others.
                return parts[0]
            case "distinct":
                self._read_arguments(parts)
                self.compared.update((one.path, other.path) for one in parts[0] for other in parts[0])
                return parts[0]
        self._read_arguments(parts)
        self._record_text(node, parts)
        return _NONE

    def _record_text(self, node: Node, parts: list[_Origins]) -> None:
        """Record the fields of an operation, unless it only tests whether they equal each other or an empty text."""
        are_related = [bool(origins) or part.value == "" for part, origins in zip(node.parts, parts, strict=True)]
        if name_operation(node) not in EQUALITIES or not all(are_related):
            self.with_text.update((origin.path, name_operation(node)) for origins in parts for origin in origins)
        operands = [
            [origin.path for origin in origins] or ([] if _is_written_out(part) else [COMPUTED])
            for part, origins in zip(node.parts, parts, strict=True)
        ]
        self.compared.update(pair for two in permutations(operands, 2) for pair in product(*two))

    def _record_concatenation(self, node: Node, parts: list[_Origins]) -> None:
        if name_operation(node) == "_+_":
            is_plain = node.parts[0].kind == "select" and node.parts[1].kind == "literal"
            paths = [origin.path for origins in parts for origin in origins if not origin.nesting]
            self.compared.update(product(paths, [EXTENDED if is_plain else COMPUTED]))

    def _read_keys(self, keys: list[_Origins]) -> None:
        self._read_arguments(keys)
        self.compared.update((origin.path, COMPUTED) for origins in keys for origin in origins)

    def _follow_loop(self, node: Node, variables: Mapping[str, _Origins]) -> _Origins:
        over, first, _, step, result = node.parts
        inner = {**variables, **dict.fromkeys(node.names, _NONE)}
        inner[node.names[-1]] = self._take_items(self.follow(over, variables), node)
        inner[node.name] = self.follow(first, variables)
        # A macro only adds to its accumulator, so one round shows all that this can contain.
        return self.follow(result, {**variables, node.name: inner[node.name] | self.follow(step, inner)})

    def _read_arguments(self, arguments: Iterable[_Origins]) -> None:
        for origins in arguments:
            self.read_whole(origins)

    def _select(self, origins: _Origins, name: str) -> _Origins:
        selected = frozenset(_select_field(origin, name) for origin in origins if not origin.nesting)
        self.named.update(origin.path for origin in selected)
        return selected

    def _take_items(self, origins: _Origins, loop: Node | None = None) -> _Origins:
        """Return a list's items that affect a `loop`, or all. The size and keys of anything else depend on all its fields."""
        types, statuses = [_find_chosen(loop, field) if loop else None for field in ("type", "status")]
        self.read_whole(origin for origin in origins if not origin.nesting)
        lists = [origin for origin in origins if origin.nesting]
        unfiltered = [each.path for each in lists if not each.is_filtered]
        self.item_types.update(product(unfiltered, types or [ANY_TYPE]))
        self.item_statuses.update(product(unfiltered, statuses or [ANY_TYPE]))
        # If a list holds further lists, then its items are not yet those that have a type.
        return frozenset(
            each._replace(nesting=each.nesting - 1, is_filtered=each.is_filtered or (bool(types) and each.nesting == 1))
            for each in lists
        )
