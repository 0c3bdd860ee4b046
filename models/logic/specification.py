"""Specifications: state, actions, initial states, axioms and properties, with witnesses and mutants against vacuous proofs."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import StrEnum
from fractions import Fraction
from functools import cached_property
from inspect import currentframe
from traceback import walk_stack
from typing import Any, overload

from kubeproof.models.logic.actions import Action, annotated_variables, sentence_of
from kubeproof.models.logic.booleans import BOOLEANS, Boolean, read_parameter
from kubeproof.models.logic.definitions import MAJORITIES_MEET, Definition, Enumeration, Majorities, count_majorities
from kubeproof.models.logic.formulas import (
    TRUE,
    Choice,
    Formula,
    Function,
    Integer,
    LanguageError,
    Number,
    Real,
    Relation,
    Size,
    Sort,
    Symbol,
    Variable,
    check_formula,
    check_sort,
    convert_number,
    forall,
    is_sort,
    name_of,
    variables_of,
)
from kubeproof.models.logic.hypotheses import Hypothesis, check_hypothesis, select_named
from kubeproof.models.logic.rewriting import Updates, closed, count, free_variables, has_count, substitute, symbols_of
from kubeproof.models.logic.structures import View
from kubeproof.models.logic.theorems import Theorem
from kubeproof.models.logic.variants import Mechanism, Switches, Variants

MEMBERS_MAX = 9
"""The most elements of which a solver is given all majorities."""


def check_name(name: object) -> None:
    """Raise LanguageError if a name has a character by which the prover marks its own names, or which no file's name has."""
    if not isinstance(name, str) or not name.isprintable() or not name or not set(name).isdisjoint("():/"):
        raise LanguageError(f"expected a name without ( ) : and /, got {name!r}")


class Strength(StrEnum):
    """The kind of truth that a property states."""

    TRUE_STATE = "true-state"
    """The property describes the actual state."""
    VIEW_RELATIVE = "view-relative"
    """The property is correct relative to the state that the actor has observed."""
    EVENTUAL = "eventual"
    """The property eventually holds."""


class Kind(StrEnum):
    """The proof method of a property."""

    INVARIANT = "invariant"
    """It holds in all initial states, and every action preserves it."""
    COROLLARY = "corollary"
    """It follows from invariants."""
    STEP = "step"
    """It holds for every step, and refers to the states before and after."""


@dataclass(frozen=True, slots=True)
class Axiom:
    """An assumption about rigid symbols, with its reason. A formula `shown_by` states the reason and is proven separately."""

    name: str
    formula: Formula
    because: str
    shown_by: Formula | None = None
    under: Hypothesis | None = None
    """The hypothesis for which it stands."""


@dataclass(frozen=True)
class Property:
    """A formula that holds for all values of its variables. Without a `source` it only supports the proofs of other properties.

    `body` is the formula. For a step property it is a function of `after`, which turns an expression into one about the next
    state. `using` names the invariants that the proof may assume besides the property itself; None means all of its layer and
    the layers below that need no other hypothesis.
    """

    name: str
    kind: Kind
    sentence: str
    variables: tuple[Variable, ...]
    body: Formula | Callable[..., Formula]
    layer: int = 0
    using: tuple[str, ...] | None = None
    source: str = ""
    strength: Strength = Strength.TRUE_STATE
    assumes: Sequence[str | Hypothesis] = ()
    inherits: tuple[Hypothesis, ...] = ()
    """The hypotheses of what its proof uses."""

    @cached_property
    def hypotheses(self) -> tuple[Hypothesis, ...]:
        """Its own and its inherited hypotheses. Those of its specification apply, too."""
        return select_named((*self.assumes, *self.inherits))

    def holds(self) -> Formula:
        """Return the body of an invariant or corollary."""
        assert isinstance(self.body, Formula)
        return self.body

    def formula(self) -> Formula:
        """Return the invariant or corollary, quantified over its variables.

        Every call returns the same object, because translations are cached by identity.
        """
        return self._closed

    @cached_property
    def _closed(self) -> Formula:
        return closed(self.variables, self.holds())

    def across_action(self, action: Action) -> Formula:
        """Return `across` for an action. Every call returns the same object, because translations are cached by identity."""
        if action not in self._across:
            self._across[action] = self.across(action.updates)
        return self._across[action]

    @cached_property
    def _across(self) -> dict[Action, Formula]:
        return {}

    def across(self, updates: Updates) -> Formula:
        """Return the body for the state after a step with these updates, in terms of the state before it."""
        if isinstance(self.body, Formula):
            return _formula(substitute(self.body, {}, updates))
        return self.body(*self.variables, lambda expression: substitute(expression, {}, updates))


