"""The rules about controllers on the logs of a real control plane: whole, in parts, and with a specification changed."""

import gzip
import json
from itertools import combinations

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Recording
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.rules.controllers import select_rules_for_logs
from tests.conformance.systems.kubernetes.logs.decided import decide_recordings
from tests.recorded import TESTDATA
from tests.sampling import sample

GIVEN = TESTDATA / "kubernetes" / "baseline"
RULES = {rule.id for rule in select_rules_for_logs()}
SERVERS = "a1", "a2", "a3"


def read(*names):
    return {name: gzip.decompress(next(GIVEN.glob(f"{name}.*.gz")).read_bytes()) for name in names}


def audit_logs(servers=SERVERS):
    return read(*[f"audit-{server}" for server in servers])


def check(files, jobs=1, custom=()):
    recordings = [Recording(name, iter([text])) for name, text in files.items()]
    return decide_recordings(recordings, Limits(), jobs=jobs, custom_controllers=custom)


def check_rules(files, jobs=1):
    """Check the files without the costly comparison of each write with the reference."""
    return check(files, jobs, custom=["all"])


def without_surge(files):
    return {name: text.replace(b'"maxSurge":"25%"', b'"maxSurge":0') for name, text in files.items()}


def cut(text, begin, end):
    lines = text.splitlines(keepends=True)
    return b"".join(lines[int(begin * len(lines)) : int(end * len(lines))])


@pytest.mark.parametrize(
    ("watches", "judge"), [((), check_rules), (("watch-a1",), check), pytest.param((), check, marks=pytest.mark.slow)]
)
def test_the_real_components_keep_the_rules(watches, judge):
    found = judge(audit_logs() | read(*watches))
    assert found.violations == []
    assert sum(verdict is Verdict.HOLDS for id_, verdict in found.properties.items() if id_ in RULES) >= 20


@pytest.mark.parametrize("jobs", sample([1, 2], [2]))
def test_a_rollout_beyond_its_surge_is_found_at_its_line(monkeypatch, jobs):
    monkeypatch.setattr("kubeproof.conformance.systems.kubernetes.logs.check.FEW_EVENTS", 0)
    files = without_surge(audit_logs())
    violation = check_rules(files, jobs).violations[0]
    write = violation.evidence[0]
    event = json.loads(files[write.file].splitlines()[write.line - 1])
    assert (violation.property, event["objectRef"]["resource"]) == ("surge_is_kept", "replicasets")
    assert violation.evidence[1].what.startswith("the state of Deployment default/")
    assert event["userAgent"].endswith("deployment-controller")


@pytest.mark.parametrize("servers", sample([*combinations(SERVERS, 1), *combinations(SERVERS, 2)], [tuple(SERVERS)[:2]]))
def test_without_the_log_of_a_server_no_rule_holds_or_is_violated(servers):
    verdicts = check_rules(audit_logs(servers)).properties
    assert {verdicts[id_] for id_ in RULES & verdicts.keys()} <= {Verdict.UNKNOWN}


@pytest.mark.slow
@pytest.mark.parametrize(("begin", "end"), [(0, 0.9), (0.05, 1)])
def test_logs_of_different_times_are_checked_in_their_common_time(begin, end):
    files = audit_logs()
    files["audit-a3"] = cut(files["audit-a3"], begin, end)
    assert check(files).violations == []
    assert check(without_surge(files)).violations[0].property == "surge_is_kept"
