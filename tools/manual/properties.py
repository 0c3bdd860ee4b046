"""Tabulates the properties that are too many for a page. The glossary explains each, and their lookup has only the ids."""

from collections.abc import Callable
from functools import partial

from kubeproof.conformance.cli import manual
from tools.manual import guarantees, ids, scenarios
from tools.manual.markdown import code, table
from tools.manual.rows import parse_entries

EXPLORED = ("raft", "election", "coordinated-election", "store", "watch", "lease", "etcd", "backup", "monitored")
PROPERTIES: dict[str, Callable[[], str]] = {system: partial(scenarios.properties, system) for system in EXPLORED} | {
    "Smaller systems": partial(
        scenarios.properties, "follower", "operator-lease", "raft-clocks", "register", "slow-follower", "two-phase-commit"
    ),
    "Kubernetes": guarantees.guarantees,
    "Witnesses": ids.tabulate_witnesses,
    "Liveness": ids.tabulate_theorems,
    "conform store": ids.tabulate_needs,
    "Plans": ids.tabulate_plans,
    "Commands": ids.tabulate_engines,
}
"""The function that tabulates each section of the properties."""


def tabulate_explored() -> str:
    """Return the ids of the properties of each explored system."""
    sections = (*EXPLORED, "Smaller systems")
    return table(("system", "properties"), [(section, code(*_list_property_ids(section))) for section in sections])


def list_guarantees() -> str:
    """Return the ids of the guarantees of Kubernetes."""
    return code(*_list_property_ids("Kubernetes")) + "\n"


def _list_property_ids(section: str) -> list[str]:
    return [entry.ids[0] for entry in parse_entries(manual.PROPERTIES, f"\n{PROPERTIES[section]()}")]
