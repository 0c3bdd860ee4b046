"""Declares theorems of liveness: first the assumptions, then each goal with its proof. `rankings` explains the proofs.

    live = Liveness(spec)
    live.stop("crash", "submit")
    live.fair("start")
    live.fair("work", each="j")
    live.settles("is_up", "The worker stays up.", up(), rank=[those(~up())], helpful={"start": ENABLED})
    live.settles(
        "all_done",
        "All jobs get done.",
        ~exists(Job, waits),
        rank=[those(Job, waits)],
        helpful={"work": lambda j: waits(j)},
        source="the purpose of a queue",
    )

A function that is given for an action names those of the action's parameters that it needs.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from kubeproof.models.logic.booleans import read_parameter
from kubeproof.models.logic.composition import Interface, connect
from kubeproof.models.logic.formulas import (
    TRUE,
    Element,
    Expression,
    Formula,
    LanguageError,
    Real,
    Sort,
    Variable,
    check_formula,
    check_sort,
    name_of,
    variables_of,
)
from kubeproof.models.logic.hypotheses import Hypothesis, check_hypothesis, select_named
from kubeproof.models.logic.rewriting import free_variables
from kubeproof.models.logic.signatures import read_parameters
from kubeproof.models.logic.specification import Specification, check_name
from kubeproof.models.logic.theorems import (
    Assumptions,
    Calm,
    Fair,
    Restriction,
    Shape,
    Stable,
    Theorem,
    Tuples,
    find_parameters,
)
from kubeproof.models.logic.variants import Mechanism

OfParameters = Callable[..., Formula]
Helpful = Mapping[str, OfParameters | None]

ENABLED = None
"""In `helpful`: the action is helpful whenever it is enabled."""


def those(*sorts_and_body: Any) -> Tuples:
    """Return a set that must shrink in a proof of liveness, such as the pending pods: `those(Pod, lambda p: ...)`.

    It is a part of the proof's rank. A formula without sorts is a flag, which counts as shrinking when it becomes false.
    """
    *sorts, body = sorts_and_body
    if not sorts:
        return Tuples((), check_formula(body))
    variables = variables_of(body, sorts)
    return Tuples(variables, check_formula(body(*variables)))


class Liveness:
    """Adds theorems to a specification. Each has the assumptions that were declared before it.

    An assumption `under` an unmet hypothesis is only for the theorems that assume this, and so is a lemma that needs one.
    """

    def __init__(self, spec: Specification) -> None:
        self._spec = spec
        self._faults: list[str] = []
        self._calm: dict[str, Calm] = {}
        self._fair: dict[str, Fair] = {}
        self._stable: dict[str, Stable] = {}
        self._variables: list[Variable] = []
        self._chosen: list[Variable] = []
        self._lemmas: list[Theorem] = []
        self._under: dict[Mechanism, Hypothesis] = {}
        self._start: tuple[str, ...] | None = None

    def every(self, name: str, sort: Sort) -> Any:
        """Return a variable for assumptions, goals and proofs. The later theorems hold for each of its values."""
        self._variables.append(Variable(name, sort))
        return self._variables[-1]

    # ---- assumptions

    def start_anywhere(self, *invariants: str) -> None:
        """Let the later theorems hold from any state that satisfies these invariants, and has finitely many elements in use."""
        self._check_invariants("start_anywhere", invariants)
        self._start = invariants

    def start_initially(self) -> None:
        """Let the later theorems hold only from the initial states again, so that their proofs may use all invariants."""
        self._start = None

    def stop(self, *faults: str, under: Hypothesis | None = None) -> None:
        """Assume that these actions happen only finitely often."""
        for action in faults:
            self._check_unrestricted(action)
            self._faults.append(action)
            self._bind(Mechanism("stop", action), under)

    def calms(self, action: str, guard: OfParameters, because: str = "", *, under: Hypothesis | None = None) -> None:
        """Assume that only finitely many steps of the action violate this guard."""
        self._check_unrestricted(action)
        self._calm[action] = Calm(self._restrict(action, guard, self._variables), because)
        self._bind(Mechanism("calms", action), under)

    def fair(
        self,
        action: str,
        each: str = "",
        only: OfParameters = lambda: TRUE,
        because: str = "",
        *,
        under: Hypothesis | None = None,
    ) -> None:
        """Assume weak fairness to the calm steps that satisfy `only`, for each value of the parameters that `each` lists."""
        if action in self._fair or action in self._faults:
            raise LanguageError(f"{action} is fair or a fault already")
        if not isinstance(each, str):
            raise LanguageError('each: expected the names of parameters in one text, such as "pod node"')
        names = tuple(each.split())
        find_parameters(self._spec.find_action(action), names)
        self._fair[action] = Fair(names, self._restrict(action, only, self._variables), because)
        self._bind(Mechanism("fair", action), under)

    def assume(self, name: str, formula: Formula, because: str, *, under: Hypothesis | None = None) -> None:
        """Assume that the formula eventually always holds, for instance that an unused element of an infinite sort exists."""
        if name in self._stable:
            raise LanguageError(f"{name} is assumed twice")
        _check_variables(f"assumption {name}", check_formula(formula), self._variables)
        self._stable[name] = Stable(formula, because)
        self._bind(Mechanism("assume", name), under)

    def _bind(self, assumption: Mechanism, hypothesis: Hypothesis | None) -> None:
        if hypothesis is not None:
            check_hypothesis("under", hypothesis)
            self._under[assumption] = hypothesis

    def _check_invariants(self, user: str, names: Sequence[str]) -> None:
        known = [each.name for each in self._spec.invariants()]
        for name in names:
            if name not in known:
                raise LanguageError(f"{user} uses {name}, which is no invariant declared before it")

    def _check_unrestricted(self, action: str) -> None:
        # An earlier theorem is a lemma of the later ones, so its fair classes must keep their steps.
        self._spec.find_action(action)
        if action in self._faults or action in self._calm or action in self._fair:
            raise LanguageError(f"{action} is restricted or fair already: call stop or calms once, and before fair")

    def _restrict(self, action: str, function: OfParameters, variables: Sequence[Variable]) -> Restriction:
        parameters = find_parameters(self._spec.find_action(action), tuple(read_parameters(function)))
        formula = check_formula(function(*map(read_parameter, parameters)))
        _check_variables(f"a condition on {action}", formula, [*variables, *parameters])
        return Restriction(parameters, formula)

    # ---- theorems

    def settles(
        self,
        name: str,
        sentence: str,
        goal: Formula,
        *,
        rank: Sequence[Tuples | Element],
        helpful: Helpful,
        source: str = "",
        assumes: Sequence[str | Hypothesis] = (),
        using: Sequence[str] | None = None,
    ) -> Theorem:
        """Declare that the goal eventually always holds. Later proofs assume it. `using` limits the invariants of its own."""
        theorem = self._declare(name, Shape.SETTLES, sentence, TRUE, goal, rank, helpful, source, assumes, using)
        self._lemmas.append(theorem)
        return theorem

    def leads_to(
        self,
        name: str,
        sentence: str,
        when: Formula,
        goal: Formula,
        *,
        rank: Sequence[Tuples | Element],
        helpful: Helpful,
        source: str = "",
        assumes: Sequence[str | Hypothesis] = (),
        using: Sequence[str] | None = None,
    ) -> Theorem:
        """Declare that whenever `when` holds, the goal holds then or later. Every step must keep `when` or reach the goal."""
        return self._declare(name, Shape.LEADS_TO, sentence, when, goal, rank, helpful, source, assumes, using)

    def the(self, name: str, sort: Sort, condition: Callable[[Any], Formula], *, assumes: Sequence[Hypothesis] = ()) -> Any:
        """Return a variable for later proofs: an element that eventually always satisfies the condition.

        There is one if, in the end, some element satisfies it and none ceases to. That is proven as the theorem `name`.
        """
        variable = Variable(name, sort)
        self._chosen.append(variable)
        sentence = f"Eventually one and the same {name_of(sort)} keeps the role that other liveness properties call `{name}`."
        self._lemmas.append(self._declare(name, Shape.CHOOSES, sentence, TRUE, condition(variable), (), {}, "", assumes))
        return variable

    def relies_on(
        self,
        name: str,
        spec: Specification,
        theorem: str,
        *,
        each: Sort,
        inputs: Interface,
        outputs: Interface,
        rank: Sequence[Tuples | Element],
        assumes: Sequence[Hypothesis] = (),
    ) -> None:
        """Use a theorem of another specification for each element of a sort. Later theorems may assume its conclusion.

        `inputs` and `outputs` pair its sizes with functions from the element to terms of this specification. The rank shows that
        the inputs change only finitely often, which is proven as the theorem `name` (composition.py).
        """
        if each not in self._spec.finite_sorts:
            raise LanguageError(f"{name}: there is an instance for each {name_of(each)}, so declare that sort finite")
        others = [self._spec, *(other.part.spec for other in self._spec.theorems.values() if other.part)]
        if spec is self._spec or any(other.name == spec.name and other is not spec for other in others):
            raise LanguageError(f"{name}: two specifications are called {spec.name}; rename one")
        part, conclusion = connect(spec, theorem, each, inputs, outputs)
        if self._start is not None and part.theorem.start is None:
            raise LanguageError(f"{name} starts anywhere, so {spec.name}.{theorem} must, too")
        sentence = f"The inputs that the specification {spec.name} gets from this one eventually stop changing."
        lemma = replace(self._declare(name, Shape.SETTLES, sentence, TRUE, TRUE, rank, {}, "", assumes), part=part)
        self._spec.theorems[name] = lemma
        self._lemmas.append(lemma)
        faults = ", ".join(fault for fault in part.theorem.assumptions.faults if fault not in part.driven)
        because = f"proven by {spec.name}.{theorem}, under its assumptions"
        self.assume(
            name, conclusion, f"{because}; these include finitely many steps of its actions {faults}" if faults else because
        )

    def _declare(
        self,
        name: str,
        shape: Shape,
        sentence: str,
        when: Formula,
        goal: Formula,
        rank: Sequence[Tuples | Element],
        helpful: Helpful,
        source: str,
        assumes: Sequence[str | Hypothesis],
        using: Sequence[str] | None = None,
    ) -> Theorem:
        check_name(name)
        if name in self._spec.theorems or name in self._spec.properties:
            raise LanguageError(f"{self._spec.name} declares the property {name} twice")
        if not isinstance(helpful, Mapping):
            raise LanguageError('helpful: expected a condition for the name of each action, such as {"work": ENABLED}')
        self._check_invariants(name, using or ())
        if self._start is not None and (others := set(using or ()) - set(self._start)):
            raise LanguageError(f"{name} uses {min(others)}, which start_anywhere does not list")
        of_proof = [*self._variables, *self._chosen]
        _check_variables(name, check_formula(when) & goal, self._variables if source else of_proof)
        for part in rank:
            if isinstance(part, Tuples):
                _check_variables(f"the rank of {name}", part.body, [*of_proof, *part.variables])
            else:
                check_sort(f"the rank of {name} has sets (those) and numbers", part, Real)
                _check_variables(f"the rank of {name}", part, of_proof)
        theorem = Theorem(
            name=name,
            shape=shape,
            sentence=sentence,
            variables=tuple(self._variables),
            goal=goal,
            when=when,
            assumptions=Assumptions(
                tuple(self._faults), dict(self._calm), dict(self._fair), dict(self._stable), dict(self._under)
            ),
            source=source,
            assumes=tuple(assumes),
            chosen=tuple(self._chosen),
            lemmas=tuple(self._lemmas),
            rank=tuple(rank),
            using=None if using is None else frozenset(using),
            helpful={action: self._narrow(action, condition, of_proof) for action, condition in helpful.items()},
            inherits=self._spec.list_inherited([*(using or ()), *(self._start or ())]),
            start=self._start,
        )
        theorem = _apply_hypotheses(self._spec, theorem)
        self._spec.note(f"property {name}")
        self._spec.theorems[name] = theorem
        return theorem

    def _narrow(self, action: str, condition: OfParameters | None, variables: Sequence[Variable]) -> Restriction | None:
        if action not in self._fair:
            raise LanguageError(f"{action} cannot be helpful, because it is not fair")
        if condition is None:
            return None
        restriction = self._restrict(action, condition, variables)
        for parameter in restriction.parameters:
            if parameter.name not in self._fair[action].each:
                raise LanguageError(
                    f"{action} is helpful for some {parameter.name}, so it must be fair for each {parameter.name}"
                )
        return restriction


def _apply_hypotheses(spec: Specification, theorem: Theorem) -> Theorem:
    """Return the theorem with only the assumptions and lemmas that its hypotheses and its first state allow."""
    given = spec.list_hypotheses(theorem)
    off = {each for each in (*spec.mechanisms, *theorem.assumptions.under.values()) if each.unmet and each not in given}
    actions = spec.select_for(theorem).actions
    if excluded := theorem.helpful.keys() - actions.keys():
        raise LanguageError(f"{min(excluded)} cannot be helpful, because a hypothesis of {theorem.name} excludes it")
    lemmas: list[Theorem] = []
    for lemma in theorem.lemmas:
        applies = off.isdisjoint(lemma.hypotheses) and lemma.helpful.keys() <= actions.keys() and _covers_start(lemma, theorem)
        if applies and set(lemma.lemmas) <= set(lemmas):
            lemmas.append(lemma)
    unproven = {lemma.name for lemma in theorem.lemmas if lemma.part and lemma not in lemmas}
    theorem = theorem.without(off)
    assumptions = theorem.assumptions
    inherits = [*theorem.inherits, *assumptions.under.values(), *(each for lemma in lemmas for each in lemma.hypotheses)]
    theorem = replace(theorem, lemmas=tuple(lemmas), inherits=select_named(inherits))
    fair = {name: each._replace(despite=_list_blockers(spec, theorem, name)) for name, each in assumptions.fair.items()}
    stable = {name: each for name, each in assumptions.stable.items() if name not in unproven}
    return replace(theorem, assumptions=replace(assumptions, fair=fair, stable=stable))


def _covers_start(lemma: Theorem, theorem: Theorem) -> bool:
    return theorem.start is None or (lemma.start is not None and set(lemma.start) <= set(theorem.start))


def _list_blockers(spec: Specification, theorem: Theorem, action: str) -> frozenset[Hypothesis]:
    """Return the hypotheses of a theorem that restrict an action, on whose steps a lemma without them relies."""
    restricting = [*spec.actions[action].assumes.values(), theorem.assumptions.under.get(Mechanism("calms", action))]
    restricting += [each for each in theorem.hypotheses if any(name.startswith(f"{spec.name}.{action}.") for name in each.guards)]
    helped = [spec.list_hypotheses(lemma) for lemma in theorem.lemmas if action in lemma.helpful]
    return frozenset(each for each in theorem.hypotheses if each in restricting and any(each not in given for given in helped))


def _check_variables(what: str, expression: Expression, allowed: Sequence[Variable]) -> None:
    others = sorted(each.name for each in free_variables(expression) - frozenset(allowed))
    if others:
        raise LanguageError(f"{what} cannot speak of {', '.join(others)}: quantify it, or declare it with `every`")
