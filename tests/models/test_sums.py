"""Sums: the facts for the solver are true, and true bounds are proven while false ones are not."""

from fractions import Fraction
from itertools import product
from random import Random
from types import SimpleNamespace

import pytest

from kubeproof.models.logic.definitions import add_definitions
from kubeproof.models.logic.evaluator import evaluate, value
from kubeproof.models.logic.finiteness import is_counting_fact
from kubeproof.models.logic.formulas import LanguageError, Relation
from kubeproof.models.logic.hints import Hints
from kubeproof.models.logic.obligations import FINITENESS, obligation
from kubeproof.models.logic.prover import Prover, Task
from kubeproof.models.logic.strategy import Strategy
from kubeproof.models.logic.structures import Structure
from kubeproof.models.logic.text import text
from kubeproof.models.logic.unbounded import Status
from kubeproof.spec import Element, Real, Specification, exists, forall, ite


class Pod(Element):
    """A pod."""


class Process(Element):
    """A process."""


class Quorum(Element):
    """A majority of the processes."""


def declare(has_majorities=False):
    spec = Specification("sums", "Sums.", (Pod, Process, Real, *[Quorum] * has_majorities))
    member = spec.majorities("member", Process, Quorum) if has_majorities else None
    live = spec.relation("live", Pod)
    leads = spec.relation("leads", Process)
    maker = spec.function("maker", Pod, to=Process)
    request = spec.function("request", Pod, to=Real)
    lapses = spec.integer("lapses", Process)
    replicas = spec.integer("replicas", rigid=True)()
    spec.finite(Process)
    spec.in_use(Pod, live)
    own = spec.size("own", Process, Pod, lambda c, p: live(p) & (maker(p) == c))
    pods = spec.size("pods", Pod, live)()
    leaders = spec.size("leaders", Process, leads)()
    owned = spec.total("owned", Process, lambda c: own(c))()
    all_lapses = spec.total("all_lapses", Process, lapses)()
    load = spec.total("load", Pod, lambda p: ite(live(p), request(p), 0))()
    each_is_bounded = forall(Process, lambda c: own(c) <= ite(leads(c), replicas, 0) + lapses(c))

    @spec.action
    def adopt(do, p: Pod, c: Process, d: Process):
        do.add(live, p)
        do.add(leads, d)
        do.assign(maker, (p,), c)
        do.assign(lapses, (c,), lapses(c) + 1)

    return SimpleNamespace(**locals())


def state_claim(s, formula):
    @s.spec.corollary(using=[])
    def claim():
        return formula

    return "(follows): claim"


def prove(spec, name):
    return Prover({spec.name: spec})(Task(spec.name, name))


def draw_state(spec, rng):
    universes = {Pod: range(rng.randint(1, 3)), Process: range(rng.randint(1, 3))}
    relations = {}
    values = {}
    for symbol in spec.symbols:
        if Quorum in symbol.sorts:
            continue
        places = product(*(universes[sort] for sort in symbol.sorts))
        if isinstance(symbol, Relation):
            relations[symbol] = {place for place in places if rng.random() < 0.6}
        else:
            numbers = [Fraction(n, 1 if symbol.whole else 2) for n in range(-1, 3)]
            values[symbol] = {place: rng.choice(universes.get(symbol.result, numbers)) for place in places}
    return add_definitions(spec.definitions.values(), Structure.known(universes, relations, values))


def draw_term(rng, leaves, depth):
    if not depth:
        return rng.choice(leaves)
    left = draw_term(rng, leaves, depth - 1)
    right = draw_term(rng, leaves, rng.randrange(depth))
    return rng.choice([left + right, left - right, left * right])


