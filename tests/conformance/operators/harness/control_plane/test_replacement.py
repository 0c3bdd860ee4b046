"""A command that replaces built-in controllers or the scheduler: its rules, its clock, and the faults that need a leader."""

import json
import re
import shutil

import pytest

from kubeproof.conformance.conform.components import get_batching_s
from kubeproof.conformance.operators.harness.control_plane.replacement import Replacement
from kubeproof.conformance.operators.harness.control_plane.rules import ESTABLISHED_BY, WITHOUT_ROW
from kubeproof.conformance.operators.harness.faults.faults import describe, list_single_faults
from kubeproof.conformance.operators.harness.inputs import REFERENCE, Fault, Operator, OperatorTest, Point
from kubeproof.conformance.operators.harness.record import OPERATOR, Assessment, Key
from kubeproof.conformance.operators.harness.runner import Harness
from kubeproof.conformance.operators.plan import read_plan
from kubeproof.conformance.systems.kubernetes.objects.fields import has, parse_epoch_seconds
from kubeproof.conformance.systems.kubernetes.rules.checker import load_all_rules
from kubeproof.conformance.systems.kubernetes.rules.rule import CONVERGED
from kubeproof.impl.control_plane.names import ALL_ACCOUNTS, SCHEDULER
from kubeproof.impl.controllers.deployment import Rollout
from tests.conformance.operators.violated_rules import find_violated_rules

CONTAINER = {"name": "c", "image": "app"}
TEMPLATE = {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [CONTAINER]}}


def make(kind, version="apps/v1", name="a", **spec):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "labels": {"app": "a"}}, "spec": spec}


def make_workload(kind):
    return make(kind, replicas=2, selector={"matchLabels": {"app": "a"}}, template=TEMPLATE)


JOB = make("Job", "batch/v1", template={"spec": {"restartPolicy": "Never", "containers": [CONTAINER]}})


class Impatient:
    """Ends each step at the first rest at which the rules about converged states hold."""

    def violated(self, _objects, _write):
        return ()

    def assess(self, _step, _state):
        return Assessment.EXPECTED


@pytest.fixture
def plan(tmp_path):
    def read(replaces, steps, command=None, **keys):
        (tmp_path / "plan.yaml").write_text(json.dumps({"replaces": replaces, "steps": steps, "nodes": 1} | keys))
        return read_plan(str(tmp_path / "plan.yaml")).make_operator(command or (REFERENCE, *replaces))

    return read


def run(operator, *faults, patience_s=0.5):
    test = OperatorTest(faults, patience_s=patience_s, timer_s=get_batching_s(operator.replaces))
    with Harness(operator) as harness:
        return harness.run(test, Impatient())


@pytest.mark.parametrize(
    ("replaces", "user_agent", "actor"),
    [
        ("kube-controller-manager", "my-fork/v0.0.0 (linux/amd64) kubernetes/abc/daemon-set-controller", "daemon-set-controller"),
        (
            "kube-controller-manager",
            "fork/v1 (linux/amd64) k/a/system:serviceaccount:kube-system:job-controller",
            "job-controller",
        ),
        ("kube-controller-manager", "curl/8.0", "kube-controller-manager"),
        ("garbage-collector-controller", "curl/8.0", "generic-garbage-collector"),
        ("kube-scheduler", "my-scheduler/v0.0.0 (linux/amd64) kubernetes/abc/scheduler", "kube-scheduler"),
    ],
)
def test_the_user_agent_names_the_controller(replaces, user_agent, actor):
    assert Replacement(Operator((), (), (), replaces=(replaces,))).name_actor(user_agent) == actor


@pytest.mark.parametrize(
    ("flags", "grace_s"), [("", 50), ("--node-monitor-grace-period=1m4s", 64), ("--node_monitor_grace_period 500ms", 0.5)]
)
def test_the_rules_get_the_grace_period_of_the_command(flags, grace_s):
    assert Replacement(Operator(("fork", *flags.split()), (), (), replaces=("kube-controller-manager",))).node_grace_s == grace_s


