"""Each controller of the reference has a subject, which explains its writes in the scripts and flags changed ones."""

from copy import deepcopy
from dataclasses import replace
from functools import partial

import pytest

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.scripted.objects import ACCOUNT, node, nth_pod, pod, report, workload
from kubeproof.conformance.systems.kubernetes.scripted.script import Converge, Script, Wait, create, delete, patch
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Status
from kubeproof.conformance.systems.kubernetes.write_validation.engine import explain_writes
from kubeproof.conformance.systems.kubernetes.write_validation.omissions import find_omissions
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.subjects import SUBJECTS
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.periodic import AUTOSCALER
from kubeproof.impl.client.requests import AUTOSCALERS, DAEMON_SETS, ENDPOINTS, JOBS, NODES, PODS, REPLICA_SETS, SERVICES
from kubeproof.impl.cloud import Cloud, cloud_controllers
from kubeproof.impl.control_plane.names import ACCOUNTS, SCHEDULER
from kubeproof.impl.controllers import Options, all_controllers
from kubeproof.impl.controllers.autoscaler import autoscaler
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.daemon_set import DAEMON_SET
from kubeproof.impl.controllers.endpoint_slice import endpoint_slices
from kubeproof.impl.controllers.endpoint_slice_mirroring import ENDPOINT_SLICE_MIRRORING, reconcile
from kubeproof.impl.controllers.job import JOB
from kubeproof.impl.controllers.legacy_tokens import CLEANER
from kubeproof.impl.controllers.replica_set import replica_set
from kubeproof.impl.controllers.taint_eviction import taint_eviction
from kubeproof.impl.release import SUPPORTED
from tests.conformance.systems.kubernetes.write_validation.scripted_calls import COMPLETE, record_calls, record_script
from tests.sampling import sample

SCRIPTS = {
    "attachdetach-controller": "disks stranded-disks",
    "cloud-node-controller": "instances joining-instances",
    "clusterrole-aggregation-controller": "accounts",
    "cronjob-controller": "cron-job late-cron-job",
    "endpointslicemirroring-controller": "woken-endpoints endpoints",
    "ephemeral-volume-controller": "storage woken-namespaces",
    "horizontal-pod-autoscaler": "autoscaling autoscaling-policies autoscaling-by-pods autoscaling-walk",
    "kube-scheduler": "storage resources selection ports affinity spread nomination preemption profiles churn-of-priorities",
    "namespace-controller": "lingering-namespace namespaces",
    "node-ipam-controller": "ranges",
    "node-lifecycle-controller": "silent-nodes zones condition-walk reporting-nodes outage",
    "persistent-volume-binder": "reclaiming two-claims volume-walk namesake-claims",
    "pv-protection-controller": "provisioning volume-walk",
    "pvc-protection-controller": "provisioning volume-walk",
    "resourcequota-controller": "recounted-quota quotas",
    "root-ca-cert-publisher": "woken-namespaces namespaces",
    "route-controller": "routes refused-routes",
    "service-account-controller": "woken-namespaces namespaces",
    "service-controller": "balancers refused-balancers",
    "tokens-controller": "accounts",
}
"""The scripts in which a controller writes, the cheapest first."""


def explain(controller, calls):
    return explain_writes(
        calls, COMPLETE, [subject for subject in SUBJECTS if subject.name in (controller, "taint-eviction-controller")]
    )


def test_each_controller_of_the_reference_has_a_subject():
    options = Options(allocate_node_cidrs=True, cluster_cidr="10.0.0.0/16")
    controllers = (*all_controllers(options), *cloud_controllers(Cloud(), options))
    # The attacher is a part of a storage driver, not of Kubernetes.
    senders = {SCHEDULER, CLEANER, *ACCOUNTS.values(), *[controller.name for controller in controllers]} - {"external-attacher"}
    assert {subject.sender or subject.name for subject in SUBJECTS} == senders
    assert {controller.flag_name for controller in controllers} - {""} <= {subject.name for subject in SUBJECTS}


