"""`a_candidate_leads` is not empty: its assumptions hold in a run in which time diverges.

Candidate 0 acquires the Lease and renews it once a second, for ever. That takes infinitely many versions and requests, so no
lasso shows it. Here the elements of each sort are the natural numbers, and the state is a formula in the number of the round.
Z3 proves that the first round is reached, and that each round is possible, calm and fair, and leads to the next.
"""

import pytest
import z3

from kubeproof.models.election import election
from kubeproof.models.logic.formulas import Apply, Holds, LessOrEqual, Quantified, Relation
from kubeproof.models.logic.translation import Translator

THEOREM = election.theorems["a_candidate_leads"]
RIGID = {
    "lease_duration": lambda _: 15,
    "renew_deadline": lambda _: 10,
    "retry_period": lambda _: 2,
    "clock_ratio": lambda: 1,
    "elapsed": lambda *_: 1,
    "ticks": lambda *_: 1,
    "over": lambda r: r / 2,  # The odd requests are never sent, so that a fresh one always exists.
    "runs": lambda n: n == 0,
}


class State(Translator):
    """A state that defines symbols by functions of Z3's integers. All others are false, or 0."""

    def __init__(self, definitions):
        super().__init__()
        self.definitions = RIGID | definitions

    def read(self, symbol, arguments):
        value = self.definitions.get(symbol.name, lambda *_: 0)(*arguments)
        if z3.is_expr(value):
            return value
        return z3.BoolVal(bool(value)) if isinstance(symbol, Relation) else z3.IntVal(value)

    def expression(self, expression, values):
        match expression:
            case Apply() | Holds():
                return self.read(expression.symbol, [self.expression(each, values) for each in expression.arguments])
            case LessOrEqual():
                return self.expression(expression.left, values) <= self.expression(expression.right, values)
            case Quantified():
                bound = {each: z3.FreshInt() for each in expression.variables}
                body = self.expression(expression.body, values | bound)
                if expression.universal:
                    return for_naturals([*bound.values()], body)
                return z3.Not(for_naturals([*bound.values()], z3.Not(body)))
        return super().expression(expression, values)

    def apply(self, action, values):
        def define(update):
            return lambda *at: self.expression(update.body, values | dict(zip(update.parameters, at, strict=True)))

        return State(self.definitions | {symbol.name: define(update) for symbol, update in action.updates.items()})


def for_naturals(constants, body):
    return z3.ForAll(constants, z3.Implies(z3.And([each >= 0 for each in constants]), body)) if constants else body


def describe_round(seconds):
    """Return the state just after a renewal, when so many seconds have passed."""
    version = seconds + 2
    return State(
        {
            "lease_version": lambda: version,
            "holder": lambda v, n: z3.And(n == 0, v > 0, v <= version),
            "sent": lambda r: z3.And(r % 2 == 0, r < 2 * version),
            "accepted": lambda r, v: z3.And(r == 2 * (v - 1), v <= version),
            "observed_version": lambda n: z3.If(n == 0, version, 0),
            "fencing_token": lambda n: z3.If(n == 0, 1, 0),
            **dict.fromkeys(("renew_wait", "working"), lambda n: n == 0),
            **dict.fromkeys(("observed_age", "timer", "since_write", "since_takeover"), lambda n: z3.If(n == 0, 0, seconds)),
            "since_sent": lambda _: seconds,
        }
    )


def write_lease(version, response):
    return [(name, {"r": 2 * version, "w": version + 1}) for name in ("elector_try", "lease_update", response)]


def follow(state, calls):
    """Return the steps, each as its state, action and arguments, and the last state. Omitted arguments are 0."""
    steps = []
    for name, given in calls:
        action = election.actions[name]
        known = given | {"longest": 15}
        values = {each: z3.IntSort().cast(known.get(each.name, 0)) for each in (*action.parameters, *THEOREM.variables)}
        steps.append((state, action, values))
        state = state.apply(action, values)
    return steps, state


def list_path_conditions(first, calls, expected):
    steps, last = follow(first, calls)
    for state, action, values in steps:
        yield action.name, state.expression(action.guard(), values)
    for symbol in election.symbols:
        at = [z3.FreshInt() for _ in symbol.sorts]
        yield symbol.name, for_naturals(at, last.read(symbol, at) == expected.read(symbol, at))


def list_assumptions(steps):
    assumptions = THEOREM.assumptions
    for state, action, values in steps:
        yield f"calm {action.name}", state.expression(assumptions.is_calm(action), values)
        for name, stable in assumptions.stable.items():
            yield name, state.expression(stable.formula, values)
    for name in assumptions.fair:
        variables, disabled, taken = assumptions.describe_class(election.actions[name])
        class_ = {each: z3.FreshInt() for each in variables}
        served = [
            state.expression(disabled | taken if action.name == name else disabled, values | class_)
            for state, action, values in steps
        ]
        yield f"fair {name}", for_naturals([*class_.values()], z3.Or(served))


def find_unproven(conditions, *given):
    unproven = set()
    for name, condition in conditions:
        solver = z3.Solver()
        solver.set(rlimit=10_000_000)
        solver.add(*given, z3.Not(condition))
        if solver.check() != z3.unsat:
            unproven.add(name)
    return unproven


def test_the_first_round_is_reached_from_a_state_without_a_leader():
    first = State({})
    start = election.initially | {name: axiom.formula for name, axiom in election.axioms.items()} | {"waits": ~THEOREM.goal}
    assert not find_unproven((name, first.closed(formula)) for name, formula in start.items())
    stem = [*write_lease(0, "elector_acquired"), *write_lease(1, "elector_renewed")]
    assert not find_unproven(list_path_conditions(first, stem, describe_round(0)))


@pytest.mark.parametrize("is_response_late", [False, True])
def test_each_round_takes_a_second_and_meets_the_assumptions(is_response_late):
    seconds = z3.Int("seconds")
    calls = [("elector_retry", {}), *write_lease(seconds + 2, "elector_renewed")]
    calls.insert(-1 if is_response_late else 0, ("time_passes", {}))
    first = describe_round(seconds)
    steps, _ = follow(first, calls)
    conditions = [*list_path_conditions(first, calls, describe_round(seconds + 1)), *list_assumptions(steps)]
    expected = {"elector_renewed", "responses_arrive", "since_write", "since_takeover"} if is_response_late else set()
    assert find_unproven(conditions, seconds >= 0) == expected
