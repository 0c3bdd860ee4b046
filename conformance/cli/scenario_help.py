"""Describes the scenarios that ship, for `kubeproof explore --list` and `kubeproof explore NAME --help`."""

import sys
from collections import defaultdict
from collections.abc import Iterable, Sequence
from textwrap import wrap

import click

from kubeproof.conformance.cli import manual
from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.manual import Entry
from kubeproof.conformance.cli.options import print_listing
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.cli.table import print_table
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.failures import SEARCH, list_failures

SECTIONS = {"failover": "The search of failovers"}
"""The section of the lookup that explains the settings of a system, with its faults and workloads."""
EXAMPLES = 2
KEYS_WIDTH = 40


class ExploringCommand(Command):
    """Its help also describes the scenarios on the command line."""

    def list_scenarios(self, arguments: Sequence[str]) -> Sequence[str]:
        """Return the words that may name a scenario."""
        return arguments

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        ctx.meta[__name__] = [*args]  # click prints the help before it assigns any argument.
        return super().parse_args(ctx, args)

    def format_epilog(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        for scenario in manual.list_scenarios():
            if scenario.ids[0] in self.list_scenarios(ctx.meta.get(__name__, ())):
                self.introduce(scenario, formatter)
                write_settings(scenario, formatter)
        super().format_epilog(ctx, formatter)

    def introduce(self, scenario: Entry, /, formatter: click.HelpFormatter) -> None:
        """Write what a scenario searches."""
        with formatter.section(f"The scenario {scenario.ids[0]}"):
            formatter.write_text(_describe(scenario)["description"])


def print_scenarios(words: Sequence[str], group: str | None, report: Report) -> None:
    """Print the scenarios that mention all words. There are hundreds, so without any choice a terminal gets an overview."""
    rows = [row for row in map(_describe, manual.list_scenarios()) if group in (None, row["group"])]
    for word in words:
        rows = [row for row in rows if word.lower() in " ".join(row.values()).lower()]
    if not rows:
        raise InvalidInput("--list", None, f"expected words that some scenario mentions, got {' '.join(words)!r}")
    if words or group or report.verbose or report.as_json or not sys.stdout.isatty():
        if not report.as_json:
            rows.insert(0, {"group": "group", "scenario": "scenario", "system": "system", "description": "what happens"})
        print_listing(rows, as_json=report.as_json)
    else:
        _print_overview(rows)


def _describe(scenario: Entry) -> dict[str, str]:
    cells = scenario.cells
    description = cells.get("what happens") or cells.get("what is wrong", "")
    return {
        "group": cells.get("group", "bugs"),
        "scenario": scenario.ids[0],
        "system": scenario.section,
        "description": description,
    }


def _print_overview(rows: Iterable[dict[str, str]]) -> None:
    by_system = defaultdict(list)
    for row in rows:
        by_system[row["system"]].append(row["scenario"])
    counts = [(system, str(len(names)), ", ".join(sorted(names, key=len)[:EXAMPLES])) for system, names in by_system.items()]
    print_table([("system", "scenarios", "such as"), *counts])
    click.echo("\n`kubeproof explore --list WORD` describes those that mention WORD, and -v all.")


def write_settings(scenario: Entry, formatter: click.HelpFormatter) -> None:
    """Write a scenario's settings, and for a failover its faults and workloads."""
    explained = _list_explained(scenario.section)
    with formatter.section("Settings (--set KEY=VALUE)"):
        meanings = explain_settings(scenario.section)
        by_meaning = defaultdict(list)
        for setting in manual.list_settings(scenario.ids):
            [key] = setting.ids
            by_meaning[meanings.get(key) or _describe_values(setting)].append(key)
        formatter.write_dl(
            [(line, meaning) for meaning, keys in by_meaning.items() for line in wrap(", ".join(keys), KEYS_WIDTH)], KEYS_WIDTH
        )
    if scenario.section in SECTIONS:
        with formatter.section("--set fault=NAME"):
            formatter.write_dl(_list_faults())
        with formatter.section("--set workload=NAME"):
            formatter.write_dl([(", ".join(entry.ids), _read_meaning(entry)) for entry in explained if entry.kind == "workload"])


def _list_faults() -> list[tuple[str, str]]:
    rows = [(kind.name, kind.meaning) for kind in list_failures(SEARCH)]
    return [*rows, ("none", "No failure happens, but caches still lag and writes still arrive late.")]


def explain_settings(system: str) -> dict[str, str]:
    """Return what the glossary says about each setting of a system."""
    return {id_: _read_meaning(entry) for entry in _list_explained(system) if entry.kind == "setting" for id_ in entry.ids}


def _list_explained(system: str) -> list[Entry]:
    return [entry for entry in manual.read_entries(manual.SETTINGS) if entry.section == SECTIONS.get(system)]


def _read_meaning(entry: Entry) -> str:
    return next(iter(entry.cells.values()))


def _describe_values(setting: Entry) -> str:
    cells = setting.cells
    if "choices" in cells:
        return cells["choices"]
    default = cells.get("default", "")
    if default.isdigit():
        return "a number"
    return "true, false" if default in ("true", "false") else "text"
