"""Hooks, sync waves and CronJobs run in their order. Each hazard comes with a twin that is harmless."""

from random import Random

import pytest

from kubeproof.conformance.manifests.model.world.traits import ALL
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer
from tests.conformance.manifests import builders as b
from tests.conformance.manifests import mechanisms
from tests.conformance.manifests.applications import (
    DELETION,
    HOOK,
    MOUNTS_CLAIM,
    SETTINGS,
    USES_SETTINGS,
    WAVE,
    WEIGHT,
    annotate,
    claim,
    decide,
    read_versions,
    task,
)
from tests.conformance.manifests.explanations.shops import results, saved
from tests.conformance.manifests.mechanisms import check, cron_job, explain, webhook
from tests.conformance.manifests.reading.test_changing import plain, web
from tests.conformance.manifests.search.test_reductions import NONE, findings, random_workload
from tests.sampling import sample

HELM = Deployer("helm", waits=True)
BESIDE_WEB = {"affinity": {"podAffinity": {b.REQUIRED: [{"topologyKey": b.HOST, "labelSelector": b.selector("web")}]}}}


def run_helm(objects, operation, cluster):
    """Apply objects one by one, as Helm does, and return whether the Job finds its ConfigMap whenever it runs."""

    def get(value, name, default=""):
        return value["metadata"]["annotations"].get(name, default)

    is_found = True
    for phase in (f"pre-{operation}", "", f"post-{operation}"):
        due = [value for value in objects if phase in get(value, HOOK).split(",")]
        due.sort(key=lambda value: (int(get(value, WEIGHT, "0")), value["metadata"]["name"], value["kind"]))
        for value in due:
            cluster.add(value["kind"])
            is_found &= "ConfigMap" in cluster
        cluster -= {value["kind"] for value in due if get(value, DELETION)}
    return is_found


@pytest.mark.parametrize("seed", sample(range(300), range(12)))
def test_a_hook_lacks_an_object_just_if_it_does_in_a_simulation_of_helm(seed):
    random = Random(seed)

    def draw_hook():
        phases = random.sample(["pre-install", "post-install", "pre-upgrade", "post-upgrade"], random.randint(1, 3))
        return {HOOK: ",".join(phases), WEIGHT: random.choice(["-1", "0", "0", "2", "10"])}

    name = random.choice(["a", "task", "z"])
    source = annotate(plain("ConfigMap", name=name), random.choice([{}, draw_hook(), draw_hook() | {DELETION: "hook-succeeded"}]))
    objects = [source, task(draw_hook(), envFrom=[{"configMapRef": {"name": name}}])]
    cluster = set()
    installs, _, upgrades = [run_helm(objects, operation, cluster) for operation in ("install", "upgrade", "upgrade")]
    missing = read_versions(objects).change.missing
    assert all(entry.is_late for entry in missing) == installs
    assert all(entry.is_left_behind for entry in missing) == upgrades


@pytest.mark.parametrize(
    ("annotations", "deployer", "cause"),
    [
        ({HOOK: "post-install"}, HELM, "Helm creates ConfigMap settings only after it has waited for Deployment web"),
        ({HOOK: "post-install"}, Deployer("helm", waits=False), None),
        ({HOOK: "post-install"}, Deployer("flux", waits=True, runs_hooks=False), None),
        ({HOOK: "post-upgrade"}, Deployer("argocd", waits=True), "Argo CD creates"),
        ({HOOK: "pre-install", DELETION: "hook-succeeded"}, None, "Helm deletes the hook"),
        ({WAVE: "1"}, None, "Argo CD creates"),
        ({WAVE: "1"}, HELM, None),
        ({WAVE: "-1"}, None, None),
        ({"argocd.argoproj.io/hook": "Skip"}, None, "does not create"),
    ],
)
def test_the_deployer_decides_whether_an_object_is_in_time(annotations, deployer, cause):
    result = decide([web(replicas=1, **USES_SETTINGS), annotate(SETTINGS, annotations)], deployer=deployer)
    assert result.verdict == ("violated" if cause else "holds")
    assert (cause or "") in result.message


def test_a_hook_before_an_upgrade_meets_the_deployed_objects():
    new = [web(), SETTINGS, task({HOOK: "pre-upgrade"}, **USES_SETTINGS)]
    assert decide(new, [web()], "rollout", only_new=True).message.startswith("the release waits for ever for Job task")
    assert decide(new, [web(), SETTINGS], "rollout").verdict == "holds"


def test_an_order_that_the_deployed_version_has_is_inherited_and_a_removed_hook_does_not_run():
    old = [web(), SETTINGS, task({HOOK: "pre-install"}, **USES_SETTINGS)]
    assert decide(old, old).verdict == "violated"
    assert decide([web("2"), *old[1:]], old, only_new=True).verdict == "holds"
    assert decide([web()], old).verdict == "holds"


