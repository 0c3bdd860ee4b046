"""The evaluator decides quantifiers over the reals as Z3 does."""

from random import Random

import z3

from kubeproof.models.logic import Real, Structure, exists, ite, number
from kubeproof.models.logic.evaluator import evaluate
from kubeproof.models.logic.formulas import conjunction
from kubeproof.models.logic.translation import Translator


def test_random_linear_guards():
    random = Random(0)

    def compare(x, y):
        term = x * random.randint(-2, 2) + ite(x < 1, y, number(1)) * random.randint(-2, 2)
        bound = random.randint(-3, 3)
        return random.choice([term < bound, term <= bound, term == bound])

    results = set()
    for _ in range(30):
        formula = exists(Real, lambda x, y: conjunction(*(compare(x, y) for _ in range(3))))
        solver = z3.SimpleSolver()
        solver.add(Translator().closed(formula))
        results.add((evaluate(formula, Structure.known({}, {}, {})), solver.check() == z3.sat))
    assert results == {(True, True), (False, False)}
