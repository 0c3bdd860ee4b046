"""An invalid object in a log is a gap, and any other exception in the reference or in a rule is an internal error."""

from importlib import import_module

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.cli import main
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.history import writes
from kubeproof.conformance.systems.kubernetes.objects.validity import find_stored_problem
from kubeproof.conformance.systems.kubernetes.rules import replicas
from kubeproof.conformance.systems.kubernetes.write_validation import versions
from tests.conformance.systems.kubernetes.logs.audited import write_log
from tests.conformance.systems.kubernetes.logs.test_explanations import ID, plant_image, record, select
from tests.internal_errors import PLANTED

replica_set = import_module("kubeproof.impl.controllers.replica_set")


@pytest.fixture
def run_check(tmp_path, monkeypatch):
    """Runs the command in this process, which has the planted bug, and returns its exit code."""

    def run(events):
        monkeypatch.setattr("sys.argv", ["kubeproof", "check", write_log(tmp_path / "audit.log", events), "--jobs", "1"])
        with pytest.raises(SystemExit) as ended:
            main()
        return ended.value.code

    return run


def misspell(*_arguments, **_options):
    raise KeyError(PLANTED)


def damage_first_replica_set(events):
    event = select(events, "create", "replicasets")[0]
    for part in ("requestObject", "responseObject"):
        del event[part]["spec"]["template"]
    return events.index(event) + 1


@pytest.mark.parametrize(
    ("module", "function"),
    [(replica_set, "_status"), (versions, "apply_call"), (replicas, "get_spec_replicas"), (writes, "_is_explained")],
)
def test_a_bug_of_kubeproof_is_an_internal_error(run_check, monkeypatch, module, function):
    events = record()
    plant_image(events)
    assert run_check(events) == 1
    monkeypatch.setattr(module, function, misspell)
    assert run_check(events) == 4


def test_an_invalid_object_hides_no_bug_of_the_reference(run_check, monkeypatch):
    events = record()
    damage_first_replica_set(events)
    monkeypatch.setattr(replica_set, "_status", misspell)
    assert run_check(events) == 4


def test_an_invalid_object_is_a_gap_with_its_line_and_field(tmp_path):
    events = record()
    line = damage_first_replica_set(events)
    result = check_file(write_log(tmp_path / "audit.log", events), None, Limits())
    [gap] = [gap for gap in result.gaps if gap.properties == (ID,) and gap.place == (result.subject, line)]
    assert (result.details.properties[ID], gap.kind) == (Verdict.UNKNOWN, GapKind.UNREAD)
    assert f"audit.log:{line}: the response of POST" in gap.reason
    assert gap.reason.endswith("spec.template: expected a value")


def test_an_invalid_object_hides_no_violation_elsewhere(tmp_path):
    events = record()
    plant_image(events)
    damage_first_replica_set(events)
    result = check_file(write_log(tmp_path / "audit.log", events), None, Limits())
    assert result.details.properties[ID] is Verdict.VIOLATED


def test_an_invalid_object_is_a_gap_of_the_rules_that_read_it(tmp_path):
    events = record()
    for event in events:
        if event.get("responseObject", {}).get("kind") == "Deployment":
            event["responseObject"]["spec"]["strategy"]["rollingUpdate"]["maxSurge"] = "many"
    result = check_file(write_log(tmp_path / "audit.log", events), None, Limits(), custom_controllers=["all"])
    assert result.verdict is Verdict.UNKNOWN
    assert "spec.strategy.rollingUpdate.maxSurge" in result.message


@pytest.mark.parametrize(
    ("part", "field", "value"),
    [("spec", "replicas", "2"), ("spec", "replicas", None), ("spec", "replicas", -1), ("metadata", "uid", "")],
    ids=["type", "default", "validation", "set by the server"],
)
def test_the_invalid_field_is_named(part, field, value):
    stored = select(record(), "create", "replicasets")[0]["responseObject"]
    assert find_stored_problem(stored, "apps/v1", "ReplicaSet") == ""
    stored[part][field] = value
    assert find_stored_problem(stored, "apps/v1", "ReplicaSet").startswith(f"{part}.{field}: ")
