"""`kubeproof operator --spec` on single records. The tutorial docs/designs.md runs whole campaigns."""

import json
import pickle
from pathlib import Path

import pytest

import kubeproof
from kubeproof.conformance.cli.init import EXAMPLES
from kubeproof.conformance.operators.design import DesignOracle
from kubeproof.conformance.operators.harness.inputs import Fault, OperatorTest
from kubeproof.conformance.operators.harness.record import OPERATOR, USER, Ending, Exchange, Key, Record, RecordedWrite
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.impl.apiserver.bodies import PROTOBUF
from kubeproof.impl.apiserver.messages import Request

ROOT = Path(__file__).parents[3]
REPLICATOR = str(ROOT / "benchmarks/real_operators/replicator.py")
PATH = "/api/v1/namespaces/team/configmaps/settings"
SOURCE = {"replicator.v1.mittwald.de/replicate-to": "team"}
COPY = {"replicator.v1.mittwald.de/replicated-from-version": "1"}
GOAL = "@design.goal\ndef has_value(each: ConfigMap):\n    return each.value.is_set\n"


def make_config_map(namespace, annotations, value):
    metadata = {"name": "settings", "namespace": namespace, "uid": namespace, "annotations": annotations}
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"key": value}}


def encode_field(number, content):
    return bytes([number << 3 | 2, len(content)]) + content


def encode_protobuf(version):
    """Return the update of a ConfigMap as client-go sends it, with nothing but its resourceVersion."""
    type_ = encode_field(1, b"v1") + encode_field(2, b"ConfigMap")
    body = b"k8s\0" + encode_field(1, type_) + encode_field(2, encode_field(1, encode_field(6, version.encode())))
    return Request("PUT", PATH, {}, {"content-type": PROTOBUF}, body)


def encode_json(version):
    return Request("PUT", PATH, body=json.dumps({"metadata": {"resourceVersion": version}}).encode())


def check_update(request, faults=(), reached=(), users_verb="patch", exchanges=(), design=REPLICATOR):
    """Check a test in which the source exists from the setup on, and the operator copies it, and then its change."""
    source = Key("configmaps", "default", "settings")
    copy = source._replace(namespace="team")
    sources = [make_config_map("default", SOURCE, value) for value in "ab"]
    copies = [make_config_map("team", COPY, value) for value in "ab"]
    writes = (
        RecordedWrite(0, OPERATOR, "create", copy, None, copies[0]),
        RecordedWrite(1, USER, users_verb, source, *sources),
        RecordedWrite(1, OPERATOR, "update", copy, *copies, request=request),
    )
    record = Record(OperatorTest(faults), Ending("completed", 1), writes=writes, reached=reached, exchanges=exchanges)
    return pickle.loads(pickle.dumps(DesignOracle(design))).check(record, {source: sources[0]})


@pytest.mark.parametrize("encode", [encode_json, encode_protobuf])
def test_an_update_needs_the_resource_version_that_the_design_has(encode):
    record, tally = check_update(encode("7"))
    assert not record.rule_findings
    assert tally.taken == {"create_copy": 1, "update_copy": 1}

    record, _ = check_update(encode(""))
    [finding] = record.rule_findings
    assert (finding.property, finding.code, finding.step) == ("follows_specification", "update_copy", 1)
    assert "the request has no resourceVersion" in finding.cause


@pytest.mark.parametrize("verb", ["patch", "apply", "put"])
def test_a_change_by_a_user_is_an_update_whatever_its_verb(verb):
    _, tally = check_update(encode_json("7"), users_verb=verb)
    assert tally.uncovered is None


def test_a_request_that_cannot_be_read_is_a_gap():
    record, _ = check_update(Request("PUT", PATH, body=b"metadata: {}"))
    assert not record.rule_findings
    assert [gap.properties for gap in record.gaps] == [("follows_specification",)]


def test_the_writes_of_an_older_version_are_not_checked():
    record, tally = check_update(encode_json(""), (Fault("upgrade", 1),), reached=(3,))
    assert not record.rule_findings
    assert "the older version creates ConfigMap team/settings" in tally.uncovered.text


@pytest.mark.parametrize("version", ["7", ""])
def test_a_request_without_an_effect_needs_its_precondition_too(version):
    repeated = Exchange(3, encode_json(version), 200, make_config_map("team", COPY, "b"))
    record, _ = check_update(encode_json("7"), exchanges=(repeated,))
    assert [finding.code for finding in record.rule_findings] == ([] if version else ["update_copy"])


@pytest.mark.parametrize(
    ("url", "unwatched"),
    [
        ("/api/v1/configmaps?watch=1", []),
        ("/api/v1/namespaces/team/configmaps?watch=1", ["default"]),
        ("/api/v1/configmaps?watch=1&labelSelector=copy", ["team"]),
        ("/api/v1/configmaps", ["team"]),
    ],
)
def test_a_declared_watch_must_deliver_all_objects_of_its_kind(tmp_path, url, unwatched):
    design = tmp_path / "design.py"
    design.write_text(f"{Path(REPLICATOR).read_text()}\ndesign.watch(ConfigMap)\n")
    record, _ = check_update(encode_json("7"), exchanges=(Exchange(0, Request.to("GET", url), 200),), design=str(design))
    assert [finding.objects[0].namespace for finding in record.rule_findings] == unwatched