def test_the_rules_about_converged_states_and_their_controllers_exist():
    for id_, names in ESTABLISHED_BY.items():
        assert CONVERGED in load_all_rules()[id_].kinds
        assert {*names} <= {SCHEDULER, *ALL_ACCOUNTS}


@pytest.mark.parametrize("is_planted", [False, True])
def test_the_rules_of_a_controller_check_its_replacement(plan, monkeypatch, is_planted):
    if is_planted:
        monkeypatch.setattr(Rollout, "max_surge", 3)
    update = make("Deployment", template={"spec": {"containers": [CONTAINER | {"image": "app:2"}]}})
    record = run(plan(["deployment-controller"], [{"patch": update}], setup=[make_workload("Deployment")]))
    assert {each.controller for each in record.writes if each.actor == OPERATOR} == {"deployment-controller"}
    assert {"surge_is_kept", "rollouts_complete"} <= record.checked_rules
    assert [*find_violated_rules(record)] == (["surge_is_kept"] if is_planted else [])


def test_a_converged_rule_that_lacks_its_row_is_named_as_not_checked(plan, monkeypatch):
    monkeypatch.delitem(ESTABLISHED_BY, "replicas_are_reached")
    record = run(plan(["replicaset-controller"], [{"create": make_workload("ReplicaSet")}]))
    assert record.unchecked_rules == {"replicas_are_reached": WITHOUT_ROW}


def test_each_wrong_object_has_a_finding_after_each_step(plan):
    steps = [{"create": make_workload("ReplicaSet") | {"metadata": {"name": name}}} for name in ("a", "b")]
    record = run(plan(["replicaset-controller"], steps, (REFERENCE, "job-controller")))
    findings = [finding for finding in record.rule_findings if finding.property == "replicas_are_reached"]
    assert [(finding.step, finding.objects[0].name) for finding in findings] == [(1, "a"), (2, "a"), (2, "b")]
    assert {(finding.code, finding.objects[0].resource) for finding in findings} == {("missing", "replicasets.apps")}


def test_a_replacement_that_does_nothing_violates_a_rule_about_converged_states(plan):
    operator = plan(["replicaset-controller"], [{"create": make_workload("ReplicaSet")}], (REFERENCE, "job-controller"))
    assert [*find_violated_rules(run(operator))] == ["replicas_are_reached", "replica_sets_report_their_pods"]


def test_a_mirroring_controller_that_does_nothing_is_noticed(plan):
    subsets = [{"addresses": [{"ip": "192.0.2.1"}], "ports": [{"port": 80}]}]
    steps = [{"create": {"apiVersion": "v1", "kind": "Endpoints", "metadata": {"name": "a"}, "subsets": subsets}}]
    setup = [make("Service", "v1", ports=[{"port": 80}])]
    operator = plan(["endpointslice-mirroring-controller"], steps, (REFERENCE, "job-controller"), setup=setup)
    assert [*find_violated_rules(run(operator))] == ["endpoints_are_ready_pods"]


def test_a_stale_cache_justifies_a_write(plan):
    steps = [{"patch": make("ReplicaSet", replicas=1)}, {"lose-pod": {"selector": {"app": "a"}}}]
    operator = plan(["replicaset-controller"], steps, setup=[make_workload("ReplicaSet")])
    record = run(operator, Fault("hold", 1, resource="replicasets.apps", span=2))
    pods = [each.verb for each in record.writes if each.actor == OPERATOR and each.key.resource == "pods"]
    assert (pods, find_violated_rules(record)) == (["create", "delete"], {})


