"""Draws automatic mutants of the controllers, and counts those that the recorded answers of the real Kubernetes kill.

The mutants come from all files of the package, whether a trace reaches them or not, and many are harmless. Each gets the cases of
the corpus and the other real traces that execute its statement. It is *found* if one of them differs from its recording, and
*crashed* if none differs, but the reference raises an exception in one.
"""

import argparse
import gzip
import multiprocessing
from collections import Counter
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import msgspec

from benchmarks.mutants import coverage
from benchmarks.mutants.mutations import sample
from benchmarks.mutants.statements import ROOT, Recorder, all_statements
from benchmarks.mutants.trial import Checks, Effort, Fate, try_all
from benchmarks.provenance import print_provenance

CORPUS = ROOT / "traces/real/corpus"
OTHER_TRACES = "check/controllers/"
"""The replays of the other folders run no controller."""


def load_cases(folder: Path) -> Checks:
    """Return a check for each case of a corpus, so that a mutant need not run a whole family."""
    from kubeproof.conformance.systems.kubernetes.corpus.case import Recording
    from kubeproof.conformance.systems.kubernetes.corpus.comparing import compare_with_reference
    from kubeproof.impl.release import Release

    def replay(recording: Recording, release: Release) -> str:
        differences = compare_with_reference(recording, release)
        return differences[0].place if differences else ""

    checks = {}
    for path in sorted(folder.glob("*.jsonl.gz")):
        header, _, lines = gzip.decompress(path.read_bytes()).partition(b"\n")
        release = Release.parse(msgspec.json.decode(header)["kubernetes"])
        for recording in msgspec.json.Decoder(Recording).decode_lines(lines):
            checks[f"corpus/{recording.family}/{recording.name}"] = partial(replay, recording, release)
    return checks


def load_replays() -> Checks:
    """Return the cases of the corpus and the other real traces of controllers."""
    others = {name: check for name, check in coverage.load_checks().items() if name.startswith(OTHER_TRACES)}
    return {**load_cases(CORPUS), **others}


def measure_replays() -> tuple[dict[str, coverage.Covered], list[str]]:
    """Return what each replay executes, and the failures. This rewrites the modules of impl/, so it needs its own process."""
    recorder = Recorder()
    return coverage.measure(load_replays(), recorder)


def describe_score(fates: Counter[Fate]) -> Iterator[str]:
    """Yield the number of mutants with each fate, and the shares of the killed ones."""
    found, crashed, total = fates[Fate.FOUND], fates[Fate.CRASHED], fates.total()
    yield ", ".join(f"{fate}: {fates[fate]}" for fate in Fate)
    yield (
        f"real answers kill {found + crashed} of {total} mutants ({(found + crashed) / total:.0%}), "
        f"and {found} ({found / total:.0%}) without those that only crash"
    )


def main() -> None:
    """Print the fate of each mutant, and the score."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.mutants.real_answers", description=__doc__)
    parser.add_argument("--count", type=int, default=100, help="how many mutants are drawn")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--seconds", type=float, default=60, help="processor time after which no replay of a mutant starts")
    options = parser.parse_args()
    if options.count < 1:
        parser.error(f"--count: expected a positive integer, got {options.count}")
    print_provenance(None)
    with multiprocessing.get_context("fork").Pool(1) as pool:
        measured, failures = pool.apply(measure_replays)
    for failure in failures:
        print(f"{failure}, and is omitted", flush=True)
    mutations = sample("controllers", all_statements(), options.count, options.seed)
    effort = Effort(options.seconds, last_fates=(Fate.FOUND,))
    fates = Counter[Fate]()
    for mutation, outcome in try_all(mutations, load_replays, load_replays, measured, effort):
        fates[outcome.fate] += 1
        print(f"{outcome}: {mutation}", flush=True)
    print(*describe_score(fates), sep="\n")


if __name__ == "__main__":
    main()