@pytest.mark.parametrize("is_declared", [True, False])
def test_only_an_undeclared_event_excuses_a_goal_and_a_finalizer_of_the_operator_does_not(tmp_path, is_declared):
    design = tmp_path / "design.py"
    design.write_text(Path(REPLICATOR).read_text() + GOAL)
    source = Key("configmaps", "default", "settings")
    copy = source._replace(namespace="team")
    created = make_config_map("team", COPY, "a")
    edited = make_config_map("team", COPY if is_declared else {}, "")
    created["metadata"]["finalizers"] = edited["metadata"]["finalizers"] = ["kopf.zalando.org/KopfFinalizerMarker"]
    writes = RecordedWrite(1, OPERATOR, "create", copy, None, created), RecordedWrite(1, USER, "patch", copy, created, edited)
    test = OperatorTest((Fault("edit-child", 1),))
    record = Record(test, Ending("completed", 1), writes=writes, reached=(1,), converged=((1, 2),))
    record, tally = DesignOracle(str(design)).check(record, {source: make_config_map("default", SOURCE, "a")})
    assert [finding.property for finding in record.rule_findings] == (["has_value"] if is_declared else [])
    assert is_declared or "does not allow other clients" in tally.excused["has_value"]


@pytest.mark.parametrize(
    ("rests", "remarks"),
    [([(), ((1, 1),)], ["checked after steps of the plan had converged: the goal has_value"]), ([()], [])],
    ids=["one test converges", "none converges"],
)
def test_a_goal_is_named_as_checked_only_if_some_test_has_come_to_rest(tmp_path, rests, remarks):
    design = tmp_path / "design.py"
    design.write_text(Path(REPLICATOR).read_text() + GOAL)
    oracle = DesignOracle(str(design))
    source = Key("configmaps", "default", "settings")
    write = RecordedWrite(1, USER, "create", source, None, make_config_map("default", SOURCE, "a"))
    for converged in rests:
        _, tally = oracle.check(Record(OperatorTest(()), Ending("completed", 1), writes=(write,), converged=converged), {})
        oracle.total.add(tally)
    assert [line for line in oracle.describe_coverage("the tests").remarks if "has_value" in line] == remarks
    assert ("has_value" in oracle.make_account(has_tests=True).outside) == (not remarks)


def test_the_reason_for_an_unchecked_goal_comes_from_a_test_that_has_come_to_rest(tmp_path):
    design = tmp_path / "design.py"
    design.write_text(Path(REPLICATOR).read_text() + GOAL)
    oracle = DesignOracle(str(design))
    write = RecordedWrite(1, USER, "create", Key("services", "default", "web"), None, {"metadata": {"name": "web"}})
    for converged in [(), ((1, 1),), ()]:
        _, tally = oracle.check(Record(OperatorTest(()), Ending("completed", 1), writes=(write,), converged=converged), {})
        oracle.total.add(tally)
    assert oracle.make_account(has_tests=True).outside["has_value"] == "the run has no write or object that it is about"


def test_the_design_of_rbac_manager_maps_all_its_kinds():
    checker = DesignOracle(str(ROOT / "benchmarks/real_operators/rbac_manager.py")).checker
    assert [*checker.mapping.by_resource] == ["rbacdefinitions.rbacmanager.reactiveops.io", "rolebindings"]


@pytest.mark.parametrize(
    ("spec", "problem"),
    [("replica_set", "expected FILE.py"), (ROOT / "docs/examples/fencing.py", "expected a Design"), ("absent.py", "absent.py")],
    ids=["shipped", "specification", "absent"],
)
def test_anything_but_a_design_is_refused_before_the_operator_starts(spec, problem):
    with pytest.raises(InvalidInput, match=problem):
        kubeproof.operator(EXAMPLES / "ports/plan.yaml", "false", spec=spec)


HAZARD = '@design.hazard(cause="Its cache lags.", advice="Wait.")\n'
CURRENT = """
@design.on_create
def copies_are_current(copy: ConfigMap):
    return ConfigMap.exists(namespace="default", name=copy.name, value=copy.value)
"""


@pytest.mark.parametrize(
    ("declaration", "faults", "reached", "is_excused"),
    [
        (HAZARD, ["hold"], (0,), True),
        (HAZARD, [], (), False),
        (HAZARD, ["hold"], (None,), False),
        (HAZARD, ["hold"], (2,), False),
        (HAZARD, ["standby"], (0,), False),
        (HAZARD, ["reject"], (0,), False),
        (HAZARD, ["kill-after"], (0,), False),
        (HAZARD.replace("(cause", '(when=["restart"], cause'), ["kill-after"], (0,), True),
        (HAZARD.replace("(cause", '(when=["restart"], cause'), ["hold"], (0,), False),
        ("", ["hold"], (0,), False),
    ],
)
def test_only_an_earlier_fault_excuses_a_declared_hazard(tmp_path, declaration, faults, reached, is_excused):
    design = tmp_path / "design.py"
    design.write_text(Path(REPLICATOR).read_text() + declaration + CURRENT.lstrip())
    source = Key("configmaps", "default", "settings")
    sources = [make_config_map("default", SOURCE, value) for value in "ab"]
    writes = (
        RecordedWrite(1, USER, "patch", source, *sources),
        RecordedWrite(1, OPERATOR, "create", source._replace(namespace="team"), None, make_config_map("team", COPY, "a")),
    )
    test = OperatorTest(tuple(Fault(kind, 1) for kind in faults))
    record = Record(test, Ending("completed", 1), writes=writes, reached=reached)
    (finding,) = DesignOracle(str(design)).check(record, {source: sources[0]})[0].rule_findings
    assert (finding.property, finding.excuse is not None) == ("copies_are_current", is_excused)
    assert pickle.loads(pickle.dumps(finding)).excuse == finding.excuse  # A worker returns it.
