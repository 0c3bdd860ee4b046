"""How long proofs take: with hints, from scratch, mutants and guards; and refinement beside the exploration that it judges.

With the argument `totals` it measures only the processor time of all proofs and links in one process, and that of
`prove` for each of protocols.py, whose invariants it has to find.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path

from kubeproof.conformance.catalogue import load_first_mapping
from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.proofs.custom import prove_all
from kubeproof.conformance.proofs.mutants import check_shipped_mutants
from kubeproof.conformance.proofs.prove import load_hints, prove
from kubeproof.conformance.proofs.work import ProofOptions
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.verdict import Result, Verdict
from kubeproof.conformance.scenarios.refine import refine
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.workers.processes import make_local_executor
from kubeproof.models.catalogue import NAMES

CONSENSUS_AND_ELECTION = ("raft", "membership", "reads", "lease_reads", "election")
STORE = ("mvcc", "watch", "lease", "backup")
SCENARIOS = ("raft-crash", "raft-lossy", "raft-transfer", "raft-membership", "raft-read-index", "election-fencing")


def timed(what: str, results: Callable[[], Iterable[Result]]) -> None:
    begun = time.perf_counter()
    found = list(results())
    wrong = sum(result.verdict is not Verdict.HOLDS for result in found if result.kind == "proof")
    print(f"{what}: {time.perf_counter() - begun:.1f} s, {len(found)} results" + (f", {wrong} NOT PROVEN" if wrong else ""))


def measure_proofs(names: tuple[str, ...]) -> None:
    executor = make_local_executor(available_processors())
    title = ", ".join(names)
    timed(f"{title} with hints", lambda: prove(names, None, ProofOptions(executor, load_hints(names)), Limits()))
    timed(f"{title} from scratch", lambda: prove(names, None, ProofOptions(executor), Limits()))
    timed(
        f"{title} mutants and guards", lambda: check_shipped_mutants(names, ProofOptions(executor, load_hints(names)), Limits())
    )


def measure_processor_time(what: str, names: Sequence[str]) -> None:
    begun = time.process_time()
    found = [*prove_all(names, None, ProofOptions(hints=load_hints(NAMES)), Limits())]
    unproven = [result.subject for result in found if result.verdict is not Verdict.HOLDS]
    print(f"{what}: {time.process_time() - begun:.1f} s of processor time, {len(found)} results, not proven: {unproven}")


def measure_refinement(name: str) -> None:
    scenario = load(name)
    model = scenario.model()
    exploration = Exploration(model, Limits())
    begun = time.process_time()
    exploration.run()
    explored_s = time.process_time() - begun
    for spec in scenario.refines:
        begun = time.process_time()
        found = refine(load_first_mapping(spec), model, exploration.taken_steps())
        judged_s = time.process_time() - begun
        print(f"{name} as {spec}: {found.judged:,} local steps judged in {judged_s:.1f} s, explored in {explored_s:.1f} s")


if __name__ == "__main__":
    if "refinement" not in sys.argv[1:]:
        for protocol in ("ring", "shards"):
            measure_processor_time(protocol, [f"{Path(__file__).with_name('protocols.py')}:{protocol}"])
        measure_processor_time("all proofs and links", NAMES)
        if "totals" in sys.argv[1:]:
            sys.exit()
        measure_proofs(CONSENSUS_AND_ELECTION)
        measure_proofs(STORE)
    for each in SCENARIOS:
        measure_refinement(each)