@pytest.mark.parametrize("controller", SCRIPTS)
def test_the_writes_of_a_script_are_explained_until_one_is_changed(controller):
    calls = record_script(SCRIPTS[controller].split()[0])
    account = explain(controller, calls)
    assert account.counts[controller, Status.EXPLAINED]
    assert account.deviations == []
    senders = {subject.sender or controller for subject in SUBJECTS if subject.name == controller}
    kinds = {
        (call.method, call.resource, call.subresource): call for call in calls if call.sender in senders and call.is_accepted
    }
    for call in kinds.values():
        if call.subresource == "token":
            continue
        body = deepcopy(call.body)
        body.setdefault("status" if call.subresource == "status" else "spec", {})["planted"] = 1
        changed = [replace(call, body=body) if other is call else other for other in calls]
        assert call.place in [deviation.place for deviation in explain(controller, changed).deviations], call.path


@pytest.mark.parametrize(
    ("controller", "script"),
    [
        ("generic-garbage-collector", "two-owners"),
        ("namespace-controller", "namespaces"),
        ("node-lifecycle-controller", "silent-nodes"),
        ("persistent-volume-binder", "reclaiming"),
        ("resourcequota-controller", "recounted-quota"),
        ("service-account-controller", "woken-namespaces"),
        ("taint-eviction-controller", "taints"),
    ],
)
def test_a_controller_that_stops_is_missing_a_write(controller, script):
    calls = record_script(script)
    [subject] = [subject for subject in SUBJECTS if subject.name == controller and subject.watcher]
    own = [call for call in calls if call.sender == (subject.sender or controller) and subject.claims(call)]

    def stop_before(call):
        store = Store(calls[: calls.index(call)], COMPLETE)
        return [*find_omissions(subject, call.release, store, [call], 0, call.began + 100)]

    assert any(map(stop_before, own))
    assert not any(find_omissions(subject, own[-1].release, Store(calls, COMPLETE), own, 0, calls[-1].ended))


def test_a_namespace_is_finalized_without_rewording_its_conditions():
    calls = deepcopy(record_script("namespaces"))
    for call in calls:
        if call.subresource == "status" and call.sender == "namespace-controller":
            call.sender = ""
            call.response["status"]["conditions"][0]["message"] = "All resources successfully discovered"
    assert any(call.subresource == "finalize" for call in calls)
    assert explain("namespace-controller", calls).deviations == []


def test_a_repeated_deletion_of_a_collection_makes_no_version():
    binding = next(call for call in record_script("ports") if call.subresource == "binding")
    calls = [call for call in record_script("ports") if call.place <= binding.place]
    key = binding.key._replace(name="")
    deletion = replace(binding, sender="namespace-controller", method="DELETE", key=key, subresource="", body={}, response=None)
    first, second = (replace(deletion, began=binding.ended + delay, ended=binding.ended + delay + 1) for delay in (5, 10))
    assert Store([*calls, first, second], COMPLETE).list_versions(PODS, binding.key)[-1].call is first


def test_a_journal_lacks_nothing():
    store = Store(record_script("preemption"), COMPLETE)
    versions = [version for key in store.list_keys(PODS) for version in store.list_versions(PODS, key)]
    assert any(version.value is None for version in versions)
    assert {version.lack for version in versions} == {""}


