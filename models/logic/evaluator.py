"""Evaluates formulas on concrete structures, with three truth values where the structure is partly unknown.

Formulas are compiled to Python closures. A quantifier does not try every element: it iterates over the true tuples of a
relation that must hold anyway, uses values that an equation determines, and tries all elements only for the remaining
variables.

Three values (Kleene's strong logic) need no second evaluator. A formula is certainly true if it is true with the certain tuples
of each relation in positive positions, and with the possible tuples under a negation. With the two exchanged, it is possibly
true, that is, not certainly false.
"""

import operator
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from itertools import product
from typing import Any, NamedTuple, TypeGuard, cast

from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import (
    And,
    Apply,
    Arithmetic,
    Choice,
    Count,
    Element,
    Equal,
    Expression,
    Formula,
    Function,
    Holds,
    LessOrEqual,
    Not,
    Number,
    Or,
    Quantified,
    Real,
    Relation,
    Variable,
    can_be,
    conjunction,
    disjunction,
)
from kubeproof.models.logic.reals import list_known_terms, list_test_points
from kubeproof.models.logic.rewriting import Update, free_variables
from kubeproof.models.logic.structures import Lazily, Structure, Tuples

Frame = list[Any]
"""The values of variables, each at a place of its own."""
Test = Callable[[Structure, Frame], bool]
Value = Callable[[Structure, Frame], Any]
Literal = tuple[Formula, bool]
"""A formula, and whether it must be true or false."""

UNKNOWN = None

CALCULATIONS: Mapping[str, Callable[[Any, Any], Any]] = {"+": operator.add, "-": operator.sub, "*": operator.mul}


def evaluate(formula: Formula, structure: Structure, values: Mapping[Variable, Any] | None = None) -> bool | None:
    """Whether the formula holds, with these values of its free variables; None if that is unknown."""
    values = values or {}
    if _compiled(formula, True)(structure, values):
        return True
    if structure.is_known:
        return False
    return UNKNOWN if _compiled(formula, False)(structure, values) else False


def value(term: Element, structure: Structure, values: Mapping[Variable, Any]) -> Any:
    """Return the element that a term denotes; None if it is unknown."""
    compiled, more = _compiled_term(term, tuple(values))
    return compiled(structure, [*values.values(), *more])


def enabled(action: Action, structure: Structure, arguments: Mapping[Variable, Any]) -> dict[str, bool | None]:
    """Return for each guard, by name, whether it holds."""
    return {name: evaluate(guard, structure, arguments) for name, guard in action.guards.items()}


def after(action: Action, structure: Structure, arguments: Mapping[Variable, Any]) -> Structure:
    """Return the state after the action, without checking its guards. Results that depend on unknown values are unknown.

    The next state of a known state is computed completely, that of a partly unknown state on demand.
    """
    if structure.is_known:
        return _known_after(action, structure, arguments)
    true, possible, values = dict(structure.true), dict(structure.possible), dict(structure.values)
    before = _Before(structure, tuple(arguments), tuple(arguments.values()))
    for symbol, update in action.updates.items():
        if isinstance(symbol, Relation):
            true[symbol] = cast(Tuples, _Changed(update, before, True))
            possible[symbol] = _Changed(update, before, False)
        elif isinstance(symbol, Function):
            values[symbol] = cast(dict[tuple[Any, ...], Any], _Assigned(symbol, update, before))
    return Structure(structure.universes, true, possible, values)


def _known_after(action: Action, structure: Structure, arguments: Mapping[Variable, Any]) -> Structure:
    true, values = dict(structure.true), dict(structure.values)
    for symbol, (parameters, body) in action.updates.items():
        if isinstance(symbol, Relation):
            true[symbol] = solutions(body, parameters, structure, arguments)
        elif isinstance(symbol, Function):
            compiled, more = _compiled_term(body, (*arguments, *parameters))
            places = product(*(structure.universes[sort] for sort in symbol.sorts))
            values[symbol] = {at: compiled(structure, [*arguments.values(), *at, *more]) for at in places}
    return Structure.known(structure.universes, true, values)


class _Before(NamedTuple):
    """The state in which an action happens, and the action's arguments."""

    structure: Structure
    variables: tuple[Variable, ...]
    elements: tuple[Any, ...]


