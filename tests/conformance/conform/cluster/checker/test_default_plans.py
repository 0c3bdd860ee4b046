"""A default plan shows each sort of mistake that other controllers and schedulers have made, and holds without it."""

import json
from contextlib import suppress
from importlib import import_module

import pytest

from kubeproof.conformance.conform.cluster.api import get_path, get_resource
from kubeproof.conformance.conform.cluster.plans import load_cases
from kubeproof.conformance.conform.components import list_chosen
from kubeproof.conformance.run.results.decision import decide
from kubeproof.conformance.systems.kubernetes.in_process.server import ReportingServer
from kubeproof.conformance.systems.kubernetes.objects.fields import has_ended
from kubeproof.impl.client.controller import Failed
from kubeproof.impl.client.requests import DEPLOYMENTS, RESOURCE_QUOTAS, STATEFUL_SETS, create, delete_by_name, merge
from tests.conformance.conform.cluster.checker.recording import Recording, check_lines, start_cluster
from tests.conformance.conform.cluster.checker.test_whole_cluster import create_workload, select

deployment = import_module("kubeproof.impl.controllers.deployment")
stateful_set = import_module("kubeproof.impl.controllers.stateful_set")


def make_request(step, lines):
    value = step.value | {"metadata": {"namespace": "default", **step.value["metadata"]}}
    if value["kind"] in ("Node", "PersistentVolume", "PriorityClass"):
        del value["metadata"]["namespace"]
    if step.verb == "create":
        return create(get_resource(value["kind"]).path(value["metadata"].get("namespace", "")), value)
    if step.select:
        present = {}
        for event in [args for _, args in lines if args.get("object", {}).get("kind") == value["kind"]]:
            present[event["object"]["metadata"]["name"]] = event["type"] != "DELETED"
        value["metadata"]["name"] = [name for name, exists in present.items() if exists][step.select.position]
    if step.verb == "patch":
        return merge(get_path(value) + "/status" * ("status" in value), value)
    return delete_by_name(get_path(value), **({"gracePeriodSeconds": 0} if step.verb == "lose-pod" else {}))


def record(plan):
    assert plan in list_chosen()
    [case] = load_cases([plan])
    recording = Recording(start_cluster())
    recording.note("admission", added=[])
    with suppress(IndexError):  # A mistake has left a step without its object.
        for step in case.plan.steps:
            recording.step(make_request(step, recording.lines))
    return recording.lines


def fail_to_scale_without_new_replica_set(patch):
    scale = deployment._scale

    def mistake(rollout):
        if rollout.newest is None:
            raise Failed("there is no new ReplicaSet")
        yield from scale(rollout)

    patch.setattr(deployment, "_scale", mistake)


def mix_templates(patch):
    pod_of = stateful_set.pod_of

    def mistake(template, owner):
        return pod_of(template | {"spec": owner["spec"]["template"]["spec"] | template["spec"]}, owner)

    patch.setattr(stateful_set, "pod_of", mistake)


def create_each_replica_set_once(patch):
    created = set()
    handle = ReportingServer.handle

    def mistake(server, request):
        if request.method == "POST" and request.path.endswith("/replicasets"):
            name = json.loads(request.body)["metadata"]["name"]
            request = request._replace(query={"dryRun": "All"}) if name in created else request
            created.add(name)
        return handle(server, request)

    patch.setattr(ReportingServer, "handle", mistake)


def wait_for_ended_pod(patch):
    sustain = stateful_set._sustain

    def mistake(fixes, view, situation, ordinal):
        if not any(has_ended(pod) for other, pod in situation.pods.items() if other < ordinal):
            return (yield from sustain(fixes, view, situation, ordinal))

    patch.setattr(stateful_set, "_sustain", mistake)


def shrink_despite_refusal(patch):
    roll = deployment._roll

    def mistake(bugs, fixes, hasher, view, rollout, now):
        try:
            return (yield from roll(bugs, fixes, hasher, view, rollout, now))
        except Failed as error:
            if "exceeded quota" in str(error):
                yield from deployment._shrink_old(bugs, rollout, {"spec": {"replicas": 0}, "status": {}})
            raise

    patch.setattr(deployment, "_roll", mistake)


