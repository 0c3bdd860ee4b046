"""`--from` applies a change as `kubectl apply` does. Each hazard comes with a twin that is harmless."""

import json
import shutil
from copy import deepcopy
from random import Random

import pytest

import kubeproof
from kubeproof.conformance.manifests.model.world.traits import ALL
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.reading.reading import read_inputs
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.applying.merging import LAST_APPLIED
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.explanations.shops import results, saved
from tests.conformance.manifests.search.test_reductions import NONE, findings
from tests.sampling import sample


@pytest.fixture
def change(tmp_path):
    def explore(old, new, event="rollout"):
        """The result of an event, whose first violation replays."""
        files = saved(tmp_path, new, "new.yaml"), "--from", saved(tmp_path, old, "old.yaml")
        options = "--event", event, "--nodes", 3, "--jobs", 1, "--no-suggestions", "--out", tmp_path
        [result] = results("manifests", *files, *options)
        if result["verdict"] == "violated":
            assert results("check", result["counterexample"])[0]["property"] == result["property"]
        return result

    return explore


def failures(result):
    assert result["verdict"] in ("holds", "violated"), result["message"]
    return {each["property"]: each["message"] for each in result["violations"]}


def web(image="1", replicas=2, pod=None, kind="Deployment", labels=None, **container):
    value = b.workload("web", replicas, kind, pod=pod)
    value["spec"]["template"]["metadata"]["labels"] |= labels or {}
    value["spec"]["template"]["spec"]["containers"][0] |= {"image": f"example:{image}", **container}
    if replicas is None:
        del value["spec"]["replicas"]
    return value


def plain(kind, version="v1", name="thing", **fields):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, **fields}


def annotated(value, name, text):
    return value | {"metadata": value["metadata"] | {"annotations": {name: text}}}


def service(target=80, **spec):
    return b.namespaced("Service", "web", **{"selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": target}]} | spec)


def claim(size="2Gi", class_="disks"):
    spec = {"accessModes": ["ReadWriteMany"], "storageClassName": class_, "resources": {"requests": {"storage": size}}}
    return plain("PersistentVolumeClaim", spec=spec)


def job(image, **spec):
    return b.namespaced("Job", "migrate", template=web(image, pod={"restartPolicy": "Never"})["spec"]["template"], **spec)


def database(size="1Gi", **spec):
    templates = [{"metadata": {"name": "data"}, "spec": claim(size)["spec"]}]
    return b.workload("db", spec.pop("replicas", 1), "StatefulSet", volumeClaimTemplates=templates, **spec)


