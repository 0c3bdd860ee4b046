"""Every field of the schema has a row, and each unmodelled use keeps its properties from holding."""

import pytest
import yaml

from kubeproof.conformance.manifests.reading.reading import read_inputs
from kubeproof.conformance.manifests.review.fields import (
    pods,
    releases,
    services,
    storage,
    table,
)
from kubeproof.conformance.manifests.review.fields.accounting import (
    UNCLASSIFIED,
    UNKNOWN_ANNOTATION,
    classify_annotation,
    classify_field,
    covers_children,
)
from kubeproof.conformance.manifests.review.fields.rows import Unmodelled
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.gitops.substitution import list_unset
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Printed
from kubeproof.impl.apiserver.schema import type_named
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.applications import (
    DELETION,
    HOOK,
    SETTINGS,
    WAVE,
    annotate,
    claim,
    decide,
    read_versions,
    task,
)
from tests.conformance.manifests.mechanisms import job
from tests.conformance.manifests.reading.test_changing import plain, service, storage_class, web

GATED = web(replicas=1, pod={"readinessGates": [{"conditionType": "Ready"}]})


def is_conditional(row):
    return isinstance(row, Unmodelled) and row.when is not None


def test_the_table_has_each_field_of_the_schema_once_and_no_other():
    types = [*map(type_named, table.KINDS)]
    for type_ in types:
        classes = [names for row, names in table.FIELDS[type_.name].items() if not is_conditional(row)]
        assert sorted(" ".join(classes).split()) == sorted(type_.fields), type_.name
        assert {*" ".join(table.FIELDS[type_.name].values()).split()} == {*type_.fields}
        for name, field in type_.fields.items():
            inner = field.type.element or field.type
            if inner.fields and inner not in types and not covers_children(classify_field(type_.name, name)):
                types.append(inner)
    assert {type_.name for type_ in types} == table.FIELDS.keys()


def test_what_has_no_row_is_unmodelled():
    assert classify_field("core.v1.PodSpec", "future") == (UNCLASSIFIED,)
    assert classify_annotation("helm.sh/hooks") == (UNKNOWN_ANNOTATION,)
    assert not classify_annotation("prometheus.io/scrape")


def test_a_field_makes_only_its_properties_unknown_and_says_where_it_is():
    result = decide([GATED], event="rollout")
    line = yaml.safe_dump(GATED, sort_keys=False).splitlines().index("      - conditionType: Ready") + 1
    assert result.message.startswith(
        f"shop.yaml:{line}: Deployment web: spec.template.spec.readinessGates[0].conditionType is not"
    )
    assert 'kubeproof.io/accept: "unmodelled: REASON"' in result.message
    assert result.details.properties == {"rollout_ends": "unknown", "pods_placed": "holds", "comes_to_rest": "holds"}


def test_a_field_can_be_accepted_or_inherited():
    assert decide([annotate(GATED, {"kubeproof.io/accept": "unmodelled: it is set"})], event="rollout").verdict == "holds"
    assert decide([GATED], [GATED], "rollout").verdict == "unknown"
    assert decide([GATED], [GATED], "rollout", only_new=True).verdict == "holds"
    assert decide([GATED], [web(replicas=1)], "rollout", only_new=True).verdict == "unknown"


def test_a_readiness_gate_is_an_assumption_and_hides_no_outage():
    gated = web(replicas=2, pod={"readinessGates": [{"conditionType": "example.com/registered"}]})
    result = decide([gated, service(80)], event="rollout")
    assert result.verdict == "holds"
    assert "opens the readiness gate example.com/registered for each new pod of Deployment web" in str(result.details)
    assert decide([gated, service(80)], event="upgrade").details.properties["available"] == "violated"


@pytest.mark.parametrize(("name", "nearest"), [("acceptances-list", "accept"), ("when-ready", "ready-when"), ("log.a", "logs")])
def test_an_unknown_annotation_of_ours_gets_a_warning(name, nearest):
    annotations = {f"kubeproof.io/{name}": "a"}
    for value in annotate(web(replicas=1), annotations), mark(web(replicas=1), annotations=annotations):
        result = decide([value], event="install")
        [warning] = result.details.warnings
        assert result.verdict == "holds"
        assert f"{name} is unknown and has no effect; the nearest known one is kubeproof.io/{nearest}" in str(warning)


