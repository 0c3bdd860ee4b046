"""The policies and the other clients of a cluster are no differences of its components, and earn them no pass."""

import json
from pathlib import Path

import pytest

import kubeproof
from kubeproof.conformance.conform.cluster.api import get_path
from kubeproof.conformance.conform.cluster.features import list_features as tabulate
from kubeproof.conformance.conform.cluster.foreign import list_user_workloads
from kubeproof.conformance.conform.cluster.inventory import list_stranded_pods
from kubeproof.conformance.conform.cluster.learning import learn_environment
from kubeproof.conformance.conform.cluster.plans import load_cases
from kubeproof.conformance.conform.cluster.player import Pace, play
from kubeproof.conformance.conform.cluster.refusals import is_refusal
from kubeproof.conformance.conform.cluster.sandbox import Sandbox
from kubeproof.conformance.conform.cluster.steps import furnish
from kubeproof.conformance.conform.cluster.survey import Survey, load_probes
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.requests import create, delete_by_name, get
from tests.conformance.conform.cluster.served import PATIENT_S, conform, list_features, list_leftovers, open_testbed, serving
from tests.sampling import sample_first
from tests.timing import TIMEOUT_S, wait_until

ADMISSION = "/apis/admissionregistration.k8s.io/v1"
WHOLE = Survey(frozenset(load_probes()), confines_pods=True)


def edit(method, ending, change):
    """Return what a served cluster does to the bodies of some requests, as a mutating webhook would."""

    def mutate(request):
        if request.method != method or not request.path.endswith(ending):
            return request
        value = json.loads(request.body)
        change(value)
        return request._replace(body=json.dumps(value).encode())

    return mutate


def forbid_pods(api, expression):
    """Install a policy that rejects the pods for which an expression is true."""
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}
    policy = {"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": f"!({expression})", "message": "no"}]}
    binding = {"policyName": "strict", "validationActions": ["Deny"]}
    for plural, spec in (("validatingadmissionpolicies", policy), ("validatingadmissionpolicybindings", binding)):
        assert api.send(create(f"{ADMISSION}/{plural}", {"metadata": {"name": "strict"}, "spec": spec})).code == 201


def play_after_learning(bed, plan):
    [case] = load_cases([plan])
    return play(bed._replace(environment=learn_environment(bed)), WHOLE, case, Pace(0.3))


def assert_unknown(played, reason):
    assert not played.differences
    assert reason in played.account.gaps[0].reason
    assert {row.support for row in tabulate([], [played], [], (), {}, {})} == {"unknown"}


@pytest.mark.parametrize(
    ("namespace", "is_refused"),
    [("local-path-storage", False), ("gmp-system", False), ("addon", False), ("kubeproof-1a2b3c-4", False), ("shop", True)],
)
def test_only_the_workloads_of_users_are_a_reason_to_refuse(namespace, is_refused):
    addon = {"metadata": {"name": "addon", "labels": {"addonmanager.kubernetes.io/mode": "Reconcile"}}}
    served = {"Namespace": [addon], "Deployment": [{"metadata": {"namespace": namespace, "name": "web"}}]}
    assert any(list_user_workloads(served)) == is_refused


@pytest.mark.parametrize(
    ("code", "message", "may_be_planned", "expected"),
    [
        (403, "exceeded quota: team", False, True),
        (403, "exceeded quota: team", True, False),
        (403, 'User "ci" cannot create resource "pods"', True, True),
        (400, 'admission webhook "check.example.com" denied the request', False, True),
        (500, 'Internal error occurred: failed calling webhook "check.example.com"', False, True),
        (422, "spec.replicas: Invalid value", False, False),
        (500, "panic", False, False),
    ],
)
def test_a_policy_is_told_from_a_wrong_server_and_from_the_plan(code, message, may_be_planned, expected):
    assert is_refusal(Response(code, {"message": message}), may_be_planned=may_be_planned) == expected


@pytest.mark.long
def test_what_admission_does_to_each_pod_is_learned_and_blamed_on_no_controller():
    def admit(pod):
        pod["spec"]["nodeSelector"]["pool"] = "default"
        pod["spec"]["containers"][0]["image"] = f"mirror.example.com/{pod['spec']['containers'][0]['image']}"

    with open_testbed(edit("POST", "/pods", admit)) as bed:
        environment = learn_environment(bed)
        played = play(bed._replace(environment=environment), WHOLE, *load_cases(["scaling.yaml"]), Pace(0.3))
    assert environment.admitted_fields == ["spec.containers.image", "spec.nodeSelector.pool"]
    assert (played.is_complete, played.differences) == (True, {})
    assert any(change.get("spec", {}).get("nodeName") for _, args in played.lines if (change := args.get("object")))


