"""Obligations as SMT-LIB, for other solvers: unsatisfiable if and only if the obligation holds."""

from collections.abc import Sequence

from kubeproof.models.logic.obligations import Obligation
from kubeproof.models.logic.translation import Translator
from kubeproof.models.logic.unbounded import solver_for


def smtlib(obligation: Obligation, only: Sequence[str] | None = None) -> str:
    """Return the obligation as a script. With `only`, it asserts the hypotheses with these names and no others."""
    text: str = solver_for(obligation, Translator(), only=only).to_smt2()
    # drop the comment and the benchmark status that Z3 prints first, which have no meaning here
    lines = [line for line in text.splitlines() if not line.startswith((";", "(set-info"))]
    return "\n".join(["(set-logic ALL)", *lines]) + "\n"
