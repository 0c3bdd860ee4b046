"""`kubeproof conform cluster` on served reference clusters: whole, partial, and with planted bugs."""

import json
import time
from pathlib import Path

import pytest

import kubeproof
from kubeproof.conformance.conform.cluster import sandbox
from kubeproof.conformance.conform.cluster.failovers import Canary, Failover
from kubeproof.conformance.conform.cluster.features import list_features as tabulate
from kubeproof.conformance.conform.cluster.plans import load_cases
from kubeproof.conformance.conform.cluster.player import Pace, play
from kubeproof.conformance.conform.cluster.repeating import repeat_plan
from kubeproof.conformance.conform.cluster.survey import Survey, load_probes
from kubeproof.conformance.record.kubernetes.kubeconfig import read_kubeconfig
from kubeproof.impl.client.requests import PODS, create, get
from kubeproof.impl.release import DEFAULT_RELEASE
from tests.conformance.conform.cluster.served import (
    PATIENT_S,
    SCALING,
    conform,
    list_features,
    list_leftovers,
    open_testbed,
    serving,
)


def change_the_image(request):
    if request.method == "POST" and request.path.endswith("/pods"):
        request = request._replace(body=request.body.replace(b"web:1", b"web:0"))
    return request


def make_once(mistake):
    made = []

    def make(request):
        if made or mistake(request) == request:
            return request
        made.append(request)
        return mistake(request)

    return make


def lose_the_config_map(request):
    return request._replace(query={"dryRun": "All"}) if b'"unrelated"' in request.body else request


def lose_the_first_mark(request):
    return request._replace(body=request.body.replace(b"write-0", b"other"))


@pytest.mark.long
@pytest.mark.parametrize(
    ("mistake", "steps", "component"),
    [(lose_the_config_map, 1, "kube-apiserver"), (change_the_image, 2, "replicaset-controller")],
)
def test_what_no_slowness_explains_counts_without_a_second_run(mistake, steps, component):
    [case] = load_cases(["scaling.yaml"])
    case = case._replace(plan=case.plan._replace(steps=case.plan.steps[:steps], replaces=("kube-scheduler",)))
    pace = Pace(0.3, known=["acknowledged_write_is_kept: configmaps creation"])
    with open_testbed(mistake) as bed:
        played = play(bed, Survey(frozenset(load_probes()), confines_pods=True), case, pace)
    assert repeat_plan(played, pytest.fail, set(), DEFAULT_RELEASE) == (played, [])
    assert [row.name for row in tabulate([], [played], [], (), {}, {}) if row.support == "differs"] == [component]


@pytest.mark.long
def test_a_later_write_hides_no_write_that_a_failover_has_lost():
    with open_testbed(make_once(lose_the_first_mark)) as bed:
        failover = Failover("interrupted", "kill -INT $$; touch ended", 0, is_during=True)
        outages = [Canary(sandbox.Sandbox(bed), failover, load_probes()).measure("plan") for _ in range(2)]
    assert [(outage.lost_writes, outage.stuck) for outage in outages] == [(1, None), (0, None)]
    assert Path("ended").exists()


@pytest.mark.long
@pytest.mark.parametrize(("pattern", "verdict"), [("web", "holds"), ("wbe", "unknown")])
@pytest.mark.usefixtures("no_survey")
def test_a_pattern_of_images_must_match_a_pod(pattern, verdict):
    Path("images.yaml").write_text(f"{SCALING}images: [{pattern}=runs]")
    with serving():
        tested = conform("images.yaml")
    assert (tested.verdict, "has the pattern wbe" in tested.text) == (verdict, verdict == "unknown")


@pytest.mark.slow
def test_a_write_that_a_failover_has_lost_is_in_the_run():
    with serving(lose_the_first_mark):
        tested = conform(failovers={"restore": "true"}, rounds=1)
    assert tested.property == kubeproof.check(tested.run).property == "acknowledged_write_is_kept"


@pytest.mark.slow
def test_a_write_that_is_missing_in_one_run_is_unknown():
    def omit_the_first_status(request):
        if request.path.endswith("-3/replicasets/web/status"):  # The first two sandboxes are those of the survey.
            request = request._replace(query={"dryRun": "All"})
        return request

    with serving(omit_the_first_status):
        tested = conform("scaling.yaml", patience_s=8)
    assert tested.verdict == list_features(tested)["replicaset-controller"] == "unknown"
    assert "only one run of the plan scaling.yaml" in tested.text


@pytest.mark.slow
def test_a_cluster_that_fails_later_keeps_its_differences():
    def fail_later(request):
        if request.path.endswith("/nodes") and b"-4-node" in request.body:
            request = request._replace(body=b"{}")
        return change_the_image(request)

    with serving(fail_later):
        tested = conform("scaling.yaml", "binding", jobs=1)
    assert list_features(tested) == {"replicaset-controller": "differs", "kube-scheduler": "unknown"}


