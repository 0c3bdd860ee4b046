"""`kubeproof prove`, which proves specifications with an SMT solver, and `kubeproof spec`, which prints or exports one.

This module parses the options. The proofs are run by proofs/, and formatted by report/proofs.py.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import click

from kubeproof.conformance.cli import manual
from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.completion import make_id_completer
from kubeproof.conformance.cli.options import add_engine_options, cluster_option, jobs_option, json_option, print_listing
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.cli.table import print_text
from kubeproof.conformance.commands.prove.text import format_mutant, format_proof, format_strengthenings, summarize_proofs
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.progress import show_progress
from kubeproof.conformance.run.verdict import InvalidInput

if TYPE_CHECKING:
    from kubeproof.conformance.proofs.work import Progress
    from kubeproof.conformance.workers.cluster import Cluster


complete_specification = make_id_completer("specification", manual.SPECIFICATIONS, or_files=True)


@click.command(cls=Command, manual="proofs.md")
@click.argument("specs", metavar="SPEC...", nargs=-1, shell_complete=complete_specification)
@click.option("--list", "list_", is_flag=True, help="List the specifications that ship, or the properties of each SPEC.")
@click.option(
    "--property",
    "property_",
    metavar="NAME",
    shell_complete=make_id_completer("property"),
    help="Prove only this property and its dependencies.",
)
@jobs_option
@click.option("--mutants", is_flag=True, help="Check incorrect protocols instead: each must violate the expected property.")
@click.option("--explain", is_flag=True, help="Explain each property and its dependencies; show how each mutant violates it.")
@click.option("--second-opinion", is_flag=True, help="Check every obligation with cvc5, too.")
@click.option("--update-hints", is_flag=True, help="Prove without hints, and save the hypotheses used as new hints.")
@cluster_option
@add_engine_options
def prove(
    specs: tuple[str, ...],
    list_: bool,
    property_: str | None,
    jobs: int | None,
    mutants: bool,
    explain: bool,
    second_opinion: bool,
    update_hints: bool,
    cluster: Cluster | None,
    report: Report,
) -> int:
    """Prove the specifications, whatever the cluster's size.

    The proofs hold for any number of members, terms and writes. SPEC is the name of a specification that ships (default: all),
    or FILE.py[:NAME], which is run as a program. With --mutants the exit code is 0 if every verdict is the expected one.

    \b
    Examples:
      kubeproof prove
      kubeproof prove failover.py --report proof.html
      kubeproof prove raft --property leader_completeness --explain
      kubeproof prove --mutants
    """
    if list_:
        print_listing(_list_properties(specs) if specs else _list_specifications(), as_json=report.as_json)
        return 0
    from kubeproof.conformance.proofs.custom import check_all_mutants, prove_all
    from kubeproof.conformance.proofs.custom_file import is_file_name
    from kubeproof.conformance.proofs.prove import load_hints
    from kubeproof.conformance.proofs.second_opinion import check_satisfiability, require_cvc5
    from kubeproof.conformance.proofs.work import ProofOptions
    from kubeproof.conformance.systems.kubernetes.rules.guarantees import find_ids
    from kubeproof.conformance.workers.processes import make_local_executor
    from kubeproof.models import catalogue

    if mutants and (property_ or second_opinion):
        raise click.UsageError("expected no --property or --second-opinion with --mutants")
    if (cluster or update_hints) and any(map(is_file_name, specs)):
        raise click.UsageError("expected no --ray or --update-hints with a file")
    if second_opinion:
        try:
            require_cvc5()
        except InvalidInput as error:
            raise click.UsageError(str(error)) from None
    names = specs or catalogue.NAMES
    lines = format_mutant if mutants else format_proof
    hints = {} if update_hints and not mutants else load_hints(set(names) & {*catalogue.NAMES, *catalogue.LINKS})
    opinion = check_satisfiability if second_opinion else None
    on_progress = _make_counter("mutants" if mutants else "obligations")
    executor = cluster or make_local_executor(jobs or available_processors())
    how = ProofOptions(executor, hints, update_hints, opinion, on_progress, resumes=True)
    limits = Limits(report.time_limit, report.memory_limit)
    aliases = find_ids(property_ or "")
    pending = check_all_mutants(names, how, limits) if mutants else prove_all(names, property_, how, limits, aliases)
    results = [report.print(result, lambda each: lines(each, explain)) for result in pending]
    report.print_lines(summarize_proofs(results, explain))
    return report.end(results, format_strengthenings(results))


@click.command(cls=Command, manual="proofs.md")
@click.argument("name", metavar="SPEC", shell_complete=complete_specification)
@click.option(
    "--tla",
    "folder",
    type=click.Path(file_okay=False, path_type=Path),
    metavar="DIR",
    help="Write a TLA+ module and a configuration for TLC into DIR instead.",
)
@json_option
def spec(name: str, folder: Path | None, as_json: bool) -> int:
    """Print a specification in readable form.

    It shows the state, the actions with their guards and updates, and the properties. SPEC is a name, or FILE.py[:NAME].

    \b
    Examples:
      kubeproof spec raft
      kubeproof spec replica_set --tla tla
    """
    from kubeproof.conformance.proofs.describe import describe_specification, outline_specification
    from kubeproof.conformance.proofs.tla import export
    from kubeproof.conformance.proofs.work import load_specification

    if folder is not None:
        for path in export(name, folder):
            click.echo(json.dumps({"file": str(path)}) if as_json else f"wrote {path}")
    elif as_json:
        click.echo(json.dumps(outline_specification(load_specification(name))))
    else:
        print_text("\n".join(describe_specification(load_specification(name))).split("\n"))
    return 0


def _make_counter(noun: str) -> Progress:
    return lambda done, total: show_progress(f"{done:,} of {total:,} {noun}")


def _list_properties(names: Iterable[str]) -> Iterator[dict[str, str]]:
    """Yield the properties and theorems that have a sentence. The others only serve their proofs."""
    from kubeproof.conformance.proofs.work import load_specification

    for name in names:
        specification = load_specification(name)
        for claims in (specification.properties, specification.theorems):
            for id_, claim in claims.items():
                if claim.sentence:
                    yield {"spec": name, "property": id_, "description": claim.sentence}


def _list_specifications() -> Iterator[dict[str, str]]:
    from kubeproof.models import catalogue

    for name in catalogue.NAMES:
        yield {"spec": name, "description": catalogue.load(name).sentence}
