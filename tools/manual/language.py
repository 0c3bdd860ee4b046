"""The reference of the specification language, from its signatures and docstrings."""

import inspect
from collections.abc import Callable, Iterable

from kubeproof import spec
from tools.manual.markdown import code, table

METHODS = {
    "Specification": "relation function constant natural integer enumeration majorities quorums size total axiom init action "
    "invariant corollary step lemma finite in_use picture sometimes admits mutant never needs needs_not",
    "Action": "require assume violate add remove assign set",
    "Liveness": "every start_anywhere start_initially stop calms fair assume settles leads_to the",
    "View": "all holds those value",
    "Environment": "relation integer cache requests start stop decision timeout close end_failovers",
    "Cache": "delivery catch_up is_current",
    "Requests": "send arrival rejection have_ended",
    "Design": "value kind external controller watch user invariant goal on_create on_update on_delete",
    "Kind": "field finalizer named exists",
    "Reconcile": "get missing removed any require create update patch delete",
}
"""What a specification's file calls. The other methods serve the readers."""


def sections() -> str:
    """Return a table of the functions, and one of the methods of each class."""
    functions = [value for name in spec.__all__ if inspect.isfunction(value := getattr(spec, name))]
    parts = [f"## Functions\n\n{_tabulate(functions)}"]
    for name, methods in METHODS.items():
        owner = getattr(spec, name)
        parts.append(f"## {name}\n\n{_describe(owner)}\n\n{_tabulate(getattr(owner, each) for each in methods.split())}")
    return "\n".join(parts)


def _tabulate(functions: Iterable[Callable[..., object]]) -> str:
    return table(("call", "meaning"), [(code(_write_call(each)), _describe(each)) for each in functions])


def _write_call(function: Callable[..., object]) -> str:
    parameters = [each for each in inspect.signature(function).parameters.values() if each.name != "self"]
    names = [str(each.replace(annotation=each.empty)) if each.default is each.empty else f"{each.name}=" for each in parameters]
    return f"{function.__name__}({', '.join(names)})"


def _describe(declared: object) -> str:
    return " ".join((inspect.getdoc(declared) or "").split())