@pytest.mark.parametrize("seed", range(6))
def test_every_fact_is_true_in_random_states(seed):
    rng = Random(seed)
    s = declare(has_majorities=True)

    @s.spec.step()
    def claim(c: Process, after):
        leaves = [s.own(c), s.pods, s.leaders, s.owned, s.all_lapses, s.load, s.replicas]
        leaves += [*map(after, leaves)]
        return draw_term(rng, leaves, 2) <= draw_term(rng, leaves, 1)

    each = obligation(s.spec, "adopt: claim")
    facts = [fact for name, fact in each.hypotheses.items() if is_counting_fact(name)]
    assert facts
    for _ in range(20):
        state = draw_state(s.spec, rng)
        values = {variable: rng.choice(state.universes[variable.sort]) for variable in each.variables}
        assert value(s.load, state, {}) == sum(state.values[s.request][pod] for pod in state.true[s.live])
        assert value(s.owned, state, {}) == len(state.true[s.live])
        assert [text(fact) for fact in facts if not evaluate(fact, state, values)] == []


@pytest.mark.parametrize(
    "claim",
    [
        lambda s: s.each_is_bounded >> (s.pods <= s.replicas * s.leaders + s.all_lapses),
        lambda s: s.pods == s.owned,
        lambda s: forall(Process, lambda c: s.own(c) <= s.owned),
        lambda s: forall(Process, lambda c: s.lapses(c) == 0) >> (s.all_lapses == 0),
        lambda s: forall(Pod, lambda p: s.request(p) == s.replicas + 1) >> (s.load == (s.replicas + 1) * s.pods),
    ],
)
def test_a_true_claim_is_proven(claim):
    s = declare()
    assert prove(s.spec, state_claim(s, claim(s))).status is Status.PROVED


@pytest.mark.parametrize(
    "claim",
    [
        lambda s: s.each_is_bounded >> (s.pods <= s.replicas + s.all_lapses),
        lambda s: forall(Process, lambda c: s.lapses(c) <= s.all_lapses),
        lambda s: (s.load > 0) >> (s.load >= 1),
        lambda s: (s.all_lapses == 0) >> forall(Process, lambda c: s.lapses(c) == 0),
    ],
)
def test_a_false_claim_has_a_counterexample(claim):
    s = declare()
    outcome = prove(s.spec, state_claim(s, claim(s)))
    assert outcome.status is Status.REFUTED
    assert outcome.picture


def test_a_step_changes_a_total_by_the_terms_that_it_touches():
    s = declare()

    @s.spec.step()
    def claim(after):
        return after(s.all_lapses) == s.all_lapses + 1

    assert prove(s.spec, "adopt: claim").status is Status.PROVED


def test_a_majority_outnumbers_the_rest():
    s = declare(has_majorities=True)
    everyone = s.spec.size("everyone", Process, lambda c: c == c)()
    most_lead = exists(Quorum, lambda q: forall(Process, lambda c: s.member(c, q) >> s.leads(c)))
    assert prove(s.spec, state_claim(s, most_lead >> (2 * s.leaders > everyone))).status is Status.PROVED


def test_a_sum_of_infinitely_many_terms_is_not_proven_finite():
    s = declare()
    s.spec.total("requests", Pod, s.request)
    assert prove(s.spec, f"load counts a finite set: {FINITENESS}").status is Status.PROVED
    assert prove(s.spec, f"requests counts a finite set: {FINITENESS}").status is Status.REFUTED


def test_a_proof_does_without_the_facts_about_unrelated_sizes():
    s = declare()
    answer = Strategy(Hints()).first(obligation(s.spec, state_claim(s, s.pods >= 0)))
    assert answer.only == ("size pods",)


def test_a_total_wants_sorts_and_a_number():
    s = declare()
    for arguments in ((Pod, s.live), (Pod, s.maker), (s.request,)):
        with pytest.raises(LanguageError, match="wrong: expected"):
            s.spec.total("wrong", *arguments)


def test_a_sum_keeps_its_parentheses_in_a_product():
    s = declare()
    assert text((s.replicas + 1) * s.leaders) == "(replicas + 1) * leaders"
