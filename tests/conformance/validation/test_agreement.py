"""The search, Z3 and an enumeration of all runs agree on generated and mutated traces of generated specifications."""

from collections import Counter
from math import inf
from random import Random

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import decide
from kubeproof.conformance.validation.checking import check_logs
from kubeproof.conformance.validation.evaluation import planner
from kubeproof.conformance.validation.evaluation.trace import resolve_trace
from kubeproof.conformance.validation.search.deciding import Decider
from kubeproof.conformance.validation.search.depth_first import Outcome, Strategy, search
from kubeproof.conformance.validation.search.projection import project_to_log, project_to_symbols
from kubeproof.conformance.validation.search.solving import Solver
from tests.conformance.validation.generated import Generator, count_explained, list_initial_states, make_logs

TRACES = 4


def run_search(trace, properties, **how):
    outcome = Outcome()
    search(trace, properties, Strategy(inf, **how), Limits(), outcome)
    assert outcome.run or outcome.is_exhaustive
    return outcome


def run_solver(trace, properties):
    outcome = Outcome()
    Solver(trace, properties, (trace.gap or 1) if trace.hidden else 0).attempt(60, outcome)
    if outcome.run:
        assert Decider(trace, properties, Limits()).replay(outcome.run).run
    return outcome


def count_events(trace, outcome):
    return trace.length if outcome.run else outcome.events


def compare(seed):
    """Yield whether each trace of one specification has a run."""
    random = Random(seed)
    spec = Generator(random, is_simple=seed % 2).spec
    properties = [*spec.properties.values()]
    starts = list_initial_states(spec)
    for _ in range(TRACES):
        logs = make_logs(spec, starts, random)
        trace = resolve_trace(spec, logs)
        expected = count_explained(spec, starts, logs, properties)
        assert max(0, count_events(trace, run_search(trace, properties))) == max(0, expected)
        solved = run_solver(trace, properties)
        if solved.run or solved.is_exhaustive:
            assert count_events(trace, solved) == expected
        is_run = (count_explained(spec, starts, logs, ()) if properties else expected) == trace.length
        assert bool(run_search(trace, (), reorders=trace.gap is None).run) == is_run
        assert bool(run_search(trace, (), reorders=trace.gap is None, stays=True, seed=seed, depth=200).run) == is_run
        if is_run:
            assert all(run_search(project_to_log(trace, number), ()).run for number in range(len(trace.logs)))
            assert run_search(project_to_symbols(trace, random.sample(spec.symbols, 3)), ()).run
        decision = decide(check_logs(spec, logs, Limits()).account)
        if "constrains nothing" not in decision.explain():
            assert decision.verdict == ("holds" if expected == trace.length else "violated")
        if decision.violations and is_run:
            assert decision.violations[0].property in spec.properties
        assert "no initial state" not in decision.explain()
        yield expected == trace.length


@pytest.mark.parametrize(
    "seeds",
    [
        pytest.param(range(4), marks=pytest.mark.long, id="0"),
        pytest.param(range(4, 100), marks=pytest.mark.slow, id="4"),
        *[pytest.param(range(first, first + 100), marks=pytest.mark.slow, id=str(first)) for first in range(100, 2000, 100)],
    ],
)
@pytest.mark.parametrize("large_sort", [1, planner.LARGE_SORT], ids=["plans-for-large-sorts", "plain-plans"])
def test_all_engines_agree(seeds, large_sort, monkeypatch):
    monkeypatch.setattr(planner, "LARGE_SORT", large_sort)
    verdicts = Counter(has_run for seed in seeds for has_run in compare(seed))
    assert min(verdicts[True], verdicts[False]) > verdicts.total() / 5