def ignore_number_of_pods(patch):
    plugin = import_module("kubeproof.impl.scheduler.plugins.node_resources_fit")
    rejection = plugin._rejection
    patch.setattr(plugin, "_rejection", lambda wanted: rejection(wanted[1:]))


MISTAKES = {
    fail_to_scale_without_new_replica_set: ("reshaped-rollouts-1", "all of its template"),
    mix_templates: ("partitions-1", "spec.hostAliases"),
    create_each_replica_set_once: ("reshaped-rollouts-1", "expected 3 pods, all of its template"),
    wait_for_ended_pod: ("reshaped-ordinals-1", "a new Pod"),
    shrink_despite_refusal: ("reshaped-rollouts-1", "while a quota refuses the new ReplicaSet"),
    ignore_number_of_pods: ("futile-preemptions-1", "at most 2 pods"),
}


@pytest.mark.parametrize("plan", sorted({plan for plan, _ in MISTAKES.values()}))
def test_the_reference_passes(plan):
    assert decide(check_lines(record(plan))).verdict == "holds"


@pytest.mark.parametrize("plant", MISTAKES)
def test_a_mistake_is_found(monkeypatch, plant):
    plan, text = MISTAKES[plant]
    with monkeypatch.context() as patch:
        plant(patch)
        lines = record(plan)
    assert text in " ".join(finding.message for finding in decide(check_lines(lines)).violations)


@pytest.mark.parametrize(("limit", "violated"), [("0", False), ("9", True)])
def test_only_a_quota_without_room_excuses_a_missing_replica_set(limit, violated):
    lines = record("reshaped-rollouts-1")
    for quota in select(lines, "resourcequotas"):
        for hard in filter(None, (quota["spec"]["hard"], quota.get("status", {}).get("hard"))):
            hard["count/replicasets.apps"] = limit
    assert ("rollouts_complete" in {finding.property for finding in decide(check_lines(lines)).violations}) == violated


def test_a_deployment_without_a_deadline_need_not_report_the_refusal():
    web = create_workload(DEPLOYMENTS, 1, progressDeadlineSeconds=2**31 - 1)
    quota = {"metadata": {"name": "none"}, "spec": {"hard": {"count/replicasets.apps": "0"}}}
    recording = Recording(start_cluster()).step(create(RESOURCE_QUOTAS.path("default"), quota)).step(web)
    assert not select(recording.lines, "replicasets")
    assert decide(check_lines(recording.lines)).verdict == "holds"


CLAIM = {"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}


@pytest.mark.parametrize(
    ("workloads", "spec", "resource"),
    [
        (DEPLOYMENTS, {}, "count/replicasets.apps"),
        (STATEFUL_SETS, {}, "count/controllerrevisions.apps"),
        (STATEFUL_SETS, {"volumeClaimTemplates": [CLAIM]}, "persistentvolumeclaims"),
    ],
    ids=["ReplicaSet", "revision", "claim"],
)
def test_a_backoff_outlasts_its_quota_until_the_workload_changes(workloads, spec, resource):
    quota = {"metadata": {"name": "none"}, "spec": {"hard": {resource: "0"}}}
    recording = Recording(start_cluster()).step(create(RESOURCE_QUOTAS.path("default"), quota))
    recording.step(create_workload(workloads, 1, **spec)).cluster.run_for(400)
    recording.step(delete_by_name(RESOURCE_QUOTAS.path("default", "none")))
    assert not select(recording.lines, "pods")
    assert decide(check_lines(recording.lines)).verdict == "holds"
    recording.send(merge(workloads.path("default", "web"), {"spec": {"replicas": 2}}))
    recording.note("rest")  # The controller has not reacted.
    assert decide(check_lines(recording.lines)).verdict == "violated"
