"""Generates cases for families of the corpus, records them on the programs of the PATH, and compares the reference with that.

steps:
  renew     generate from the family's corpus, record and compare. The cases that agree replace that corpus
  try       the same with fresh cases only, and the corpus stays as it is
  generate  only write the cases of `renew`, which needs no program
  record    renew the corpus with the cases that were generated last
  recheck   compare the saved differing cases again. Those that agree now join the corpus

The exit code is 1 if the reference has differed or crashed, if many cases were dropped, or if the new ones are too poor to
replace the corpus.
"""

import argparse
import gc
import sys
from functools import partial
from pathlib import Path

from tools.corpus.branches import ROOT
from tools.corpus.effects import Effects

MEASURED = (
    r"kubeproof\.impl\.(controllers\.(?!template_)|scheduler\.|client\.(conditions|owners)"
    r"|cloud\.(attach|desired_volumes|volume)"
    r"|apiserver\.(admission\.(usage|resource_quota)|actions\.eviction))"
)
"""The modules whose branches count. The text and the hash of a template are not compared."""
STEPS = ("renew", "try", "generate", "record", "recheck")
INVALID_INPUT = 3
ALLOCATIONS_PER_COLLECTION = 100_000
"""The garbage collector would otherwise go through the goals of all kept cases again and again."""


def main() -> int:
    """Run a step for some families."""
    branches = Effects()
    branches.install(MEASURED)  # It rewrites the reference while that is imported.
    from kubeproof.conformance.conform.corpus.programs import Programs
    from kubeproof.conformance.conform.corpus.recorder import record_cases
    from kubeproof.conformance.run.limits import Limits
    from kubeproof.conformance.run.results.result import InvalidInput
    from tools.corpus.generation import Budget
    from tools.corpus.loop import Loop
    from tools.corpus.material import MATERIALS
    from tools.corpus.recording import read_version, record_and_rehearse, run_on_reference

    gc.freeze()
    gc.set_threshold(ALLOCATIONS_PER_COLLECTION)
    options = _parse_options([*MATERIALS])
    families = MATERIALS if "all" in options.families else dict.fromkeys(options.families)
    loops = [Loop(family, options.folder, branches, extends=options.extend) for family in families]
    if options.step == "recheck":
        return _decide([loop.compare_again() for loop in loops])
    budget = Budget(options.candidates, options.cases)
    if options.step == "generate":
        return _decide([loop.generate(options.seed, budget, inherits=True) for loop in loops])
    results = []
    try:
        version = read_version()
        if options.step != "record":
            for loop in loops:
                loop.generate(options.seed, budget, inherits=options.step == "renew")
        cases = {loop: loop.read_cases() for loop in loops}
        record = partial(record_cases, programs=Programs(), limits=Limits())
        rehearse = partial(run_on_reference, version=version)
        recordings = record_and_rehearse([case for some in cases.values() for case in some], record, rehearse)
        for loop, some in cases.items():
            own = {case.name: recordings[case.name] for case in some}
            results.append(loop.compare(own, version, replaces_corpus=options.step != "try"))
            results.append(loop.excuse_crashes(record, version))
    except (InvalidInput, FileNotFoundError) as error:
        print(error, file=sys.stderr)
        return INVALID_INPUT
    return _decide(results)


def _parse_options(families: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser("python -m tools.corpus", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("families", nargs="+", choices=[*families, "all"], metavar="FAMILY", help="such as job, or all")
    parser.add_argument("--step", choices=STEPS, default=STEPS[0])
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--candidates", type=_parse_count, help="how many are tried for each family; by default, by its size")
    parser.add_argument(
        "--cases", type=_parse_count, help="the most that are chosen of a family; by default, as in families.yaml"
    )
    parser.add_argument("--extend", action="store_true", help="keep the shipped cases, and add those that show more")
    parser.add_argument("--folder", type=Path, default=ROOT / "build/corpus", help="for the cases, crashes and differences")
    options = parser.parse_args()
    if options.extend and options.step == "try":
        parser.error("--extend cannot be combined with --step try, which ignores the shipped cases")
    return options


def _parse_count(text: str) -> int:
    if not text.isdecimal() or not int(text):
        raise argparse.ArgumentTypeError(f"expected a positive integer, got {text!r}")
    return int(text)


def _decide(results: list[bool]) -> int:
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
