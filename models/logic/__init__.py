"""The specification language: many-sorted first-order transition systems, and the modules that interpret their formulas.

A specification is a Python module with one `Specification`. All modules read the same syntax tree: `unbounded` proves with Z3
for any number of elements, `grounded` solves with SAT for a few of them, `evaluator` computes truth values in concrete
structures, `alternation` checks for EPR, `smtlib` writes SMT-LIB, and `text` writes readable formulas.
"""

from kubeproof.models.logic.actions import ANY, Action
from kubeproof.models.logic.booleans import Boolean
from kubeproof.models.logic.formulas import (
    FALSE,
    TRUE,
    Element,
    Formula,
    Function,
    Integer,
    LanguageError,
    Real,
    Relation,
    exists,
    forall,
    iff,
    ite,
    number,
)
from kubeproof.models.logic.hypotheses import Hypothesis
from kubeproof.models.logic.liveness import ENABLED, Liveness, those
from kubeproof.models.logic.specification import Release, Script, Specification, Strength
from kubeproof.models.logic.structures import Structure, View

__all__ = [
    "ANY",
    "ENABLED",
    "FALSE",
    "TRUE",
    "Action",
    "Boolean",
    "Element",
    "Formula",
    "Function",
    "Hypothesis",
    "Integer",
    "LanguageError",
    "Liveness",
    "Real",
    "Relation",
    "Release",
    "Script",
    "Specification",
    "Strength",
    "Structure",
    "View",
    "exists",
    "forall",
    "iff",
    "ite",
    "number",
    "those",
]