def test_the_violation_of_a_former_leader_is_found(plan):
    pods = [make("Pod", "v1", name, containers=[CONTAINER | {"resources": {"requests": {"cpu": 3}}}]) for name in "ab"]
    setup = [make("Node", "v1", "node-1", unschedulable=True), *pods]
    operator = plan(["kube-scheduler"], [{"patch": make("Node", "v1", "node-1", unschedulable=False)}], setup=setup)
    record = run(operator, Fault("pause", 1, Point(1, "create", "pods/binding", "default/a", 1)))
    bound = [each.replica for each in record.writes if each.controller and each.new["spec"].get("nodeName")]
    assert (bound[:2], "capacity_is_kept" in find_violated_rules(record)) == ([2, 1], True)


def test_the_cluster_goes_on_during_an_outage(plan):
    operator = plan(["job-controller"], [{"create": JOB}])
    plain = run(operator)
    outage = next(each for each in list_single_faults(operator, [plain]) if each.kind == "outage")
    sentence = describe(outage, plain.kinds, plain.title)
    assert sentence.startswith("the controller manager is killed after it creates ")
    assert sentence.endswith(" and the cluster goes on without a leader for a time")
    for fault, phase in ((outage._replace(kind="kill-after"), "Running"), (outage, "Succeeded")):
        record = run(operator, fault)
        restart = next(each.position for each in record.timeline if each.text == "the controller manager restarts")
        assert [each.new for each in record.writes[:restart] if each.key.resource == "pods"][-1]["status"]["phase"] == phase
        assert find_violated_rules(record) == {}


def test_no_time_in_a_pod_is_in_the_future(plan):
    marker = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "now"}}
    record = run(plan(["job-controller"], [{"create": JOB}, {"create": marker}], setup=[make_workload("ReplicaSet")]))
    pods = [each.new for each in record.writes if each.new and each.key.resource == "pods" and each.step < 2]
    text = json.dumps([each["status"] for each in pods])
    assert "finishedAt" in text
    # The reference skips its waits, so the time to compare with is that of the API server after the step.
    [now] = [each.new["metadata"]["creationTimestamp"] for each in record.writes if each.key.name == "now"]
    assert max(map(parse_epoch_seconds, re.findall(r"\d{4}-[\d-]+T[\d:]+Z", text))) <= parse_epoch_seconds(now)


def test_a_refused_eviction_is_no_failure_and_dependents_can_be_orphaned(plan):
    budget = make("PodDisruptionBudget", "policy/v1", minAvailable=2, selector={"matchLabels": {"app": "a"}})
    orphan = {"delete": make("ReplicaSet") | {"propagationPolicy": "Orphan"}}
    steps = [{"evict": {"selector": {"app": "a"}}}, orphan]
    record = run(plan(["disruption-controller"], steps, setup=[make_workload("ReplicaSet"), budget]))
    assert record.ending.reason == "completed"
    assert any(each.kind == "error" and ": 429 " in each.text for each in record.timeline)
    pods = [pod["metadata"] for key, pod in record.states[-1].items() if key.resource == "pods"]
    assert [{"ownerReferences", "deletionTimestamp"} & metadata.keys() for metadata in pods] == [set(), set()]


@pytest.mark.long
@pytest.mark.xdist_group("processes")
@pytest.mark.skipif(not shutil.which("kube-controller-manager"), reason="kube-controller-manager is not on the PATH")
def test_the_real_node_controller_notices_only_the_lost_node(plan):
    flags = "--kubeconfig={kubeconfig} --secure-port=0 --leader-elect=false --controllers=node-lifecycle-controller"
    command = ("kube-controller-manager", *flags.split(), "--node-monitor-grace-period=6s", "--node-monitor-period=1s")
    record = run(plan(["node-lifecycle-controller"], [{"lose-node": {"name": "node-1"}}], command, nodes=2), patience_s=5)
    assert not has(record.states[-1][Key("nodes", "", "node-1")], "Ready")
    assert Key("nodes", "", "node-2") not in record.states[-1]
    assert "only_silent_nodes_are_unknown" in record.checked_rules
    assert find_violated_rules(record) == {}
