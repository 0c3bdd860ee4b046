"""Writes the tables of docs/generated/harness-limits.md from the declarations of the harnesses."""

from collections.abc import Callable
from functools import partial

from kubeproof.conformance.conform.limits import OF_API_SERVERS, OF_CLUSTERS, OF_COMPONENTS, OF_ELECTORS, OF_STORES
from kubeproof.conformance.operators.limits import OF_FAULTS, OF_TESTS
from tools.manual.markdown import code, table

HEADS = ("limit", "what happens then")


def list_tables() -> dict[str, Callable[[], str]]:
    """Return the function that writes each table."""
    lists = {
        "tests": OF_TESTS,
        "components": OF_COMPONENTS,
        "cluster": OF_CLUSTERS,
        "apiserver": OF_API_SERVERS,
        "store": OF_STORES,
        "elector": OF_ELECTORS,
    }
    return {"faults": _tabulate_faults, **{name: partial(table, HEADS, limits) for name, limits in lists.items()}}


def _tabulate_faults() -> str:
    return table(("id", *HEADS), [(code(id_), *limit) for id_, limit in OF_FAULTS.items()])