@dataclass(frozen=True, slots=True)
class Lemma:
    """A formula about an action's parameters that holds wherever the action is enabled.

    It is proven once, and assumed in the proofs for properties that the action affects. `using` names the invariants that the
    lemma's own proof may assume, besides the guards and the earlier lemmas of the action.
    """

    name: str
    action: str
    sentence: str
    formula: Formula
    using: tuple[str, ...]
    assumes: tuple[Hypothesis, ...] = ()
    inherits: tuple[Hypothesis, ...] = ()
    """The hypotheses of what its proof uses."""

    @property
    def hypotheses(self) -> tuple[Hypothesis, ...]:
        """Its own and its inherited hypotheses. Those of its specification apply, too."""
        return select_named((*self.assumes, *self.inherits))


Claim = Property | Lemma | Theorem
Steps = Sequence[str | tuple[str, Mapping[str, int]]]
"""Names of actions, each with the element numbers of its fixed parameters. The solver chooses all other parameters."""


@dataclass(frozen=True, slots=True)
class Script:
    """A sequence of actions in universes of these sizes, where `given` holds at the start and `ends` at the end.

    For a theorem of liveness the steps of `cycle` follow, again and again. Without any, the run stays in its last state.
    """

    steps: Steps
    sizes: Mapping[str, int]
    given: Formula = TRUE
    ends: Formula = TRUE
    cycle: Steps = ()

    def fits(self, spec: Specification) -> bool:
        """Whether a variant has all its actions, so that none is an excluded fault."""
        return all(name in spec.actions for name, _ in self.calls())

    def calls(self) -> list[tuple[str, Mapping[str, int]]]:
        """Return each action with its fixed parameters."""
        return [(step, {}) if isinstance(step, str) else step for step in (*self.steps, *self.cycle)]


@dataclass(frozen=True, slots=True)
class Witness:
    """A proof that something can happen: a run of the script after which `reaches` holds.

    With a `theorem`, it is an infinite run that satisfies the theorem's assumptions, and has to wait for its goal.
    """

    name: str
    sentence: str
    script: Script
    reaches: Formula
    theorem: str = ""
    without: tuple[Hypothesis, ...] = ()
    """The hypotheses whose guards and axioms the run may break."""


@dataclass(frozen=True, slots=True)
class Mutant:
    """An incorrect protocol, which must violate `breaks`.

    It lacks some guards ("action.guard"), or has other axioms or actions. With a script, a run from an initial state must
    violate the property. Without one, a step from a state where all invariants hold must do so.

    If `breaks` is a theorem, the script is a lasso. Without one, a premise must fail, which refutes only the proof.
    """

    name: str
    sentence: str
    breaks: str
    without: tuple[str, ...] = ()
    actions: tuple[Action, ...] = ()
    axioms: tuple[Axiom, ...] = ()
    script: Script | None = None
    forbidden: bool = False
    """Whether the script alone breaks the property's sentence, so that the specification must have no such run."""
    lacks: tuple[Hypothesis, ...] = ()
    """The hypotheses that are switched off, although the property assumes them."""


@dataclass(frozen=True, slots=True)
class Release:
    """How a specification relates to the released `product`, such as Kubernetes or etcd. All texts are whole sentences."""

    product: str
    differs: tuple[str, ...] = ()
    """What the specification does and the release does not. If there is nothing, it describes the product as released."""
    unmet: tuple[str, ...] = ()
    """The assumptions that the release does not meet, each with its consequence."""
    caveats: tuple[str, ...] = ()
    """Limits that make no hypothesis unmet: an option that is off by default, a user's mistake, or a stated exception."""


