"""Assembles the lookups from their templates and their tables."""

import re
from collections.abc import Callable, Mapping
from functools import cache, partial
from pathlib import Path

from kubeproof.conformance.run.settings.failures import SIMULATION, name_failure
from kubeproof.conformance.systems.election.trace.causes import CAUSES
from kubeproof.conformance.systems.election.trace.hazards import HAZARDS as OF_ELECTORS
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import EXPLAINED, OF_TESTS
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import PROPERTIES as OF_LOGS
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.unimplemented import GAPS, Gap
from kubeproof.impl.control_plane.faults import FAULTS
from kubeproof.impl.control_plane.workloads import WORKLOADS
from tools.manual import (
    commands,
    entries,
    explanations,
    failures,
    ids,
    language,
    limits,
    operators,
    packages,
    parts,
    properties,
    python,
    raft,
    releases,
    results,
    simplifications,
    specifications,
)
from tools.manual.markdown import code, table

DOCS = Path(__file__).parents[2] / "docs"
FOLDER = DOCS / "generated"
TEMPLATES = Path(__file__).with_name("templates")
PLACEHOLDER = re.compile(r"^\{\{(.+)\}\}\n", re.MULTILINE)
NOTICE = "<!-- Generated from the code by `python -m tools.manual`. Do not edit this page. -->"


def _glossary(heads: tuple[str, str], sentences: Mapping[str, str]) -> Callable[[], str]:
    return partial(table, heads, [(code(name), sentence) for name, sentence in sentences.items()])


def _gap(gap: Gap) -> tuple[str, str, str]:
    names = {kind.resource: kind.name for kind in KINDS}
    kinds = ", ".join(names[each] for each in gap.resources)
    part = code(f"/{gap.subresource}") if gap.subresource else code(gap.field) if gap.field else "all"
    if gap.subresource and gap.field:
        part = f"{code(gap.field)} in {part}"
    return kinds, part, f"with `--masters`: {gap.consequence}" if gap.only_simulated else gap.consequence


def _tabulate_properties_of_logs() -> str:
    rows = [(code(each.id), each.sentence, each.needs) for each in (*OF_LOGS, *OF_TESTS, EXPLAINED)]
    return table(("property", "what it says", "what it needs"), rows)


def _list_lookups() -> str:
    titles = {name: read_template(name).partition("\n")[0].removeprefix("# ") for name in sorted(TABLES) if name != "README"}
    return "".join(f"- [{title}]({name}.md)\n" for name, title in titles.items())


TABLES: dict[str, dict[str, Callable[[], str]]] = {
    "README": {"pages": _list_lookups},
    "bugs": {},
    "scenarios": {},
    "settings": {},
    "specifications": {"specifications": specifications.tabulate_sources, "evidence": specifications.write_evidence},
    "parts": {"parts": parts.render, "gaps": lambda: table(("kind", "field or subresource", "consequence"), map(_gap, GAPS))},
    "harness-limits": limits.list_tables(),
    "releases": {
        "behaviours": releases.tabulate_behaviours,
        "earlier-behaviours": releases.tabulate_earlier_behaviours,
        "differing-gates": releases.tabulate_differing_gates,
    },
    "commands": {"commands": commands.tabulate_commands, "options": commands.tabulate_options},
    "faults": {
        "faults": operators.tabulate_faults,
        "causes": partial(table, ("id", "cause", "fix"), [(code(cause.id), cause.title, cause.fix) for cause in CAUSES.values()]),
    },
    "failures": {"failures": failures.tabulate_failures},
    "language": {"language": language.sections, "assumptions": ids.tabulate_assumptions_of_designs},
    "packages": {folder: partial(packages.list_tree, folder) for folder in packages.FOLDERS}
    | {"entry points": entries.tabulate_entry_points},
    "keys": {"entries": entries.tabulate_entries},
    "properties": {
        "explored": properties.tabulate_explored,
        "guarantees": properties.list_guarantees,
        "logs": _tabulate_properties_of_logs,
        "raft": lambda: table(("property", "what it says", "source"), raft.properties()),
    },
    "hazards": {
        "failovers": ids.tabulate_failover_hazards,
        "others": ids.tabulate_other_hazards,
        "electors": _glossary(("hazard", "what happens"), OF_ELECTORS),
        "real hazards": partial(ids.tabulate_excuses, "hazard", ids.list_real_hazards()),
        "real bugs": partial(ids.tabulate_excuses, "bug", ids.list_real_bugs()),
    },
    "python": {section: partial(python.tabulate, section) for section in python.SECTIONS},
    "results": {"common fields": results.tabulate_common_fields, "kinds": results.tabulate_kinds},
    "simplifications": simplifications.list_tables(),
    "simulations": {
        "cluster faults": _glossary(
            ("`--faults`", "what happens"), {name_failure(SIMULATION, id_): sentence for id_, sentence in FAULTS.items()}
        ),
        "workloads": _glossary(("`--workload`", "what happens"), {name: each.sentence for name, each in WORKLOADS.items()}),
        "raft faults": _glossary(("`--faults`", "what happens"), raft.FAULTS),
        "raft options": _glossary(("`--set`", "default"), raft.OPTIONS),
    },
}
"""The function that generates each table, by the name of its lookup and its own name."""


def read_template(name: str) -> str:
    """Return the text around the tables of a lookup."""
    return (TEMPLATES / f"{name}.md.in").read_text()


@cache
def write_page(name: str) -> str:
    """Return the text of a lookup."""
    text = PLACEHOLDER.sub(lambda match: TABLES[name][match[1]](), read_template(name))
    return f"{NOTICE}\n\n{text}{explanations.write_sections(name)}"
