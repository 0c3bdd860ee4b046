"""The proofs of `kubeproof verify --shipped`."""

from collections.abc import Callable, Iterator, Sequence

from kubeproof.conformance.commands.verify.parts import Part
from kubeproof.conformance.proofs.prove import load_hints, prove
from kubeproof.conformance.proofs.work import ProofOptions
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.workers.executor import Executor
from kubeproof.conformance.workers.processes import make_local_executor
from kubeproof.models.catalogue import NAMES


def prove_specifications(
    limits: Callable[[], Limits], executor: Executor | None, parts: Sequence[Part], *, is_quick: bool
) -> Iterator[Result]:
    """Prove every promised property and every link of some parts. Unless it `is_quick`, also check that none is vacuous.

    Call it before any exploration: workers are forked from this process, which must have no other threads yet.
    """
    names = [name for name in NAMES if any(name in part.specifications for part in parts)]
    executor = executor or make_local_executor(available_processors())
    how = ProofOptions(executor, load_hints(names), resumes=True, keeps=True, has_all_controls=not is_quick)
    yield from prove(names, None, how, limits())
