"""The functions, the pytest plugin and the strategies, as a project uses them."""

import subprocess
import sys
from pathlib import Path

import pytest
from hypothesis import HealthCheck, Phase, given, settings
from hypothesis.stateful import run_state_machine_as_test

import kubeproof
from kubeproof import testing
from kubeproof.conformance.histories import judge
from kubeproof.conformance.histories.model import KeyValue
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.impl.store import Server, StoreError
from kubeproof.impl.store.requests import PutRequest

ROOT = Path(__file__).parents[3]
BAD = ROOT / "traces/bad-vote-not-stored.ndjson"


def model(clients: int = 2) -> object:
    from kubeproof.conformance.systems.examples.register import model as register

    return register(servers=2, clients=clients)


def test_check() -> None:
    checked = kubeproof.check(BAD)
    assert (checked.verdict, checked.property, checked.line, checked.events) == ("violated", "durable_state", 77, 76)
    assert checked.evidence[0].line == 61
    assert checked.properties == {"durable_state": "violated"}
    assert "election_safety" in checked.not_judged  # The check has stopped before the end.
    with pytest.raises(AssertionError, match=r"VIOLATED  node 3 has .* \[durable_state\]"):
        checked.require()
    assert not kubeproof.check("absent").holds
    assert kubeproof.check(ROOT / "traces/good-plain.ndjson").require().holds


def test_only_what_holds_is_true() -> None:
    good = ROOT / "traces/good-plain.ndjson"
    assert kubeproof.check(good)
    assert not kubeproof.check(good, time_limit_s=1e-9)
    assert not kubeproof.check("absent")
    with pytest.raises(AssertionError, match="<Checked violated: durable_state: node 3 has"):
        assert kubeproof.check(BAD)
    assert [verdict for verdict in kubeproof.Verdict if Result("input", "check", verdict)] == ["holds"]


def test_several_results_are_true_only_if_all_hold() -> None:
    results = kubeproof.manifests(ROOT / "docs/examples/api.yaml", events=["install", "rollout"], nodes=3, suggestions=False)
    assert isinstance(results, list)
    assert [*map(bool, results)] == [True, False]
    with pytest.raises(AssertionError, match=r"1 of 2 do not hold: .*rollout_ends"):
        assert results
    with pytest.raises(AssertionError, match="VIOLATED  the rollout of Deployment api"):
        results.require()


def test_a_property_is_required_of_the_results_that_have_it() -> None:
    results = kubeproof.manifests(ROOT / "docs/examples/api.yaml", events=["install", "rollout"], nodes=4)
    assert results.require("rollout_ends")
    with pytest.raises(AssertionError, match="the required property 'rollout_end' does not exist"):
        results.require("rollout_end")


def test_no_results_are_no_pass() -> None:
    assert not kubeproof.Outcomes()
    with pytest.raises(AssertionError, match="nothing was checked"):
        kubeproof.Outcomes().require()


def test_explore() -> None:
    assert kubeproof.explore("two-phase-commit", managers=3).require().distinct == 288
    found = kubeproof.explore(model, clients=2)
    assert (found.property, found.steps) == ("reads_a_write", len(found.evidence))
    with pytest.raises(InvalidInput, match="managerz"):
        kubeproof.explore("two-phase-commit", managerz=3)
    with pytest.raises(InvalidInput, match="expected a function at the top"):
        kubeproof.explore(lambda: None)


def test_the_others() -> None:
    assert all(each.holds and each.proved == each.obligations for each in kubeproof.prove("lease").require())
    violated = kubeproof.simulate(seed=1, events=50_000, faults=["crash"], bugs=["vote_not_stored"])
    assert kubeproof.check(violated.run or "").property == violated.property is not None
    placed = kubeproof.schedule(ROOT / "docs/examples/cluster.yaml", str(ROOT / "docs/examples/web.yaml"))
    assert placed.node in placed.best


def test_a_notebook_shows_text_as_text() -> None:
    assert "<script>" not in kubeproof.check("<script>alert(1)</script>")._repr_html_()


TESTS = f"""
import shutil
import pytest

def test_good(kubeproof_recording):
    shutil.copy({str(ROOT / "traces/good-plain.ndjson")!r}, kubeproof_recording)

def test_bad(kubeproof_recording):
    shutil.copy({str(BAD)!r}, kubeproof_recording)

def test_nothing_recorded(kubeproof_recording):
    pass

@pytest.mark.kubeproof("log", format_="run")
def test_marked(tmp_path):
    shutil.copy({str(BAD)!r}, tmp_path / "log")

@pytest.mark.kubeproof("log")
def test_its_own_failure_counts(tmp_path):
    assert 1 == 2
"""


@pytest.mark.parametrize("verbosity", ["-q", "-v"])
def test_the_plugin(tmp_path: Path, verbosity: str) -> None:
    (tmp_path / "test_mine.py").write_text(TESTS)
    done = subprocess.run(
        [sys.executable, "-m", "pytest", verbosity, "-rf"], cwd=tmp_path, capture_output=True, text=True, check=False
    )
    failed = {line.split(" - ")[0]: line for line in done.stdout.splitlines() if line.startswith("FAILED ")}
    assert [name.partition("::")[2] for name in failed] == [
        "test_bad",
        "test_nothing_recorded",
        "test_marked",
        "test_its_own_failure_counts",
    ], done.stdout
    failures = done.stdout.partition("short test summary")[0]  # in CI the summary has whole messages too
    assert failures.count("VIOLATED  node 3 has restarted") == failures.count(" [durable_state]\n") == 2
    assert ("\nunchecked properties:\n" in failures) == (verbosity == "-v")
    assert "assert 1 == 2" in done.stdout


WITHOUT_CONSTANTS = """
import pytest
from hypothesis.internal.conjecture import providers

providers._get_local_constants = providers.Constants
pytest.console_main()
"""
"""Runs pytest. Hypothesis would parse all imported sources for constants to try, which takes longer than the tests."""


def test_the_page_about_it() -> None:
    command = [sys.executable, "-c", WITHOUT_CONSTANTS, "-q", "docs/examples/test_mine.py"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert "3 passed" in done.stdout, done.stdout


@settings(max_examples=50, deadline=None, suppress_health_check=[HealthCheck.too_slow])  # the machine may be busy
@given(testing.histories())
def test_histories_are_linearizable(history: object) -> None:
    assert judge(KeyValue(), history, Limits()).verdict == "holds"


def test_a_store_that_forgets_is_found() -> None:
    def start(forgets: bool) -> object:
        server = Server.alone()

        def send(request: object) -> object:
            if forgets and isinstance(request, PutRequest) and request.value:
                request = request._replace(value=b"forgotten")
            answer = server.answer(request, 0)
            if isinstance(answer, StoreError):
                raise answer
            return answer

        return send

    steps = settings(max_examples=20, stateful_step_count=15, deadline=None, derandomize=True, phases=[Phase.generate])
    run_state_machine_as_test(testing.store_machine(lambda: start(False)), settings=steps)
    # Hypothesis' draws change with the source, even if derandomized, and 20 examples may miss the bug. The search stops at it.
    until_found = settings(steps, max_examples=2_000, report_multiple_bugs=False)
    with pytest.raises(AssertionError, match=r"expected .*Response.*, got"):
        run_state_machine_as_test(testing.store_machine(lambda: start(True)), settings=until_found)
