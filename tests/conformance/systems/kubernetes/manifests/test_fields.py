"""Every field of the schema has a row, and each unmodelled use keeps its properties from holding."""

from __future__ import annotations

import pytest
import yaml

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.documents import Printed
from kubeproof.conformance.systems.kubernetes.inputs.gitops.substitution import list_unset
from kubeproof.conformance.systems.kubernetes.manifests.fields import (
    addresses,
    files,
    permissions,
    pods,
    policies,
    programs,
    releases,
    services,
    storage,
    table,
)
from kubeproof.conformance.systems.kubernetes.manifests.fields.accounting import (
    UNCLASSIFIED,
    classify_annotation,
    classify_field,
    covers_children,
)
from kubeproof.conformance.systems.kubernetes.manifests.fields.rows import Unmodelled, Withdrawing
from kubeproof.conformance.systems.kubernetes.manifests.reading import read_inputs
from kubeproof.impl.apiserver.schema import type_named
from tests.conformance.systems.kubernetes.manifests import builders as b
from tests.conformance.systems.kubernetes.manifests.applications import (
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
from tests.conformance.systems.kubernetes.manifests.mechanisms import cron_job, job
from tests.conformance.systems.kubernetes.manifests.test_changing import plain, service, storage_class, web

GATED = web(replicas=1, pod={"readinessGates": [{"conditionType": "example.com/registered"}]})


def is_conditional(row):
    return isinstance(row, Unmodelled) and row.when is not None


def test_the_table_has_each_field_of_the_schema_once_and_no_other():
    types = [*map(type_named, table.KINDS)]
    for type_ in types:
        classes = [
            names for row, names in table.FIELDS[type_.name].items() if not (is_conditional(row) or isinstance(row, Withdrawing))
        ]
        assert sorted(" ".join(classes).split()) == sorted(type_.fields), type_.name
        assert {*" ".join(table.FIELDS[type_.name].values()).split()} == {*type_.fields}
        for name, field in type_.fields.items():
            inner = field.type.element or field.type
            if inner.fields and inner not in types and not covers_children(classify_field(type_.name, name)):
                types.append(inner)
    assert {type_.name for type_ in types} == table.FIELDS.keys()


def test_what_has_no_row_is_unmodelled():
    assert classify_field("core.v1.PodSpec", "future") == classify_annotation("helm.sh/hooks") == (UNCLASSIFIED,)
    assert not classify_annotation("prometheus.io/scrape")


def test_a_field_makes_only_its_properties_unknown_and_says_where_it_is():
    result = decide([GATED], event="rollout")
    line = yaml.safe_dump(GATED, sort_keys=False).splitlines().index("      readinessGates:") + 1
    assert result.message.startswith(f"shop.yaml:{line}: Deployment web: spec.template.spec.readinessGates is not modelled")
    assert 'kubeproof.io/accept: "unmodelled: REASON"' in result.message
    assert result.details.properties == {"rollout_ends": "unknown", "pods_placed": "holds", "comes_to_rest": "holds"}


@pytest.mark.long
def test_a_field_can_be_accepted_or_inherited():
    assert decide([annotate(GATED, {"kubeproof.io/accept": "unmodelled: it is set"})], event="rollout").verdict == "holds"
    assert decide([GATED], [GATED], "rollout").verdict == "unknown"
    assert decide([GATED], [GATED], "rollout", only_new=True).verdict == "holds"
    assert decide([GATED], [web(replicas=1)], "rollout", only_new=True).verdict == "unknown"


@pytest.mark.long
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


def mount(source, pod=None, main=None, **fields):
    mounts = [{"name": "data", "mountPath": "/data", **fields}]
    return web(pod={"volumes": [{"name": "data", **source}], **(pod or {})}, volumeMounts=mounts, **main or {})


def variables(**values):
    return [{"name": name, "value": value} for name, value in values.items()]


def mark(value, **metadata):
    template = value["spec"]["template"]
    return change(value, template=template | {"metadata": template["metadata"] | metadata})


def client(address):
    return task({}, args=[f"--server={address}"])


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


PEER = change(web(kind="StatefulSet", args=["${POD}.web"], readinessProbe=probe()), serviceName="web")
SERVER = web(ports=[{"name": "http", "containerPort": 80}])
DATABASE = web(kind="StatefulSet")
SCALER = b.autoscaler("web", 1, 2)
SET_SCALER = change(SCALER, scaleTargetRef={"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "web"})
CLAIMED = {"persistentVolumeClaim": {"claimName": "data"}}
EPHEMERAL = mount({"ephemeral": {"volumeClaimTemplate": {"spec": claim()["spec"]}}})
VOLUME = plain(
    "PersistentVolume", spec={"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}, "hostPath": {"path": "/a"}}
)
OPTIONS = "argocd.argoproj.io/sync-options"
WAITER = web(pod={"initContainers": [container("wait", args=["job/task"])]})
ACCOUNT = {"serviceAccountName": "web"}
CONFIGURED = {"configMap": {"name": "settings"}}
DNS = {"port": 53, "protocol": "UDP"}
CASES = {
    pods.tolerates_cordon: (None, "gpu", lambda x: [web(pod={"tolerations": [{"key": x, "operator": "Exists"}]})]),
    programs.stops_go_runtime: ("1G", "1GiB", lambda x: [web(env=variables(GOMEMLIMIT=x))]),
    files.blocks_token: ("/run/secrets", "/run/secrets/a", lambda x: [mount(CONFIGURED, mountPath=x)]),
    addresses.bypasses_cluster_dns: (
        "ClusterFirst",
        "ClusterFirstWithHostNet",
        lambda x: [task({}, {"hostNetwork": True, "dnsPolicy": x}, args=["db:80"])],
    ),
    policies.lacks_api: (80, 6443, lambda x: [web(pod=ACCOUNT), *grant(), policy(egress=[{"ports": [DNS, {"port": x}]}])]),
    permissions.lacks_token: (False, True, lambda x: [web(pod=ACCOUNT | {"automountServiceAccountToken": x}), *grant()]),
    permissions.has_void_rule: ("", "apps", lambda x: [web(pod=ACCOUNT), *grant(resource="deployments", group=x)]),
    permissions.lacks_permission: ("delete", "get", lambda x: [task({}, ACCOUNT, command=["kubectl", x, "po"]), *grant()]),
    programs.has_wrong_lifetime: ("echo a", "echo a; serve", lambda x: [web(command=["sh", "-c", x])]),
    programs.expects_shell: ("--mode a", "--mode=a b", lambda x: [web(args=[x])]),
    programs.has_unexpanded_variable: ("$(CC)", "$(AA)", lambda x: [web(env=variables(AA="a", BB=x, CC="c"))]),
    programs.repeats_variable: (2, 1, lambda x: [web(env=variables(A="a") * x)]),
    programs.collides_with_service_link: (
        None,
        False,
        lambda x: [web(pod={"enableServiceLinks": x}, args=["${WEB_PORT}"]), service()],
    ),
    programs.is_misrendered: ("1e+06", "1000000", lambda x: [web(args=[f"--size={x}"])]),
    programs.reads_malformed_file: ("a: b: c", "a: b", lambda x: [SETTINGS | {"data": {"a.yaml": x}}, mount(CONFIGURED)]),
    programs.exceeds_memory: ("-Xmx1g", "-Xmx700m", lambda x: [web(args=[x], resources={"limits": {"memory": "1Gi"}})]),
    programs.listens_elsewhere: ("127.0.0.1:80", ":80", lambda x: [web(args=["a", "--bind", x], ports=[{"containerPort": 80}])]),
    programs.listens_twice: (80, 81, lambda x: [web(args=["--a=80", f"--b={x}"], ports=[{"containerPort": n} for n in (80, x)])]),
    pods.is_placeholder_image: ("changeme", "1", lambda x: [web(x)]),
    files.lacks_scratch_volume: (
        "nginx",
        "shop",
        lambda x: [web(pod={"initContainers": [container("a", image=x, securityContext={"readOnlyRootFilesystem": True})]})],
    ),
    services.selects_other_role: (["work"], [], lambda x: [web(), web(args=x) | {"metadata": {"name": "other"}}, service()]),
    programs.probes_without_tls: (443, 80, lambda x: [web(readinessProbe=probe(x))]),
    programs.outlasts_grace_period: ("60", "6", lambda x: [web(lifecycle={"preStop": {"exec": {"command": ["sleep", x]}}})]),
    programs.needs_root: (1, 0, lambda x: [task({}, command=["chown", "1", "a"], securityContext={"runAsUser": x})]),
    programs.binds_privileged_port: (80, 8080, lambda x: [web(ports=[{"containerPort": x}], securityContext={"runAsUser": 1})]),
    files.writes_read_only_path: (True, False, lambda x: [mount(CLAIMED, main={"args": ["--data-dir=/data/a"]}, readOnly=x)]),
    files.lacks_named_file: ("/data/a.yaml", "/etc/a.yaml", lambda x: [SETTINGS, mount(CONFIGURED, main={"args": [x]})]),
    files.is_misplaced: (None, "mode", lambda x: [SETTINGS, mount(CONFIGURED, mountPath="/etc/a.conf", subPath=x)]),
    files.belongs_to_root: (None, 1, lambda x: [claim(), mount(CLAIMED, {"securityContext": {"runAsUser": 1, "fsGroup": x}})]),
    files.is_unmounted: ("a", "data", lambda x: [mount({}, {"volumes": [{"name": "data", **CLAIMED}, {"name": "a"}]}, name=x)]),
    services.needs_ipv6: ("RequireDualStack", "PreferDualStack", lambda x: [SERVER, service(ipFamilyPolicy=x)]),
    addresses.addresses_similar_service: ("shop-web:80", "web.default.svc", lambda x: [SERVER, service(), client(x)]),
    addresses.addresses_lacking_port: ("http://web:81/a", "db://web:81@web:80", lambda x: [SERVER, service(), client(x)]),
    addresses.needs_unready_name: (False, True, lambda x: [PEER, service(clusterIP="None", publishNotReadyAddresses=x)]),
    policies.is_closed: ("https", "http", lambda x: [SERVER, service(), policy(ingress=[{"ports": [{"port": x}]}])]),
    policies.lacks_dns: ("TCP", "UDP", lambda x: [SERVER, policy(egress=[{"ports": [{"port": 53, "protocol": x}]}])]),
    policies.calls_closed_service: (
        "other",
        "task",
        lambda x: [SERVER, service(), client("web:80"), policy(ingress=[{"from": [{"podSelector": b.selector(x)}]}])],
    ),
    permissions.misses_grant: (None, "web", lambda x: [web(pod={"serviceAccountName": x}), *grant()]),
    permissions.lacks_role: ("ClusterRole", "Role", lambda x: [web(pod={"serviceAccountName": "web"}), *grant(x)]),
    services.selects_job: (80, "http", lambda x: [SERVER, service(x), cron_job("web")]),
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
    pods.probes_undeclared_port: (
        "-v",
        "--port=80",
        lambda x: [web(ports=[{"containerPort": 81}], args=[x], livenessProbe=probe())],
    ),
    pods.fails_post_start: ("http", 80, lambda x: [web(lifecycle={"postStart": probe(x)})]),
    pods.may_kill_before_ready: (90, 9, lambda x: [web(livenessProbe=probe(), readinessProbe=probe(initialDelaySeconds=x))]),
    pods.expires_before_ready: (900, 90, lambda x: [web(readinessProbe=probe(initialDelaySeconds=x))]),
    pods.shares_port: (80, 81, lambda x: [web(pod={"containers": [container("a"), container("b", x)]})]),
    pods.hides_host_ports: (
        "Deployment",
        "DaemonSet",
        lambda x: [web(kind=x, pod={"hostNetwork": True}, readinessProbe=probe())],
    ),
    files.lacks_variable: ("$(POD)", "pod", lambda x: [mount({"emptyDir": {}}, subPathExpr=x)]),
    files.lacks_sub_path: ("other", "mode", lambda x: [SETTINGS, mount({"configMap": {"name": "settings"}}, subPath=x)]),
    pods.may_outlive_job: ("containers", "initContainers", lambda x: [task({}, {x: [container("a"), container("b", 81)]})]),
    pods.gets_sidecar: ("enabled", "disabled", lambda x: [mark(task({}), annotations={"linkerd.io/inject": x})]),
    pods.names_other_controller: ("example.com/a", "kubernetes.io/job-controller", lambda x: [job("task", managedBy=x)]),
    services.misses_workload: ("wep", "web", lambda x: [SERVER, service(selector={"app": x})]),
    services.names_lacking_port: (
        "web",
        "http",
        lambda x: [SERVER, service(ports=[{"name": "a", "port": 80}, {"name": "b", "port": 81, "targetPort": x}])],
    ),
    services.targets_undeclared_port: (81, 80, lambda x: [SERVER, service(x)]),
    services.selects_bystander: (80, "http", lambda x: [SERVER, DATABASE, service(x)]),
    services.has_other_protocol: ("UDP", "TCP", lambda x: [web(ports=[{"containerPort": 80, "protocol": x}]), service()]),
    services.is_local_without_daemon: (
        "Deployment",
        "DaemonSet",
        lambda x: [web(kind=x), service(internalTrafficPolicy="Local")],
    ),
    services.may_not_allocate: (80, 30080, lambda x: [SERVER, service(type="NodePort", ports=[{"port": 80, "nodePort": x}])]),
    services.names_other_service: ("db", "web", lambda x: [change(DATABASE, serviceName=x), service(clusterIP="None")]),
    storage.needs_given_volume: ("", "disks", lambda x: [SERVER, claim(storageClassName=x)]),
    storage.mismatches_volume: ("disks", "", lambda x: [SERVER, VOLUME, claim(storageClassName=x, volumeName="thing")]),
    storage.shares_single_disk: ("gp3", "efs", lambda x: [SERVER, claim(storageClassName=x, accessModes=["ReadWriteMany"])]),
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
    releases.calls_later_service: (
        "pre-install",
        "post-install",
        lambda x: [SERVER, service(), task({HOOK: x}, env=[{"name": "DB_HOST", "value": "web"}])],
    ),
    releases.awaits_later_job: ("post-install", "pre-install", lambda x: [WAITER, task({HOOK: x})]),
}
"""For each condition a value that meets it, one that is harmless, and the objects with that value."""
CONDITIONS = {row: None for rows in (*table.FIELDS.values(), table.ANNOTATIONS) for row in rows if is_conditional(row)}


@pytest.mark.long
@pytest.mark.parametrize("row", CONDITIONS, ids=lambda row: row.when.__name__)
def test_each_condition_tells_a_doubtful_use_from_a_harmless_one(row):
    doubtful, harmless, build = CASES[row]
    [risk] = read_versions(build(doubtful)).risks
    assert row.reason in risk.text
    assert not read_versions(build(harmless)).risks


@pytest.mark.long
@pytest.mark.parametrize("selector", [7, {"matchExpressions": [{"key": "a", "operator": "Is"}]}, {"matchExpressions": [None]}])
def test_a_malformed_policy_is_no_internal_error(selector):
    empty = plain("NetworkPolicy", "networking.k8s.io/v1", "empty")
    rejection, risk = read_versions([SERVER, service(), policy(podSelector=selector), empty]).risks
    assert "cannot be applied" in rejection.text
    assert risk.text.endswith("(NetworkPolicy empty)")


def route(name="web", path="/"):
    rule = {"matches": [{"path": {"value": path}}], "backendRefs": [{"name": name, "port": 80}]}
    return plain("HTTPRoute", "gateway.networking.k8s.io/v1", spec={"rules": [rule]})


def certificate(**spec):
    return [plain("Issuer", "cert-manager.io/v1", "web-ca"), plain("Certificate", "cert-manager.io/v1", spec=spec)]


DEFAULT_CLASS = annotate(storage_class(), {"storageclass.kubernetes.io/is-default-class": "true"})
OTHER_KINDS = {
    "differs in class": (None, "", lambda x: [DEFAULT_CLASS, VOLUME, claim(storageClassName=x, volumeName="thing")]),
    "which Service web lacks": (81, 80, lambda x: [ingress(x)]),
    "which the input lacks": ("shop", "web", lambda x: [route(x)]),
    "does not select": ("a", None, lambda x: [plain("ServiceMonitor", "a.io/v1", "web", spec={"selector": x and b.selector(x)})]),
    "has only Issuer web-ca": ("shop-ca", "letsencrypt", lambda x: certificate(issuerRef={"name": x})),
    "has only Service web": ("shop-web", "web", lambda x: certificate(dnsNames=[f"{x}.default.svc"])),
    "cannot be applied": (1, "1", lambda x: [SETTINGS | {"data": {"a": x}}]),
    "in base64": ("hunter-2", "${PASSWORD}", lambda x: [plain("Secret", data={"a": x})]),
    "no longer serves": ("policy/v1beta1", "policy/v1", lambda x: [b.budget("web", minAvailable=1) | {"apiVersion": x}]),
    "has the same name": ("b", "a", lambda x: [SETTINGS, SETTINGS | {"data": {"mode": x}}]),
    "may deny": ("Enforce", "Audit", lambda x: [plain("Policy", "kyverno.io/v1", spec={"action": x, "kinds": ["Pod"]})]),
    "named after": ("task-files", "trust", lambda x: [task({}, envFrom=[{"configMapRef": {"name": x}}])]),
}


@pytest.mark.long
@pytest.mark.parametrize("text", OTHER_KINDS)
def test_objects_that_the_search_does_not_read_must_apply_and_resolve(text):
    doubtful, harmless, build = OTHER_KINDS[text]
    [risk] = read_versions([SERVER, service(), *build(doubtful)]).risks
    assert text in risk.text
    assert "hunter" not in risk.text
    assert not read_versions([SERVER, service(), *build(harmless)]).risks


@pytest.mark.long
def test_unknown_fields_of_other_kinds_can_be_ignored():
    objects = [SERVER, SETTINGS | {"date": {}}]
    assert read_versions(objects).risks
    assert not read_versions(objects, is_strict=False).risks


@pytest.mark.long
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
    assert [risk.ref.kind for risk in inputs.risks] == kinds


@pytest.mark.long
@pytest.mark.parametrize(("user", "mode", "runs"), [(0, 0o644, False), (0, 0o744, True), (1, 0o744, False), (1, 0o755, True)])
def test_a_script_must_be_executable_for_the_user_of_its_container(user, mode, runs):
    main = {"command": ["sh", "-c", "/data/mode a"], "securityContext": {"runAsUser": user}}
    risks = read_versions([SETTINGS, mount({"configMap": {"name": "settings", "defaultMode": mode}}, main=main)]).risks
    assert bool(risks) != runs


def test_a_variable_of_flux_is_unset_without_a_value_a_default_or_an_escape():
    assert list_unset("${a} ${b} $${c} ${d:=1} $e", ["a"]) == ("b",)


@pytest.mark.parametrize(("script", "risks"), [("cp a b; chown 7:7 b", 0), ("chown 7:7 b", 1), ("cp a b/; chown -R 7 b", 1)])
def test_a_user_may_chown_only_the_files_that_it_has_created(script, risks):
    assert len(read_versions([task({}, command=["sh", "-c", script], securityContext={"runAsUser": 7})]).risks) == risks


@pytest.mark.parametrize(("path", "risks"), [("/var/log", 1), ("/var/log/nginx", 0)])
def test_a_volume_must_not_hide_the_folder_of_the_logs(path, risks):
    server = mount({"emptyDir": {}}, mountPath=path)
    server["spec"]["template"]["spec"]["containers"][0]["image"] = "nginx:1"
    assert len(read_versions([server]).risks) == risks


@pytest.mark.parametrize(("settings", "risks"), [({}, 0), ({"URL": "https://example.com"}, 1)])
def test_a_pod_that_calls_nothing_needs_no_dns(settings, risks):
    assert len(read_versions([web(env=variables(**settings)), policy(policyTypes=["Egress"])]).risks) == risks
