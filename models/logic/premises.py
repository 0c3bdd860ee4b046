"""The premises of a user's property. If one is never true, the property holds whatever its conclusion says.

That is antecedent failure (Beer et al., CAV 1997). The premise of `a >> b` is a, and so is that of `~(a & b)`, which says the
same. Each premise becomes one more property, that it is never true, which some run must violate.
"""

from collections.abc import Iterator, Mapping
from functools import partial
from itertools import takewhile
from typing import Any

from kubeproof.models.logic.formulas import TRUE, And, Formula, Not, Or, Quantified, Symbol, Variable, conjunction
from kubeproof.models.logic.rewriting import Update, prime, substitute, symbols_of
from kubeproof.models.logic.specification import Kind, Property, Specification
from kubeproof.models.logic.text import text

Variables = tuple[Variable, ...]


def deny_premises(spec: Specification, claim: Property) -> Iterator[Property]:
    """Yield for each premise the property that it is never true. Its sentence is the text of the premise."""
    primes = {symbol: prime(symbol) for symbol in spec.symbols if not symbol.rigid}
    body = claim.across(primes) if claim.kind is Kind.STEP else claim.holds()
    for number, (variables, premise) in enumerate(_list_premises(body, claim.variables, TRUE), start=1):
        name = f"(premise {number}) {claim.name}"
        if claim.kind is Kind.STEP:
            yield Property(
                name, Kind.STEP, text(premise), variables, partial(_remove_primes, ~premise, primes), inherits=claim.hypotheses
            )
        else:  # No proof assumes a corollary, unless it names it.
            yield Property(name, Kind.COROLLARY, text(premise), variables, ~premise, inherits=claim.hypotheses)


def _list_premises(formula: Formula, variables: Variables, given: Formula) -> Iterator[tuple[Variables, Formula]]:
    match formula:
        case And():
            for part in formula.parts:
                yield from _list_premises(part, variables, given)
        case Quantified(universal=True):
            yield from _list_premises(formula.body, (*variables, *formula.variables), given)
        case Not(part=Quantified(universal=False) as some):
            yield from _list_premises(~some.body, (*variables, *some.variables), given)
        case Not(part=And() as forbidden):
            changing = [part for part in forbidden.parts if _can_change(part)]
            if len(changing) > 1:
                yield variables, given & changing[0]
        case Or(parts=(Not(), _, *_)):
            # `a >> (b >> c)` is the disjunction of ~a, ~b and c.
            denied: list[Any] = [*takewhile(lambda part: isinstance(part, Not), formula.parts[:-1])]
            premise = conjunction(given, *(each.part for each in denied))
            yield variables, premise
            if len(denied) == len(formula.parts) - 1:
                yield from _list_premises(formula.parts[-1], variables, premise)
        case Or():
            # The same with the conclusion first, such as `(d == e) | ~writes(d) | ~writes(e)`.
            denials = [part.part for part in formula.parts if isinstance(part, Not) and _can_change(part)]
            if denials and sum(map(_can_change, formula.parts)) > 1:
                yield variables, given & denials[0]


def _can_change(formula: Formula) -> bool:
    return not all(symbol.rigid for symbol in symbols_of(formula))


def _remove_primes(formula: Formula, primes: Mapping[Symbol, Update], *variables_and_after: Any) -> Any:
    after = variables_and_after[-1]
    plain: Any
    updates = {}
    for plain, (parameters, primed) in primes.items():
        updates[primed.symbol] = Update(parameters, after(plain(*parameters)))
    return substitute(formula, {}, updates)
