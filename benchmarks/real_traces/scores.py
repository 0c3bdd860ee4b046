"""Checks random variants of recordings, and prints both scores of a specification, with those of the rules."""

import tempfile
from collections import Counter, defaultdict
from pathlib import Path
from random import Random

from benchmarks.real_traces import lease_variants, raft_variants
from benchmarks.real_traces.comparison import check_with_rules
from kubeproof.conformance.check.specification import check_against
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict

VARIANTS = {"raft": raft_variants, "election": lease_variants}


def score_variants(specification: str, testdata: Path, count: int, seed: int) -> None:
    """Print for each kind of variant how often each pair of verdicts occurs."""
    variants = VARIANTS[specification]
    originals = variants.read_originals(testdata)
    for title, make in (("wrong", variants.make_wrong), ("right", variants.make_right)):
        pairs: dict[str, Counter[tuple[Verdict, Verdict]]] = defaultdict(Counter)
        for number in range(count):
            random = Random(f"{seed} {number}")
            variant = make(random.choice(originals), random)
            with tempfile.TemporaryDirectory() as folder:
                paths = variant.save(Path(folder))
                verdicts = check_against(specification, paths, None, Limits()).verdict, check_with_rules(paths).verdict
            pairs[variant.kind][verdicts] += 1
        print(f"{specification}, {title} variants: the verdicts of --spec and of the rules")
        for kind, counts in [*sorted(pairs.items()), ("all", sum(pairs.values(), Counter()))]:
            print(
                f"  {kind}: " + ", ".join(f"{number} {own}/{ruled}" for (own, ruled), number in counts.most_common()), flush=True
            )
