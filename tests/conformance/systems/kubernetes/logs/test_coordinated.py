"""Logs of coordinated leader election. coordinated/ has the lines about it from kube-apiserver and kube-scheduler 1.34.3."""

import gzip
import json
import re
import shutil
from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.incident.summary import summarize_incident

LOGS = Path(__file__).with_name("coordinated")
AUDIT, ORDINARY = "audit.log.gz", "*.log"


def check(folder, story, pattern="*"):
    for file in (LOGS / story).glob(pattern):
        shutil.copy(file, folder)
    return check_file(str(folder), None, Limits())


def check_edited(folder, story, edit):
    (folder / "audit.log").write_text(edit(gzip.decompress((LOGS / story / AUDIT).read_bytes()).decode()))
    return check_file(str(folder), None, Limits())


def summarize(result):
    return " ".join(summarize_incident(result.details.incident, ""))


@pytest.mark.parametrize("pattern", [AUDIT, ORDINARY])
def test_a_handover_is_no_violation_and_no_vacancy(tmp_path, pattern):
    result = check(tmp_path, "older_candidate", pattern)
    assert result.verdict is Verdict.HOLDS
    assert "no leader" not in result.message
    assert ("to step down for a better candidate" in summarize(result)) == (pattern == ORDINARY)


@pytest.mark.parametrize(("pattern", "violated"), [(AUDIT, "lease_takeover_after_expiry"), (ORDINARY, "one_active_leader")])
def test_two_leaders_are_found(tmp_path, pattern, violated):
    [violation] = check(tmp_path, "clock_behind", pattern).details.violations
    assert violation.property == violated
    assert "check the holder's clock" in violation.advice


@pytest.mark.parametrize(
    ("story", "pattern", "expected"),
    [
        ("lost_write", "*", "70.7 s.* the API server has elected .*, which does not renew it"),
        ("lost_write", ORDINARY, "82.9 s.* its candidates find it expired"),
        ("dead_preferred", AUDIT, ".* which yields to the preferredHolder"),
    ],
)
def test_a_lease_without_a_leader_is_named_once(tmp_path, story, pattern, expected):
    result = check(tmp_path, story, pattern)
    assert result.verdict is not Verdict.VIOLATED
    assert result.message.count("had no leader") == 1
    assert re.search(f"Lease kube-scheduler (has )?had no leader .*{expected}", summarize(result))


def test_the_structured_lines_of_later_releases_are_read(tmp_path):
    text = (LOGS / "lost_write/kube-scheduler-3.log").read_text()
    (tmp_path / "scheduler.log").write_text(re.sub("lock has expired: (.*)", r'"Lease has expired" lock="\1"', text))
    assert "had no leader" in check_file(str(tmp_path), None, Limits()).message


@pytest.mark.parametrize("executable", ["kube-apiserver", "k3s"])
def test_a_holder_that_never_renews_is_no_leader(tmp_path, executable):
    result = check_edited(tmp_path, "lost_write", lambda text: text.replace('"kube-apiserver/', f'"{executable}/'))
    assert [each.holder[:7] for each in result.details.leaders if each.holder] == ["vm_de4e", "vm_882d"]


def test_transitions_count_without_a_strategy(tmp_path):
    result = check_edited(tmp_path, "lost_write", lambda text: text.replace(',"strategy":"OldestEmulationVersion"', ""))
    assert {violation.property for violation in result.details.violations} == {"lease_transitions_counted"}


def test_a_preferred_holder_does_not_extend_the_lease(tmp_path):
    def mark_before_the_grant(text):
        events = [event for event in map(json.loads, text.splitlines()) if event["verb"] == "update"]
        index = next(index for index, event in enumerate(events) if event["user"]["username"] == "system:apiserver")
        renewal, grant = events[index - 1 : index + 1]
        mark = json.loads(json.dumps(grant)) | {"auditID": "mark"}
        mark["requestObject"]["spec"] = mark["responseObject"]["spec"] = renewal["responseObject"]["spec"] | {
            "preferredHolder": "b"
        }
        version = str(int(grant["responseObject"]["metadata"]["resourceVersion"]) - 1)
        for metadata in (mark["responseObject"]["metadata"], grant["requestObject"]["metadata"], grant["objectRef"]):
            metadata["resourceVersion"] = version
        return "".join(f"{json.dumps(event)}\n" for event in [*events[:index], mark, grant])

    result = check_edited(tmp_path, "lost_write", mark_before_the_grant)
    assert result.verdict is Verdict.HOLDS
    assert "lease_takeover_after_expiry" not in result.details.not_judged