def test_helm_prunes_an_object_that_becomes_a_hook():
    app = web(**USES_SETTINGS)
    [missing] = read_versions([app, annotate(SETTINGS, {HOOK: "pre-install,pre-upgrade"})], [app, SETTINGS]).change.missing
    assert "has become a hook" in missing.message


@pytest.mark.parametrize(
    ("annotations", "rule", "event", "is_stuck"),
    [
        ({HOOK: "pre-install"}, b.apart("web"), "install", False),
        ({HOOK: "post-install"}, b.apart("web"), "install", True),
        ({HOOK: "post-install"}, b.apart("web"), "rollout", False),
        ({HOOK: "pre-upgrade"}, b.apart("web"), "rollout", True),
        ({HOOK: "pre-install"}, BESIDE_WEB, "install", True),
        ({HOOK: "post-install"}, BESIDE_WEB, "install", False),
        ({WAVE: "-1"}, BESIDE_WEB, "install", True),
        ({WAVE: "1"}, BESIDE_WEB, "install", False),
    ],
)
def test_a_job_meets_the_pods_of_earlier_steps(annotations, rule, event, is_stuck):
    assert ("pods_placed" in check([*b.nodes(1), web(replicas=1), task(annotations, rule)], event)) == is_stuck


def test_waves_keep_two_workloads_from_restarting_together():
    first = b.workload("web", 1, "StatefulSet")
    second = first | {"metadata": {"name": "other"}}
    others = [*b.nodes(1), first, b.budget("web", minAvailable=1)]
    assert check([*others, second], "rollout") == {"budget_kept"}
    assert not check([*others, annotate(second, {WAVE: "1"})], "rollout")


def test_a_hook_runs_before_the_webhooks_of_its_release_exist():
    guard = [web(replicas=1), mechanisms.service("web"), webhook("web", objectSelector=b.selector("task"))]
    assert not check([*b.nodes(1), *guard, task({HOOK: "pre-install"})], "install")


@pytest.mark.parametrize(("mode", "verdict"), [("WaitForFirstConsumer", "violated"), ("Immediate", "holds"), (None, "holds")])
def test_a_claim_of_an_earlier_wave_may_wait_for_its_pod(mode, verdict):
    classes = [plain("StorageClass", "storage.k8s.io/v1", "disks", provisioner="disks", volumeBindingMode=mode)] if mode else []
    assert decide([*classes, annotate(claim(), {WAVE: "-1"}), web(replicas=1, pod=MOUNTS_CLAIM)]).verdict == verdict


def test_a_cron_job_has_to_follow_the_volume_that_it_shares():
    backup = cron_job("task")
    backup["spec"]["jobTemplate"]["spec"] = task({}, MOUNTS_CLAIM)["spec"]
    said, fixes = explain([claim(), web(replicas=1, kind="StatefulSet", pod=MOUNTS_CLAIM), backup], "install", "pods_placed")
    assert "its volume is attached to another node" in said
    assert fixes == ["run the pods of CronJob task on the node of StatefulSet web"]


def test_the_run_of_a_hook_that_is_a_pod_replays(tmp_path):
    pod = b.namespaced("Pod", "task", **task({}, **USES_SETTINGS)["spec"]["template"]["spec"])
    file = saved(tmp_path, [SETTINGS, annotate(pod, {HOOK: "pre-install"})], "shop.yaml")
    [result] = results("manifests", file, "--event", "install", "--jobs", 1, "--out", tmp_path)
    assert "with a weight below 0" in result["suggestions"][0]["what"]
    assert results("check", result["counterexample"])[0]["property"] == "pods_placed"


@pytest.mark.parametrize("seed", sample(range(100), range(3)))
def test_reductions_change_no_finding_about_a_release(seed):
    random = Random(seed)
    expected = None
    while expected is None:
        rule = random.choice([{}, BESIDE_WEB, b.apart("web"), b.spread("web")])
        phases = random.choice(["pre-install,pre-upgrade", "post-install,post-upgrade"])
        hook = task({HOOK: phases}, rule, resources={"requests": {"cpu": random.choice("012")}})
        hook["spec"]["template"]["metadata"]["labels"]["app"] = random.choice(["web", "task"])
        cron = cron_job("task")
        cron["spec"]["jobTemplate"]["spec"] = hook["spec"]
        cluster = *b.nodes(2, 2, random.choice([2, 16])), b.priority_class("high", 9)
        problem = Problem((*cluster, *random_workload(random, "web", 2), random.choice([hook, cron])), deployer=HELM)
        event = random.choice(["install", "rollout", "rollout", "drain", "node_loss"])
        expected = findings(problem, event, NONE)
    assert findings(problem, event, ALL) == expected
