"""The majorities of a trace. Of 31 nodes there are a billion, so a formula is asked which members it admits.

A condition such as "each member has voted" stays true when a member leaves the set. So a majority that satisfies it has only
members that satisfy it alone, and if any majority does, the set of all these does, too.
"""

import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import islice
from typing import Any

from kubeproof.conformance.run.limits import LimitReached
from kubeproof.models.logic.definitions import Majorities, Majority, count_majorities, list_majorities
from kubeproof.models.logic.formulas import TRUE, And, Formula, Holds, Not, Or, Quantified, Variable, forall, name_of
from kubeproof.models.logic.rewriting import children, free_variables
from kubeproof.models.logic.specification import Specification

TRIED_MAX = 100_000
"""The most majorities that one loop may try. Those of 17 members are fewer."""

Test = Callable[[Majority], bool]


class AllMajorities(Sequence[Any]):
    """The elements of a sort of majorities, the largest first. They are made on demand, which may raise LimitReached."""

    def __init__(self, definition: Majorities, members: Sequence[Any]) -> None:
        self.member = definition.member
        self.among = definition.among
        self.members = members
        self._length = min(count_majorities(len(members)), sys.maxsize)

    def __len__(self) -> int:
        return self._length

    def __iter__(self) -> Iterator[Majority]:
        return self._list_within(self.members)

    def __getitem__(self, position: Any) -> Any:
        return next(islice(self, position, None))

    def __contains__(self, element: object) -> bool:
        return isinstance(element, Majority) and 2 * len(element) > len(self.members) and {*element} <= {*self.members}

    def classify(self, conditions: Iterable[Formula], variable: Variable) -> tuple[list[Formula], list[Formula], list[Formula]]:
        """Split conditions in normal form into those that stay true for fewer members, those that do for more, and the rest."""
        fewer: list[Formula] = []
        more: list[Formula] = []
        rest: list[Formula] = []
        for condition in conditions:
            signs = {*self._list_signs(condition, variable)}
            if len(signs) > 1:
                rest.append(condition)
            elif False in signs:
                fewer.append(condition)
            else:
                more.append(condition)
        return fewer, more, rest

    def select(self, fewer: Test, more: Test, rest: Test) -> Iterator[Majority]:
        """Yield the majorities that pass the tests for these three kinds of conditions."""
        admitted = Majority(member for member in self.members if fewer(Majority((member,))))
        if admitted in self and more(admitted):
            yield from (each for each in self._list_within(admitted) if fewer(each) and more(each) and rest(each))

    def describe_members(self) -> str:
        """Return the number of members, with their sort."""
        noun = "element" if len(self.members) == 1 else "elements"
        return f"the {len(self.members)} {noun} of {name_of(self.among)}"

    def explain_minority(self, members: object) -> str:
        """Say that a set is no element."""
        return f"expected a majority of {self.describe_members()}, got {members}"

    def _list_within(self, members: Sequence[Any]) -> Iterator[Majority]:
        for tried, majority in enumerate(list_majorities(members, len(self.members))):
            if tried == TRIED_MAX:
                raise LimitReached(f"more than {TRIED_MAX:,} majorities of {self.describe_members()} would have to be tried")
            yield majority

    def _list_signs(self, formula: Any, variable: Variable) -> Iterator[bool]:
        """Yield True where the formula asks for a member of the set, False where for none, and both for any other use of it."""
        if variable not in free_variables(formula):
            return
        if isinstance(formula, And | Or | Quantified):
            for part in children(formula):
                yield from self._list_signs(part, variable)
            return
        atom = formula.part if isinstance(formula, Not) else formula
        is_member = isinstance(atom, Holds) and atom.symbol is self.member and atom.arguments[1] is variable
        if is_member and variable not in free_variables(children(atom)[0]):
            yield atom is formula
        else:
            yield from (False, True)


def require_majorities(spec: Specification, definition: Majorities) -> Specification:
    """Return the specification for a trace that has names for some quorums. Only these exist, and each is a majority."""
    _, of_all = definition.state_axioms()
    axioms = {name: axiom for name, axiom in spec.axioms.items() if name != of_all}
    definitions = {sort: other for sort, other in spec.definitions.items() if other is not definition}
    named = replace(spec, axioms=axioms, definitions=definitions, sizes=dict(spec.sizes), origins={})
    name = name_of(definition.sort)
    inside = named.size(f"members of {name}", definition.sort, definition.among, lambda q, n: definition.member(n, q))
    total = named.size(f"possible members of {name}", definition.among, lambda _: TRUE)
    named.axiom(f"each_{name}_is_a_majority", forall(definition.sort, lambda q: 2 * inside(q) > total()), "it is declared so")
    return named