@pytest.mark.essential
def test_the_reference_conforms_and_keeps_only_its_own_objects():
    with serving() as api:
        pod = {"metadata": {"name": "theirs"}, "spec": {"containers": [{"name": "app", "image": "app"}]}}
        while api.send(create(PODS.path("default"), pod)).code == 403:  # It needs its service account.
            time.sleep(0.1)
        with pytest.raises(kubeproof.InvalidInput, match="it has Pod default/theirs: --allow-workloads"):
            conform("binding")
        assert not list_leftovers(api)
        tested = conform("binding", "scaling.yaml", allow_workloads=True)
        assert not list_leftovers(api)
        assert api.send(get(PODS.path("default", "theirs"))).body["spec"]["nodeName"] == "node-1"
    assert tested
    assert list_features(tested) == {"kube-scheduler": "conforms", "replicaset-controller": "conforms"}
    assert kubeproof.check(tested.run)


@pytest.mark.long
@pytest.mark.usefixtures("no_survey")
def test_a_wrong_write_is_found_and_shrunk():
    with serving(change_the_image):
        tested = conform("scaling.yaml")
    assert list_features(tested) == {"replicaset-controller": "differs"}
    [cause] = tested.causes
    [step] = cause["steps"]
    assert step.startswith("""kubectl create -f - <<< '{"apiVersion":"apps/v1","kind":"ReplicaSet",""")
    assert "web:0" in tested.text
    for run in (tested.run, cause["run"]):
        assert kubeproof.check(run).property == tested.property


@pytest.mark.slow
def test_a_configuration_accepts_a_difference():
    with serving(change_the_image):
        conform("scaling.yaml", no_shrink=True, accepted="accepted", update_accepted=True)
        assert "writes_are_explained" in Path("accepted").read_text()
        Path("kubeproof.toml").write_text(
            'conform.cluster = {kubeconfig = "config", plans = ["scaling.yaml"], accepted = "accepted"}'
        )
        assert kubeproof.verify()


@pytest.mark.slow
def test_a_missing_write_in_a_generated_plan_is_shrunk_to_a_plan_that_fails():
    def omit_the_status(request):
        if "/replicasets/" in request.path and request.path.endswith("/status"):
            request = request._replace(query={"dryRun": "All"})
        return request

    with serving(omit_the_status):
        tested = conform(generate=1, families="replica-set", patience_s=5)
        assert list_features(tested)["replicaset-controller"] == "differs"
        assert conform(tested.causes[0]["plan"], patience_s=5, no_shrink=True).property == tested.property


@pytest.mark.slow
def test_what_is_absent_is_skipped():
    def serve_less(request):
        if request.headers.get("user-agent") == "kubeproof" and ("watch" in request.query or "/batch/" in request.path):
            request = request._replace(path="/none")
        return request

    with serving(serve_less, without=("kube-scheduler", "statefulset-controller", "namespace-controller")) as api:
        tested = conform("binding", "job", "ordinals", "scaling.yaml", patience_s=8)
        assert not list_leftovers(api)
    assert tested.verdict == "unknown"
    assert "the plan binding has not run to its end, since it needs kube-scheduler" in tested.text
    assert "kube-scheduler and statefulset-controller did not react" in tested.text
    assert tested.skipped_plans == {
        "binding": "kube-scheduler",
        "job": "job-controller, jobs",
        "ordinals": "statefulset-controller",
    }
    assert list_features(tested).items() >= {"replicaset-controller": "conforms", "statefulset-controller": "absent"}.items()


@pytest.mark.slow
def test_a_scheduler_that_ignores_selectors_fails_no_controller():
    def bind_to_the_first_node(request):
        if request.path.endswith("/binding"):
            request = create(request.path, json.loads(request.body) | {"target": {"kind": "Node", "name": "node-1"}})
        return request

    with serving(bind_to_the_first_node):
        tested = conform("cordon", "scaling.yaml", no_shrink=True, patience_s=10)
    assert tested.properties["nodes_are_selected"] == "violated"
    assert "foreign-node-1" in tested.text
    assert "the pod fits on the node node-1" in tested.stray_pods
    assert list_features(tested) == {"kube-scheduler": "differs", "replicaset-controller": "conforms"}


@pytest.mark.usefixtures("no_survey")
def test_a_step_waits_for_the_rejection_of_a_pod(monkeypatch):
    monkeypatch.setattr("kubeproof.conformance.conform.cluster.campaign.QUICK_S", 0)
    monkeypatch.setattr("kubeproof.conformance.conform.cluster.player.UNSEEN_S", PATIENT_S)
    with serving():
        tested = conform("neighbours")
    assert tested
    pods = {}
    for line in map(json.loads, Path(tested.run).read_text().splitlines()[1:]):
        if (value := line["args"].get("object", {})).get("kind") == "Pod":
            pods[value["metadata"]["name"]] = value
        if line["action"] == "rest":
            assert all(pod["status"].get("conditions") for pod in pods.values())
    assert len(pods) == 4


