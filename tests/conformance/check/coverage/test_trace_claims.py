"""False claims about the traces of a specification are found, and what has no evidence is not counted."""

import gzip
import json

import pytest
import yaml

from kubeproof.conformance.check.coverage.checking import check_coverage, check_recording, write_edited
from kubeproof.conformance.check.coverage.claims import FOLDER, Recording, load_claims, measure_coverage
from kubeproof.conformance.check.coverage.edits import Change, apply_changes
from kubeproof.conformance.check.coverage.environment import check_environment
from kubeproof.conformance.check.specification import check_against
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import decide
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.models import catalogue
from kubeproof.models.missed_writes import CAUSES

NAME = "availability"
GUARD = "shrink.more_than_needed"
TRACE = [
    {"sorts": {"replica": ["r"]}, "initial": {"needed": [["r"]]}},
    {"action": "become_available", "args": {"p": "a"}},
    {"action": "become_available", "args": {"p": "b"}},
    {"action": "shrink", "args": {"x": "x"}},
    {"action": "delete", "args": {"p": "a", "x": "x"}},
]
RECORDING = {"files": "run.ndjson", "actions": ["become_available", "shrink"]}
TOO_FEW = {"line": 3, "drop": True}
NOT_REDUCED = {"line": 5, "set": {"args.x": "y"}}


def claim_edit(*changes, guard=GUARD, file="run.ndjson"):
    return {"guards": {guard: {"says": "It is wrong.", "file": file, "changes": [*changes]}}}


def write(folder, claims, trace=TRACE):
    (folder / "run.ndjson").write_text("".join(f"{json.dumps(line)}\n" for line in trace))
    (folder / f"{NAME}.yaml").write_text(yaml.safe_dump({"recordings": [RECORDING]} | claims))


def check(folder, claims, trace=TRACE, **options):
    write(folder, claims, trace)
    return check_coverage(NAME, Limits(), folder=folder, **options)


@pytest.mark.parametrize("name", catalogue.NAMES)
def test_no_action_or_guard_of_a_shipped_specification_is_open(name):
    """A guard that reads what the mapping of logs omits accepts every log. Only an edit that it must reject shows that."""
    spec = catalogue.load(name)
    actions, guards = measure_coverage(spec, load_claims(spec))
    assert [*actions.open, *guards.open] == [], (
        f"add a recording, an edit or a reason to traces/specifications/{name}.yaml, and run"
        f" `python -m tools.trace_coverage {name}`. If the edit is accepted, the guard is empty in logs: keep the objects that it"
        " reads in the excerpt of conformance/systems/kubernetes/refinement/real_writes/"
    )


def test_true_claims_hold(tmp_path):
    result = check(tmp_path, claim_edit(TOO_FEW))
    assert (result.verdict, result.message) == (Verdict.HOLDS, "2 of 10 actions occur, 1 of 3 guards reject an edit")


@pytest.mark.parametrize(
    ("claims", "message"),
    [
        ({"recordings": [RECORDING | {"actions": ["fail"]}]}, "run.ndjson has no step of fail"),
        (claim_edit({"line": 5, "drop": True}), f"the edit for {GUARD}: expected violated, got holds"),
        (claim_edit(NOT_REDUCED), "without that guard: expected holds, got violated"),
        (claim_edit(TOO_FEW, NOT_REDUCED), "without that guard: expected holds, got violated"),
        (claim_edit({"line": 4, "set": {"action": "unknown"}}), "expected violated, got invalid"),
    ],
    ids=["absent action", "harmless edit", "another guard", "two guards", "malformed edit"],
)
def test_a_false_claim_is_violated(tmp_path, claims, message):
    result = check(tmp_path, claims)
    assert result.verdict is Verdict.VIOLATED
    assert message in result.message


def test_a_recording_must_hold(tmp_path):
    result = check(tmp_path, {}, [*TRACE[:2], *TRACE[3:]])
    assert result.verdict is Verdict.VIOLATED
    assert "run.ndjson: expected holds, got violated" in result.message


