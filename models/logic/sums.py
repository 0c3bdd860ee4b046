"""What a solver is told about sums. A size is a sum, too: of 1 for each member.

There is one rule: if no term of a finite sum is positive, then the sum is not. It is applied to the difference of the two sides
of a comparison, which is first written as a single sum. So `pods <= replicas * leaders` becomes a claim about each process, and
the solver needs no arithmetic of products. A sum over pods becomes one over processes if some size groups pods by a function,
as with `maker(p) == c`.

The facts are made for the terms of one obligation, because general ones would give the solver endless instances.

A proof knows only these facts:

- A comparison of sums holds if it holds for each element, provided that it is one comparison in the property. Sums may be
  added, subtracted and multiplied by a term.
- A sum over pods is the sum of its groups, provided that a size or total in the proof groups them by a function, as `binder(p)
  == s` does.
- A total is at least 0, and at least each of its terms, provided that no term is negative.
- A step changes a total by the change of its terms, provided that only the terms of elements that the action names change, or
  those of their groups.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache
from itertools import product
from typing import Any, NamedTuple

from kubeproof.models.logic.definitions import Majorities
from kubeproof.models.logic.finiteness import SUM_FACT, Premise, contributes, is_in_use
from kubeproof.models.logic.formulas import (
    ONE,
    TRUE,
    ZERO,
    Apply,
    Arithmetic,
    Count,
    Element,
    Equal,
    Expression,
    Formula,
    LessOrEqual,
    Size,
    Sort,
    Variable,
    conjunction,
    disjunction,
    iff,
    ite,
    name_of,
)
from kubeproof.models.logic.rewriting import closed, count, for_some, free_variables, sizes_of, substitute, walk
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.text import text


class Grouping(NamedTuple):
    """A function by which elements are grouped: `key` is its value for `member`."""

    member: Variable
    key: Element


class Multiple(NamedTuple):
    """A size or a total, times a factor."""

    factor: Element
    term: Count


def sum_facts(spec: Specification, premise: Premise) -> dict[str, Formula]:
    """Return what is true of the sums in an obligation, as named hypotheses about its variables."""
    facts = {}
    for position, fact in enumerate(_Facts(spec, premise).list_all()):
        free = free_variables(fact).difference(premise.variables)
        ordered = dict.fromkeys(part for part in walk(fact) if isinstance(part, Variable) and part in free) if free else {}
        facts[f"{SUM_FACT}{position}"] = closed(tuple(ordered), fact)
    return facts


class _Facts:
    """The facts for one obligation. Each is true for all values of its free variables."""

    def __init__(self, spec: Specification, premise: Premise) -> None:
        self._spec = spec
        self._premise = premise
        self._updates = premise.step.updates if premise.step else {}
        self._parameters = premise.step.parameters if premise.step else ()
        stated = premise.list_stated()
        self._sizes = [size for size in spec.sizes.values() if any(size in sizes_of(formula) for formula in stated)]
        self._groupings = _list_groupings(self._sizes)
        self._groups: dict[tuple[Size, Element], Size] = {}

    def list_all(self) -> Iterator[Formula]:
        goal = self._premise.goal
        terms = [*_list_counts(goal), *_list_counts(self._premise.step.guard() if self._premise.step else TRUE)]
        terms = _list_distinct([*terms, *(count(term.size, term.arguments) for term in terms if term.is_next)])
        others = [self._make_term(size) for size in self._sizes if all(term.size is not size for term in terms)]
        # The goal of a lexicographic rank repeats each comparison for all later parts of the rank.
        compare = cache(lambda part: [*self._compare_sides(part.left - part.right)])
        for part in walk(goal):
            if isinstance(part, Equal | LessOrEqual) and sizes_of(part):
                yield from compare(part)
        for term in terms:
            if not term.is_next:
                yield from self._compare_with_others(term)
        for term in (*terms, *others):
            if term.size.is_total:
                yield from self._describe_total(term)
            else:
                yield from self._compare_with_majorities(term)
        for term in terms:
            if term.size.is_total and (constants := _list_constants(goal, term.member.sort)):
                yield self._bound(term, term.member.sort, constants, is_sharp=True)

    def _describe_total(self, term: Count) -> Iterator[Formula]:
        if term.is_next:
            yield self._bound(term - count(term.size, term.arguments), term.member.sort, self._list_touched(term.member.sort))
        yield self._bound(term, term.member.sort, is_sharp=True)

    def _compare_sides(self, difference: Element) -> Iterator[Formula]:
        for sort in dict.fromkeys(term.member.sort for term in _list_counts(difference)):
            multiples, _ = _separate(difference, [sort])
            if not multiples:
                continue
            # The facts about inclusion already compare two plain sizes.
            is_weighted = any(term.size.is_total for _, term in multiples) or _has_product(difference)
            if len(multiples) > (1 if is_weighted else 2):
                yield self._bound(difference, sort, is_sharp=True)
            yield from self._compare_in_groups(difference, sort)

    def _compare_in_groups(self, difference: Element, sort: Sort) -> Iterator[Formula]:
        """Yield the rule for a difference whose sums over other sorts are first grouped by the elements of this one."""
        present = dict.fromkeys(term.member.sort for term in _list_counts(difference) if term.member.sort is not sort)
        choices = ([each for each in self._groupings if each.member.sort is other and each.key.sort is sort] for other in present)
        for groupings in product(*filter(None, choices)):
            by_sort = {grouping.member.sort: grouping for grouping in groupings}
            multiples, rest = _separate(difference, [sort, *by_sort])
            if all(term.member.sort is sort for _, term in multiples):
                continue
            element = Variable("x", sort)
            summand = ZERO
            for factor, term in multiples:
                if term.member.sort is sort:
                    summand += _weigh(factor, term, element)
                else:
                    group = self._make_group(term, by_sort[term.member.sort], element)
                    summand += _multiply(factor, group)
                    yield self._bound(group, group.member.sort)
                    yield from self._compare_group(group)
            yield self._are_finite(multiples) >> _state_signs(difference - rest, element, summand, (), is_sharp=True)

    def _compare_group(self, group: Count) -> Iterator[Formula]:
        for size in self._sizes:
            if size.member.sort is group.member.sort and any(each.sort is group.arguments[-1].sort for each in size.parameters):
                yield from (self._bound(group - other, group.member.sort) for other in self._align(size, group))

    def _compare_with_others(self, term: Count) -> Iterator[Formula]:
        for size in self._sizes:
            if size is not term.size and (size.is_total or term.size.is_total):
                for other in self._align(size, term):
                    if size.member.sort is term.member.sort:
                        yield self._bound(term - other, term.member.sort)
                    for outer, flat in ((term, other), (other, term)):
                        if any(inner.member.sort is flat.member.sort for inner in sizes_of(outer.weight)):
                            yield from self._compare_in_groups(outer - flat, outer.member.sort)

    def _compare_with_majorities(self, term: Count) -> Iterator[Formula]:
        """Yield that a set includes a majority if and only if it has more than half of all members."""
        for definition in self._spec.definitions.values():
            if isinstance(definition, Majorities) and definition.among is term.member.sort:
                everyone = count(Size(f"(all) {name_of(definition.among)}", (), term.member, TRUE, ""), ())
                majority = Variable("q", definition.sort)
                includes = for_some((majority,), closed((term.member,), definition.member(term.member, majority) >> term.body))
                yield (term <= everyone) & iff(closed((term.member,), term.body), term == everyone)
                yield includes >> (term + term > everyone)
                if all(each.sort is not definition.sort for each in term.arguments):  # Each majority would yield another.
                    yield (term + term > everyone) >> includes

    def _bound(self, difference: Element, sort: Sort, apart: Sequence[Element] = (), *, is_sharp: bool = False) -> Formula:
        """Return the rule for the sums over one sort in a difference."""
        multiples, rest = _separate(difference, [sort])
        element = Variable("x", sort)
        summand = sum((_weigh(factor, term, element) for factor, term in multiples), ZERO)
        return self._are_finite(multiples) >> _state_signs(difference - rest, element, summand, apart, is_sharp=is_sharp)

    def _are_finite(self, multiples: Iterable[Multiple]) -> Formula:
        """Return a condition under which the sums are finite. Only for the state before a step has that been proven."""
        conditions = []
        for _, term in multiples:
            member = term.member
            if term.is_next and member.sort not in self._spec.finite_sorts:
                old = count(term.size, term.arguments)
                was_there = substitute(contributes(old), {old.member: member}) | is_in_use(self._spec, member)
                is_touched = disjunction(*(member == each for each in self._list_touched(member.sort)))
                conditions.append(closed((member,), contributes(term) >> (was_there | is_touched)))
        return conjunction(*conditions)

    def _list_touched(self, sort: Sort) -> list[Element]:
        """Return the elements that the step names, and the groups of its parameters."""
        named = (part for update in self._updates.values() for part in walk(update.body) if isinstance(part, Apply))
        pairs = product(self._groupings, self._parameters)
        keys = (substitute(key, {member: each}) for (member, key), each in pairs if each.sort is member.sort)
        terms = (term for term in (*self._parameters, *named, *keys) if term.sort is sort)
        return _list_distinct(term for term in terms if free_variables(term).issubset(self._parameters))

    def _make_term(self, size: Size, arguments: Sequence[Element] = (), *, is_next: bool = False) -> Any:
        term = substitute(count(size, size.parameters), {}, self._updates if is_next else {})
        return substitute(term, dict(zip(size.parameters, arguments, strict=False)))

    def _make_group(self, term: Count, grouping: Grouping, element: Variable) -> Any:
        """Return the part of a sum whose members have this element as their key."""
        size = term.size
        if (size, grouping.key) not in self._groups:
            key = Variable("key", element.sort)
            body = size.body & (substitute(grouping.key, {grouping.member: size.member}) == key)
            name = f"(group {len(self._groups)}) {size.name}"
            self._groups[size, grouping.key] = replace(size, name=name, parameters=(*size.parameters, key), body=body)
        return self._make_term(self._groups[size, grouping.key], (*term.arguments, element), is_next=term.is_next)

    def _align(self, size: Size, term: Count) -> Iterator[Any]:
        """Yield a size in the state of the term, with the term's arguments wherever their sorts fit."""
        choices = ([each for each in term.arguments if each.sort is own.sort] or [own] for own in size.parameters)
        return (self._make_term(size, arguments, is_next=term.is_next) for arguments in product(*choices))


