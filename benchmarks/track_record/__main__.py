"""Plans the runs of each release and seed, and prints the score."""

import argparse
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from benchmarks import failover_recipe, track_record
from benchmarks.exiting import run_and_exit
from benchmarks.provenance import print_provenance
from benchmarks.track_record.bugs import BUGS, FIXED_RELEASES, Bug
from benchmarks.track_record.runs import FAILED, MANUAL, Outcome, adapt_recipe, list_record_options, run_recipe, run_recorder
from kubeproof.conformance.run.results.verdict import Verdict

RECORDER = "record"
RECIPE = "recipe"
WORST_FIRST = (Verdict.VIOLATED, FAILED, Verdict.UNKNOWN, Verdict.HOLDS)


class Run(NamedTuple):
    """One command of the manual on a release. `start` runs it in an empty folder."""

    release: str
    seed: int
    command: str
    start: Callable[[Path], Outcome]

    @property
    def name(self) -> str:
        return f"{self.release}-seed-{self.seed}-{self.command}"


def plan_runs(executables: Mapping[str, Path], seeds: Sequence[int], kinds: Sequence[str]) -> Iterator[Run]:
    """Yield the runs of each seed, for the executable of each release."""
    prefixes = failover_recipe.find_port_prefixes()
    for seed, (release, etcd) in product(seeds, executables.items()):
        bugs = [bug for bug in BUGS if bug.release == release]
        if RECORDER in kinds:
            for number, options in enumerate(list_record_options(MANUAL.read_text()), 1):
                yield Run(
                    release, seed, f"{RECORDER}-{number}", partial(run_recorder, etcd, [*options, "--seed", str(seed)], bugs)
                )
        if RECIPE in kinds:
            recipe = adapt_recipe(failover_recipe.MANUAL.read_text(), etcd, next(prefixes), next(prefixes))
            yield Run(release, seed, RECIPE, partial(run_recipe, recipe, bugs))


def perform(run: Run, kept: Path | None) -> Outcome:
    """Perform a run in a temporary folder, or in one below `kept`, and print its line."""
    started = time.monotonic()
    with TemporaryDirectory() as temporary:
        folder = Path(temporary) if kept is None else kept / run.name
        folder.mkdir(parents=True, exist_ok=True)
        outcome = run.start(folder)
    about = f"found {', '.join(outcome.found)}" if outcome.found else outcome.message
    print(f"{run.name:26} {time.monotonic() - started:4.0f} s  {outcome.verdict:9} {about}".rstrip(), flush=True)
    return outcome


def state_scores(bugs: Sequence[Bug], fixed: Sequence[str], outcomes: Sequence[tuple[Run, Outcome]]) -> Iterator[str]:
    """Yield a line for each bug and for each fixed release, and then the sum."""
    by_release: defaultdict[str, defaultdict[int, list[Outcome]]] = defaultdict(lambda: defaultdict(list))
    for run, outcome in outcomes:
        by_release[run.release][run.seed].append(outcome)
    counts: Counter[str] = Counter()
    yield f"{'bug':15} {'effect':38} {'release':8} {'score':26} etcd's own tests need"
    for bug in bugs:
        seeds = by_release[bug.release].values()
        finding = sum(any(bug.name in outcome.found for outcome in of_seed) for of_seed in seeds)
        if bug.symptom is None:
            kind, score = "missed", "no command triggers it"
        elif not seeds:
            kind, score = "not run", "not run: no such release"
        else:
            kind, score = "found" if finding else "missed", f"found in {finding} of {len(seeds)} seeds"
            if failed := sum(outcome.verdict == FAILED for of_seed in seeds for outcome in of_seed):
                score += f"; failed runs: {failed}"
        counts[kind] += 1
        yield f"{bug.name:15} {bug.effect:38} {bug.release:8} {score:26} {bug.upstream_needs}"
    alarms = 0
    for release in fixed:
        seeds = by_release[release].values()
        worst = Counter(min((outcome.verdict for outcome in of_seed), key=WORST_FIRST.index) for of_seed in seeds)
        alarms += worst[Verdict.VIOLATED]
        if seeds:
            others = f"false alarms: {worst[Verdict.VIOLATED]}, unknown: {worst[Verdict.UNKNOWN]}, failed: {worst[FAILED]}"
            yield f"{release} holds in {worst[Verdict.HOLDS]} of {len(seeds)} seeds; {others}"
        else:
            yield f"{release} was not run: no such release"
    found = f"{counts['found']} of {len(bugs)} bugs found"
    yield f"{found}, {counts['missed']} missed, {counts['not run']} not run; false alarms: {alarms}"


def main() -> None:
    """Print a line for each run when it ends, and then the scores."""
    parser = argparse.ArgumentParser(description=track_record.__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    known = [*(bug.name for bug in BUGS), *FIXED_RELEASES]
    parser.add_argument("releases", type=Path, metavar="RELEASES", help="the folder of releases")
    parser.add_argument("names", nargs="*", metavar="NAME", default=known, help=f"run only some of {', '.join(known)}")
    parser.add_argument("--seeds", type=int, nargs="+", default=[1, 2, 3, 4, 5], metavar="SEED", help="the default is 1 to 5")
    parser.add_argument("--only", choices=(RECORDER, RECIPE), help="run only this kind of command")
    parser.add_argument("--jobs", type=int, default=1, help="how many clusters run at once")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="keep the files of each run in this new folder")
    arguments = parser.parse_args()
    if unknown := [name for name in arguments.names if name not in known]:
        parser.error(f"expected names of bugs or of fixed releases, got {', '.join(unknown)}")
    if not arguments.releases.is_dir():
        parser.error(f"expected a folder of releases, got {arguments.releases}")
    if arguments.jobs < 1:
        parser.error(f"expected at least 1 as --jobs, got {arguments.jobs}")
    if arguments.keep and arguments.keep.exists():
        parser.error(f"expected a new folder as --keep, but {arguments.keep} exists")
    bugs = [bug for bug in BUGS if bug.name in arguments.names]
    fixed = [release for release in FIXED_RELEASES if release in arguments.names]
    releases = [*(bug.release for bug in bugs if bug.symptom), *fixed]
    paths = {release: arguments.releases.absolute() / release / "etcd" for release in releases}
    executables = {release: path for release, path in paths.items() if path.is_file()}
    kinds = [arguments.only] if arguments.only else [RECORDER, RECIPE]
    runs = [*plan_runs(executables, [*dict.fromkeys(arguments.seeds)], kinds)]
    print_provenance(None)
    print(f"Runs to do: {len(runs)}. Each prints a line when it ends.", flush=True)
    with ThreadPoolExecutor(arguments.jobs) as pool:
        outcomes = [*zip(runs, pool.map(partial(perform, kept=arguments.keep), runs), strict=True)]
    print("", *state_scores(bugs, fixed, outcomes), sep="\n")


if __name__ == "__main__":
    run_and_exit(main)
