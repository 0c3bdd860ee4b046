"""Measures the written plans and many generated ones, and replaces the choice in conformance/conform/plans/."""

import argparse
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path

import msgspec

from benchmarks.mutants.statements import ROOT
from benchmarks.plan_choice.coverage import Candidate
from benchmarks.plan_choice.selection import keep_settings, select
from benchmarks.plan_choice.shipping import ship
from kubeproof.conformance.run.process.collector import throttle_collector
from tools.corpus.branches import Branches

MEASURED = ROOT / "build/plan_choice/candidates.ndjson"
PLANS = ROOT / "conformance/conform/plans"
REWRITTEN = (
    r"kubeproof\.impl\.controllers\.(?!events|template_)",
    r"kubeproof\.impl\.scheduler\.(plugins|framework\.scheduling)",
    r"kubeproof\.impl\.apiserver\.(admission\.usage|label_selectors)",
    r"kubeproof\.conformance\.systems\.kubernetes\.rules\.",
)
"""The modules whose branches count. No test compares Events, or the hashes of templates."""
ROUNDS = 4
BUDGET = 1330
"""`keep_settings` adds about 130. `conform_cluster_speed` says how long the chosen plans take on a real cluster."""


def measure(rounds: range, families: Sequence[str]) -> Iterator[Candidate]:
    """Yield the written plans, unless only some families are asked for. In each round, a family gets `weight` candidates."""
    branches = Branches()
    branches.install("|".join(REWRITTEN))
    from benchmarks.plan_choice import candidates
    from benchmarks.plan_choice.mistakes import Examiner
    from kubeproof.conformance.conform.cluster.plans import load_written

    examiner = Examiner(branches, candidates.RELEASE)
    for case in () if families or rounds.start else load_written():
        yield candidates.measure_written(case, branches, examiner)
    sources = [source for source in candidates.load_sources() if source.family.name in families or not families]
    for number in rounds:
        if number:  # A new one tries all mistakes again, and makes a round independent of those before it.
            examiner = Examiner(branches, candidates.RELEASE)
        for source in sources:
            for turn in range(source.family.weight):
                yield candidates.draw_candidate(source, f"{number} {turn}", branches, examiner)


def print_coverage(candidates: Sequence[Candidate], chosen: Sequence[Candidate]) -> None:
    """Print how many goals of each sort the written plans, the chosen ones and all candidates cover."""
    written = [candidate for candidate in candidates if not candidate.document]
    for title, plans in {"written": written, "chosen": chosen, "all": candidates}.items():
        counts = Counter(goal.sort for goal in set().union(*(plan.goals for plan in plans)))
        sorts = ", ".join(f"{sort} {count:,}" for sort, count in sorted(counts.items()))
        print(f"{title}: {len(plans)} plans with the cost {sum(plan.cost for plan in plans):,.0f} cover: {sorts}")


def main() -> None:
    """Measure, choose and write."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.plan_choice", description=__doc__)
    parser.add_argument("--rounds", type=int, default=ROUNDS, help="how often each family gets its turns")
    parser.add_argument("--resume", type=int, metavar="ROUND", help="keep the earlier candidates, and start with this round")
    parser.add_argument("--family", action="append", default=[], help="only candidates of this family")
    parser.add_argument("--budget", type=float, default=BUDGET, help="the cost of the chosen plans, in steps")
    parser.add_argument("--measured", type=Path, default=MEASURED, help="the file for the candidates")
    parser.add_argument("--out", type=Path, default=PLANS, help="the folder for the choice")
    options = parser.parse_args()
    options.measured.parent.mkdir(parents=True, exist_ok=True)
    with options.measured.open("wb" if options.resume is None else "ab", buffering=0) as file, throttle_collector():
        rounds = range(options.resume or 0, options.rounds)
        for candidate in measure(rounds, options.family) if rounds else ():
            file.write(msgspec.json.encode(candidate) + b"\n")
            print(f"{time.process_time():.1f} s: {candidate.name} has {len(candidate.periods)} rests", flush=True)
    candidates = msgspec.json.Decoder(Candidate).decode_lines(options.measured.read_bytes())
    chosen = keep_settings(select(candidates, options.budget), candidates)
    ship(chosen, options.out)
    print_coverage(candidates, chosen)


if __name__ == "__main__":
    main()
