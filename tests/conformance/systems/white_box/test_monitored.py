"""Each rule of the monitored executions finds a mistake that is planted in impl/. `verify --shipped` has the clean runs."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from benchmarks.mutants.mutations import Mutation, apply
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import explore
from kubeproof.conformance.scenarios.replay import replay
from kubeproof.conformance.systems.white_box.model import SUBJECTS

LINES = (Path(__file__).parent / "planted.tsv").read_text().splitlines()[1:]
ROWS = {rule: rest for rule, *rest in (line.split("\t") for line in LINES)}
"""For each rule a subject, and a file of impl/ with a text and its wrong replacement."""
OF_EACH_SUBJECT = "sent_is_durable", "reads_are_linearizable", "lease_is_a_register", "writes_need_a_fresh_lease"


@pytest.fixture(autouse=True)
def _counterexamples_in(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


def test_a_result_names_the_size_of_its_sample() -> None:
    bounds = explore("monitored-electors", ["seeds=2", "steps=20"], Limits()).details["bounds"]
    assert {name: bound["value"] for name, bound in bounds.items()} == {"seeds": 2, "steps": 20}


@contextmanager
def planted(rule: str) -> Iterator[str]:
    """Plant the mistake of a rule, and yield the scenario that must find it."""
    subject, path, old, new = ROWS[rule]
    replaced = apply(Mutation.of(f"impl/{path}", old, new))
    try:
        yield f"monitored-{subject}"
    finally:
        for function, code in replaced:
            function.__code__ = code


@pytest.mark.parametrize("rule", [pytest.param(rule, marks=() if rule in OF_EACH_SUBJECT else pytest.mark.long) for rule in ROWS])
def test_the_rule_finds_its_mistake(rule: str) -> None:
    with planted(rule) as scenario:
        result = explore(scenario, (), Limits())
    assert (result.verdict, result.property) == (Verdict.VIOLATED, rule)


def test_each_rule_has_a_mistake() -> None:
    assert {rule.id for subject in SUBJECTS.values() for rule in subject.rules} == set(ROWS)


def test_a_counterexample_says_who_did_what_and_replays() -> None:
    with planted("sent_is_durable") as scenario:
        result = explore(scenario, (), Limits())
        assert "takes its next step: a crash would lose" in result.details["evidence"][-1]["what"]
        assert replay(result.details["counterexample"], Limits()).verdict is Verdict.HOLDS
