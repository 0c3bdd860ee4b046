"""Sorts whose elements the language defines: the values of an enumeration, and the majorities of a finite sort.

A proof knows such a sort only by its axioms, which are true for any number of elements. Whatever works on given elements, such
as a counterexample, a trace or TLC, gets exactly the defined ones. So no run has a quorum that is not a majority.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import combinations, product
from math import comb
from typing import Any

from kubeproof.models.logic.formulas import (
    Formula,
    Function,
    Real,
    Relation,
    Sort,
    Symbol,
    conjunction,
    disjunction,
    exists,
    forall,
    name_of,
)
from kubeproof.models.logic.structures import Structure

Universes = Mapping[Sort, Sequence[Any]]

MAJORITIES_MEET = forall(Real, lambda n, q, r, both: ((q + q > n) & (r + r > n) & (q + r - both <= n)) >> (both > 0))
"""The arithmetic by which two majorities of n members have one in common."""


class Majority(tuple[Any, ...]):
    """An element of a sort of majorities: its members in their order. It is printed as a set."""

    __slots__ = ()

    def __str__(self) -> str:
        return f"{{{', '.join(map(str, self))}}}"


def list_majorities(members: Sequence[Any], total: int) -> Iterator[Majority]:
    """Yield the sets of these members that are more than half of the total, the largest first."""
    for size in range(len(members), total // 2, -1):
        yield from map(Majority, combinations(members, size))


def count_majorities(total: int) -> int:
    """Return the number of majorities among so many members."""
    return sum(comb(total, size) for size in range(total, total // 2, -1))


@dataclass(frozen=True, slots=True, eq=False)
class Enumeration:
    """A sort with one element for each of some constants, which has the constant's name."""

    sort: Sort
    symbols: tuple[Function, ...]

    def state_axioms(self) -> dict[str, Formula]:
        """Return what a proof knows, by name."""
        values = [constant() for constant in self.symbols]
        differ = conjunction(*(one != other for one, other in combinations(values, 2)))
        return {
            f"{name_of(self.sort)}_values": differ & forall(self.sort, lambda x: disjunction(*(x == each for each in values)))
        }

    def list_elements(self, _universes: Universes) -> tuple[Any, ...]:
        """Return the names of the values."""
        return tuple(constant.name for constant in self.symbols)

    def interpret(self, symbol: Symbol, _place: tuple[Any, ...]) -> Any:
        """Return the value of one of its constants."""
        return symbol.name


@dataclass(frozen=True, slots=True, eq=False)
class Majorities:
    """A sort with one element for each majority of another sort, and the relation that says who is in it."""

    member: Relation

    @property
    def among(self) -> Sort:
        """The sort of the members."""
        return self.member.sorts[0]

    @property
    def sort(self) -> Sort:
        """The sort of the majorities."""
        return self.member.sorts[1]

    @property
    def symbols(self) -> tuple[Symbol, ...]:
        """The symbols that it defines."""
        return (self.member,)

    def state_axioms(self) -> dict[str, Formula]:
        """Return what a proof knows, by name: two majorities intersect, and all members together are one."""
        member = self.member
        meet = forall(self.sort, lambda q, r: exists(self.among, lambda n: member(n, q) & member(n, r)))
        everyone = exists(self.sort, lambda q: forall(self.among, lambda n: member(n, q)))
        return {f"{name_of(self.sort)}s_intersect": meet, f"{name_of(self.sort)}_of_all": everyone}

    def list_elements(self, universes: Universes) -> tuple[Any, ...]:
        """Return all majorities. They are about half of all subsets, so this is for a few members."""
        members = sorted(universes[self.among])
        return tuple(list_majorities(members, len(members)))

    def interpret(self, _symbol: Symbol, place: tuple[Any, ...]) -> Any:
        """Return whether a member is in a majority."""
        return place[0] in place[1]


Definition = Enumeration | Majorities


def add_definitions(definitions: Iterable[Definition], given: Structure) -> Structure:
    """Return a known state with the defined sorts and symbols, besides those that are given."""
    universes = dict(given.universes)
    relations = dict(given.true)
    values = dict(given.values)
    for definition in definitions:
        universes[definition.sort] = definition.list_elements(universes)
        for symbol in definition.symbols:
            places = product(*(universes[sort] for sort in symbol.sorts))
            if isinstance(symbol, Relation):
                relations[symbol] = {place for place in places if definition.interpret(symbol, place)}
            elif isinstance(symbol, Function):
                values[symbol] = {place: definition.interpret(symbol, place) for place in places}
    return Structure.known(universes, relations, values)