def test_only_another_autoscaler_explains_an_ambiguous_selector():
    spec = {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web"}, "maxReplicas": 3}
    setup = [ACCOUNT, workload(REPLICA_SETS, replicas=1)]
    actions = [create(AUTOSCALERS, "web", spec=spec), create(AUTOSCALERS, "rival", spec=spec), Wait(20)]
    calls = record_calls(Script((), setup, actions, [replica_set(AS_RELEASED), autoscaler(Options())]))
    assert any("AmbiguousSelector" in str(call.body) for call in calls if call.key.name == "web")
    assert explain(AUTOSCALER, calls).deviations == []
    assert explain(AUTOSCALER, [call for call in calls if call.key.name != "rival"]).deviations


@pytest.mark.parametrize("release", sample([SUPPORTED[0], SUPPORTED[-1]], quick=[SUPPORTED[-1]]))
@pytest.mark.parametrize("controller", sample(SCRIPTS, quick=["clusterrole-aggregation-controller"]))
def test_all_scripts_of_a_controller_are_explained(controller, release):
    for script in SCRIPTS[controller].split():
        account = explain(controller, record_script(script, release))
        assert account.counts[controller, Status.EXPLAINED], script
        assert account.deviations == [], script


@pytest.mark.parametrize("is_reversed", [False, True])
def test_any_surplus_slice_may_be_reused(is_reversed):
    def pick(slices, count):
        return sorted(slices, key=lambda value: str(value["ports"]), reverse=is_reversed)[:count]

    def list_subsets(*ports):
        return [{"addresses": [{"ip": f"192.0.2.{port}"}], "ports": [{"port": port}]} for port in ports]

    labels = {"app": "web"}
    setup = [ACCOUNT, node("a")]
    for name, port in ("p", 1), ("q", 2):
        container = {"name": "web", "image": "web", "ports": [{"name": "http", "containerPort": port}]}
        setup.append(pod(name, labels, nodeName="a", containers=[container]))
        setup += [patch(PODS, name, status={"podIP": f"10.0.0.{port}"}), report(name)]
    actions = [
        create(SERVICES, "web", spec={"selector": labels, "ports": [{"port": 80, "targetPort": "http"}]}),
        create(SERVICES, "manual", spec={"ports": [{"port": 80}]}),
        create(ENDPOINTS, "manual", subsets=list_subsets(1, 2)),
        Wait(600),  # Otherwise a cache that lacks one slice would explain any choice.
        Converge(1),
        patch(SERVICES, "web", spec={"ports": [{"port": 80, "targetPort": 3}]}),
        patch(ENDPOINTS, "manual", subsets=list_subsets(3)),
        Converge(1),
    ]
    controllers = [
        endpoint_slices(Options(), pick_slices=pick),
        ENDPOINT_SLICE_MIRRORING._replace(reconcile=partial(reconcile, pick=pick)),
    ]
    calls = record_calls(Script((), setup, actions, controllers))
    for controller in controllers:
        assert [call.method for call in calls if call.sender == controller.name] == ["POST", "POST", "PUT", "DELETE"]
        assert explain(controller.name, calls).deviations == []


def test_either_family_may_get_its_slice_first():
    controller = endpoint_slices(Options())
    actions = [create(SERVICES, "web", spec={"selector": {"app": "web"}, "ports": [{"port": 80}]}), Converge(1)]
    calls = deepcopy(record_calls(Script((), [ACCOUNT], actions, [controller])))
    for call in calls:
        if call.resource == SERVICES:
            call.response["spec"]["ipFamilies"] = ["IPv6", "IPv4"]
    account = explain(controller.name, calls)
    assert account.counts[controller.name, Status.EXPLAINED] == 1


@pytest.mark.parametrize(("pause_s", "is_explained"), [(3, True), (8, False)])
def test_a_sweep_of_evictions_may_outlast_its_taint(pause_s, is_explained):
    setup = [ACCOUNT, node("a"), *[pod(name, {}, nodeName="a") for name in "pqrs"]]
    actions = [patch(NODES, "a", spec={"taints": taints}) for taints in ([{"key": "broken", "effect": "NoExecute"}], None)]
    calls = deepcopy(record_calls(Script((), setup, actions, [taint_eviction(AS_RELEASED)])))
    *_, tainting, untainting = [call for call in calls if call.resource == NODES]
    calls.remove(untainting)
    removal = replace(untainting, began=tainting.ended + 1, ended=tainting.ended + 1.1)
    for number, call in enumerate(calls[calls.index(tainting) + 1 :], 1):
        call.began += number * pause_s
        call.ended += number * pause_s
    calls.insert(calls.index(tainting) + 1, removal)
    assert (explain("taint-eviction-controller", calls).deviations == []) is is_explained


@pytest.mark.parametrize(("effect", "is_explained"), [("NoExecute", True), ("NoSchedule", False)])
def test_only_a_timer_that_a_taint_has_started_outlasts_its_node(effect, is_explained):
    toleration = {"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 200}
    setup = [ACCOUNT, node("a"), pod("web", {}, nodeName="a", tolerations=[toleration])]
    tainting = patch(NODES, "a", spec={"taints": [{"key": "broken", "effect": "NoExecute"}]})
    actions = [tainting, Wait(1), delete(NODES, "a"), Wait(200)]
    calls = deepcopy(record_calls(Script((), setup, actions, [taint_eviction(AS_RELEASED)])))
    assert (calls[-1].method, calls[-1].resource) == ("DELETE", PODS)
    for call in calls:
        if call.resource == NODES:
            for taint in at(call.response, "spec", "taints") or ():
                taint["effect"] = effect
    assert (explain("taint-eviction-controller", calls).deviations == []) is is_explained


def test_a_job_that_fails_may_repeat_its_sync_on_a_stale_cache():
    template = {"spec": {"restartPolicy": "Never", "containers": [{"name": "main", "image": "app"}]}}
    actions = [create(JOBS, "web", spec={"activeDeadlineSeconds": 60, "template": template}), Converge(1), Wait(70), Converge(1)]
    calls = record_calls(Script((), [ACCOUNT], actions, [JOB]))
    deletion = next(call for call in calls if call.method == "DELETE")
    status = next(call for call in calls if call.subresource == "status" and call.began > deletion.began)
    end = calls[-1].ended
    body = deepcopy(status.body)
    del body["status"]["uncountedTerminatedPods"]  # It remembers that it has removed the finalizer.
    repeated = [
        replace(deletion, code=404, response=None, began=end + 0.1, ended=end + 0.2),
        replace(status, body=body, code=409, response=None, began=end + 0.3, ended=end + 0.4),
    ]
    assert explain(JOB.name, [*calls, *repeated]).deviations == []


@pytest.mark.parametrize(
    ("is_terminating", "age_s", "is_explained"),
    [
        pytest.param(True, 1, True, id="a terminating pod changes"),
        pytest.param(True, 30, False, id="it has changed long before"),
        pytest.param(False, 1, False, id="an active pod changes"),
    ],
)
def test_a_change_of_a_terminating_daemon_satisfies_the_expectation_of_another_deletion(is_terminating, age_s, is_explained):
    template = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "main", "image": "app"}]}}
    setup = [ACCOUNT, node("a", {"pool": "web"}), node("b")]
    hold = patch(PODS, nth_pod(0), metadata={"finalizers": ["example.com/hold"]})
    actions = [workload(DAEMON_SETS, template=template, updateStrategy={"type": "OnDelete"}), Converge(1), hold]
    if is_terminating:
        actions.append(delete(PODS, nth_pod(0)))
    actions += [Wait(30), patch(PODS, nth_pod(0), metadata={"annotations": {"note": "new"}}), Wait(age_s)]
    actions += [patch(DAEMON_SETS, "web", spec={"template": {"spec": {"nodeSelector": {"pool": "web"}}}}), Converge(1)]
    calls = record_calls(Script((), setup, actions, [DAEMON_SET]))
    [deletion] = [call for call in calls if call.method == "DELETE" and call.sender]
    assert explain(DAEMON_SET.name, calls).deviations == []
    end = calls[-1].ended
    repeated = replace(deletion, code=404, response=None, began=end + 0.1, ended=end + 0.2)
    assert (explain(DAEMON_SET.name, [*calls, repeated]).deviations == []) is is_explained
