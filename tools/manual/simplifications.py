"""Writes the tables of docs/generated/simplifications.md from the declarations of the searches."""

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from itertools import groupby

from kubeproof.conformance.manifests.simplifications import SIMPLIFICATIONS as OF_MANIFESTS
from kubeproof.conformance.systems.kubernetes.failover_model.simplifications import SIMPLIFICATIONS as OF_FAILOVERS
from kubeproof.conformance.systems.kubernetes.invariants.simplifications import Simplification
from tools.manual.markdown import code, table

HEADS = ("simplification", "what the search does, and what follows for you")


def list_tables() -> dict[str, Callable[[], str]]:
    """Return the function that writes the table of each search."""
    return {"manifests": partial(_tabulate, OF_MANIFESTS), "failover": partial(_tabulate, OF_FAILOVERS)}


def _tabulate(simplifications: Iterable[Simplification]) -> str:
    return table(HEADS, [(f"{each.name} ({each.kind})", _describe(each)) for each in simplifications])


def _describe(simplification: Simplification) -> str:
    sentences = [simplification.description]
    if simplification.steps:
        sentences.append(f"The search omits {simplification.steps}.")
    if simplification.fields:
        sentences.append(f"This affects {_name_fields(simplification.fields)}.")
    if simplification.remedy:
        sentences.append(simplification.remedy)
    return " ".join(sentences)


def _name_fields(fields: Sequence[str]) -> str:
    """Name the parent of neighbouring fields only once, as in "`active`, `ready` of `jobs.status`"."""
    groups = []
    for parent, group in groupby(fields, key=lambda field: field.rpartition(".")[0]):
        paths = [*group]
        if parent and len(paths) > 1:
            groups.append(f"{code(*[path.removeprefix(f'{parent}.') for path in paths])} of {code(parent)}")
        else:
            groups.append(code(*paths))
    return "; ".join(groups)