def binding(role):
    reference = {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": role}
    return plain("RoleBinding", "rbac.authorization.k8s.io/v1", roleRef=reference)


def storage_class(**fields):
    return plain("StorageClass", "storage.k8s.io/v1", "disks", provisioner="disks.example.com", **fields)


def frozen(kind, text, is_immutable=True):
    return plain(kind, data={"key": text}, immutable=is_immutable)


REJECTED = {
    "a Job's template": (job("1"), job("2"), "spec.template"),
    "claim templates": (database(), database("2Gi"), "spec: Forbidden"),
    "a default that stays": (database(), database(updateStrategy={"type": "OnDelete"}), "rollingUpdate"),
    "becoming headless": (service(), service(clusterIP="None"), "clusterIP"),
    "another address": (service(clusterIP="172.20.0.5"), service(clusterIP="172.20.0.6"), "clusterIP"),
    "a claim's class": (claim(), claim(class_="other"), "immutable"),
    "a claim that shrinks": (claim(), claim("1Gi"), "storage"),
    "a ConfigMap": (frozen("ConfigMap", "a"), frozen("ConfigMap", "b"), "immutable"),
    "a Secret": (frozen("Secret", "YQ=="), frozen("Secret", "Yg=="), "immutable"),
    "a Secret's type": (plain("Secret"), plain("Secret", type="example.com/other"), "immutable"),
    "a role": (binding("a"), binding("b"), "roleRef"),
    "a priority": (b.priority_class("high", 1), b.priority_class("high", 2), "value"),
}
ACCEPTED = {
    "a Job's parallelism": (job("1"), job("1", parallelism=2)),
    "a Job that expires": (job("1", ttlSecondsAfterFinished=0), job("2", ttlSecondsAfterFinished=0)),
    "a hook": (job("1"), annotated(job("2"), "argocd.argoproj.io/hook", "PreSync")),
    "a union": (b.workload("other", 1), b.workload("other", 1, strategy={"type": "Recreate"})),
    "a port": (service(clusterIP="172.20.0.5"), service(81, clusterIP="172.20.0.5")),
    "a pinned address": (service(), service(clusterIP="172.20.0.5")),
    "a Service's type": (
        service(type="LoadBalancer", externalTrafficPolicy="Local"),
        annotated(service(), "kubeproof.io/accept", "withdrawn: it is internal"),
    ),
    "a claim that grows": (claim(), claim("3Gi")),
    "a mutable ConfigMap": (frozen("ConfigMap", "a", is_immutable=False), frozen("ConfigMap", "b")),
    "an encrypted Secret": (frozen("Secret", "ENC[a]"), frozen("Secret", "ENC[b]")),
}


@pytest.mark.parametrize("name", REJECTED)
def test_an_update_that_the_api_server_rejects(tmp_path, name):
    old, new, said = REJECTED[name]
    with pytest.raises(kubeproof.InvalidInput, match=rf"new\.yaml:\d+: .*cannot replace the deployed version: .*{said}"):
        kubeproof.manifests(saved(tmp_path, [web(), new], "new.yaml"), deployed=saved(tmp_path, [web(), old]))


@pytest.mark.parametrize(
    ("old", "new", "said"),
    [
        (
            database(),
            database("2Gi", replicas=2),
            r"in spec.volumeClaimTemplates\[0\].spec.resources.requests.storage: .*=orphan",
        ),
        (job("1"), job("2"), r"in spec.template.spec.containers\[0\].image: keep what is deployed, or first delete the Job"),
        (claim(), claim(class_="other"), "in spec.storageClassName: .* another name"),
        (binding("a"), binding("b"), "in roleRef.name: "),
    ],
)
def test_a_rejected_update_names_the_fields_and_the_remedy(tmp_path, old, new, said):
    with pytest.raises(kubeproof.InvalidInput, match=f"The versions differ {said}"):
        kubeproof.manifests(saved(tmp_path, [web(), new], "new.yaml"), deployed=saved(tmp_path, [web(), old]))


@pytest.mark.long
@pytest.mark.skipif(not shutil.which("helm"), reason="helm is not on the PATH")
def test_a_rejected_update_of_a_chart_is_not_blamed_on_its_values(tmp_path):
    for name, size in (("old", "1Gi"), ("new", "2Gi")):
        (tmp_path / name / "templates").mkdir(parents=True)
        (tmp_path / name / "Chart.yaml").write_text("{apiVersion: v2, name: db, version: 1.0.0}")
        saved(tmp_path / name / "templates", [database(size)])
    with pytest.raises(kubeproof.InvalidInput, match="--cascade=orphan") as raised:
        kubeproof.manifests(tmp_path / "new", deployed=tmp_path / "old")
    assert "--values" not in str(raised.value)


def test_deleting_is_not_advised_for_an_object_that_is_invalid_by_itself(tmp_path):
    with pytest.raises(kubeproof.InvalidInput, match=r"spec\.replicas") as raised:
        kubeproof.manifests(saved(tmp_path, [database(replicas=-1)], "new.yaml"), deployed=saved(tmp_path, [database()]))
    assert "delete" not in str(raised.value)


@pytest.mark.parametrize("name", ACCEPTED)
def test_an_update_that_the_api_server_accepts(change, name):
    old, new = ACCEPTED[name]
    assert not failures(change([web(), old], [web(), new]))


@pytest.mark.parametrize(("expands", "verdict"), [(False, "invalid"), (True, "holds")])
def test_a_claim_grows_only_if_its_class_allows_it(change, expands, verdict):
    shared = [web(), storage_class(allowVolumeExpansion=expands)]
    assert change([*shared, claim()], [*shared, claim("3Gi")])["verdict"] == verdict


@pytest.mark.parametrize(
    ("old", "new", "fails"),
    [(3, None, True), (None, 1, True), (1, 1, True), (None, None, False), (None, 3, False), (3, 4, False)],
)
def test_replicas_with_an_autoscaler(change, old, new, fails):
    shared = [b.autoscaler("web", 3, 4), b.budget("web", minAvailable=2)]
    result = change([web(replicas=old), *shared], [web(replicas=new), *shared])
    assert [*failures(result)] == (["budget_kept"] if fails else [])


@pytest.mark.parametrize(("old", "before", "after", "fails"), [(3, False, True, True), (None, True, False, False)])
def test_an_autoscaler_that_is_added_or_removed(change, old, before, after, fails):
    scaler, budget = [b.autoscaler("web", 3, 4)], b.budget("web", minAvailable=2)
    result = change([web(replicas=old), budget, *scaler * before], [web(replicas=None), budget, *scaler * after])
    assert bool(failures(result)) == fails


@pytest.mark.parametrize(("last", "fails"), [(web(replicas=3), True), (web(replicas=None), False), (None, False)])
def test_a_dump_tells_the_last_manifest_by_its_annotation(change, last, fails):
    live = annotated(web(replicas=3), LAST_APPLIED, json.dumps(last))
    live["metadata"]["uid"] = "u"
    budget = b.budget("web", minAvailable=2)
    assert bool(failures(change([live, budget], [web(replicas=None), budget]))) == fails


def list_warnings(result):
    return [each["what"] for each in result.get("warnings", ()) if "autoscaler" in each["what"]]


@pytest.mark.parametrize(
    ("old", "new", "limits", "said"),
    [
        (None, 3, (2, 3), "each release sets its replicas to 3"),
        (3, 1, (2, 3), "each release sets its replicas to 1"),
        (3, None, (2, 3), "removes `replicas`, which sets it to 1 once"),
        (3, 3, (2, 3), ""),
        (2, 3, (2, 3), ""),
        (None, 2, (2, 2), ""),
    ],
)
def test_a_change_that_starts_to_override_an_autoscaler_gets_a_warning(tmp_path, old, new, limits, said):
    scaler = b.autoscaler("web", *limits)
    before, after = (saved(tmp_path, [web(replicas=size), scaler], f"{name}.yaml") for name, size in (("a", old), ("b", new)))
    [result] = results("manifests", after, "--from", before, "--only-new", "--event", "install", "--jobs", 1)
    assert [said in text for text in list_warnings(result)] == [True] * bool(said)


@pytest.mark.parametrize(("old", "new", "fails"), [(None, 1, True), (3, None, False)])
def test_later_rollouts_write_a_field_that_is_added_but_not_one_that_is_removed(change, old, new, fails):
    assert bool(failures(change([web(replicas=old), *SCALED], [web(replicas=new), *SCALED], "next_rollout"))) == fails


@pytest.mark.parametrize(("old", "verdict"), [(3, "holds"), (None, "violated")])
def test_a_higher_maximum_is_not_blamed_for_what_written_replicas_have_always_done(tmp_path, old, verdict):
    """Scaling down skews the pods, unless the rollout also replaces them."""
    pod = b.spread("web", matchLabelKeys=["pod-template-hash"])
    before = saved(tmp_path, [web(replicas=old, pod=pod), b.autoscaler("web", 3, 4)], "a.yaml")
    after = saved(tmp_path, [web(replicas=3, pod=pod), b.autoscaler("web", 3, 5)], "b.yaml")
    [result] = results("manifests", after, "--from", before, "--only-new", "--event", "rollout", "--no-suggestions", "--jobs", 1)
    assert result["verdict"] == verdict
    assert [each["property"] for each in (*result["violations"], *result["accepted_violations"])] == ["spread_kept"]


def ports(*names):
    return [{"name": name, "containerPort": 8080 + number} for number, name in enumerate(names)]


@pytest.mark.parametrize(
    ("replicas", "names", "target", "fails"),
    [
        (2, ["web"], "http", True),
        (1, ["web"], "http", True),
        (2, ["web"], "web", True),
        (2, ["web"], 8080, False),
        (2, ["http", "web"], "http", False),
    ],
)
def test_a_named_port(change, replicas, names, target, fails):
    old, new = web("1", replicas, ports=ports("http")), web("2", replicas, ports=ports(*names))
    expected = {"available": f"Service web has no ready pod with a port named {target}"} if fails else {}
    assert failures(change([old, service("http")], [new, service(target)])) == expected


def test_a_single_pod_that_loses_the_label_of_its_service(change):
    selecting = service(selector={"tier": "front"})
    assert "available" in failures(change([web("1", 1, labels={"tier": "front"}), selecting], [web("2", 1), selecting]))


@pytest.mark.parametrize("limit", [{"minAvailable": 1}, {"maxUnavailable": 1}])
@pytest.mark.parametrize(
    ("selected", "strategy", "fails"),
    [("b", b.rolling(1, 0), False), ("b", {"type": "Recreate"}, True), ("c", b.rolling(1, 0), True)],
)
def test_a_budget_keeps_its_guarantee_while_its_selector_changes(change, limit, selected, strategy, fails):
    def version(label, wanted):
        value = web(labels={"tier": label})
        value["spec"]["strategy"] = strategy
        return [value, b.namespaced("PodDisruptionBudget", "web", selector={"matchLabels": {"tier": wanted}}, **limit)]

    assert [*failures(change(version("a", "a"), version("b", selected)))] == (["budget_kept"] if fails else [])


def mounting(source):
    return {"pod": {"volumes": [{"name": "data", **source}]}, "volumeMounts": [{"name": "data", "mountPath": "/data"}]}


def variable(word, **more):
    return {"env": [{"name": "A", "valueFrom": {f"{word}KeyRef": {"name": "thing", "key": "key", **more}}}]}


CONFIG, SECRET = plain("ConfigMap", data={"key": "a"}), plain("Secret", data={"key": "YQ=="})
REQUIRED = {
    "account": (plain("ServiceAccount"), {"pod": {"serviceAccountName": "thing"}}, "is rejected"),
    "priority": (b.priority_class("thing", 5), {"pod": {"priorityClassName": "thing"}}, "is rejected"),
    "claim": (claim(), mounting({"persistentVolumeClaim": {"claimName": "thing"}}), "stays pending"),
    "variable": (CONFIG, variable("configMap"), "cannot start"),
    "variables": (SECRET, {"envFrom": [{"secretRef": {"name": "thing"}}]}, "cannot start"),
    "volume": (SECRET, mounting({"secret": {"secretName": "thing"}}), "cannot start"),
    "projection": (CONFIG, mounting({"projected": {"sources": [{"configMap": {"name": "thing"}}]}}), "cannot start"),
}


@pytest.mark.parametrize("name", REQUIRED)
def test_a_pruned_object_stops_new_pods_and_leaves_those_that_run(change, name):
    thing, use, effect = deepcopy(REQUIRED[name])
    old, said = [web(**use), thing], f"a pod of Deployment web {effect}: the change removes {thing['kind']} thing"
    assert failures(change(old, [web("2", **use)]))["pods_placed"] == said
    assert failures(change(old, [web(**use)], "drain"))["pods_placed"] == said
    assert not failures(change(old, [web(**use)]))
    assert not failures(change(old, [web("2", **use), thing]))


@pytest.mark.parametrize(
    ("old", "new", "use"),
    [
        (CONFIG, [], variable("configMap", optional=True)),
        (CONFIG, [], {"pod": {"volumes": [{"name": "unmounted", "configMap": {"name": "thing"}}]}}),
        (annotated(CONFIG, "helm.sh/resource-policy", "keep"), [], variable("configMap")),
        (SECRET, [plain("Certificate", "cert-manager.io/v1", "other", spec={"secretName": "thing"})], variable("secret")),
        (plain("Secret"), [plain("Secret")], variable("secret")),
    ],
)
def test_a_reference_that_is_not_broken(change, old, new, use):
    assert not change([web(**use), old], [web("2", **use), *new])["violations"]


def test_a_key_that_is_renamed_on_one_side(change):
    use = variable("configMap")
    renamed, renamed_use = plain("ConfigMap", data={"other": "a"}), variable("configMap", key="other")
    cases = [(use, renamed), (renamed_use, CONFIG), (renamed_use, renamed)]
    found = [failures(change([web(**use), CONFIG], [web("2", **own), config])) for own, config in cases]
    assert ["rollout_ends" in each for each in found] == [True, True, False]


def test_a_key_of_string_data_is_missing_only_in_an_installation(change):
    old, new = [[web(key, **variable("secret")), plain("Secret", stringData={key: "a"})] for key in ("key", "other")]
    assert [change(old, new, event)["verdict"] for event in ("rollout", "install")] == ["holds", "violated"]


@pytest.mark.parametrize(("account", "fails"), [({}, True), ({"serviceAccountName": "default"}, False)])
def test_the_deprecated_field_keeps_an_account_that_the_template_no_longer_names(change, account, fails):
    old = [web(pod={"serviceAccountName": "thing"}), plain("ServiceAccount")]
    assert bool(failures(change(old, [web("2", pod=account)]))) == fails


@pytest.mark.parametrize(("replicas", "fails"), [(2, True), (1, False)])
def test_only_a_new_claim_needs_its_class(change, replicas, fails):
    assert bool(failures(change([database(), storage_class()], [database(replicas=replicas)]))) == fails


def test_the_deployed_pods_get_nodes_of_their_own(change):
    old, new = [web(pod={"nodeSelector": {"pool": pool}}) for pool in "ab"]
    new["spec"]["strategy"] = {"type": "Recreate"}
    assert [*failures(change([old, service()], [new, service()]))] == ["available"]


def test_no_bound_clears_a_large_workload_whose_new_pods_cannot_start(change):
    use = variable("configMap")
    assert "pods_placed" in failures(change([web(replicas=6, **use), CONFIG], [web(replicas=6, **use)], "drain"))


def test_an_operator_changes_the_claim_templates_of_its_custom_object(change):
    def prometheus(class_):
        storage = {"volumeClaimTemplate": {"spec": claim(class_=class_)["spec"]}}
        return plain("Prometheus", "monitoring.coreos.com/v1", spec={"storage": storage})

    assert not failures(change([prometheus("slow")], [prometheus("fast")]))


@pytest.mark.parametrize("seed", sample(range(40), range(4)))
def test_reductions_change_no_finding_of_a_change(tmp_path, seed):
    random = Random(seed)
    thing, use, _ = REQUIRED[random.choice([*REQUIRED])]
    labels, names = random.choice(["aa", "ab"]), random.choice([["http", "http"], ["http", "web"]])
    versions = []
    for number in (0, 1):
        value = web(
            random.choice("12"), random.choice([None, 2]), labels={"tier": labels[number]}, ports=ports(names[number]), **use
        )
        budget = b.namespaced("PodDisruptionBudget", "web", selector={"matchLabels": {"tier": labels[number]}}, minAvailable=1)
        objects = [*b.nodes(2), value, budget, service("http"), b.autoscaler("web", random.choice([1, 2]), 2)]
        if not number or random.random() < 0.5:
            objects.append(thing)
        versions.append(str(saved(tmp_path, objects, f"{number}.yaml")))
    inputs = read_inputs(versions[1:], Limits(), deployed=versions[:1])
    problem, event = (
        Problem(inputs.objects, inputs.old, change=inputs.change),
        random.choice(["rollout", "rollout", "drain", "node_loss"]),
    )
    assert findings(problem, event, ALL) == findings(problem, event, NONE) is not None


def list_fixes(tmp_path, old, new):
    """The first suggestion for each violation of the rollout."""
    files = saved(tmp_path, new, "new.yaml"), "--from", saved(tmp_path, old, "old.yaml")
    [result] = results("manifests", *files, "--event", "rollout", "--nodes", 2, "--jobs", 1)
    assert result["violations"]
    return [each["suggestions"][0]["what"] for each in result["violations"]]


@pytest.mark.parametrize("name", ["account", "priority", "claim", "variable", "volume"])
def test_the_fix_for_a_pruned_object_is_to_keep_it(tmp_path, name):
    thing, use, _ = deepcopy(REQUIRED[name])
    for fix in list_fixes(tmp_path, [web(**use), thing], [web("2", **use)]):
        assert fix.startswith(f"keep {thing['kind']} thing in the new version, or update the pod templates")


SCALED = [b.autoscaler("web", 3, 4), b.budget("web", minAvailable=2)]
KEPT = {
    "the key key of ConfigMap thing": (
        [web(**variable("configMap")), CONFIG],
        [web("2", **variable("configMap")), plain("ConfigMap", data={"other": "a"})],
    ),
    "keep StorageClass disks": ([database(), storage_class()], [database(replicas=2)]),
    "keep replicas in Deployment web, at 3 or more": ([web(replicas=3), *SCALED], [web(replicas=None), *SCALED]),
    "keep replicas: 3": ([web(replicas=3), SCALED[1]], [web(replicas=None), SCALED[1]]),
    "name of the port": ([web(ports=ports("http")), service("http")], [web("2", ports=ports("web")), service("web")]),
    "both the old and the new pods": ([web(), service()], [web(labels={"tier": "a"}), service(selector={"tier": "a"})]),
}


@pytest.mark.parametrize("said", KEPT)
def test_the_fix_for_a_change_says_what_to_keep(tmp_path, said):
    assert all(said in fix for fix in list_fixes(tmp_path, *KEPT[said]))


def test_fewer_replicas_are_not_blamed_for_the_outage_of_a_strategy(tmp_path):
    new = web("2")
    new["spec"]["strategy"] = {"type": "Recreate"}
    [fix] = list_fixes(tmp_path, [web(replicas=3), service()], [new, service()])
    assert fix.startswith("if the pods of Deployment web must not overlap")


@pytest.mark.parametrize(
    ("old", "new", "is_noted"),
    [({}, {}, True), ({}, {"rollingUpdate": None}, True), (b.rolling(1, 0), {}, False), ({"type": "Recreate"}, {}, False)],
)
def test_a_change_that_server_side_apply_rejects_is_a_note(change, old, new, is_noted):
    result = change([b.workload("web", 1, strategy=old)], [b.workload("web", 1, strategy={"type": "Recreate", **new})])
    assert result["verdict"] == "holds"
    assert any("server-side apply" in each for each in result["notes"]) == is_noted