class _Changed(Lazily):
    """The tuples of a relation after a step, certain or possible ones, computed on demand."""

    __slots__ = ("_before", "_certain", "_update")

    def __init__(self, update: Update, before: _Before, certain: bool) -> None:
        self._update, self._before, self._certain = update, before, certain

    def __contains__(self, at: object) -> bool:
        assert isinstance(at, tuple)
        (parameters, body), (structure, variables, elements) = self._update, self._before
        test, more = _compiled_test(body, (*variables, *parameters), self._certain)
        return test(structure, [*elements, *at, *more])

    def matching(self, known: Mapping[int, Any]) -> Tuples:
        (parameters, body), (structure, variables, elements) = self._update, self._before
        values = dict(zip(variables, elements, strict=True))
        values.update((parameters[place], element) for place, element in known.items())
        return solutions(body, parameters, structure, values, certain=self._certain)


class _Assigned(Mapping[tuple[Any, ...], Any]):
    """The known values of a function after a step, computed on demand.

    Each is computed once: an update may read the former value several times, which multiplies along a sequence of actions.
    """

    __slots__ = ("_before", "_computed", "_function", "_update")

    def __init__(self, function: Function, update: Update, before: _Before) -> None:
        self._function, self._update, self._before = function, update, before
        self._computed: dict[tuple[Any, ...], Any] = {}

    def get(self, at: tuple[Any, ...], default: Any = None) -> Any:
        if at not in self._computed:
            (parameters, body), (structure, variables, elements) = self._update, self._before
            compiled, more = _compiled_term(body, (*variables, *parameters))
            self._computed[at] = compiled(structure, [*elements, *at, *more])
        found = self._computed[at]
        return default if found is UNKNOWN else found

    def __getitem__(self, at: tuple[Any, ...]) -> Any:
        found = self.get(at)
        if found is UNKNOWN:
            raise KeyError(at)
        return found

    def __iter__(self) -> Iterator[tuple[Any, ...]]:
        universes = self._before.structure.universes
        return (at for at in product(*(universes[sort] for sort in self._function.sorts)) if self.get(at) is not UNKNOWN)

    def __len__(self) -> int:
        return sum(1 for _ in self)


def solutions(
    formula: Formula,
    variables: Sequence[Variable],
    structure: Structure,
    values: Mapping[Variable, Any],
    *,
    certain: bool = True,
) -> Tuples:
    """Return all tuples of values of the variables for which the formula certainly holds, or else possibly.

    A variable that already has a value keeps it in all tuples.
    """
    found: Tuples = set()
    kept, searches, more = _compiled_searches(formula, tuple(variables), tuple(values), certain)
    for relation in kept:
        found |= (structure.true if certain else structure.possible)[relation]
    frame = [*values.values(), *more, found]
    for search in searches:
        search(structure, frame)
    return found


# Compiled formulas are cached, because the same formulas are evaluated in state after state.

More = list[None]
"""The additional places of a frame, after those of the given variables."""


@lru_cache(maxsize=10_000)
def _compiled(formula: Formula, certain: bool) -> Callable[[Structure, Mapping[Variable, Any]], bool]:
    free = tuple(free_variables(formula))
    test, more = _compiled_test(formula, free, certain)

    def run(structure: Structure, values: Mapping[Variable, Any]) -> bool:
        return test(structure, [*(values[each] for each in free), *more])

    return run


@lru_cache(maxsize=10_000)
def _compiled_test(formula: Formula, given: tuple[Variable, ...], certain: bool) -> tuple[Test, More]:
    compiler = _Compiler(given)
    return compiler.formula(formula, certain), compiler.more


@lru_cache(maxsize=10_000)
def _compiled_term(term: Element, given: tuple[Variable, ...]) -> tuple[Value, More]:
    compiler = _Compiler(given)
    return compiler.term(term), compiler.more


@lru_cache(maxsize=10_000)
def _compiled_searches(
    formula: Formula, variables: tuple[Variable, ...], given: tuple[Variable, ...], certain: bool
) -> tuple[list[Relation], list[Test], More]:
    """Return relations whose tuples are all solutions, and searches for the other solutions.

    The searches add their solutions to the set in the last place of the frame.
    """
    unbound = _without(list(variables), list(given))
    compiler = _Compiler((*given, *unbound))
    solution = compiler.arguments(variables)

    def collect(structure: Structure, frame: Frame) -> bool:
        frame[-1].add(solution(structure, frame))
        return False

    kept: list[Relation] = []
    searches: list[Test] = []
    for part in _cases(formula, certain):
        if len(unbound) == len(variables) and _is_of(part, variables):
            kept.append(part.symbol)
        else:
            searches.append(compiler.search([(part, True)], unbound, certain, collect))
    return kept, searches, [*[None] * len(unbound), *compiler.more]