def _state_signs(total: Element, element: Variable, summand: Element, apart: Sequence[Element], *, is_sharp: bool) -> Formula:
    """Return that a sum without the terms `apart` has the sign that all others have. If `is_sharp`, each of them bounds it."""
    for position, each in enumerate(apart):
        is_new = conjunction(*(each != earlier for earlier in apart[:position]))
        total -= ite(is_new, substitute(summand, {element: each}), ZERO)
    is_apart = disjunction(*(element == each for each in apart))
    facts = []
    for is_ordered in (Element.__le__, Element.__ge__):
        all_have_sign = closed((element,), is_apart | is_ordered(summand, ZERO))
        facts.append(all_have_sign >> is_ordered(total, ZERO))
        if is_sharp:
            # The second condition follows from the first. It gives the solver a pattern for the arguments of the sum.
            facts.append((all_have_sign & is_ordered(total, ZERO)) >> closed((element,), is_apart | is_ordered(total, summand)))
    return conjunction(*facts)


def _separate(term: Element, sorts: Sequence[Sort]) -> tuple[list[Multiple], Element]:
    """Return multiples of sums over these sorts, and a rest, which add up to the term. A product prefers the first sort."""
    if isinstance(term, Count) and term.member.sort in sorts:
        return [Multiple(ONE, term)], ZERO
    if not isinstance(term, Arithmetic):
        return [], term
    left, left_rest = _separate(term.left, sorts)
    right, right_rest = _separate(term.right, sorts)
    if term.operator == "+":
        return left + right, left_rest + right_rest
    if term.operator == "-":
        return left + _scale(ZERO - ONE, right), left_rest - right_rest
    if not left or any(each.term.member.sort is sorts[0] for each in right):
        return _scale(term.left, right), term.left * right_rest
    return _scale(term.right, left), left_rest * term.right