@pytest.mark.long
def test_the_nodes_of_the_cluster_run_the_pods():
    with serving():
        tested = conform("deployment", "cordon", generate=1, families="service", cluster_nodes="pause")
    assert tested.message.startswith("kube-scheduler was not tested completely: the plan cordon needs simulated nodes")
    assert tested.skipped_plans == {"cordon": "simulated nodes"}
    assert "absent" not in list_features(tested).values()
    assert '"as":"kubelet"' not in Path(tested.run).read_text()


@pytest.mark.slow
def test_the_outage_of_a_failover_is_measured_and_one_without_recovery_fails():
    def fail_while_down(request):
        if request.path.endswith("/binding") and Path("down").exists():
            request = request._replace(body=b"{}")
        return request

    with serving(fail_while_down):
        tested = conform(failovers={"brief": "touch down; sleep 6; rm down"})
        assert tested
        assert [outage["is_during"] for outage in tested.outages] == [True, False]
        lines = map(json.loads, Path(tested.run).read_text().splitlines()[1:])
        second = [line["action"] for line in lines if line["actor"] == tested.outages[1]["plan"]]
        assert second.index("fault") < second.index("request")  # The former leader of the first may still write.
        assert all(outage["seconds"]["scheduler"] > 3 for outage in tested.outages)
        with pytest.raises(kubeproof.InvalidInput, match="broken: expected exit code 0, got 7"):
            conform(failovers={"broken": "exit 7"})
        assert conform(failovers={"lasting": "touch down"}, patience_s=3).property == "cluster_recovers"


@pytest.mark.parametrize(
    ("arguments", "problem"),
    [
        ({"kubeconfig": ""}, "--kubeconfig: expected a name"),
        ({"context": ""}, "--context: expected a name"),
        ({"plans": "binding"}, "expected one context, got 2"),
        ({"plans": "node-loss"}, "it uses the step lose-node"),
        ({"plans": "bindng"}, "binding"),
        ({"families": "job"}, "expected --generate"),
    ],
)
def test_bad_input_is_rejected_before_any_request(arguments, problem, monkeypatch):
    monkeypatch.setenv("KUBECONFIG", "config")
    contexts = [{"name": name, "context": {"cluster": name}} for name in ("test", "production")]
    Path("config").write_text(json.dumps({"current-context": "production", "contexts": contexts}))
    with pytest.raises(kubeproof.InvalidInput, match=problem):
        kubeproof.conform_cluster(**{"kubeconfig": "config"} | arguments)


@pytest.mark.parametrize(("spec", "field"), [("{nodeSelector: [a]}", "nodeSelector"), ("{containers: []}", "spec.containers")])
def test_an_invalid_object_is_the_fault_of_the_plan(spec, field):
    Path("plan.yaml").write_text(f"steps:\n- create: {{apiVersion: v1, kind: Pod, metadata: {{name: a}}, spec: {spec}}}")
    with pytest.raises(kubeproof.InvalidInput, match=f"plan.yaml: expected a valid object in the step `create Pod a`.*{field}"):
        conform("plan.yaml")


def test_the_url_that_messages_show_has_no_password():
    clusters = [{"name": "test", "cluster": {"server": "http://me:secret@127.0.0.1:1"}}]
    Path("config").write_text(json.dumps({"clusters": clusters, "contexts": [{"name": "test", "context": {"cluster": "test"}}]}))
    assert read_kubeconfig("config", "test").url == "http://127.0.0.1:1"


def test_a_configuration_names_no_failover():
    Path("kubeproof.toml").write_text('conform.cluster = {kubeconfig = "config", failovers = {kill = "touch killed"}}')
    with pytest.raises(kubeproof.InvalidInput, match="failovers"):
        kubeproof.verify()


@pytest.mark.usefixtures("no_survey")
def test_a_step_that_cannot_be_taken_is_named():
    step = "- {optional: true, create: {apiVersion: v1, kind: ConfigMap, metadata: {name: unrelated}}}"
    Path("scaling.yaml").write_text(SCALING + step)
    with serving():
        tested = conform("scaling.yaml")
    [skipped] = tested.skipped_steps
    assert skipped.endswith("status 409")
    assert "1 optional step could not be taken" in tested.text
    assert "Events, Leases, other kinds" in tested.text
    assert tested.not_judged["other_writes_are_explained"].startswith("Events, Leases, other kinds")
    assert "may also behave" not in tested.text


@pytest.mark.usefixtures("no_survey")
def test_a_pass_names_the_older_release_whose_behaviours_it_allows():
    with serving():
        tested = conform("scaling.yaml", release="1.32")
    assert "conform to Kubernetes 1.34" in tested.text
    assert "may also behave like those of Kubernetes 1.32" in tested.text
    assert kubeproof.check("out/cluster.ndjson").verdict == tested.verdict == "holds"