def _cases(formula: Formula, certain: bool) -> Iterator[Formula]:
    """Split a formula into cases that are easy to search: it holds if and only if one of them does."""
    if isinstance(formula, Or):
        for part in formula.parts:
            yield from _cases(part, certain)
    elif (choice := _choice_of(formula)) is not None:
        condition, yes, no = choice
        yield from (conjunction(condition, case) for case in _cases(yes, certain))
        yield from (conjunction(~condition, case) for case in _cases(no, certain))
        if certain:  # holds even if the condition is unknown
            yield conjunction(yes, no)
    else:
        yield formula


def _choice_of(formula: Formula) -> tuple[Formula, Formula, Formula] | None:
    """Return the arguments of `ite` if the formula was built by it."""
    if not (isinstance(formula, And) and len(formula.parts) == 2):
        return None
    one, other = formula.parts
    if not (isinstance(one, Or) and isinstance(other, Or) and one.parts and other.parts and isinstance(one.parts[0], Not)):
        return None
    condition = one.parts[0].part
    if condition is not other.parts[0]:
        return None
    return condition, disjunction(*one.parts[1:]), disjunction(*other.parts[1:])


def _is_of(formula: Formula, variables: Sequence[Variable]) -> TypeGuard[Holds]:
    """Whether the formula is a relation applied to exactly these variables."""
    if not isinstance(formula, Holds) or len(formula.arguments) != len(variables):
        return False
    return all(each is one for each, one in zip(formula.arguments, variables, strict=True))


