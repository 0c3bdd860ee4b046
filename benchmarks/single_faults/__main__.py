"""Checks each setup, and prints the score."""

import argparse
import csv
import re
from pathlib import Path

from benchmarks.exiting import run_and_exit
from benchmarks.provenance import print_provenance
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.outages.result import check_failover
from kubeproof.conformance.report.diagnosis import Problem
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.together import diagnose_all
from kubeproof.conformance.run.limits import Limits

FOLDER = Path(__file__).parent
SETUPS = FOLDER / "setups"


def read_patterns() -> dict[str, str]:
    """Return the pattern of each incident, by the name of its file."""
    with (FOLDER / "cases.tsv").open() as table:
        return {row["file"]: row["pattern"] for row in csv.DictReader(table, delimiter="\t") if row["fault"] != "none"}


def list_alarms(name: str) -> list[Problem]:
    """Return the violations and hazards of a setup. No setup has a limit, so simulations would only add typical times."""
    results = check_failover([str(SETUPS / name)], Limits(), seeds=0)
    problems = diagnose_all([*map(present, results)]).problems
    return [problem for problem in problems if problem.heading in (Heading.VIOLATED, Heading.HAZARD)]


def is_named(name: str, pattern: str) -> bool:
    """Whether one alarm for a setup gives both the fault and its consequence."""
    return any(re.search(pattern, " ".join([alarm.sentence, *alarm.why])) for alarm in list_alarms(name))


def main() -> None:
    """Print a line for each incident and for each alarm of a guide, and then the score."""
    argparse.ArgumentParser(description=__doc__).parse_args()
    print_provenance(None)
    named = {name: is_named(name, pattern) for name, pattern in read_patterns().items()}
    for name, is_found in named.items():
        print(f"{name}: {'named' if is_found else 'missed'}")
    for guide in sorted(SETUPS.glob("guide-*.yaml")):
        for alarm in list_alarms(guide.name):
            print(f"{guide.name}: {alarm.heading.word}: {alarm.sentence}")
    print(f"{sum(named.values())} of {len(named)} incidents are named")


if __name__ == "__main__":
    run_and_exit(main)