def _scale(factor: Element, multiples: Iterable[Multiple]) -> list[Multiple]:
    return [Multiple(_multiply(factor, each.factor), each.term) for each in multiples]


def _multiply(left: Element, right: Element) -> Any:
    if left is ONE:
        return right
    return left if right is ONE else left * right


def _weigh(factor: Element, term: Count, element: Variable) -> Any:
    """Return what an element adds to a multiple of a sum."""
    here = {term.member: element}
    return ite(substitute(term.body, here), _multiply(factor, substitute(term.weight, here)), ZERO)


def _has_product(term: Element) -> bool:
    return any(isinstance(part, Arithmetic) and part.operator == "*" for part in walk(term))


def _list_counts(expression: Expression) -> list[Count]:
    return [part for part in walk(expression) if isinstance(part, Count)]


def _list_constants(expression: Expression, sort: Sort) -> list[Element]:
    return _list_distinct(
        part for part in walk(expression) if isinstance(part, Apply) and part.sort is sort and not part.arguments
    )


def _list_distinct(terms: Iterable[Any]) -> list[Any]:
    return [*{(text(term), free_variables(term)): term for term in terms}.values()]


def _list_groupings(sizes: Iterable[Size]) -> list[Grouping]:
    """Return the functions of a member that some size compares with one of its parameters."""
    found = {}
    for size in sizes:
        for equation in (part for part in walk(contributes(size)) if isinstance(part, Equal)):
            for key, other in ((equation.left, equation.right), (equation.right, equation.left)):
                if other in frozenset(size.parameters) and free_variables(key) == {size.member}:
                    member = Variable("x", size.member.sort)
                    grouping = Grouping(member, substitute(key, {size.member: member}))
                    found[member.sort, text(grouping.key)] = grouping
    return [*found.values()]
