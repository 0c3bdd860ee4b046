"""The order in which proofs are tried: with hints, from few and from all hypotheses, by patterns and by models."""

from collections.abc import Iterator, Sequence
from functools import lru_cache
from itertools import zip_longest

from kubeproof.models.logic.finiteness import SUM_FACT, is_counting_fact
from kubeproof.models.logic.formulas import Formula, Symbol
from kubeproof.models.logic.hints import Hints
from kubeproof.models.logic.matching import Matcher
from kubeproof.models.logic.obligations import Obligation
from kubeproof.models.logic.rewriting import sizes_of, symbols_of
from kubeproof.models.logic.translation import Translator
from kubeproof.models.logic.unbounded import FROM_ALL, Answer, Status, Try, prove

# With the right hypotheses a proof succeeds immediately or not at all. With more of them it takes longer and succeeds more
# often, so tries with few and with all hypotheses alternate.
HINTED_S = 1
NEAR_S = (0.5, 1, 2)
NEAR = 3


class Strategy:
    """Proves the obligations of a specification, and keeps its translated formulas."""

    def __init__(self, hints: Hints) -> None:
        self._hints = hints
        self._matchers = (Matcher(atoms=9), Matcher(atoms=1))
        self._translator = Translator()

    def first(self, each: Obligation, *, ask_used: bool = False) -> Answer:
        """Try to prove an obligation in a second or two: with the hint if there is one, then without."""
        hint = self._hints.used_by(each)
        if hint is not None:
            answer = self._attempt(each, [hint], [Try(HINTED_S, hint)], ask_used)
            if answer.status is Status.PROVED:
                return answer
        near = _within(NEAR, each)
        sets = [_within(0, each), near, tuple(each.hypotheses)]
        if any(map(is_counting_fact, each.hypotheses)):
            narrow = [_omit_unrelated(each, _omit_other_sizes(each))] if each.step else []
            sets = [*dict.fromkeys([*narrow, *(_omit_unrelated(each, names) for names in sets), sets[-1]])]
        return self._attempt(each, sets, [FROM_ALL[0], Try(NEAR_S[0], near)], ask_used)

    def _attempt(self, each: Obligation, sets: Sequence[Sequence[str]], tries: Sequence[Try], ask_used: bool) -> Answer:
        """Try patterns with these sets of hypotheses, then Z3's models."""
        for matcher in self._matchers:
            answer = matcher.prove(each, sets, ask_used=ask_used)
            if answer.status is Status.PROVED:
                return answer
        return prove(each, self._translator, tries, ask_used=ask_used)

    def later(self, each: Obligation, *, ask_used: bool = False) -> Answer:
        """Continue with increasing time limits."""
        return prove(each, self._translator, later_tries(each), ask_used=ask_used)


def later_tries(each: Obligation) -> Iterator[Try]:
    """Yield the further tries of a proof, with increasing time limits."""
    near = _within(NEAR, each)
    for near_s, from_all in zip_longest(NEAR_S[1:], FROM_ALL[1:]):
        if near_s is not None:
            yield Try(near_s, near)
        yield from_all


def _within(distance: int, each: Obligation) -> tuple[str, ...]:
    """Return all hypotheses except the invariants with more than `distance` symbols that neither goal nor guards mention."""
    known = _symbols(each.goal).union(*(_symbols(formula) for name, formula in each.hypotheses.items() if _is_guard(name)))
    return tuple(
        name
        for name, formula in each.hypotheses.items()
        if not name.startswith("invariant ") or len(_symbols(formula) - known) <= distance
    )


def _omit_other_sizes(each: Obligation) -> list[str]:
    """Return the nearest hypotheses, except the invariants with sizes that neither goal nor guards mention."""
    names = _within(0, each)
    known = sizes_of(each.goal).union(*(sizes_of(each.hypotheses[name]) for name in names if name.startswith("guard ")))
    return [name for name in names if not name.startswith("invariant ") or sizes_of(each.hypotheses[name]) <= known]


def _omit_unrelated(each: Obligation, names: Sequence[str]) -> tuple[str, ...]:
    """Omit the facts about declared sizes that neither the goal nor the other named hypotheses mention."""
    known = sizes_of(each.goal).union(*(sizes_of(each.hypotheses[name]) for name in names if not is_counting_fact(name)))
    return tuple(name for name in names if not any(size.is_declared for size in sizes_of(each.hypotheses[name]) - known))


def _is_guard(hypothesis: str) -> bool:
    return hypothesis.startswith(("guard ", "given ")) and not hypothesis.startswith(SUM_FACT)


@lru_cache(maxsize=1000)  # hypotheses occur in many obligations
def _symbols(formula: Formula) -> frozenset[Symbol]:
    return frozenset(symbols_of(formula))