class _Compiler:
    """Compiles formulas and terms to closures over frames. `more` are the places of variables that were not given."""

    def __init__(self, given: tuple[Variable, ...]) -> None:
        self._places = {variable: place for place, variable in enumerate(given)}
        self._given = len(given)

    @property
    def more(self) -> More:
        return [None] * (len(self._places) - self._given)

    def _place(self, variable: Variable) -> int:
        return self._places.setdefault(variable, len(self._places))

    # ---- terms

    def term(self, term: Expression) -> Value:
        match term:
            case Variable():
                place = self._place(term)
                return lambda _, frame: frame[place]
            case Number():
                constant = term.value
                return lambda _s, _f: constant
            case Apply():
                return self._apply(term)
            case Arithmetic():
                return self._arithmetic(term)
            case Choice():
                return self._choice(term)
            case Count():
                return self._count(term)
        raise AssertionError(term)

    def _apply(self, term: Apply) -> Value:
        function, key = term.symbol, self.arguments(term.arguments)
        return lambda structure, frame: structure.values[function].get(key(structure, frame))

    def arguments(self, terms: Sequence[Expression]) -> Value:
        """Compile terms to a closure that returns the tuple of their values."""
        if terms and all(isinstance(each, Variable) for each in terms):
            return _picked([self._place(each) for each in terms if isinstance(each, Variable)])
        parts = [self.term(each) for each in terms]
        if len(parts) == 1:
            (part,) = parts
            return lambda structure, frame: (part(structure, frame),)
        if len(parts) == 2:
            first, second = parts
            return lambda structure, frame: (first(structure, frame), second(structure, frame))
        return lambda structure, frame: tuple([part(structure, frame) for part in parts])

    def _arithmetic(self, term: Arithmetic) -> Value:
        left, right, calculate = self.term(term.left), self.term(term.right), CALCULATIONS[term.operator]

        def run(structure: Structure, frame: Frame) -> Any:
            a, b = left(structure, frame), right(structure, frame)
            if a is UNKNOWN or b is UNKNOWN:
                return UNKNOWN
            return calculate(a, b)

        return run

    def _choice(self, term: Choice) -> Value:
        certainly, possibly = self.formula(term.condition, True), self.formula(term.condition, False)
        yes, no = self.term(term.yes), self.term(term.no)

        def run(structure: Structure, frame: Frame) -> Any:
            if certainly(structure, frame):
                return yes(structure, frame)
            other = no(structure, frame)
            if not possibly(structure, frame) or other == yes(structure, frame):
                return other
            return UNKNOWN

        return run

    def _count(self, term: Count) -> Value:
        certainly = self.formula(term.body, True)
        possibly = self.formula(term.body, False)
        place = self._place(term.member)
        weigh: Value = self.term(term.weight) if term.size.is_total else lambda _s, _f: 1

        def run(structure: Structure, frame: Frame) -> Any:
            total = 0
            for element in structure.universes[term.member.sort]:
                frame[place] = element
                if certainly(structure, frame):
                    weight = weigh(structure, frame)
                    if weight is UNKNOWN:
                        return UNKNOWN
                    total += weight
                elif not structure.is_known and possibly(structure, frame):
                    return UNKNOWN
            return total

        return run

    # ---- formulas

    def formula(self, formula: Formula, certain: bool) -> Test:
        match formula:
            case Holds():
                return self._holds(formula, certain)
            case Equal():
                return self._compare(formula, certain, operator.eq)
            case LessOrEqual():
                return self._compare(formula, certain, operator.le)
            case Not():
                part = self.formula(formula.part, not certain)
                return lambda structure, frame: not part(structure, frame)
            case And():
                return _all([self.formula(each, certain) for each in formula.parts])
            case Or():
                return _any([self.formula(each, certain) for each in formula.parts])
            case Quantified(universal=False):
                return self.search([(formula.body, True)], list(formula.variables), certain, _found)
            case Quantified():
                refuted = self.search([(formula.body, False)], list(formula.variables), not certain, _found)
                return lambda structure, frame: not refuted(structure, frame)
        raise AssertionError(formula)

    def _holds(self, formula: Holds, certain: bool) -> Test:
        relation, key = formula.symbol, self.arguments(formula.arguments)
        if certain:
            return lambda structure, frame: key(structure, frame) in structure.true[relation]

        def possibly(structure: Structure, frame: Frame) -> bool:
            arguments = key(structure, frame)
            return arguments in structure.possible[relation] or UNKNOWN in arguments

        return possibly

    def _compare(self, formula: Equal | LessOrEqual, certain: bool, compare: Callable[[Any, Any], bool]) -> Test:
        if isinstance(formula.left, Variable) and isinstance(formula.right, Variable):
            return self._compare_variables(formula.left, formula.right, certain, compare)
        left, right = self.term(formula.left), self.term(formula.right)

        def run(structure: Structure, frame: Frame) -> bool:
            a, b = left(structure, frame), right(structure, frame)
            return not certain if a is UNKNOWN or b is UNKNOWN else compare(a, b)

        return run

    def _compare_variables(self, left: Variable, right: Variable, certain: bool, compare: Callable[[Any, Any], bool]) -> Test:
        """Compare two variables without a call for each of them: most comparisons are of this kind."""
        one, other = self._place(left), self._place(right)

        def run(_: Structure, frame: Frame) -> bool:
            a, b = frame[one], frame[other]
            return not certain if a is UNKNOWN or b is UNKNOWN else compare(a, b)

        return run

    # ---- search for values of variables

    def search(self, literals: list[Literal], unbound: list[Variable], certain: bool, found: Test) -> Test:
        """Search for values of the unbound variables for which all literals hold, until `found` returns True."""
        return self._search([each for literal in literals for each in _conjuncts(*literal)], unbound, certain, found)

    def _search(self, literals: list[Literal], unbound: list[Variable], certain: bool, found: Test) -> Test:
        ready = [each for each in literals if free_variables(each[0]).isdisjoint(unbound)]
        if ready:
            later = self._search([each for each in literals if not _among(each, ready)], unbound, certain, found)
            return _all([*(self._literal(each, certain) for each in ready), later])
        if not unbound:
            return found
        if (equation := _equation(literals, unbound)) is not None:
            return self._bind(equation, literals, unbound, certain, found)
        if (atom := _best_atom(literals, unbound)) is not None:
            return self._walk(atom, literals, unbound, certain, found)
        return self._try_all(unbound[0], literals, unbound, certain, found)

    def _literal(self, literal: Literal, certain: bool) -> Test:
        formula, positive = literal
        return self.formula(formula if positive else Not(formula), certain)

    def _bind(
        self, equation: tuple[Variable, Element], literals: list[Literal], unbound: list[Variable], certain: bool, found: Test
    ) -> Test:
        """Bind a variable to the value that an equation determines. If that value is unknown, every element is possible."""
        variable, term = equation
        place, known = self._place(variable), self.term(term)
        later = self._search(literals, _without(unbound, [variable]), certain, found)

        def run(structure: Structure, frame: Frame) -> bool:
            element = known(structure, frame)
            if element is not UNKNOWN:
                frame[place] = element
                return later(structure, frame)
            if certain:
                return False
            return _each(structure.universes[variable.sort], place, later, structure, frame)

        return run

    def _walk(self, atom: Holds, literals: list[Literal], unbound: list[Variable], certain: bool, found: Test) -> Test:
        """Bind variables to the elements of a relation's tuples. The atom itself is tested later, with the other literals."""
        relation = atom.symbol
        new: dict[Variable, int] = {}
        for position, argument in enumerate(atom.arguments):
            if isinstance(argument, Variable) and any(argument is each for each in unbound):
                new.setdefault(argument, position)
        targets = [(self._place(variable), position) for variable, position in new.items()]
        given = [
            (position, self.term(argument))
            for position, argument in enumerate(atom.arguments)
            if not (isinstance(argument, Variable) and argument in _ids(list(new)))
        ]
        later = self._search(literals, _without(unbound, list(new)), certain, found)

        def run(structure: Structure, frame: Frame) -> bool:
            candidates: Iterable[tuple[Any, ...]] = (structure.true if certain else structure.possible)[relation]
            if isinstance(candidates, Lazily):
                known = ((position, value(structure, frame)) for position, value in given)
                candidates = candidates.matching({position: each for position, each in known if each is not UNKNOWN})
            for candidate in candidates:
                for place, position in targets:
                    frame[place] = candidate[position]
                if later(structure, frame):
                    return True
            return False

        return run

    def _try_all(self, variable: Variable, literals: list[Literal], unbound: list[Variable], certain: bool, found: Test) -> Test:
        place, sort = self._place(variable), variable.sort
        later = self._search(literals, _without(unbound, [variable]), certain, found)
        if sort is not Real:
            return lambda structure, frame: _each(structure.universes[sort], place, later, structure, frame)
        whole = conjunction(*(formula for formula, _ in literals))
        known = {each: self.term(each) for each in list_known_terms(whole, unbound)}

        def run(structure: Structure, frame: Frame) -> bool:
            points = list_test_points(variable, whole, structure, {each: read(structure, frame) for each, read in known.items()})
            return _each(points, place, later, structure, frame)

        return run


