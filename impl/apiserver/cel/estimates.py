"""The greatest cost that an expression can have (cel-go, checker/cost.go).

Definitions are accepted or refused by this number, so it is Kubernetes' own, also where a better one is easy to find.
"""

from collections.abc import Callable, Mapping
from typing import NamedTuple

from kubeproof.impl.apiserver.cel import types
from kubeproof.impl.apiserver.cel.evaluator import CREATION
from kubeproof.impl.apiserver.cel.functions import UNBOUNDED, Bound, size_of
from kubeproof.impl.apiserver.cel.syntax import ACCUMULATOR, Node
from kubeproof.impl.apiserver.cel.types import LIST, MAP, Type

Path = tuple[str, ...]
"""A variable, then names of fields, "@items", "@values" or "@keys"."""
SizeAt = Callable[[Path], int | None]
SCALARS = (types.BOOL, types.INT, types.UINT, types.DOUBLE, types.DURATION, types.TIMESTAMP)


class _Estimate(NamedTuple):
    """The cost of a node, and what is known of the size of its value."""

    cost: int
    size: int | None = None
    path: Path = ()
    entries: tuple[int, int] | None = None
    """The sizes of the keys and of the values in a list or map that the expression builds."""

    @property
    def most(self) -> int:
        return UNBOUNDED if self.size is None else min(self.size, UNBOUNDED)


Scope = Mapping[str, _Estimate]


def estimated_cost(tree: Node, size_at: SizeAt) -> int:
    """Estimate a checked tree. `size_at` returns the greatest size at a path below the variables, if it knows one."""
    return min(_Estimator(size_at).estimate(tree, {}).cost, UNBOUNDED)


class _Estimator:
    def __init__(self, size_at: SizeAt) -> None:
        self._size_at = size_at

    def estimate(self, node: Node, scope: Scope) -> _Estimate:
        """Estimate a node, in which the variables of loops are those of `scope`."""
        if node.kind == "variable":
            known = scope.get(node.name) or _Estimate(0, path=(node.name,))
            return known._replace(cost=1, size=_first(self._size(known.path, node.type), known.size))
        found = (
            self._loop(node, scope)
            if node.kind == "loop"
            else self._of(node, [self.estimate(each, scope) for each in node.parts])
        )
        return found._replace(size=_first(found.size, self._size(found.path, node.type)))

    def _size(self, path: Path, of: Type) -> int | None:
        is_scalar = of in SCALARS or (of.name == types.OPTIONAL.name and of.parameters[0] in SCALARS)
        return _first(self._size_at(path[1:]) if path else None, 1 if is_scalar else None)

    def _of(self, node: Node, parts: list[_Estimate]) -> _Estimate:
        cost = sum(each.cost for each in parts)
        match node.kind:
            case "literal" if isinstance(node.value, Type):  # It is a variable to Kubernetes.
                return _Estimate(1, path=(node.value.name,))
            case "literal":
                return _Estimate(0, size_of(node.value))
            case "has":
                return _Estimate(cost)
            case "select":
                of = node.parts[0].type
                return _Estimate(cost + (of.name == MAP.name or of.fields is not None), path=(*parts[0].path, node.name))
            case "list":
                return _Estimate(cost + CREATION["list"], len(parts), entries=(1, _greatest(parts)))
            case "map":
                return _Estimate(cost + CREATION["map"], len(parts) // 2, entries=(_greatest(parts[::2]), _greatest(parts[1::2])))
            case "struct":
                return _Estimate(cost + CREATION["struct"])
        return self._call(node, parts, cost)

    def _call(self, node: Node, parts: list[_Estimate], cost: int) -> _Estimate:
        if node.name in ("_&&_", "_||_"):
            return _Estimate(cost)
        if node.name == "_?_:_":
            condition, a, b = parts
            return _Estimate(condition.cost + max(a.cost, b.cost), _greatest([a, b]), entries=_united(a, b))
        if node.name == "dyn":
            return _Estimate(cost + 1, parts[0].size, entries=parts[0].entries)
        if node.name == "_[_]" and node.parts[0].type.name != types.OPTIONAL.name:
            step = "@items" if node.parts[0].type.name == LIST.name else "@values"
            return _Estimate(cost + 1, parts[0].entries[1] if parts[0].entries else None, (*parts[0].path, step))
        bounds = [self._bound(*each) for each in zip(node.parts, parts, strict=True)]
        costs = [each.cost for each in node.overloads]
        own = max(each.estimated(*bounds) if each else 1 for each in costs)
        size = max([each.size(*bounds) for each in costs if each and each.size], default=None)
        return _Estimate(cost + own, size, entries=_united(*parts) if node.name == "_+_" else None)

    def _bound(self, node: Node, found: _Estimate) -> Bound:
        inner = self._size_at((*found.path[1:], "@items")) if found.path and found.path[0] != ACCUMULATOR else None
        return Bound(node.type, found.most, UNBOUNDED if inner is None else inner, node.value)

    def _loop(self, node: Node, scope: Scope) -> _Estimate:
        over, first = (self.estimate(each, scope) for each in node.parts[:2])
        outer = {**scope, node.name: first}
        result = self.estimate(node.parts[4], outer)
        cost = over.cost + first.cost + result.cost
        if node.name != ACCUMULATOR:  # It only names a value.
            return _Estimate(cost, result.size, entries=result.entries)
        is_list = node.parts[0].type.name == LIST.name
        keys, values = over.entries or (None, None)
        key = _Estimate(0, keys, (*over.path, "@indices" if is_list else "@keys"))
        value = _Estimate(0, values, (*over.path, "@items" if is_list else "@values"))
        variables = (value,) if is_list and len(node.names) == 1 else (key, value)
        inner = outer | dict(zip(node.names, variables, strict=False))
        condition, step = (self.estimate(each, inner) for each in node.parts[2:4])
        cost += over.most * (condition.cost + step.cost)
        return (
            _Estimate(cost, first.size) if node.parts[1].kind == "literal" else _Estimate(cost, over.most, entries=step.entries)
        )


def _first(size: int | None, otherwise: int | None) -> int | None:
    return otherwise if size is None else size


def _greatest(parts: list[_Estimate]) -> int:
    return max([each.most for each in parts], default=0)


def _united(a: _Estimate, b: _Estimate) -> tuple[int, int] | None:
    return (max(a.entries[0], b.entries[0]), max(a.entries[1], b.entries[1])) if a.entries and b.entries else None