@pytest.mark.long
@pytest.mark.parametrize("plan", ["scaling.yaml", "refused-pods-1"])
def test_what_admission_adds_to_only_some_pods_is_blamed_on_no_controller(plan):
    def admit(pod):
        if "app" in pod["metadata"].get("labels", {}):
            pod["spec"]["hostAliases"] = [{"ip": "192.0.2.9", "hostnames": ["mesh"]}]

    with open_testbed(edit("POST", "/pods", admit)) as bed:
        played = play_after_learning(bed, plan)
    assert (played.is_complete, played.differences) == (True, {})
    assert "hostAliases" in str([args.get("object") for _, args in played.lines])


@pytest.mark.long
def test_pods_that_a_policy_refuses_earn_a_controller_no_pass():
    with open_testbed() as bed:
        forbid_pods(bed.api, "object.spec.containers[0].image == 'web:1'")
        assert learn_environment(bed).admitted_fields == []
        played = play_after_learning(bed, "scaling.yaml")
    assert_unknown(played, "refuses a Pod of the ReplicaSet web with status 422")


@pytest.mark.parametrize(
    ("plan", "kind", "patience_s"), sample_first([("scaling.yaml", "ReplicaSet", PATIENT_S), ("job", "Job", 8)])
)
def test_a_policy_that_refuses_only_the_controllers_is_no_difference(plan, kind, patience_s):
    """A ReplicaSet reports the refusal in its status. That of a Job is looked for only after the patience."""
    with open_testbed() as bed:
        forbid_pods(bed.api, "has(object.metadata.ownerReferences)")
        played = play_after_learning(bed._replace(patience_s=patience_s), plan)
    assert_unknown(played, f"refuses a write for the {kind}")


def test_a_step_that_a_policy_refuses_ends_its_plan():
    with open_testbed() as bed:
        forbid_pods(bed.api, "has(object.spec.containers[0].ports)")
        assert_unknown(play_after_learning(bed, "node-filters"), "ValidatingAdmissionPolicy 'strict'")


def test_a_cluster_that_admits_no_pod_is_refused_with_its_message():
    with serving() as api:
        forbid_pods(api, "true")
        with pytest.raises(kubeproof.InvalidInput, match=r"cannot create a Pod.*'strict'"):
            conform("binding")


@pytest.mark.long
def test_a_node_that_another_client_deletes_ends_the_plan():
    def delete_with_a_step(request):
        if b'"unrelated"' not in request.body:
            return request
        sandbox = request.path.split("/")[4]
        return request._replace(method="DELETE", path=f"/api/v1/nodes/{sandbox}-node-1", body=b"")

    with open_testbed(delete_with_a_step) as bed:
        played = play(bed, WHOLE, *load_cases(["scaling.yaml"]), Pace(0.3))
    assert_unknown(played, "another client has deleted the Node node-1")


@pytest.mark.long
def test_a_deletion_that_only_a_list_shows_is_that_of_another_client_unless_a_fault_explains_it():
    with open_testbed() as bed:
        undisturbed, faulty = Sandbox(bed), Sandbox(bed)
        faulty.record("fault", command="restore")
        for sandbox in (undisturbed, faulty):
            furnish(sandbox, 1, creates_account=True)
            assert sandbox.relist("Node")
            assert bed.api.send(delete_by_name(f"/api/v1/nodes/{sandbox.name}-node-1")).code == 200
            assert sandbox.relist("Node")
    assert (undisturbed.loss, faulty.loss) == (f"the Node {undisturbed.name}-node-1", "")


def test_a_pod_of_others_on_a_simulated_node_is_named_with_its_command_and_stays():
    def create_pod(name, node, owners=()):
        spec = {"nodeName": node, "tolerations": [{"operator": "Exists"}], "containers": [{"name": "app", "image": "app"}]}
        assert bed.api.send(create(pods, {"metadata": {"name": name, "ownerReferences": owners}, "spec": spec})).code == 201

    pods = "/api/v1/namespaces/default/pods"
    with open_testbed(without=["garbage-collector-controller", "pod-garbage-collector-controller"]) as bed:
        sandbox = Sandbox(bed)
        furnish(sandbox, 1, creates_account=True)
        node = f"{sandbox.name}-node-1"
        agent = {"apiVersion": "apps/v1", "kind": "DaemonSet", "name": "agent", "uid": "1", "controller": True}
        create_pod("agent", node, [agent])
        create_pod("on-real-node", "node-1")
        create_pod("on-node-of-other-run", "kubeproof-000000-1-node-1")
        create_pod("web", node)
        assert sandbox.wait(TIMEOUT_S, lambda: bed.watches.stranded and sandbox.list_own("Node"))
        sandbox.close()
        left = {pod["metadata"]["name"] for pod in bed.api.send(get(pods)).body["items"]}
        [named] = list_stranded_pods(bed.api, bed.watches.prefix)
    assert (bed.watches.stranded, left) == ({"default/web"}, {"agent", "on-real-node", "on-node-of-other-run", "web"})
    selector = f"--field-selector=metadata.name=web,spec.nodeName={node}"
    assert named.commands == [["delete", "pods", "-n", "default", selector, "--force", "--wait=false"]]


