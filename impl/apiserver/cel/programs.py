"""Compiles expressions and evaluates them within Kubernetes' limits of cost (apiserver, pkg/apis/cel/config.go)."""

from collections.abc import Mapping
from functools import cache, lru_cache
from typing import Any

from kubeproof.impl.apiserver.cel.evaluator import Cancelled, Evaluation, code_of
from kubeproof.impl.apiserver.cel.functions import Overload
from kubeproof.impl.apiserver.cel.parser import parse
from kubeproof.impl.apiserver.cel.syntax import CompileError, Node
from kubeproof.impl.apiserver.cel.types import Type
from kubeproof.impl.apiserver.cel.values import CALL_LIMIT, EvaluationError
from kubeproof.impl.apiserver.libraries import Libraries

__all__ = ["Budget", "CompileError", "Program", "TooExpensive", "checked", "compile_", "parse"]


class TooExpensive(EvaluationError):
    """An expression was stopped by its own limit, or by the budget."""


class Budget:
    """The cost that several expressions may have together."""

    def __init__(self, left: int = 10_000_000) -> None:
        self.left = left

    @property
    def is_spent(self) -> bool:
        """Whether they have cost more."""
        return self.left < 0


class Program:
    """An expression whose types are checked."""

    def __init__(self, tree: Node, libraries: Libraries) -> None:
        self.tree, self.type = tree, tree.type
        self.variables = {node.name for node in tree.walk() if node.kind == "variable"}
        """The names that it reads."""
        self._code, self._libraries = code_of(tree), libraries

    def evaluate(self, variables: Mapping[str, Any], budget: Budget) -> Any:
        """Return the value, and take the cost from the budget. Raises EvaluationError."""
        limit = min(CALL_LIMIT, budget.left)
        state = Evaluation(variables, limit, self._libraries)
        try:
            value = self._code(state)
            state.pay(0)
        except Cancelled:
            raise TooExpensive("operation cancelled: actual cost limit exceeded") from None
        except RecursionError:
            raise EvaluationError("a value is nested too deeply") from None
        finally:
            budget.left -= limit - state.left
        return value


def compile_(libraries: Libraries, text: str, variables: Mapping[str, Type], *, has_patches: bool = False) -> Program:
    """Parse and check an expression. `has_patches` admits Object{} and JSONPatch{}. Raises CompileError."""
    return _compiled(libraries, text, tuple(variables.items()), has_patches)


@lru_cache(2048)
def _compiled(libraries: Libraries, text: str, variables: tuple[tuple[str, Type], ...], has_patches: bool) -> Program:
    return checked(libraries, parse(text), dict(variables), has_patches=has_patches)


def checked(libraries: Libraries, tree: Node, variables: Mapping[str, Type], *, has_patches: bool = False) -> Program:
    """Check the types of a tree, which is changed in place. Raises CompileError."""
    # Many commands can evaluate expressions, but few runs have one. So the libraries are imported for the first.
    from kubeproof.impl.apiserver.cel.checker import check_types
    from kubeproof.impl.apiserver.cel.literals import check_literals

    try:
        check_types(tree, variables, _functions(has_patches), has_patches=has_patches)
        check_literals(tree, libraries)
        return Program(tree, libraries)
    except ValueError as error:
        raise CompileError(str(error)) from None
    except RecursionError:
        raise CompileError("expression recursion limit exceeded") from None


@cache
def _functions(has_patches: bool) -> dict[str, list[Overload]]:
    from kubeproof.impl.apiserver.cel import authorizer, lists, networks, notations, standard, strings, times

    found: dict[str, list[Overload]] = {}
    for module in (standard, times, strings, lists, networks, notations, authorizer):
        for each in module.FUNCTIONS:
            if has_patches or not each.name.startswith("jsonpatch."):
                found.setdefault(each.name, []).append(each)
    return found
