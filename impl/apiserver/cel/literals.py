"""Mistakes in literals that Kubernetes finds before an expression runs (cel-go, cel/validator.go)."""

from kubeproof.impl.apiserver.cel.evaluator import fitting_overload
from kubeproof.impl.apiserver.cel.formatting import check_clauses
from kubeproof.impl.apiserver.cel.standard import CONVERSIONS
from kubeproof.impl.apiserver.cel.strings import WITH_PATTERN
from kubeproof.impl.apiserver.cel.syntax import CompileError, Node
from kubeproof.impl.apiserver.cel.values import EvaluationError
from kubeproof.impl.apiserver.libraries import Libraries


def check_literals(node: Node, libraries: Libraries, *, may_mix: bool = False) -> None:
    """Raise CompileError for a wrong pattern, conversion or format, and for mixed types in lists and maps outside of `format`."""
    for part in node.parts:
        check_literals(part, libraries, may_mix=may_mix or (node.kind, node.name) == ("method", "format"))
    if node.kind == "list" and not may_mix:
        _require_one_type(node.parts, node.optional)
    elif node.kind == "map" and not may_mix:
        _require_one_type(node.parts[::2], ())
        _require_one_type(node.parts[1::2], node.optional)
    elif node.overloads:
        try:
            _try_call(node, libraries)
        except (EvaluationError, ValueError) as error:
            raise CompileError(f"invalid {node.name} argument: {error}") from None


def _require_one_type(parts: list[Node], optional: tuple[int, ...]) -> None:
    found = [
        each.type.parameters[0] if number in optional and each.type.parameters else each.type for number, each in enumerate(parts)
    ]
    for each in found:
        if each != found[0]:
            raise CompileError(f"expected type '{found[0]}' but found '{each}'")


def _try_call(node: Node, libraries: Libraries) -> None:
    kinds = [each.kind for each in node.parts]
    if node.name in WITH_PATTERN and kinds[1] == "literal":
        libraries.pattern(node.parts[1].value)
    elif node.name in CONVERSIONS and kinds == ["literal"]:
        fitting_overload(node, [node.parts[0].value]).code(node.parts[0].value)
    elif node.name == "format" and kinds == ["literal", "list"]:
        check_clauses(node.parts[0].value, [each.type for each in node.parts[1].parts], is_exact=True)
