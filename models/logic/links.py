"""Links: proofs that a lower specification provides what an upper one assumes, by a forward simulation.

An assumption is a guard that no code of the upper layer evaluates, such as "no other member has another entry at this index".
A link runs both specifications side by side, *without* those guards. This product is an ordinary specification. Its actions are
the joint steps that the link declares, and all other actions of either side. The obligations are:

    guards      each omitted guard holds wherever its joint step is enabled
    invariants  the link's invariants, which relate the two states, hold initially and after every action of either side
    cases       the cases into which a lower action is split are exhaustive, and their witnesses exist
    axioms      the upper axioms about shared symbols follow from the lower ones

Soundness. A joint step has all guards and updates of its lower action, so a run of the product is a run of the lower
specification. By induction it is one of the upper specification, too: up to any step the invariants of both hold, and they imply
the omitted guards of the next. So the upper properties hold in the product. The same induction covers several links at once.

Trusted are the conditions that a joint step adds by `require`. They say how the upper layer calls the lower one, and are part
of the model like any guard. `kubeproof spec LINK` prints them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

from kubeproof.models.logic.actions import Action, annotated_variables, sentence_of
from kubeproof.models.logic.formulas import (
    TRUE,
    Element,
    Formula,
    LanguageError,
    Sort,
    Variable,
    check_sort,
    disjunction,
    ite,
    name_of,
)
from kubeproof.models.logic.hypotheses import Hypothesis
from kubeproof.models.logic.obligations import lemma_names, names_for
from kubeproof.models.logic.renaming import Renaming
from kubeproof.models.logic.rewriting import Update, closed, for_some, substitute, symbols_of
from kubeproof.models.logic.specification import Kind, Lemma, Property, Script, Specification, Steps

UNUSED = 1
"""The layer of the inherited properties that a proof may assume only if it names them."""


class Joint(Action):
    """A step of the product. The parameters of its two actions get the values of its own parameters of the same names."""

    def __init__(self, name: str, parameters: tuple[Variable, ...], says: str) -> None:
        super().__init__(name, parameters, says)
        self.lower: Action | None = None
        self.upper: Action | None = None
        self.arguments: Mapping[str, Element] = {}
        self.proves: Sequence[str] = ()
        self.case = TRUE
        self.witnesses: tuple[Variable, ...] = ()

    def below(self, action: Action) -> None:
        """Take an action of the lower specification. If that has several instances, the first parameter selects one."""
        self.lower = action

    def above(self, action: Action, *, proves: Sequence[str] = (), **arguments: Element) -> None:
        """Take an action of the upper specification. The guards `proves` become obligations; the upper layer checks the rest."""
        self.upper = action
        self.proves = proves
        self.arguments = arguments

    def when(self, case: Formula, *witnesses: Any) -> None:
        """Take the step in this case only. It is proven that some step of the lower action applies, with some witnesses."""
        self.case = case
        self.witnesses = witnesses

    def bind(self, action: Action, given: Mapping[str, Element], sorts: Mapping[Sort, Sort]) -> dict[Variable, Element]:
        """Return the value of each parameter of an action."""
        if unknown := given.keys() - {parameter.name for parameter in action.parameters}:
            raise LanguageError(f"{action.name} has no parameters {', '.join(sorted(unknown))}")
        known = {**{parameter.name: parameter for parameter in self.parameters}, **given}
        for each in action.parameters:
            check_sort(f"{self.name}: {each.name} of {action.name}", known.get(each.name), sorts.get(each.sort, each.sort))
        return {each: known[each.name] for each in action.parameters}


class Link:
    """A link. Declare its steps, and its invariants and history variables in `product`; then `close` it and add its mutants.

    `sorts` maps lower sorts to upper ones, and `shared` does so for rigid symbols. With `each`, the lower specification runs
    once for each element of that sort. `assumes` are the hypotheses that the conditions of the joint steps stand for.
    """

    def __init__(
        self,
        lower: Specification,
        upper: Specification,
        sentence: str,
        *,
        universes: tuple[Mapping[str, int], ...],
        sorts: Mapping[Sort, Sort] | None = None,
        shared: Mapping[Any, Any] | None = None,
        each: Sort | None = None,
        assumes: Sequence[Hypothesis] = (),
    ) -> None:
        self.name = f"{upper.name}_on_{lower.name}"
        self.lower = lower
        self.upper = upper
        self.uses: list[tuple[Specification, Property]] = []
        """The properties of either side that the obligations assume. They are proven in their own specifications."""
        self.steps: list[Joint] = []
        self._own: list[Property] = []
        self._shared = shared or {}
        self._renaming = Renaming(lower, sorts or {}, self._shared, each)
        self._check_vocabulary()
        every_sort = tuple(dict.fromkeys((*upper.sorts, *self._renaming.sorts.values())))
        self.product = Specification(self.name, sentence, every_sort, universes, upper.examples, hypotheses=tuple(assumes))
        self.product.symbols.extend(dict.fromkeys((*upper.symbols, *self._renaming.symbols.values())))
        self.product.pictures.update(upper.pictures)
        self._inherited = frozenset(self.product.symbols)
        if len({symbol.name for symbol in self._inherited}) < len(self._inherited):
            raise LanguageError(f"{self.name}: a symbol of {upper.name} has the name of one of {lower.name} with its prefix")
        self.below = SimpleNamespace(**{old.name: new for old, new in self._renaming.symbols.items()})
        """The symbols of the lower specification, as the product has them."""

    def _check_vocabulary(self) -> None:
        sorts = self._renaming.sorts
        if self.lower.sizes or self.upper.sizes:
            raise LanguageError(f"{self.name}: specifications with sizes are connected by relies_on")
        if len(set(sorts.values())) < len(sorts) or any(old.ordered != new.ordered for old, new in sorts.items()):
            raise LanguageError(f"{self.name}: the map must keep sorts apart, and map ordered sorts to ordered ones")
        if not all(old.rigid and new.rigid for old, new in self._shared.items()):
            raise LanguageError(f"{self.name}: only rigid symbols are shared; relate the others by an invariant")

    def lift(self, expression: Any, *instance: Element) -> Any:
        """Return an expression of the lower specification as the product has it."""
        return self._renaming.rewrite(expression, instance, {})

    def name_below(self, steps: Steps) -> Steps:
        """Return a script of lower actions that are part of no joint step, with their names in the product."""
        return [(self._renaming.prefix + name, fixed) for name, fixed in Script(steps, {}).calls()]

    def step(self, function: Callable[..., None]) -> None:
        """Declare a joint step (decorator). Its actions then happen in joint steps only."""
        step = Joint(function.__name__, annotated_variables(function, besides="do"), sentence_of(function))
        function(step, *step.parameters)
        if not self._inherited.isdisjoint(step.updates):
            raise LanguageError(f"{step.name} may change only the history variables of the link")
        self.steps.append(step)

    def close(
        self, *, below: Sequence[str], above: Sequence[str] = (), for_cases: Sequence[str] = (), omits: Sequence[Action] = ()
    ) -> None:
        """Complete the product. Its proofs may assume the invariants `below` and `above`; that of the cases only `for_cases`.

        The upper actions `omits` never happen. Every lower action can.
        """
        self._reject_partly_proven_guards()
        self._inherit_axioms_and_initial_states()
        self._require_exhaustive_cases([self._renaming.prefix + name for name in for_cases])
        self._own = list(self.product.properties.values())
        for name in dict.fromkeys((*below, *for_cases)):
            self._inherit_lower(self.lower.properties[name], 0 if name in below else UNUSED)
        for name, each in self.upper.properties.items():
            self._add_property(replace(each, layer=0 if name in above else UNUSED))
        self.uses += [(self.upper, self.upper.properties[name]) for name in above]
        for step in (*self.steps, *self._make_single_steps(omits)):
            self._add_action(step)

    def list_obligations(self) -> list[str]:
        """Return the names of the obligations in the product, without those of the inherited properties."""
        return [*lemma_names(self.product), *(name for each in self._own for name in names_for(self.product, each))]

    def list_proven_guards(self) -> list[str]:
        """Return the upper guards ("action.guard") that the link proves."""
        return list(dict.fromkeys(f"{step.upper.name}.{guard}" for step in self.steps if step.upper for guard in step.proves))

    def _reject_partly_proven_guards(self) -> None:
        """Reject a guard that one joint step proves and another assumes, since it would be listed as proven."""
        proven = self.list_proven_guards()
        for step in self.steps:
            if step.upper is None:
                continue
            for label in step.upper.guards:
                guard = f"{step.upper.name}.{label}"
                if guard in proven and label not in step.proves:
                    raise LanguageError(f"{step.name} assumes {guard}, which another step proves: add it to `proves`")

    def _add_property(self, added: Property) -> None:
        if added.name in self.product.properties:
            raise LanguageError(f"{self.name} has two properties {added.name}")
        self.product.properties[added.name] = added

    def _inherit_axioms_and_initial_states(self) -> None:
        prefix = self._renaming.prefix
        orders = {f"{name_of(sort)}_order" for sort in (*self.lower.sorts, *self.upper.sorts) if sort.ordered}
        for name, axiom in self.lower.axioms.items():
            if name not in orders:
                self.product.axiom(prefix + name, self.lift(axiom.formula), axiom.because)
        for name, axiom in self.upper.axioms.items():
            if not set(self._shared.values()).isdisjoint(symbols_of(axiom.formula)):
                self._add_property(Property(name, Kind.COROLLARY, "", (), axiom.formula, using=()))
            elif name not in orders:
                self.product.axiom(name, axiom.formula, axiom.because)
        for name, formula in self.lower.initially.items():
            instance = self._renaming.make_instance()
            self.product.init(prefix + name, closed(instance, self.lift(formula, *instance)))
        for name, formula in self.upper.initially.items():
            self.product.init(name, formula)

    def _inherit_lower(self, proven: Property, layer: int) -> None:
        instance = self._renaming.make_instance()
        variables = self._renaming.make_variables(proven.variables)
        body = self._renaming.rewrite(proven.holds(), instance, variables)
        name = self._renaming.prefix + proven.name
        self._add_property(Property(name, Kind.INVARIANT, proven.sentence, (*instance, *variables.values()), body, layer))
        self.uses.append((self.lower, proven))

    def _require_exhaustive_cases(self, using: Sequence[str]) -> None:
        groups: dict[Action, list[Joint]] = {}
        for step in self.steps:
            groups.setdefault(step.lower or step, []).append(step)
        for action, steps in groups.items():
            if any(step.case is TRUE for step in steps):
                continue
            common = {(each.name, each.sort): Variable(each.name, each.sort) for step in steps for each in step.parameters}
            values = {each: common[each.name, each.sort] for step in steps for each in step.parameters}
            some = substitute(disjunction(*(for_some(step.witnesses, step.case) for step in steps)), values)
            name = f"{action.name}_has_a_case"
            self._add_property(Property(name, Kind.COROLLARY, "", tuple(common.values()), some, using=tuple(using)))

    def _make_single_steps(self, omits: Sequence[Action]) -> Iterator[Joint]:
        """Yield a step for each action that is part of no joint step. It leaves the other side as it is."""
        for action in self.lower.actions.values():
            if all(step.lower is not action for step in self.steps):
                parameters = (*self._renaming.make_instance(), *self._renaming.make_variables(action.parameters).values())
                single = Joint(self._renaming.prefix + action.name, parameters, action.says)
                single.below(action)
                yield single
        for action in self.upper.actions.values():
            if action not in omits and all(step.upper is not action for step in self.steps):
                single = Joint(action.name, action.parameters, action.says)
                single.above(action)
                yield single

    def _add_action(self, step: Joint) -> None:
        if step.name in self.product.actions:
            raise LanguageError(f"{self.name} has two actions {step.name}")
        action = Action(step.name, step.parameters, step.says)
        action.guards.update(step.guards)
        action.updates.update(step.updates)
        if step.case is not TRUE:
            action.require(step.case, "case")
        if step.lower is not None:
            self._take_lower(action, step, self.lower.find_action(step.lower.name))
        if step.upper is not None:
            self._take_upper(action, step, self.upper.find_action(step.upper.name))
        self.product.actions[action.name] = action

    def _take_lower(self, action: Action, step: Joint, lower: Action) -> None:
        renaming = self._renaming
        values = step.bind(lower, {}, renaming.sorts)
        instance = step.parameters[:1] if renaming.each else ()
        if not frozenset(step.witnesses).isdisjoint((*instance, *values.values())):
            raise LanguageError(f"{step.name}: a parameter of {lower.name} is no witness, as the lower layer chooses it")
        for label, guard in lower.guards.items():
            action.require(renaming.rewrite(guard, instance, values), renaming.prefix + label)
        for symbol, update in lower.updates.items():
            renamed = renaming.symbols[symbol]
            variables = renaming.make_variables(update.parameters)
            body = renaming.rewrite(update.body, instance, {**values, **variables})
            parameters = (*renaming.make_instance(), *variables.values())
            if instance:
                body = ite(parameters[0] == instance[0], body, renamed(*parameters))
            action.updates[renamed] = Update(parameters, body)

    def _take_upper(self, action: Action, step: Joint, upper: Action) -> None:
        values = step.bind(upper, step.arguments, {})
        using = tuple(each.name for each in self.product.invariants() if each.layer < UNUSED)
        for label in step.proves:
            name = f"{step.name}.{label}"
            goal = substitute(self.upper.guard(f"{upper.name}.{label}"), values)
            self.product.lemmas[name] = Lemma(name, step.name, "", goal, using)
        for label, guard in upper.guards.items():
            if label not in step.proves:
                action.require(substitute(guard, values), label)
        for symbol, update in upper.updates.items():
            action.updates[symbol] = Update(update.parameters, substitute(update.body, values))