@dataclass(frozen=True, slots=True)
class Specification:
    """A specification. `universes` are the sizes of the sorts in the search for counterexamples, the smallest first."""

    name: str
    sentence: str
    sorts: tuple[Sort, ...]
    universes: tuple[Mapping[str, int], ...] = ({},)
    examples: dict[Symbol, Fraction] = field(default_factory=dict)
    """Values of constants in the search for counterexamples, because products of two unknowns are hard to solve."""
    release: Release | None = None
    symbols: list[Symbol] = field(default_factory=list)
    axioms: dict[str, Axiom] = field(default_factory=dict)
    initially: dict[str, Formula] = field(default_factory=dict)
    actions: dict[str, Action] = field(default_factory=dict)
    properties: dict[str, Property] = field(default_factory=dict)
    lemmas: dict[str, Lemma] = field(default_factory=dict)
    outside_epr: dict[str, str] = field(default_factory=dict)
    """Properties with proofs outside EPR, which Z3 may not decide, each with the reason."""
    mutants: dict[str, Mutant] = field(default_factory=dict)
    witnesses: dict[str, Witness] = field(default_factory=dict)
    redundant: dict[str, str] = field(default_factory=dict)
    """Guards ("action.guard") that are redundant for safety, each with the reason why it is kept."""
    pictures: dict[Sort, Callable[[View, object], str]] = field(default_factory=dict)
    sizes: dict[str, Size] = field(default_factory=dict)
    finite_sorts: set[Sort] = field(default_factory=set)
    used: dict[Sort, Callable[[Any], Formula]] = field(default_factory=dict)
    """For sorts that may be infinite, the condition that an element is in use."""
    theorems: dict[str, Theorem] = field(default_factory=dict)
    """The properties of liveness, which `Liveness` declares."""
    origins: dict[str, tuple[str, int]] = field(default_factory=dict)
    """The file and the line of each declaration, such as "action promote". "" is the specification itself."""
    hypotheses: tuple[Hypothesis, ...] = ()
    """What all of its properties assume, because its actions are built on it."""
    assumed: list[str] = field(default_factory=list)
    """Guards ("action.guard") that no code of this layer evaluates. Each needs a link or a hypothesis."""
    definitions: dict[Sort, Definition] = field(default_factory=dict)
    """The enumerations and the sorts of majorities, each after those that it needs."""
    quorum_systems: dict[Sort, Majorities] = field(default_factory=dict)
    """The sorts of any sets that intersect, each with the definition for a trace that does not list them."""
    used_initially: set[Sort] = field(default_factory=set)
    """The sorts of which any finite number of elements may be in use in the first state."""
    _known_variants: Variants | None = field(default=None, init=False, repr=False, compare=False)

    def __post_init__(self) -> None:
        self.note("")
        if not isinstance(self.sorts, tuple | list) or not all(map(is_sort, self.sorts)):
            raise LanguageError(f"expected a tuple of subclasses of Element as the sorts, such as (Node,), got {self.sorts!r}")
        if Integer in self.sorts:
            numbers = () if Real in self.sorts else (Real,)
            object.__setattr__(self, "sorts", (*(sort for sort in self.sorts if sort is not Integer), *numbers))
        if len({name_of(sort) for sort in self.sorts}) < len(self.sorts):
            raise LanguageError(f"{self.name} has two sorts of the same name")
        for sizes in self.universes:
            if not isinstance(sizes, Mapping) or not all(type(size) is int and size > 0 for size in sizes.values()):
                raise LanguageError(f'expected a tuple of positive sizes, such as ({{"node": 2}},), got {self.universes!r}')
            self._known_sorts(sizes)
        for sort in self.sorts:
            if sort.ordered and sort is not Real and f"{name_of(sort)}_order" not in self.axioms:
                order = (
                    forall(sort, lambda x: x <= x)
                    & forall(sort, lambda x, y, z: ((x <= y) & (y <= z)) >> (x <= z))
                    & forall(sort, lambda x, y: ((x <= y) & (y <= x)) >> (x == y))
                    & forall(sort, lambda x, y: (x <= y) | (y <= x))
                )
                self.axiom(f"{name_of(sort)}_order", order, "the elements stand for numbers, which are totally ordered")

    def note(self, declaration: str) -> None:
        """Remember the line that is being executed outside of the language's own modules."""
        frames = (place for place in walk_stack(currentframe()) if place[0].f_globals.get("__package__") != __package__)
        frame, line = next(frames)
        self.origins.setdefault(declaration, (frame.f_code.co_filename, line))

    # ---- declarations

    def relation(self, name: str, *sorts: Sort, rigid: bool = False, ghost: bool = False, says: str = "") -> Relation:
        """Declare a relation."""
        return self._declare(Relation(name, sorts, rigid=rigid, ghost=ghost, says=says))

    def function(self, name: str, *sorts: Sort, to: Sort, rigid: bool = False, ghost: bool = False, says: str = "") -> Function:
        """Declare a function with values of sort `to`."""
        if to is Integer:
            return self.integer(name, *sorts, rigid=rigid, ghost=ghost, says=says)
        return self._declare(Function(name, sorts, to, rigid=rigid, ghost=ghost, says=says))

    def constant(self, name: str, sort: Sort, says: str = "") -> Any:
        """Declare a rigid constant; returns the term."""
        return self.function(name, to=sort, rigid=True, says=says)()

    def natural(self, name: str, says: str = "") -> Any:
        """Declare a rigid constant that is a whole number and not negative; returns the term."""
        term = self.integer(name, rigid=True, says=says)()
        self.axiom(f"{name}_is_natural", term >= 0, "it is a count")
        return term

    def integer(self, name: str, *sorts: Sort, rigid: bool = False, ghost: bool = False, says: str = "") -> Function:
        """Declare a function whose values are whole numbers, such as a counter."""
        return self._declare(Function(name, sorts, Real, rigid=rigid, ghost=ghost, says=says, whole=True))

    def enumeration(self, sort: Sort, *names: str) -> tuple[Any, ...]:
        """Declare that a sort has exactly these different values; returns a constant for each."""
        self._require_undefined("enumeration", sort)
        if len(names) < 2:
            example = f'enumeration({sort.__name__}, "idle", "busy")'
            raise LanguageError(f"enumeration: expected two or more names of values, as in {example}")
        if any(definition.among is sort for definition in self.definitions.values() if isinstance(definition, Majorities)):
            raise LanguageError(f"enumeration: declare the values of {name_of(sort)} before its majorities")
        definition = Enumeration(sort, tuple(self.function(name, to=sort, rigid=True) for name in names))
        self._define(definition)
        return tuple(constant() for constant in definition.symbols)

    def _define(self, enumeration: Enumeration) -> None:
        for name, formula in enumeration.state_axioms().items():
            self.axiom(name, formula, "it is an enumeration")
        self.definitions[enumeration.sort] = enumeration
        self.finite(enumeration.sort)

    def majorities(self, name: str, among: Sort, sort: Sort, says: str = "") -> Relation:
        """Declare that `sort` has all sets with more than half of the finite sort `among`; returns the relation "is in"."""
        member = self.quorums(name, among, sort, says)
        definition = self.definitions[sort] = self.quorum_systems.pop(sort)
        _, (label, everyone) = definition.state_axioms().items()
        self.axiom(label, everyone, "all members together are a majority")
        self.finite(among, sort)
        for sizes in self.universes:
            self._check_sizes(sizes)
        return member

    def quorums(self, name: str, among: Sort, sort: Sort, says: str = "") -> Relation:
        """Like `majorities`, for any sets of which each two intersect. A trace may list them, and else has the majorities."""
        self._require_undefined(name, sort)
        is_set = among is sort or among in self.quorum_systems or isinstance(self.definitions.get(among), Majorities)
        if is_set or among in (Real, Integer):
            raise LanguageError(f"{name}: expected the sort of the members, then that of their sets, as in Node, Quorum")
        definition = self.quorum_systems[sort] = Majorities(self.relation(name, among, sort, rigid=True, says=says))
        (label, meet), _ = definition.state_axioms().items()
        because = "two majorities of n members have one in common: their sizes add up to more than n"
        self.axiom(label, meet, because, MAJORITIES_MEET)
        return definition.member

    def _require_undefined(self, what: str, sort: Sort) -> None:
        if not is_sort(sort):
            raise LanguageError(f"{what}: expected a sort, which is a subclass of Element, got {sort!r}")
        if sort.ordered:
            raise LanguageError(f"{what}: expected a sort without an order, got {name_of(sort)}")
        if sort in self.definitions or sort in self.quorum_systems:
            raise LanguageError(f"{self.name} defines the elements of {name_of(sort)} twice")

    def size(self, name: str, *sorts_and_body: Any, says: str = "") -> Callable[..., Any]:
        """Declare the number of values of the last variable for which the body holds, as a function of the other variables.

        The set must be finite: see `finite` and `in_use`.
        """
        *sorts, body = sorts_and_body
        variables = variables_of(body, sorts)
        formula = check_formula(body(*variables))
        if not variables or has_count(formula) or not free_variables(formula) <= frozenset(variables):
            raise LanguageError(f"{name} counts its last variable, by a formula without sizes and without other variables")
        return self._declare_size(Size(name, variables[:-1], variables[-1], formula, says))

    def total(self, name: str, *sorts_and_body: Any, says: str = "") -> Callable[..., Any]:
        """Declare the sum of a term over all values of the last variable, as a function of the other variables.

        The sort must be `finite`, or the term 0 for the elements that are not `in_use`.
        """
        if len(sorts_and_body) < 2 or not all(map(is_sort, sorts_and_body[:-1])):
            raise LanguageError(f'{name}: expected sorts, then a function, as in total("load", Pod, lambda p: request(p))')
        *sorts, body = sorts_and_body
        variables = variables_of(body, sorts)
        term = convert_number(body(*variables))
        if isinstance(term, Formula):
            raise LanguageError(f"{name}: expected a number to add up, got a formula; declare a size to count")
        check_sort(name, term, Real)
        if not variables or not free_variables(term) <= frozenset(variables):
            raise LanguageError(f"{name} adds up over its last variable, by a term without other variables")
        if isinstance(term, Choice) and isinstance(term.no, Number) and term.no.value == 0:
            return self._declare_size(Size(name, variables[:-1], variables[-1], term.condition, says, term.yes))
        return self._declare_size(Size(name, variables[:-1], variables[-1], TRUE, says, term))

    def _declare_size(self, size: Size) -> Callable[..., Any]:
        check_name(size.name)
        if size.name in self.sizes or any(size.name == each.name for each in self.symbols):
            raise LanguageError(f"{self.name} declares {size.name} twice")
        self.note(f"size {size.name}")
        self.sizes[size.name] = size
        return lambda *arguments: count(size, arguments)

    def finite(self, *sorts: Sort) -> None:
        """Assume that these sorts have finitely many elements, however many."""
        self._known_sorts(map(name_of, sorts))
        if Real in sorts:
            raise LanguageError("there are infinitely many reals")
        self.finite_sorts.update(sorts)

    def in_use(self, sort: Sort, condition: Callable[[Any], Formula], *, initially: bool = False) -> None:
        """Declare which elements are in use. It is proven that a step adds only its parameters.

        It is also proven that none is in the first state, unless finitely many may be `initially`.
        """
        self._known_sorts([name_of(sort)])
        self.note(f"in_use {name_of(sort)}")
        self.used[sort] = condition
        if initially:
            self.used_initially.add(sort)

    def _declare(self, symbol: Any) -> Any:
        if symbol.name in self.sizes or any(symbol.name == each.name for each in self.symbols):
            raise LanguageError(f"{self.name} declares {symbol.name} twice")
        for sort in (*symbol.sorts, *([symbol.result] if isinstance(symbol, Function) else [])):
            if not is_sort(sort):
                raise LanguageError(f"{symbol.name}: expected a sort, which is a subclass of Element, got {sort!r}")
            if sort is Integer:
                raise LanguageError(f"{symbol.name}: expected no argument of sort integer; declare a sort with ordered=True")
            if not any(sort is each for each in self.sorts):
                raise LanguageError(f"{symbol.name}: {self.name} does not list the sort {name_of(sort)}")
        check_name(symbol.name)
        self.note(f"symbol {symbol.name}")
        self.symbols.append(symbol)
        return symbol

    def axiom(
        self, name: str, formula: Formula, because: str, shown_by: Formula | None = None, *, under: Hypothesis | None = None
    ) -> None:
        """Declare an assumption about rigid symbols. It may stand for the hypothesis `under`."""
        if under is not None:
            check_hypothesis(f"axiom {name}", under)
        self._require_new("axiom", name, formula, self.axioms)
        mutable = {symbol.name for symbol in symbols_of(formula) if not symbol.rigid}
        if mutable:
            raise LanguageError(f"axiom {name} speaks of {', '.join(sorted(mutable))}, which may change: make it an invariant")
        self.axioms[name] = Axiom(name, formula, because, shown_by, under)

    def init(self, name: str, formula: Formula) -> None:
        """Declare a condition that every initial state satisfies."""
        self._require_new("init", name, formula, self.initially)
        self.initially[name] = formula

    def _require_new(self, kind: str, name: str, formula: object, declared: Mapping[str, object]) -> None:
        if not isinstance(formula, Formula):
            raise LanguageError(f"{kind} {name}: expected a formula, got {formula!r}")
        if name in declared:
            raise LanguageError(f"{self.name} declares the {kind} {name} twice")
        self.note(f"{kind} {name}")

    def action(self, function: Callable[..., None]) -> Action:
        """Declare an action (decorator)."""
        action = Action.declared_by(function)
        check_name(action.name)
        if " " in action.name:
            raise LanguageError(f"expected one word as the name of an action, got {action.name!r}")
        if action.name in self.actions:
            raise LanguageError(f"{self.name} declares the action {action.name} twice")
        if Boolean not in self.definitions and any(parameter.sort is Boolean for parameter in action.parameters):
            object.__setattr__(self, "sorts", tuple(dict.fromkeys((*self.sorts, Boolean))))
            for constant in BOOLEANS.symbols:
                self._declare(constant)
            self._define(BOOLEANS)
        self.note(f"action {action.name}")
        self.actions[action.name] = action
        return action

    @overload
    def invariant[F: Callable[..., Any]](self, function: F) -> F: ...

    @overload
    def invariant[F: Callable[..., Any]](
        self,
        *,
        layer: int = 0,
        using: Sequence[str] | None = None,
        source: str = "",
        strength: Strength = Strength.TRUE_STATE,
        assumes: Sequence[str | Hypothesis] = (),
    ) -> Callable[[F], F]: ...

    def invariant[F: Callable[..., Any]](self, function: F | None = None, **how: Any) -> F | Callable[[F], F]:
        """Declare an invariant (decorator, with or without arguments)."""
        declare = self._property(Kind.INVARIANT, how)
        return declare if function is None else declare(function)

    def corollary[F: Callable[..., Any]](
        self,
        *,
        using: Sequence[str],
        source: str = "",
        strength: Strength = Strength.TRUE_STATE,
        assumes: Sequence[str | Hypothesis] = (),
    ) -> Callable[[F], F]:
        """Declare a consequence of the invariants and corollaries `using` (decorator)."""
        how = {"using": using, "source": source, "strength": strength, "assumes": assumes}
        return self._property(Kind.COROLLARY, how)

    def step[F: Callable[..., Any]](
        self, *, source: str = "", strength: Strength = Strength.TRUE_STATE, assumes: Sequence[str | Hypothesis] = ()
    ) -> Callable[[F], F]:
        """Declare a property of every step (decorator); the last parameter is `after`."""
        return self._property(Kind.STEP, {"source": source, "strength": strength, "assumes": assumes})

    def _property[F: Callable[..., Any]](self, kind: Kind, how: dict[str, Any]) -> Callable[[F], F]:
        if how.get("using") is not None:
            how["using"] = tuple(how["using"])

        def declare(body: F) -> F:
            name = body.__name__
            check_name(name)
            if name in self.properties or name in self.theorems:
                raise LanguageError(f"{self.name} declares the property {name} twice")
            variables = annotated_variables(body, besides="after" if kind is Kind.STEP else None)
            made = body(*variables) if kind is not Kind.STEP else body
            if not isinstance(made, Formula) and kind is not Kind.STEP:
                raise LanguageError(f"{name} returns a formula, got {made!r}")
            self._known_states(name, how.get("using") or ())
            self.note(f"property {name}")
            inherits = self.list_inherited(how.get("using") or ())
            self.properties[name] = Property(name, kind, sentence_of(body), variables, made, inherits=inherits, **how)
            return body

        return declare

    def _known_states(self, name: str, using: Sequence[str]) -> None:
        for each in using:
            if each not in self.properties or self.properties[each].kind is Kind.STEP:
                raise LanguageError(f"{name} uses {each}, which is no invariant or corollary declared before it")

    def lemma[F: Callable[..., Any]](
        self, action: Action, *, using: Sequence[str], assumes: Sequence[Hypothesis] = ()
    ) -> Callable[[F], F]:
        """Declare a consequence of invariants and an action's guards (decorator). Its parameters are the action's, by name."""

        def declare(body: F) -> F:
            name = body.__name__
            if name in self.lemmas:
                raise LanguageError(f"{self.name} declares the lemma {name} twice")
            self._known_states(name, using)
            formula = body(*(read_parameter(self._parameter(action, each)) for each in annotated_variables(body)))
            if not isinstance(formula, Formula):
                raise LanguageError(f"{name} returns a formula, got {formula!r}")
            self.note(f"lemma {name}")
            inherits = self.list_inherited(using)
            self.lemmas[name] = Lemma(name, action.name, sentence_of(body), formula, tuple(using), tuple(assumes), inherits)
            return body

        return declare

    def _parameter(self, action: Action, wanted: Variable) -> Variable:
        self._known_parameters(action.name, [wanted.name])
        found = next(each for each in action.parameters if each.name == wanted.name)
        if found.sort is not wanted.sort:
            raise LanguageError(f"{action.name}: the sort of its parameter {found.name} is {name_of(found.sort)}")
        return found

    def leaves_epr(self, name: str, because: str) -> None:
        """List a property or a lemma as outside EPR, so that Z3 may not decide it."""
        if name not in self.properties and name not in self.lemmas:
            raise LanguageError(f"{self.name} has no property {name}")
        self.outside_epr[name] = because

    def picture[F: Callable[..., Any]](self, sort: Sort) -> Callable[[F], F]:
        """Declare how an element is drawn, on one line (decorator)."""

        def declare(draw: F) -> F:
            self.pictures[sort] = draw
            return draw

        return declare

    def sometimes(
        self, name: str, sentence: str, script: Script, reaches: Formula, *, without: Sequence[Hypothesis] = ()
    ) -> None:
        """Declare a run that must be possible. It may have any fault, and obeys the guards of all hypotheses but `without`."""
        for hypothesis in without:
            check_hypothesis(f"witness {name}", hypothesis)
        self._check_script(script)
        self._require_new("witness", name, reaches, self.witnesses)
        self.witnesses[name] = Witness(name, sentence, script, reaches, without=tuple(without))

    def admits(self, name: str, sentence: str, script: Script, theorem: str) -> None:
        """Declare an infinite run that satisfies the assumptions of a theorem, and does not have its goal from the start."""
        if theorem not in self.theorems:
            raise LanguageError(f"{self.name} has no theorem {theorem}")
        self._check_script(script)
        self._require_new("witness", name, TRUE, self.witnesses)
        self.witnesses[name] = Witness(name, sentence, script, TRUE, theorem)

    def _check_script(self, script: Script) -> None:
        self._known_sorts(script.sizes)
        self._check_sizes(script.sizes)
        for action, fixed in script.calls():
            self._known_parameters(action, fixed)
            for parameter in self.actions[action].parameters:
                if parameter.domain is Integer and fixed.get(parameter.name, 0) % 1:
                    raise LanguageError(f"{action}: expected an integer as {parameter.name}, got {fixed[parameter.name]}")
                size = self.count_elements(parameter.sort, script.sizes)
                if parameter.sort is not Real and fixed.get(parameter.name, 0) not in range(-size, size):
                    raise LanguageError(f"{action}: expected 0 to {size - 1} as {parameter.name}, got {fixed[parameter.name]!r}")

    def _check_sizes(self, sizes: Mapping[str, int]) -> None:
        for definition in self.definitions.values():
            if isinstance(definition, Majorities) and (members := self.count_elements(definition.among, sizes)) > MEMBERS_MAX:
                among = name_of(definition.among)
                raise LanguageError(f"expected at most {MEMBERS_MAX} {among} in a search with their majorities, got {members}")

    def _known_sorts(self, names: Iterable[str]) -> None:
        known = [name_of(sort) for sort in self.sorts]
        for name in names:
            if name not in known:
                raise LanguageError(f"{self.name} has no sort {name}; it has {', '.join(known)}")

    def _known_parameters(self, action: str, names: Iterable[str]) -> None:
        known = {each.name for each in self.find_action(action).parameters}
        if not set(names) <= known:
            raise LanguageError(f"{action} has no parameters {', '.join(sorted(set(names) - known))}")

    def mutant(
        self,
        name: str,
        sentence: str,
        *,
        breaks: str,
        without: Sequence[str | Hypothesis] = (),
        actions: Sequence[Callable[..., None]] = (),
        axioms: Sequence[Axiom] = (),
        script: Script | None = None,
    ) -> None:
        """Declare an incorrect protocol, `without` some guards or hypotheses.

        Its `actions` and `axioms` replace those of the same name, or are added.
        """
        if breaks not in self.properties and breaks not in self.theorems:
            raise LanguageError(f"mutant {name} breaks {breaks}, which {self.name} does not declare")
        if script is not None and script.cycle and breaks not in self.theorems:
            raise LanguageError(f"mutant {name} has a cycle, but {breaks} is no theorem of liveness")
        if breaks in self.properties and self.properties[breaks].kind is Kind.COROLLARY and script is None:
            raise LanguageError(f"mutant {name} breaks {breaks}, which follows from others: give a script, or an invariant")
        guards = tuple(each for each in without if not isinstance(each, Hypothesis))
        for guard in guards:
            self.guard(guard)
        declared = tuple(map(Action.declared_by, actions))
        mutant = Mutant(name, sentence, breaks, guards, declared, tuple(axioms), script, lacks=select_named(without))
        if script is not None:
            self.mutated(replace(mutant, lacks=()))._check_script(script)
        self._require_new("mutant", name, TRUE, self.mutants)
        self.mutants[name] = mutant

    def never(
        self,
        name: str,
        sentence: str,
        *,
        breaks: str,
        script: Script,
        without: Sequence[str | Hypothesis] = (),
        forgets: Sequence[str] = (),
        actions: Sequence[Callable[..., None]] = (),
        axioms: Sequence[Axiom] = (),
    ) -> None:
        """Declare a run that breaks the sentence of a property in plain words, and must be impossible (forbidden.py).

        The steps of the script tell the story; if they are harmless by themselves, its `ends` states the harm. The other
        arguments make the mutant in which the run is possible. It `forgets` these updates ("action.symbol").
        """
        self._check_script(script)
        self.mutant(name, sentence, breaks=breaks, without=without, actions=actions, axioms=axioms, script=script)
        changed = {action.name: action for action in self.mutants[name].actions}
        for action in changed.values():
            own = {parameter.name for parameter in action.parameters}
            if action.name not in self.actions or any(each.name not in own for each in self.actions[action.name].parameters):
                raise LanguageError(f"{name}: {action.name} must replace an action of {self.name}, and have its parameters")
        for update in forgets:
            owner, _, symbol = update.partition(".")
            self._known_parameters(owner, ())
            changed[owner] = changed.get(owner, self.actions[owner]).without_update(symbol)
        self.mutants[name] = replace(self.mutants[name], actions=tuple(changed.values()), forbidden=True)

    def needs(
        self, hypothesis: Hypothesis, sentence: str, *, breaks: str | Sequence[str], script: Script, name: str = ""
    ) -> None:
        """Show that a hypothesis is needed, by a run that violates the properties in `breaks` if only this one is dropped.

        Each of these properties gets a mutant of the specification, which lacks the hypothesis.
        """
        check_hypothesis("needs", hypothesis)
        for position, claim in enumerate([breaks] if isinstance(breaks, str) else breaks):
            label = f"{claim}_without_{hypothesis.name}"
            if name:
                label = f"{name}_{claim}" if position else name
            self.mutant(label, sentence, breaks=claim, without=[hypothesis], script=script)

    def needs_not(self, guard: str, because: str) -> None:
        """List a guard ("action.guard") as redundant for safety, which is proven separately."""
        self.guard(guard)
        self.redundant[guard] = because

    def assume_guards(self, *guards: str) -> None:
        """Mark guards ("action.guard") that no code of this layer evaluates. A link must prove each, or a hypothesis name it."""
        for guard in guards:
            self.guard(guard)
            self.assumed.append(guard)

    # ---- access to declarations

    def find_action(self, name: str) -> Action:
        """Return the action with this name."""
        if not isinstance(name, str):
            raise LanguageError('expected the name of an action in quotes, such as "crash"')
        if name not in self.actions:
            raise LanguageError(f"{self.name} has no action {name}")
        return self.actions[name]

    def guard(self, name: str) -> Formula:
        """Return the guard with the name "action.guard"."""
        action, _, label = name.partition(".")
        if action not in self.actions or label not in self.actions[action].guards:
            raise LanguageError(f"{self.name} has no guard {name}; write action.guard")
        return self.actions[action].guards[label]

    def list_free_sorts(self) -> list[Sort]:
        """Return the sorts that may have any number of elements."""
        return [sort for sort in self.sorts if sort is not Real and sort not in self.definitions]

    def list_defined_symbols(self) -> dict[Symbol, Definition]:
        """Return the values of enumerations and the relations of majorities, each with its definition."""
        return {symbol: definition for definition in self.definitions.values() for symbol in definition.symbols}

    def list_defined_axioms(self) -> set[str]:
        """Return the names of the axioms that are true of any given elements: those of orders and of definitions."""
        orders = {f"{name_of(sort)}_order" for sort in self.sorts if sort.ordered}
        return orders.union(*(definition.state_axioms() for definition in self.definitions.values()))

    def count_elements(self, sort: Sort, sizes: Mapping[str, int]) -> int:
        """Return the size of a sort in a small universe. It is two unless given, or three, where two have only one majority."""
        definition = self.definitions.get(sort)
        if isinstance(definition, Enumeration):
            return len(definition.symbols)
        if definition is not None:
            return count_majorities(self.count_elements(definition.among, sizes))
        votes = any(isinstance(other, Majorities) and other.among is sort for other in self.definitions.values())
        return sizes.get(name_of(sort), 3 if votes else 2)

    def invariants(self) -> list[Property]:
        """Return the invariants, in the order of declaration."""
        return [each for each in self.properties.values() if each.kind is Kind.INVARIANT]

    def lemmas_of(self, action: str) -> list[Lemma]:
        """Return the lemmas of an action, in the order of declaration."""
        return [each for each in self.lemmas.values() if each.action == action]

    def mutated(self, mutant: Mutant) -> Specification:
        """Return the incorrect protocol.

        It omits lemmas that may no longer hold: those of changed actions, or all if an axiom is changed. A sort whose axiom
        is changed is no longer defined.
        """
        actions = self.actions | {action.name: action for action in mutant.actions}
        for guard in mutant.without:
            action, _, label = guard.partition(".")
            actions[action] = actions[action].without_guard(label)
        axioms = self.axioms | {axiom.name: axiom for axiom in mutant.axioms}
        same = {name for name, action in self.actions.items() if actions[name] is action and not mutant.axioms}
        lemmas = {name: lemma for name, lemma in self.lemmas.items() if lemma.action in same}
        changed = {axiom.name for axiom in mutant.axioms}
        definitions = {sort: each for sort, each in self.definitions.items() if changed.isdisjoint(each.state_axioms())}
        wrong = replace(self, actions=actions, axioms=axioms, lemmas=lemmas, definitions=definitions)
        return replace(wrong.relax(mutant.lacks), lemmas={}) if mutant.lacks else wrong

    # ---- hypotheses (variants.py)

    @property
    def _variants(self) -> Variants:
        variants = self._known_variants
        if variants is None or not variants.is_about(self):
            variants = Variants(self)
            object.__setattr__(self, "_known_variants", variants)
        return variants

    @property
    def mechanisms(self) -> Mapping[Hypothesis, Sequence[Mechanism]]:
        """What each hypothesis stands for, unless it is only a label."""
        return self._variants.mechanisms

    def find_hypothesis(self, guard: str) -> Hypothesis | None:
        """Return the hypothesis for which a guard ("action.guard") stands."""
        return self._variants.guards.get(guard)

    def list_named_hypotheses(self) -> tuple[Hypothesis, ...]:
        """Return the hypotheses that it or any of its claims assumes."""
        claims: list[Claim] = [*self.properties.values(), *self.theorems.values(), *self.lemmas.values()]
        return select_named([*self.hypotheses, *(assumed for claim in claims for assumed in claim.assumes)])

    def list_own_hypotheses(self) -> list[Hypothesis]:
        """Return the hypotheses that any of its declarations names."""
        return [*select_named([*self.list_named_hypotheses(), *self.mechanisms])]

    def list_inherited(self, using: Iterable[str]) -> tuple[Hypothesis, ...]:
        """Return the hypotheses of these properties."""
        return select_named(hypothesis for name in using for hypothesis in self.properties[name].hypotheses)

    def list_hypotheses(self, claim: Claim | None = None) -> tuple[Hypothesis, ...]:
        """Return the hypotheses under which a claim is proven, or those that all claims have. Links may add others."""
        met = [each for each, parts in self.mechanisms.items() if not each.unmet and any(part.is_of_safety for part in parts)]
        return select_named([*self.hypotheses, *met, *(claim.hypotheses if claim else ())])

    def without(self, *hypotheses: Hypothesis) -> Specification:
        """Return the variant in which these hypotheses are off. It lacks the claims that need them."""
        return self._variants.select(Switches(frozenset(), frozenset(hypotheses)))

    def relax(self, hypotheses: Iterable[Hypothesis]) -> Specification:
        """Like `without`, but it keeps all claims, which may then be false."""
        return self._variants.erase(frozenset(hypotheses))

    def under(self, hypotheses: Iterable[Hypothesis]) -> Specification:
        """Return the variant in which these hypotheses and the met ones hold, and all others are off."""
        every = frozenset(self.list_own_hypotheses())
        off = frozenset(each for each in every if each.unmet).difference(hypotheses)
        return self._variants.select(Switches(every - off, off))

    def select_for(self, claim: Claim | None) -> Specification:
        """Return the variant that a claim is about, with all that its proof may assume. None has no hypothesis of its own."""
        variants = self._variants
        every = frozenset(variants.mechanisms)
        off = frozenset(each for each in every if each.unmet).difference(self.hypotheses, claim.hypotheses if claim else ())
        return variants.select(Switches(every - off, off, claim.start if isinstance(claim, Theorem) else None))


def _formula(value: Any) -> Formula:
    assert isinstance(value, Formula)
    return value
