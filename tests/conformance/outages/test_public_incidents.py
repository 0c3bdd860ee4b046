"""The default `failover` names the single point of failure of public incidents.

We wrote the setups in incidents/ from excerpts of the reports, and chose the counts and timers that those omit. cases.tsv has the
source of each, its right result, which is model-labelled, and a pattern that says the same in kubeproof's words.
"""

import csv
import re
from pathlib import Path

import pytest

from kubeproof.conformance.commands.table import present
from kubeproof.conformance.outages.result import check_failover
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.together import diagnose_all
from kubeproof.conformance.run.limits import Limits
from tests.sampling import sample

INCIDENTS = Path(__file__).with_name("incidents")
CASES = csv.DictReader((INCIDENTS / "cases.tsv").read_text().splitlines(), delimiter="\t")
PATTERNS = {case["file"]: case["pattern"] for case in CASES}
MISSED = ("incident-08.yaml", "incident-09.yaml", "incident-11.yaml")
"""The first gets only a warning, and no description can express the others."""


def is_named(name, pattern):
    """Whether one violation or hazard of a setup gives both the fault and its consequence."""
    # No setup has a limit, so simulations would only add typical times.
    results = check_failover([str(INCIDENTS / name)], Limits(), seeds=0)
    problems = diagnose_all([*map(present, results)]).problems
    alarms = [problem for problem in problems if problem.heading in (Heading.VIOLATED, Heading.HAZARD)]
    return any(re.search(pattern, " ".join([alarm.sentence, *alarm.why])) for alarm in alarms)


def test_each_incident_has_a_pattern():
    assert PATTERNS.keys() == {path.name for path in INCIDENTS.glob("*.yaml")}


@pytest.mark.parametrize("name", sample([*PATTERNS], ["incident-01.yaml"]))
def test_an_incident_is_named_unless_it_is_a_known_miss(name):
    assert is_named(name, PATTERNS[name]) == (name not in MISSED)


def test_an_alarm_about_another_fault_does_not_count():
    assert not is_named("incident-15.yaml", PATTERNS["incident-01.yaml"])
