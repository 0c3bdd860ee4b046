"""Measures which share of the outcomes of conditions in the controllers and in the scheduler the main job takes.

A condition can be true and false, and what `<` or its like compare can also be equal (tools/corpus/branches.py). Every
condition counts, also one that only a documented bug, another release or another configuration can reach.
"""

import argparse
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from importlib import import_module
from linecache import getline
from pkgutil import walk_packages

from benchmarks.mutants.coverage import load_checks
from benchmarks.mutants.main_job import list_job, run_check
from benchmarks.provenance import print_provenance
from tools.corpus.branches import ROOT, Branches

PACKAGES = ("controllers", "scheduler")
SCOPES = {"corpus": "check/corpus/", "traces": "check/", "job": ""}
"""The corpus, all real traces, and the main job, by how the names of their checks begin. Each includes the one before it."""


def import_packages() -> Branches:
    """Import all modules of the packages so that they report their branches. A module that no check imports counts, too."""
    branches = Branches()
    branches.install(rf"kubeproof\.impl\.({'|'.join(PACKAGES)})\b")
    for name in PACKAGES:
        package = import_module(f"kubeproof.impl.{name}")
        for module in walk_packages(package.__path__, f"{package.__name__}."):
            import_module(module.name)
    return branches


def measure(branches: Branches, last_scope: str, part: str | None) -> dict[str, set[int]]:
    """Run the checks, and return the branches of each scope up to the last. A check that fails is printed."""
    checks = load_checks()
    waiting = set(list_job(part))
    taken = {}
    for scope, prefix in SCOPES.items():
        for name in sorted(name for name in waiting if name.startswith(prefix)):
            waiting.remove(name)
            report = run_check(name, checks[name])
            if report.check or report.remarks:
                print(f"{name} fails, and may have stopped early: {report.violated or report.remarks[0]}", flush=True)
        taken[scope] = set(branches.taken)
        if scope == last_scope:
            break
    return taken


def describe_shares(names: Sequence[str], taken: Mapping[str, Collection[int]]) -> Iterator[str]:
    """Yield a line for each package. `names` has the place and the outcome of each branch."""
    for package in PACKAGES:
        own = {branch for branch, name in enumerate(names) if name.startswith(f"impl/{package}/")}
        shares = [f"{scope} {len(own.intersection(some)) / len(own):.1%}" for scope, some in taken.items()]
        yield f"impl/{package}, {len(own)} outcomes: {', '.join(shares)}"


def describe_missed(names: Sequence[str], taken: Collection[int]) -> Iterator[str]:
    """Yield each file that has missed outcomes, and each of its lines with their columns."""
    missed: dict[str, dict[int, list[str]]] = defaultdict(lambda: defaultdict(list))
    for branch, name in enumerate(names):
        if branch not in taken:
            path, line, outcome = name.split(":")
            missed[path][int(line)].append(outcome)
    for path, lines in sorted(missed.items()):
        yield f"{path}: {sum(map(len, lines.values()))} missed"
        for number, outcomes in sorted(lines.items()):
            yield f"  {number}: {getline(str(ROOT / path), number).strip()}  [{', '.join(outcomes)}]"


def main() -> None:
    """Print the shares."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.mutants.conditions", description=__doc__)
    parser.add_argument("--scope", choices=SCOPES, default="job", help="stop after the corpus, or after all real traces")
    parser.add_argument("--part", help="only the checks of this part")
    parser.add_argument("--missed", action="store_true", help="list the outcomes that were not taken, by file and column")
    options = parser.parse_args()
    print_provenance(None)
    branches = import_packages()
    taken = measure(branches, options.scope, options.part)
    if options.missed:
        print(*describe_missed(branches.names, taken[options.scope]), sep="\n")
    print(*describe_shares(branches.names, taken), sep="\n")


if __name__ == "__main__":
    main()
