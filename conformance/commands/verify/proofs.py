"""The proofs of `kubeproof verify --shipped`."""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.commands.verify.parts import Part
from kubeproof.conformance.proofs.prove import load_hints, prove
from kubeproof.conformance.proofs.work import ProofOptions
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.workers.executor import Executor
from kubeproof.models.catalogue import NAMES


def prove_specifications(limits: Limits, executor: Executor, parts: Sequence[Part], *, is_quick: bool) -> Iterator[Result]:
    """Prove every promised property and every link of some parts. Unless it `is_quick`, also check that none is vacuous."""
    names = [name for name in NAMES if any(name in part.specifications for part in parts)]
    return prove(names, None, ProofOptions(executor, load_hints(names), has_all_controls=not is_quick), limits)