def test_the_annotations_of_other_commands_and_tools_get_no_warning():
    names = "kubeproof.io/usage", "kubeproof.io/ready-seconds", "kubeproof.io/logs.main", "example.com/timing"
    assert not decide([mark(web(replicas=1), annotations=dict.fromkeys(names, "1"))], event="install").details.warnings


def test_only_an_unchanged_owner_of_pods_is_inherited():
    old, new = [[web(), plain("Cache", "example.com/v1", spec={"replicas": count})] for count in (1, 2)]
    assert decide(old, old, only_new=True).verdict == "holds"
    assert decide(new, old, only_new=True).verdict == "unknown"


def change(value, **spec):
    return value | {"spec": value["spec"] | spec}


def probe(port=80, **fields):
    return {"httpGet": {"port": port}, **fields}


def container(name, port=80, **fields):
    return {"name": name, "image": "example", "ports": [{"containerPort": port}], **fields}


def mount(source, **fields):
    mounts = [{"name": "data", "mountPath": "/data", **fields}]
    return web(pod={"volumes": [{"name": "data", **source}]}, volumeMounts=mounts)


def variables(**values):
    return [{"name": name, "value": value} for name, value in values.items()]


def mark(value, **metadata):
    template = value["spec"]["template"]
    return change(value, template=template | {"metadata": template["metadata"] | metadata})


def expose(name, port):
    return service(type="NodePort", ports=[{"port": 80, "nodePort": port}]) | {"metadata": {"name": name}}


def policy(**spec):
    return plain("NetworkPolicy", "networking.k8s.io/v1", spec={"podSelector": b.selector("web"), **spec})


def ingress(port):
    return plain(
        "Ingress", "networking.k8s.io/v1", spec={"defaultBackend": {"service": {"name": "web", "port": {"number": port}}}}
    )


def grant(kind="Role", resource="pods", verbs=("get",), group=""):
    version = "rbac.authorization.k8s.io/v1"
    binding = {"roleRef": {"kind": kind, "name": "thing"}, "subjects": [{"kind": "ServiceAccount", "name": "web"}]}
    rules = [{"apiGroups": [group], "resources": [resource], "verbs": [*verbs]}]
    return [plain("ServiceAccount", name="web"), plain("Role", version, rules=rules), plain("RoleBinding", version, **binding)]