def test_an_object_of_others_that_a_plan_fails_to_create_is_neither_recorded_nor_released():
    with open_testbed() as bed:
        sandbox = Sandbox(bed)
        furnish(sandbox, 1, creates_account=True)
        assert sandbox.relist("Namespace")
        maps = f"{get_path(sandbox.list_own('Namespace')[0])}/configmaps"
        theirs = {"metadata": {"name": "taken", "finalizers": ["example.com/hold"]}, "data": {"key": "private"}}
        assert bed.api.send(create(maps, theirs)).code == 201
        assert sandbox.send(create(maps, {"metadata": {"name": "taken"}})).code == 409
        assert sandbox.relist("ConfigMap")
        sandbox.close()
        assert bed.api.send(get(f"{maps}/taken")).body["metadata"]["finalizers"]
    assert "private" not in str(sandbox.lines)


def test_a_simulator_of_all_nodes_finds_the_lease_of_a_new_node_taken():
    def note_creation(request):
        if request.method == "POST" and request.path.endswith(("/nodes", "/kube-node-lease/leases")):
            created.append(json.loads(request.body))
        return request

    created = []
    with open_testbed(note_creation) as bed:
        sandbox = Sandbox(bed)
        furnish(sandbox, 1, creates_account=True)
    node = f"{sandbox.name}-node-1"
    lease, registered = [value for value in created if value["metadata"]["name"] == node]
    assert (lease["spec"]["holderIdentity"], registered["kind"]) == (node, "Node")


def test_the_lease_of_a_node_that_the_cluster_refuses_is_removed():
    with serving(edit("POST", "/nodes", lambda node: node["metadata"].update(name="Not valid"))) as api:
        with pytest.raises(kubeproof.InvalidInput, match="cannot create a Node"):
            conform("scaling.yaml")
        assert not list_leftovers(api)


def test_the_taints_of_new_nodes_are_tolerated():
    def add_taint(node):
        if taints := node.get("spec", {}).get("taints"):
            taints += [] if "example.com/new" in str(taints) else [{"key": "example.com/new", "effect": "NoSchedule"}]

    with serving(edit("PATCH", ("node-1", "node-2"), add_taint)):
        assert list_features(conform("binding")) == {"kube-scheduler": "conforms"}


@pytest.mark.slow
def test_the_scheduler_that_the_user_names_is_tested():
    with serving():
        tested = conform("binding", scheduler_name="missing", patience_s=8)
    assert (tested.scheduler, list_features(tested)) == ("missing", {"kube-scheduler": "absent"})


@pytest.mark.slow
def test_the_pods_of_a_daemon_set_take_capacity_and_keep_their_secrets():
    container = {"name": "agent", "image": "agent", "args": ["--key=secret"], "resources": {"requests": {"cpu": "900m"}}}
    pod = {"containers": [container], "tolerations": [{"operator": "Exists"}]}
    spec = {"selector": {"matchLabels": {"app": "agent"}}, "template": {"metadata": {"labels": {"app": "agent"}}, "spec": pod}}
    with serving() as api:
        daemons = {"metadata": {"name": "agent"}, "spec": spec}
        assert api.send(create("/apis/apps/v1/namespaces/kube-system/daemonsets", daemons)).code == 201
        wait_until(lambda: api.send(get("/api/v1/pods")).body["items"])
        tested = conform("capacity", "nomination", "scaling.yaml", patience_s=25)
    assert list_features(tested) == {"kube-scheduler": "conforms", "replicaset-controller": "conforms"}
    assert tested.properties["namespaces_are_furnished"] == "holds"
    assert '"4900m"' in Path(tested.run).read_text()
    assert "--key=secret" not in Path(tested.run).read_text()
    assert kubeproof.check(tested.run)


@pytest.mark.slow
def test_a_pod_on_a_real_node_is_deleted_and_hides_no_other_bug():
    def bind_to_the_real_node(binding):
        binding["target"]["name"] = "node-1"

    with serving(edit("POST", "/binding", bind_to_the_real_node)):
        tested = conform("capacity", no_shrink=True, patience_s=10)
    assert "the pod a on the node node-1" in tested.stray_pods
    assert tested.properties["nodes_are_selected"] == tested.properties["capacity_is_kept"] == "violated"
    lines = [json.loads(line) for line in Path(tested.run).read_text().splitlines()[1:]]
    requests = [line["args"] for line in lines if line["action"] == "request" and "/pods" in line["args"]["path"]]
    assert [request["method"] for request in requests[:3]] == ["POST", "DELETE", "POST"]
