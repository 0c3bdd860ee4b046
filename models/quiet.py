"""Theorems about the time since the last quiet state, which say as much about an old cluster as about a new one.

An invariant over a history variable, such as "the node was unready at some time", says less with each year that a cluster runs.
The theorems here are about single steps instead, and need no history. A step keeps a condition, or stays within an account,
unless it is one of some named events. By induction over the steps, the same is then true of the whole run since any quiet state,
whatever has happened before it. Chandy and Misra call such a property `unless` ("Parallel Program Design", 1988).
"""

from collections.abc import Callable, Sequence
from typing import Any

from kubeproof.models.environment import Environment
from kubeproof.models.logic import Formula, exists, forall, ite
from kubeproof.models.logic.formulas import disjunction

After = Callable[[Any], Any]
"""Turns a term or a formula into one about the state after the step."""


def begins(after: After, formula: Formula) -> Formula:
    """Return that the step makes a formula true."""
    becomes_true: Formula = ~formula & after(formula)
    return becomes_true


def ends(after: After, formula: Formula) -> Formula:
    """Return that the step makes a formula false."""
    return begins(after, ~formula)


def larger(one: Any, other: Any) -> Any:
    """Return the larger of two numbers."""
    return ite(one < other, other, one)


def stays_settled(
    after: After, environment: Environment, *, stored: Formula, cached: Callable[[Any], Formula], safe: Formula
) -> Formula:
    """Return that an object which is settled before the step is settled after it, unless it changes or a cache goes back.

    It is settled if the fact `stored` is true of it, each leader has `cached` that fact, and it is `safe`: the harm has not
    happened, and no request in flight would do it. A watch never takes a current cache back, so only a stale list can make a
    leader lose a fact that stays true. Failovers, timeouts and the changes of other objects are no exceptions.
    """
    leads = environment.leads
    [process] = leads.sorts
    is_settled = forall(process, lambda c: leads(c) >> cached(c)) & safe
    goes_back = exists(process, lambda c: leads(c) & ~after(cached(c)))
    return (stored & is_settled & after(stored) & ~goes_back) >> after(is_settled)


def stays_within(after: After, *, spends: Formula, before: Any, remaining: Any, events: Sequence[Formula]) -> Formula:
    """Return that the step `spends` one unit only if the account has one, and that only an event adds one to it.

    The account has `before` units before the step, and `remaining` is the term for its units after it. A negative account is
    empty. So since a state in which the account had n units, at most n steps have spent one, plus one for each event.
    """
    is_within: Formula = ite(spends, 1, 0) + larger(after(remaining), 0) <= larger(before, 0) + ite(disjunction(*events), 1, 0)
    return is_within
