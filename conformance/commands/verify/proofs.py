"""The proofs of `kubeproof verify --shipped`."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from kubeproof.conformance.proofs.prove import load_hints, prove
from kubeproof.conformance.proofs.work import ProofOptions
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.verdict import Result
from kubeproof.conformance.workers.executor import Executor
from kubeproof.conformance.workers.processes import make_local_executor
from kubeproof.models.catalogue import NAMES


def prove_specifications(limits: Callable[[], Limits], executor: Executor | None, *, is_quick: bool) -> Iterator[Result]:
    """Prove every promised property and every link. Unless it `is_quick`, also check that no specification is vacuous.

    Call it before any exploration: workers are forked from this process, which must have no other threads yet.
    """
    executor = executor or make_local_executor(available_processors())
    how = ProofOptions(executor, load_hints(NAMES), resumes=True, keeps=True, has_all_controls=not is_quick)
    yield from prove(NAMES, None, how, limits())