SERVER = web(ports=[{"name": "http", "containerPort": 80}])
DATABASE = web(kind="StatefulSet")
SCALER = b.autoscaler("web", 2, 2)
SET_SCALER = change(SCALER, scaleTargetRef={"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "web"})
CLAIMED = {"persistentVolumeClaim": {"claimName": "data"}}
EPHEMERAL = mount({"ephemeral": {"volumeClaimTemplate": {"spec": claim()["spec"]}}})
VOLUME = plain(
    "PersistentVolume", spec={"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}, "hostPath": {"path": "/a"}}
)
OPTIONS = "argocd.argoproj.io/sync-options"
ACCOUNT = {"serviceAccountName": "web"}
CASES = {
    pods.tolerates_cordon: (None, "gpu", lambda x: [web(pod={"tolerations": [{"key": x, "operator": "Exists"}]})]),
    pods.has_variable: ("${TAG}", "1", lambda x: [web(x)]),
    services.needs_ipv6: ("RequireDualStack", "PreferDualStack", lambda x: [SERVER, service(ipFamilyPolicy=x)]),
    pods.is_never_opened: ("Ready", "example.com/registered", lambda x: [web(pod={"readinessGates": [{"conditionType": x}]})]),
    pods.names_other_scheduler: ("volcano", "default-scheduler", lambda x: [web(pod={"schedulerName": x})]),
    pods.ends_bare_pod: (9, None, lambda x: [b.namespaced("Pod", "a", containers=[container("a")], activeDeadlineSeconds=x)]),
    pods.keeps_pod: (["example.com/a"], [], lambda x: [mark(web(), finalizers=x)]),
    pods.is_unsafe_sysctl: (
        "net.core.somaxconn",
        "net.ipv4.tcp_rmem",
        lambda x: [web(pod={"securityContext": {"sysctls": [{"name": x, "value": "1"}]}})],
    ),
    pods.lacks_os_selector: ("windows", "linux", lambda x: [web(pod={"os": {"name": x}})]),
    pods.is_invalid_image: ("1+2", "1_2", lambda x: [web(x)]),
    pods.never_pulls: ("Never", "Always", lambda x: [web(imagePullPolicy=x)]),
    pods.has_tiny_memory: ("512m", "512M", lambda x: [web(resources={"limits": {"memory": x}})]),
    pods.is_huge_request: ("500", "500m", lambda x: [web(resources={"limits": {"cpu": x}})]),
    pods.fails_post_start: ("http", 80, lambda x: [web(lifecycle={"postStart": probe(x)})]),
    pods.lacks_variable: ("$(POD)", "pod", lambda x: [mount({"emptyDir": {}}, subPathExpr=x)]),
    pods.lacks_sub_path: ("other", "mode", lambda x: [SETTINGS, mount({"configMap": {"name": "settings"}}, subPath=x)]),
    pods.names_other_controller: ("example.com/a", "kubernetes.io/job-controller", lambda x: [job("task", managedBy=x)]),
    services.names_lacking_port: (
        "web",
        "http",
        lambda x: [SERVER, service(ports=[{"name": "a", "port": 80}, {"name": "b", "port": 81, "targetPort": x}])],
    ),
    services.is_local_without_daemon: (
        "Deployment",
        "DaemonSet",
        lambda x: [web(kind=x), service(internalTrafficPolicy="Local")],
    ),
    services.leaves_port_range: (80, 30080, lambda x: [SERVER, service(type="NodePort", ports=[{"port": 80, "nodePort": x}])]),
    services.shares_node_port: (30080, 30081, lambda x: [SERVER, expose("a", 30080), expose("b", x)]),
    storage.needs_given_volume: ("", "disks", lambda x: [SERVER, claim(storageClassName=x)]),
    storage.mismatches_volume: ("disks", "", lambda x: [SERVER, VOLUME, claim(storageClassName=x, volumeName="thing")]),
    storage.shares_single_disk: (
        "ebs.csi.aws.com",
        "efs.csi.aws.com",
        lambda x: [
            SERVER,
            storage_class() | {"provisioner": x, "metadata": {"name": "disks"}},
            claim(accessModes=["ReadWriteMany"]),
        ],
    ),
    storage.mismatches_mode: ("Block", "Filesystem", lambda x: [mount(CLAIMED), claim(volumeMode=x)]),
    storage.repeats_claim: ("ab", "a", lambda x: [web(pod={"volumes": [{"name": name, **CLAIMED} for name in x]})]),
    storage.is_restricted: ("requests.storage", "pods", lambda x: [EPHEMERAL, b.namespaced("ResourceQuota", "a", hard={x: "9"})]),
    storage.deletes_claims: (
        "Delete",
        "Retain",
        lambda x: [SET_SCALER, change(DATABASE, persistentVolumeClaimRetentionPolicy={"whenScaled": x})],
    ),
    storage.is_awaited_early: ("-1", "0", lambda x: [mount(CLAIMED), annotate(claim(), {WAVE: x})]),
    releases.has_unknown_phase: ("pre-update", "pre-delete", lambda x: [SERVER, task({HOOK: x})]),
    releases.runs_on_rollback: ("pre-rollback", "test", lambda x: [SERVER, task({HOOK: x})]),
    releases.is_serving_hook: ("pre-upgrade", "pre-install", lambda x: [SERVER, annotate(claim(), {HOOK: x})]),
    releases.is_no_integer: ("1.5", "-1", lambda x: [annotate(SERVER, {WAVE: x})]),
    releases.is_never_deleted: ("hook-failed", "hook-succeeded", lambda x: [task({HOOK: "pre-upgrade", DELETION: x})]),
    releases.has_unknown_option: ("Prun=false", "Prune=false", lambda x: [annotate(SERVER, {OPTIONS: x})]),
    releases.is_forced: (SERVER, task({}), lambda x: [annotate(x, {OPTIONS: "Force=true,Replace=true"})]),
    releases.is_replaced: (SCALER, SETTINGS, lambda x: [x, annotate(SERVER, {OPTIONS: "Replace=true"})]),
    releases.is_not_reconciled: ("Ignore", "Merge", lambda x: [annotate(SERVER, {"kustomize.toolkit.fluxcd.io/ssa": x})]),
    releases.suspends_hook: ({HOOK: "pre-install"}, {}, lambda x: [change(task(x), suspend=True)]),
    releases.vanishes_early: (0, 600, lambda x: [change(task({"argocd.argoproj.io/hook": "Sync"}), ttlSecondsAfterFinished=x)]),
    releases.precedes_target: ("1", "0", lambda x: [SCALER, annotate(SERVER, {WAVE: x})]),
}
"""For each condition a value that meets it, one that is harmless, and the objects with that value."""
CONDITIONS = {row: None for rows in (*table.FIELDS.values(), table.ANNOTATIONS) for row in rows if is_conditional(row)}


@pytest.mark.long
@pytest.mark.parametrize("row", CONDITIONS, ids=lambda row: row.when.__name__)
def test_each_condition_tells_a_doubtful_use_from_a_harmless_one(row):
    doubtful, harmless, build = CASES[row]
    assert {risk.code[0] for risk in read_versions(build(doubtful)).risks} == {row.when}
    assert not read_versions(build(harmless)).risks


@pytest.mark.parametrize("selector", [7, {"matchExpressions": [{"key": "a", "operator": "Is"}]}, {"matchExpressions": [None]}])
def test_a_malformed_policy_is_no_internal_error(selector):
    empty = plain("NetworkPolicy", "networking.k8s.io/v1", "empty")
    *rejections, risk = read_versions([SERVER, policy(podSelector=selector), empty], [SERVER]).risks
    assert {each.text.partition(":")[0] for each in rejections} == {"it cannot be applied"}
    assert risk.text.endswith("(NetworkPolicy empty)")


def route(name="web", path="/"):
    rule = {"matches": [{"path": {"value": path}}], "backendRefs": [{"name": name, "port": 80}]}
    return plain("HTTPRoute", "gateway.networking.k8s.io/v1", spec={"rules": [rule]})


DEFAULT_CLASS = annotate(storage_class(), {"storageclass.kubernetes.io/is-default-class": "true"})
OTHER_KINDS = {
    "differs in class": (None, "", lambda x: [DEFAULT_CLASS, VOLUME, claim(storageClassName=x, volumeName="thing")]),
    "which Service web lacks (it has 80": (81, 80, lambda x: [ingress(x)]),
    "which the input lacks": ("shop", "web", lambda x: [route(x)]),
    "cannot be applied": (1, "1", lambda x: [SETTINGS | {"data": {"a": x}}]),
    "in base64": ("hunter-2", "${PASSWORD}", lambda x: [plain("Secret", data={"a": x})]),
    "no longer serves": ("policy/v1beta1", "policy/v1", lambda x: [b.budget("web", minAvailable=1) | {"apiVersion": x}]),
    "has the same name": ("b", "a", lambda x: [SETTINGS, SETTINGS | {"data": {"mode": x}}]),
    "may deny": ("Enforce", "Audit", lambda x: [plain("Policy", "kyverno.io/v1", spec={"action": x, "kinds": ["Pod"]})]),
}


@pytest.mark.parametrize("text", OTHER_KINDS)
def test_objects_that_the_search_does_not_read_must_apply_and_resolve(text):
    doubtful, harmless, build = OTHER_KINDS[text]
    [risk] = read_versions([SERVER, service(), *build(doubtful)]).risks
    assert text in risk.text
    assert "hunter" not in risk.text
    assert not read_versions([SERVER, service(), *build(harmless)]).risks


def test_unknown_fields_of_other_kinds_can_be_ignored():
    objects = [SERVER, SETTINGS | {"date": {}}]
    assert read_versions(objects).risks
    assert not read_versions(objects, is_strict=False).risks


@pytest.mark.parametrize(("folder", "kinds"), [("templates", ["Deployment", "Thing"]), ("crds", ["Deployment"])])
def test_a_chart_may_fall_back_to_an_old_version_but_not_repeat_a_list_or_define_a_kind_late(folder, kinds):
    objects = [
        web(args=["a"], command=["b"]),
        b.budget("web", minAvailable=1) | {"apiVersion": "policy/v1beta1"},
        plain("CustomResourceDefinition", "apiextensions.k8s.io/v1", spec={"names": {"kind": "Thing"}}),
        plain("Thing", "example.com/v1"),
    ]
    text = "".join(f"---\n# Source: shop/{folder}/all.yaml\n{yaml.safe_dump(value)}" for value in objects)
    inputs = read_inputs([Printed("shop.yaml", text.replace("command:", "args:").encode())], Limits())
    [fallback] = [risk for risk in inputs.risks if risk.ref.kind == "PodDisruptionBudget"]
    assert "may choose another version" in fallback.text
    assert [risk.ref.kind for risk in inputs.risks if risk is not fallback] == kinds


def test_a_variable_of_flux_is_unset_without_a_value_a_default_or_an_escape():
    assert list_unset("${a} ${b} $${c} ${d:=1} $e", ["a"]) == ("b",)