def _picked(places: Sequence[int]) -> Value:
    """Return a closure that returns the tuple of the elements at these places of a frame."""
    if len(places) == 1:
        (place,) = places
        return lambda _, frame: (frame[place],)
    pick = operator.itemgetter(*places)
    return lambda _, frame: pick(frame)


def _found(_: Structure, __: Frame) -> bool:
    return True


def _all(tests: Sequence[Test]) -> Test:
    """Combine tests into one that succeeds if all do. They are nested in pairs, which is fastest."""
    if not tests:
        return _found
    first, *others = tests
    if not others:
        return first
    rest = _all(others)
    return lambda structure, frame: first(structure, frame) and rest(structure, frame)


def _any(tests: Sequence[Test]) -> Test:
    """Combine tests into one that succeeds if at least one does."""
    if not tests:
        return lambda _, __: False
    first, *others = tests
    if not others:
        return first
    rest = _any(others)
    return lambda structure, frame: first(structure, frame) or rest(structure, frame)


def _each(elements: Sequence[Any], place: int, later: Test, structure: Structure, frame: Frame) -> bool:
    for element in elements:
        frame[place] = element
        if later(structure, frame):
            return True
    return False


def _conjuncts(formula: Formula, positive: bool) -> list[Literal]:
    """Split a formula, or its negation, into literals that must all hold."""
    if isinstance(formula, Not):
        return _conjuncts(formula.part, not positive)
    if isinstance(formula, And if positive else Or):
        assert isinstance(formula, And | Or)
        return [each for part in formula.parts for each in _conjuncts(part, positive)]
    return [(formula, positive)]


def _among(literal: Literal, literals: list[Literal]) -> bool:
    return any(literal is each for each in literals)


def _without(variables: list[Variable], bound: list[Variable]) -> list[Variable]:
    return [each for each in variables if not any(each is one for one in bound)]


def _equation(literals: list[Literal], unbound: list[Variable]) -> tuple[Variable, Element] | None:
    """Return an unbound variable and the term that an equation requires it to equal, or None."""
    for formula, positive in literals:
        if positive and isinstance(formula, Equal):
            for one, other in ((formula.left, formula.right), (formula.right, formula.left)):
                is_known = free_variables(other).isdisjoint(unbound)
                if isinstance(one, Variable) and one in _ids(unbound) and is_known and can_be(one, other):
                    return one, other
    return None


def _ids(variables: list[Variable]) -> frozenset[Variable]:
    return frozenset(variables)


def _best_atom(literals: list[Literal], unbound: list[Variable]) -> Holds | None:
    """Return the positive atom that binds the most variables and has no unbound variables inside its other arguments."""
    best, most = None, 0
    for formula, positive in literals:
        if not (positive and isinstance(formula, Holds)):
            continue
        new = {each for each in formula.arguments if isinstance(each, Variable)} & _ids(unbound)
        inside = [each for each in formula.arguments if not isinstance(each, Variable)]
        if len(new) > most and all(free_variables(each).isdisjoint(unbound) for each in inside):
            best, most = formula, len(new)
    return best