@pytest.mark.parametrize(
    ("claims", "message"),
    [
        ({"recordings": [RECORDING | {"actions": ["shrinks"]}]}, "expected an action of availability"),
        (claim_edit(TOO_FEW, guard="shrink.gone"), "expected a guard of availability"),
        (claim_edit(TOO_FEW, file="other.ndjson"), "expected a file of a recording"),
        (claim_edit({"line": 9, "drop": True}), "no line is selected"),
        (claim_edit({"line": 3, "remove": True}), "remove"),
        ({"unseen": [{"names": ["shrink"], "because": "It is hidden."}]}, "without evidence, got 'shrink'"),
        ({"unseen": [{"names": ["crash"], "because": "It is hidden."}]}, "without evidence, got 'crash'"),
    ],
)
def test_claims_that_do_not_fit_are_invalid(tmp_path, claims, message):
    result = check(tmp_path, claims)
    assert result.verdict is Verdict.INVALID
    assert message in result.message


def test_a_sample_counts_only_what_it_has_checked(tmp_path):
    guards = claim_edit(NOT_REDUCED, guard="delete.was_reduced")["guards"] | claim_edit(TOO_FEW)["guards"]
    assert "1 of 3 guards" in check(tmp_path, {"guards": guards}, sample=1).message


def test_what_has_neither_evidence_nor_a_reason_is_open(tmp_path):
    write(tmp_path, {"unseen": [{"names": ["del*"], "because": "It is hidden."}]})
    spec = catalogue.load(NAME)
    actions, guards = measure_coverage(spec, load_claims(spec, tmp_path))
    assert actions == (
        ["become_available", "shrink"],
        {"delete": "It is hidden."},
        ["fail", *CAUSES, "count_reported", "keep_unavailable"],
    )
    assert guards == ([], {"delete.was_reduced": "It is hidden."}, [GUARD, "keep_unavailable.new_reduction"])


def test_a_wrong_write_of_the_environment_is_found_only_there(tmp_path):
    """An edit of a shipped audit log makes a failed pod succeed, which is no write of the Job controller."""
    claims = load_claims(catalogue.load("job"))
    paths = write_edited(claims, "succeed.is_active", tmp_path)
    assert check_against("job", paths, None, Limits()).verdict is Verdict.HOLDS
    result = check_environment("job", paths, Limits())
    assert result.verdict is Verdict.VIOLATED
    assert "succeed is not possible: its guard is_active does not hold" in result.message


@pytest.mark.parametrize(("sender", "rejections"), [("replicaset-controller", 10), ("job-controller", 0)])
def test_a_forbidden_request_is_a_step_only_of_its_own_controller(tmp_path, sender, rejections):
    log = gzip.decompress((FOLDER / "audit/refused.log.gz").read_bytes()).decode()
    forbidden = Change(where={"verb": "create", "objectRef.name": None}, replace={"replicaset-controller": sender})
    path = tmp_path / "audit.log"
    path.write_text(apply_changes(log, [forbidden]))
    actions = check_environment("replica_set", [str(path)], Limits()).get_details(CheckDetails).actions
    assert (actions.get("reject", 0), actions["reject_deletion"]) == (rejections, 4)


@pytest.mark.parametrize(
    ("log", "action", "outside", "verdict"),
    [
        ("pause", "process_pause", True, Verdict.HOLDS),
        ("pause", "process_pause", False, Verdict.VIOLATED),
        ("pause", "lease_release", True, Verdict.VIOLATED),
        ("election", "lease_release", True, Verdict.VIOLATED),
    ],
)
def test_a_recording_outside_the_claim_is_unknown_and_has_its_actions(log, action, outside, verdict):
    recording = Recording([f"audit/{log}.log.gz"], [action], outside=outside)
    assert decide(check_recording("election", recording, Limits())).verdict is verdict
