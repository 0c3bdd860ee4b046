"""Links: proofs that a lower specification provides what an upper one assumes, by a forward simulation.

An assumption is a guard that no code of the upper layer evaluates, such as "no other member has another entry at this index".
`Specification.assume_guards` marks it. A link runs both specifications side by side, *without* those guards. This product is an
ordinary specification. Its actions are the joint steps that the link declares (joints.py), and all other actions of either
side. The obligations are:

    guards          each omitted guard holds wherever its joint step is enabled
    invariants      the link's invariants, which relate the two states, hold initially and after every action of either side
    receptiveness   the joint steps restrict only the inputs of the lower layer, and block no other step (receptiveness.py)
    cases           the cases of a step without a lower action are exhaustive, and their witnesses exist
    axioms          the upper axioms about shared symbols follow from the lower ones

Soundness. A joint step has all guards and updates of its lower action, so a run of the product is a run of the lower
specification. By induction it is one of the upper specification, too: up to any step the invariants of both hold, and they imply
the omitted guards of the next. So the upper properties hold in the product. The same induction covers several links at once. By
receptiveness, the product has every run of the lower specification whose inputs the upper layer can provide.

The product has the guards and faults of the hypotheses of both sides. Its obligations are proven with all unmet ones off, except
for those of the link, of either whole specification, and of the invariants that it uses. Every upper property inherits these.

Trusted are the conditions on inputs. They say how the upper layer calls the lower one, and are part of the model like any guard.
`kubeproof spec LINK` prints them. The upper witnesses run in the product, which shows that these conditions can be met.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

from kubeproof.models.logic.actions import Action, annotated_variables, sentence_of
from kubeproof.models.logic.definitions import Majorities
from kubeproof.models.logic.formulas import (
    TRUE,
    Element,
    Formula,
    LanguageError,
    Real,
    Sort,
    Symbol,
    Variable,
    conjunction,
    forall,
    is_whole,
    ite,
    name_of,
)
from kubeproof.models.logic.hypotheses import Hypothesis, select_named
from kubeproof.models.logic.joints import PROPHECY, SUCCESSOR, Joint
from kubeproof.models.logic.obligations import lemma_names, names_for
from kubeproof.models.logic.receptiveness import Conditions, find_hidden, is_on_inputs, state_receptiveness
from kubeproof.models.logic.renaming import Renaming
from kubeproof.models.logic.rewriting import (
    Update,
    closed,
    equate,
    for_some,
    free_variables,
    make_arguments,
    substitute,
    symbols_of,
)
from kubeproof.models.logic.specification import Kind, Lemma, Property, Script, Specification, Steps, Witness
from kubeproof.models.logic.theorems import find_parameters

__all__ = ["Call", "Joint", "Link"]

UNUSED = 1
"""The layer of the inherited properties that a proof may assume only if it names them."""

Call = tuple[str, Mapping[str, int]]
"""A step of a script: the name of an action, and its fixed parameters."""


class Link:
    """A link. Declare its steps, and its invariants and history variables in `product`; then `close` it and add its mutants.

    `sorts` maps lower sorts to upper ones, and `shared` does so for rigid symbols. With `each`, the lower specification runs
    once for each element of that sort. `assumes` are the hypotheses that the conditions of the joint steps stand for.

    `inputs` are the lower actions that the upper layer calls, each with the parameters that it chooses. Without them it calls
    all actions and chooses all parameters. `prophecy` is the sort of the elements at which steps `predict`.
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
        inputs: Mapping[Action, Sequence[str]] | None = None,
        prophecy: Sort | None = None,
    ) -> None:
        self.name = f"{upper.name}_on_{lower.name}"
        self.lower = lower
        self.upper = upper
        self.uses: list[tuple[Specification, Property]] = []
        """The properties of either side that the obligations assume. They are proven in their own specifications."""
        self.steps: list[Joint] = []
        self.input_conditions: dict[str, Formula] = {}
        """The conditions ("step.guard") by which the upper layer calls the lower one. No obligation checks them."""
        self.omitted: Sequence[Action] = ()
        self.stored: Sequence[Symbol] = ()
        """The upper state that the lower layer stores, if this is a link of objects."""
        self.unstored: Sequence[Symbol] = ()
        """The rest of that state."""
        self.inputs = inputs
        self._own: list[Property] = []
        self._shared = shared or {}
        self._renaming = Renaming(lower, sorts or {}, self._shared, each)
        self._check_vocabulary()
        every_sort = tuple(dict.fromkeys((*upper.sorts, *self._renaming.sorts.values())))
        self.product = Specification(self.name, sentence, every_sort, universes, upper.examples, hypotheses=tuple(assumes))
        self.product.symbols.extend(dict.fromkeys((*upper.symbols, *self._renaming.symbols.values())))
        self.product.sizes.update(upper.sizes)
        self.product.pictures.update(upper.pictures)
        self._inherit_definitions()
        self._inherited = frozenset(self.product.symbols)
        if len({symbol.name for symbol in self._inherited}) < len(self._inherited):
            raise LanguageError(f"{self.name}: a symbol of {upper.name} has the name of one of {lower.name} with its prefix")
        self.below = SimpleNamespace(**{old.name: new for old, new in self._renaming.symbols.items()})
        """The symbols of the lower specification, as the product has them."""
        if prophecy is not None:
            self.predicted = self.product.relation("predicted", prophecy, ghost=True, says="a step has fixed the values here")
            self.product.init("prophecy", forall(prophecy, lambda x: ~self.predicted(x)))

    def _check_vocabulary(self) -> None:
        sorts = self._renaming.sorts
        if self.lower.sizes:
            raise LanguageError(f"{self.name}: a lower specification with sizes is connected by relies_on")
        if len(set(sorts.values())) < len(sorts) or any(old.ordered != new.ordered for old, new in sorts.items()):
            raise LanguageError(f"{self.name}: the map must keep sorts apart, and map ordered sorts to ordered ones")
        if not all(old.rigid and new.rigid for old, new in self._shared.items()):
            raise LanguageError(f"{self.name}: only rigid symbols are shared; relate the others by an invariant")
        for action, names in (self.inputs or {}).items():
            find_parameters(self.lower.find_action(action.name), tuple(names))

    def _inherit_definitions(self) -> None:
        """Give runs of the product the defined elements. If both sides define a sort, the lower one has only its axioms."""
        both = (*self.upper.definitions.values(), *map(self._renaming.rename_definition, self.lower.definitions.values()))
        for definition in sorted(both, key=lambda definition: isinstance(definition, Majorities)):
            self.product.definitions.setdefault(definition.sort, definition)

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
        self.add_step(step)

    def add_step(self, step: Joint) -> None:
        """Declare a joint step that a program has built."""
        if not self._inherited.isdisjoint(step.updates):
            raise LanguageError(f"{step.name} may change only the history variables of the link")
        if step.source is not None and self._renaming.each is None:
            raise LanguageError(f"{step.name}: {self.lower.name} has one instance, so there is no other state to take")
        if step.predictions:
            self._check_predictions(step)
            step.add(self.predicted, step.predicted_at)
        self.steps.append(step)

    def _check_predictions(self, step: Joint) -> None:
        """Reject a prediction that might not be possible: the lower run alone must determine it, and nothing else restrict it."""
        if not hasattr(self, "predicted") or step.lower is None:
            raise LanguageError(f"{step.name}: a prediction needs a lower action, and a link with the argument `prophecy`")
        assumptions = [*(axiom.formula for axiom in self.upper.axioms.values()), *self.upper.initially.values()]
        restricted = {*symbols_of(conjunction(*assumptions)), *self._shared.values()}
        lower_symbols = set(self._renaming.symbols.values())
        lower_parameters = frozenset(self._list_shared(step))
        for symbol in step.predictions:
            if symbol not in self.upper.symbols or not symbol.rigid or symbol in restricted:
                raise LanguageError(f"{step.name} predicts {symbol.name}; expected a rigid upper symbol without axioms")
        for part in (step.case, step.predicted_at, *step.predictions.values()):
            if not lower_symbols.issuperset(symbols_of(part)) or not free_variables(part) <= lower_parameters:
                raise LanguageError(f"{step.name}: a prediction and its case may depend only on {self.lower.name}")

    def close(
        self, *, below: Sequence[str], above: Sequence[str] = (), for_cases: Sequence[str] = (), omits: Sequence[Action] = ()
    ) -> None:
        """Complete the product. Its proofs may assume the invariants `below` and `above`.

        Those of the cases and of receptiveness may also assume `for_cases`.
        The actions `omits` never happen. They are upper ones, or inputs of the lower layer.
        """
        self.omitted = omits
        self._reject_excluded_runs()
        self._reject_partly_proven_guards()
        self._inherit_axioms_and_initial_states()
        witnessed = [self._renaming.prefix + name for name in for_cases]
        self._require_exhaustive_cases(witnessed)
        self._own = list(self.product.properties.values())
        for name in dict.fromkeys((*below, *for_cases)):
            self._inherit_lower(self.lower.properties[name], 0 if name in below else UNUSED)
        for name, each in self.upper.properties.items():
            self._add_property(replace(each, layer=0 if name in above else UNUSED))
        self.uses += [(self.upper, self.upper.properties[name]) for name in above]
        if self.upper.sizes:  # The facts about sizes need the proof that the sets are finite, which comes with these.
            self.uses += [(self.upper, invariant) for invariant in self.upper.select_for(None).invariants()]
        for step in (*self.steps, *self._make_single_steps(omits)):
            self._add_action(step)
        given = select_named([*self.lower.hypotheses, *self.upper.hypotheses, *self.list_used_hypotheses()])
        off = {each for each in self.product.mechanisms if each.unmet}.difference(given, self.product.hypotheses)
        self._require_receptiveness((*self._list_usable(), *witnessed), off)
        self._pass_on(given)

    def _pass_on(self, hypotheses: tuple[Hypothesis, ...]) -> None:
        """Let every claim of the product inherit these hypotheses."""
        for name, claim in self.product.properties.items():
            self.product.properties[name] = replace(claim, inherits=(*claim.inherits, *hypotheses))
        for name, lemma in self.product.lemmas.items():
            self.product.lemmas[name] = replace(lemma, inherits=(*lemma.inherits, *hypotheses))
        self._own = [self.product.properties[claim.name] for claim in self._own]

    def run_witnesses(
        self, translate: Callable[[list[Call]], Iterable[str | Call]], sizes: Mapping[str, int], given: Formula = TRUE
    ) -> None:
        """Declare the upper witnesses in the product.

        `translate` adds the steps of the lower layer to a script. `sizes` and `given` are added to those of the script.
        """
        for name, witness in self.list_upper_witnesses().items():
            calls = witness.script.calls()
            script = Script(
                [*translate(calls)], {**witness.script.sizes, **sizes}, witness.script.given & given, witness.script.ends
            )
            self.product.sometimes(name, witness.sentence, script, witness.reaches, without=witness.without)

    def list_upper_witnesses(self) -> dict[str, Witness]:
        """Return the finite example runs of the upper specification that have no omitted action."""
        omitted = {name for name, action in self.upper.actions.items() if action in self.omitted}
        finite = {name: witness for name, witness in self.upper.witnesses.items() if not witness.theorem}
        return {
            name: witness for name, witness in finite.items() if omitted.isdisjoint(step for step, _ in witness.script.calls())
        }

    def list_obligations(self) -> list[str]:
        """Return the names of the obligations in the product, without those of the inherited properties."""
        return [*lemma_names(self.product), *(name for each in self._own for name in names_for(self.product, each))]

    def list_proven_guards(self) -> list[str]:
        """Return the upper guards ("action.guard") that the link proves."""
        return list(dict.fromkeys(f"{step.upper.name}.{guard}" for step in self.steps if step.upper for guard in step.proves))

    def list_used_hypotheses(self) -> list[Hypothesis]:
        """Return the hypotheses of the properties that its proofs assume, except those that only restrict omitted actions."""
        found = [each for side, used in self.uses for each in used.hypotheses if not self._omits_mechanism(side, each)]
        return [*select_named([*found, *(each for claim in self._own for each in claim.assumes)])]

    def _omits_mechanism(self, side: Specification, hypothesis: Hypothesis) -> bool:
        if side is not self.lower or hypothesis not in side.mechanisms:
            return False
        omitted = {name for name, action in side.actions.items() if action in self.omitted}
        return all(kind in ("guard", "fault") and name.partition(".")[0] in omitted for kind, name in side.mechanisms[hypothesis])

    def list_unproven_guards(self) -> list[str]:
        """Return the assumed guards ("action.guard") that a joint step neither proves nor leaves to another link."""
        found = []
        for step in self.steps:
            if step.upper is not None:
                found += [
                    f"{step.upper.name}.{label}" for label in step.upper.guards if label not in (*step.proves, *step.leaves)
                ]
        return [guard for guard in dict.fromkeys(found) if guard in self.upper.assumed]

    def list_unplaced_symbols(self) -> list[str]:
        """Return the upper state that a link of objects calls neither stored nor unstored. It may be a forgotten field."""
        placed = {*self.stored, *self.unstored}
        if not placed:
            return []
        return [symbol.name for symbol in self.upper.symbols if not (symbol.rigid or symbol.ghost or symbol in placed)]

    def _reject_excluded_runs(self) -> None:
        """Reject the ways to exclude lower runs that are no conditions of a step. A link that names no inputs is not checked."""
        if self.inputs is None:
            return
        for action in self.omitted:
            if action in self.lower.actions.values() and action not in self.inputs:
                raise LanguageError(f"{self.name} omits {action.name}, which is no input of {self.lower.name}")
        lower = set(self._renaming.symbols.values())
        for name, formula in self.product.initially.items():
            if any(symbol in lower and not symbol.rigid for symbol in symbols_of(formula)):
                raise LanguageError(f"{self.name}: init {name} could exclude initial states of {self.lower.name}")
        for name, axiom in self.product.axioms.items():
            if not lower.isdisjoint(symbols_of(axiom.formula)):
                raise LanguageError(f"{self.name}: axiom {name} could exclude runs of {self.lower.name}")

    def _reject_partly_proven_guards(self) -> None:
        """Reject a guard that one joint step proves and another assumes, since it would be listed as proven."""
        proven = self.list_proven_guards()
        for step in self.steps:
            if step.upper is None:
                continue
            for label in step.leaves:
                if f"{step.upper.name}.{label}" not in self.upper.assumed:
                    raise LanguageError(f"{step.name} leaves {label} to another link, but {self.upper.name} does not assume it")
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
                self.product.axiom(prefix + name, self.lift(axiom.formula), axiom.because, under=axiom.under)
        for name, axiom in self.upper.axioms.items():
            if not set(self._shared.values()).isdisjoint(symbols_of(axiom.formula)):
                self._add_property(Property(name, Kind.COROLLARY, "", (), axiom.formula, using=()))
            elif name not in orders:
                self.product.axiom(name, axiom.formula, axiom.because, under=axiom.under)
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

    def _list_usable(self) -> tuple[str, ...]:
        return tuple(invariant.name for invariant in self.product.invariants() if invariant.layer < UNUSED)

    def _require_exhaustive_cases(self, using: Sequence[str]) -> None:
        for step in self.steps:
            if step.lower is None and step.case is not TRUE:
                values = {parameter: Variable(parameter.name, parameter.domain) for parameter in step.parameters}
                some = substitute(for_some(step.witnesses, step.case), values)
                name = f"{step.name}_has_a_case"
                self._add_property(Property(name, Kind.COROLLARY, "", tuple(values.values()), some, using=tuple(using)))

    def _require_receptiveness(self, using: tuple[str, ...], off: set[Hypothesis]) -> None:
        hidden = find_hidden([symbol for symbol in self._renaming.symbols.values() if not symbol.rigid], self.steps)
        groups: dict[str, list[Conditions]] = {}
        for step in self.steps:
            if step.lower is not None:
                name = step.lower.name if step.source is None else step.name
                groups.setdefault(name, []).append(self._sort_conditions(step, step.lower, hidden, off))
        for name, steps in groups.items():
            if any(step.needed for step in steps):
                variables, body = state_receptiveness(steps)
                self._own.append(Property(f"{name}_is_not_blocked", Kind.COROLLARY, "", variables, body, using=using))
                self._add_property(self._own[-1])

    def _sort_conditions(self, step: Joint, lower: Action, hidden: set[Symbol], off: set[Hypothesis]) -> Conditions:
        """Separate the conditions on inputs from those that must not block the lower action."""
        guards = dict(self.product.actions[step.name].without(off).guards)
        enabled = conjunction(*(guards.pop(self._renaming.prefix + label, TRUE) for label in lower.guards))
        if step.successor is not None:
            del guards[SUCCESSOR]
            if step.successor in free_variables(conjunction(*guards.values())) | frozenset(self._list_shared(step)):
                raise LanguageError(f"{step.name}: {step.successor.name} is a successor, so no other condition may restrict it")
        inputs = self._find_inputs(lower)
        if inputs is None and step.source is not None:
            inputs = ()  # The upper layer decides when an instance takes another's state.
        outputs = [value for own, value in step.bind(lower, {}, self._renaming.sorts).items() if own.name not in (inputs or ())]
        given = {}
        needed = {}
        for label, guard in guards.items():
            if label == PROPHECY and step.predictions:
                needed[label] = ~self.predicted(step.predicted_at)
            elif self._is_provided(step, label):
                given[label] = guard
            elif inputs is not None and guard is not step.case and is_on_inputs(guard, outputs, hidden):
                given[label] = self.input_conditions[f"{step.name}.{label}"] = guard
            else:
                needed[label] = guard
        return Conditions(step.parameters, self._list_shared(step), enabled, given, needed)

    def _find_inputs(self, lower: Action) -> Sequence[str] | None:
        """Return the names of the parameters that the upper layer chooses, or None if it does not call the action."""
        if self.inputs is None:
            return [parameter.name for parameter in lower.parameters]
        return self.inputs.get(lower)

    def _is_provided(self, step: Joint, label: str) -> bool:
        """Whether a guard of the upper action is a hypothesis, or is left to another link."""
        if step.upper is None:
            return False
        return label in step.leaves or self.upper.find_hypothesis(f"{step.upper.name}.{label}") is not None

    def _list_shared(self, step: Joint) -> tuple[Any, ...]:
        """Return the parameters of a step that are the instances and the arguments of its lower action."""
        assert step.lower is not None
        instance = step.parameters[:1] if self._renaming.each else ()
        source = () if step.source is None else (step.source,)
        return (*instance, *source, *step.bind(step.lower, {}, self._renaming.sorts).values())

    def _make_single_steps(self, omits: Sequence[Action]) -> Iterator[Joint]:
        """Yield a step for each action that is part of no joint step. It leaves the other side as it is."""
        for action in self.lower.actions.values():
            if action not in omits and all(step.lower is not action or step.source is not None for step in self.steps):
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
        action = step.copy()
        if step.case is not TRUE:
            action.require(step.case, "case")
        if step.predictions:
            action.require(
                conjunction(*(equate(symbol(step.predicted_at), to) for symbol, to in step.predictions.items())), PROPHECY
            )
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
        for own, value in values.items():
            if own.domain is Real and is_whole(value):
                raise LanguageError(f"{step.name}: {own.name} of {lower.name} is any real, so Integer would exclude steps")
        source = instance if step.source is None else (step.source,)
        updates = dict(lower.updates)
        if step.source is not None:
            updates = {symbol: _keep(symbol) for symbol in self.lower.symbols if not symbol.rigid} | updates
        for label, guard in lower.guards.items():
            action.require(renaming.rewrite(guard, source, values), renaming.prefix + label)
            if hypothesis := self.lower.find_hypothesis(f"{lower.name}.{label}"):
                action.assumes[renaming.prefix + label] = hypothesis
        action.violates += lower.violates
        for symbol, update in updates.items():
            renamed = renaming.symbols[symbol]
            variables = renaming.make_variables(update.parameters)
            body = renaming.rewrite(update.body, source, {**values, **variables})
            parameters = (*renaming.make_instance(), *variables.values())
            if instance:
                body = ite(parameters[0] == instance[0], body, renamed(*parameters))
            action.updates[renamed] = Update(parameters, body)

    def _take_upper(self, action: Action, step: Joint, upper: Action) -> None:
        values = step.bind(upper, step.arguments, {})
        using = self._list_usable()
        for label in step.proves:
            name = f"{step.name}.{label}"
            goal = substitute(self.upper.guard(f"{upper.name}.{label}"), values)
            self.product.lemmas[name] = Lemma(name, step.name, "", goal, using)
        for label, guard in upper.guards.items():
            if label not in step.proves:
                action.require(substitute(guard, values), label)
                if hypothesis := self.upper.find_hypothesis(f"{upper.name}.{label}"):
                    action.assumes[label] = hypothesis
        action.violates += upper.violates
        for symbol, update in upper.updates.items():
            action.updates[symbol] = Update(update.parameters, substitute(update.body, values))


def _keep(symbol: Any) -> Update:
    """Return the update that gives a symbol the values that it has."""
    parameters = make_arguments(symbol)
    return Update(parameters, symbol(*parameters))
