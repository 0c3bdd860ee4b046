"""What is read of manifests and dumps, what is assumed, and how bad input is reported."""

import gzip
import json

import pytest
import yaml

from kubeproof.conformance.manifests.reading.accepted import parse_configured
from kubeproof.conformance.manifests.reading.reading import read_inputs
from kubeproof.conformance.manifests.settings import Accept
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.applying.nodes import Nodes
from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, ZONE
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

pytestmark = pytest.mark.fast

WEB = """\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 2
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      containers:
      - name: main
        image: web
"""
BUDGET = """\
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web}
spec:
  minAvailable: 1
  selector: {matchLabels: {app: web}}
"""
NODE = "apiVersion: v1\nkind: Node\nmetadata: {name: n1}\n---\n"
APART = (
    "      affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: "
    "[{topologyKey: %s, labelSelector: {}}]}}\n"
)
BOTH = f"{WEB}---\n{BUDGET}"
REF = Ref("Deployment", "default", "web")


@pytest.fixture
def read(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def read(text, old=None, **arguments):
        (tmp_path / "a.yaml").write_bytes(text if isinstance(text, bytes) else text.encode())
        (tmp_path / "old.yaml").write_text(old or "")
        return read_inputs(["a.yaml"], Limits(), deployed=["old.yaml"] * bool(old), **arguments)

    return read


def of(inputs, kind):
    return [each for each in inputs.objects if each["kind"] == kind]


def as_list(text):
    return {"apiVersion": "v1", "kind": "List", "items": [*yaml.safe_load_all(text)]}


FORMS = {
    "CRLF and a byte order mark": b"\xef\xbb\xbf" + BOTH.replace("\n", "\r\n").encode(),
    "UTF-16": BOTH.encode("utf-16"),
    "compressed": gzip.compress(BOTH.encode()),
    "comments and empty documents": f"# about\n---\n---\n# nothing\n---\n{WEB}...\n--- # next\n{BUDGET}---\nnull\n",
    "a command in a comment": BOTH.replace("spec:\n  replicas", "# kubectl scale deploy web\nspec:\n  replicas"),
    "a list": yaml.safe_dump(as_list(BOTH)),
    "JSON": json.dumps(as_list(BOTH), indent="\t"),
    "JSON documents": "\n---\n".join(map(json.dumps, yaml.safe_load_all(BOTH))),
    "a chart from a registry": f"Pulled: example.com/web:1\nDigest: sha256:00\n---\n{BOTH}",
    "a removed version": BOTH.replace("policy/v1", "policy/v1beta1"),
    "an object twice": f"{BOTH}---\n{WEB}",
    "an encrypted Secret": f"{BOTH}---\n{{apiVersion: v1, kind: Secret, metadata: {{name: a}}, data: {{a: 'ENC[x]'}}}}",
    "logs of cluster-info dump": "==== START logs for a ====\n{\n==== END logs for a ====\n".join(
        f"{json.dumps(each)}\n" for each in yaml.safe_load_all(BOTH)
    ),
}


@pytest.mark.parametrize("form", FORMS)
def test_all_forms_give_the_same_objects(read, form):
    assert read(FORMS[form]).objects == read(BOTH).objects


@pytest.mark.parametrize(
    "text", [BOTH, f"# a\n\n---\n{BUDGET}---\n{WEB}", FORMS["a list"], FORMS["JSON"], FORMS["JSON documents"]]
)
def test_fields_keep_their_lines(read, text):
    origin, lines = read(text).origins[REF], ["", *text.split("\n")]
    assert "apps/v1" in lines[origin.line]
    assert "replicas" in lines[origin.find_line("spec", "replicas")]
    assert "image" in lines[origin.find_line("spec", "template", "spec", "containers", 0, "image", "absent")]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("# nothing\n---\n", "a.yaml: expected Kubernetes objects, got an empty file"),
        (BUDGET, "a.yaml: expected a Deployment, StatefulSet or DaemonSet, got only PodDisruptionBudget"),
        (WEB.replace("2", "{{ .Values.replicas }}"), "a.yaml:6: expected manifests, got a template"),
        ("{{- if .Values.enabled }}\n" + WEB, "a.yaml:1: expected manifests, got a template"),
        (WEB.replace("2", '"{{ .Values.n }}"'), "a.yaml:6: Deployment web: spec.replicas: expected manifests, got a template"),
        (WEB.replace("2", "two"), "a.yaml:6: Deployment web: spec.replicas: expected "),
        (WEB.replace("2", "-1"), "a.yaml:6: Deployment web: spec.replicas: Invalid value: -1"),
        (WEB.replace("replicas", "replica"), "a.yaml:6: Deployment web: spec.replica: unknown field, did you mean replicas?"),
        (
            WEB + "  affinity: {}\n",
            "a.yaml:16: Deployment web: spec.affinity: unknown field, did you mean spec.template.spec.affinity?",
        ),
        (WEB + "        nodeSelector: {}\n", "unknown field, did you mean spec.template.spec.nodeSelector?"),
        (
            WEB.replace("labels: {app: web", "labels: {app: db"),
            "a.yaml:11: Deployment web: spec.template.metadata.labels: Invalid",
        ),
        (WEB.replace("image: web", "image: web\n\tx"), "a.yaml:16: expected spaces in the indentation, got a tab"),
        (WEB + BUDGET, "a.yaml:17: kind: expected this field once: is --- missing"),
        (f"{WEB}---\n{WEB.replace('2', '3')}", "a.yaml:17: Deployment web: expected this object once, but a.yaml:1 has"),
        (
            BOTH.replace("Budget", "Budjet"),
            "a.yaml:18: kind: expected a kind of policy/v1, got 'PodDisruptionBudjet', did you mean",
        ),
        (BOTH.replace("policy/v1", "policy.k8s.io/v1"), "a.yaml:17: PodDisruptionBudget web: apiVersion: expected policy/v1"),
        (BOTH.replace("apiVersion: policy/v1\n", ""), "apiVersion: expected policy/v1, got nothing"),
        (WEB.replace("apps/v1", "extensions/v1beta1"), "a.yaml:1: Deployment web: apiVersion: expected apps/v1"),
        (
            FORMS["a removed version"].replace("{matchLabels: {app: web}}", "{}"),
            "a.yaml:22: PodDisruptionBudget web: spec.selector",
        ),
        (WEB.replace("  name: web", "  labels: {}"), "a.yaml:3: Deployment: metadata.name: expected a name"),
        ("apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization", "got a kustomization"),
        ("# Source: web/templates/a.yaml\n" + WEB.replace("2", "two"), "(from web/templates/a.yaml)"),
    ],
)
def test_bad_input_is_one_line_with_its_place(read, text, message):
    with pytest.raises(InvalidInput, match=r"^a\.yaml:[^\n]*$") as raised:
        read(text)
    assert message in str(raised.value)


@pytest.mark.parametrize(
    ("text", "said"),
    [
        (FORMS["a removed version"], "since Kubernetes 1.25 a cluster rejects policy/v1beta1"),
        (WEB + APART % "kubernetes.io/hostnme", "no node has the topologyKey kubernetes.io/hostnme"),
        (WEB + "      priorityClassName: high\n", "PriorityClass high exists"),
        (WEB + "      volumes: [{name: a, persistentVolumeClaim: {claimName: a}}]\n", "Claim a exists, and is ReadWriteMany"),
        (WEB.replace("  name: web", "  name: web\n  uid: a") + "  future: 1\n", "ignored spec.future: unknown field"),
    ],
)
def test_what_is_assumed_is_said(read, text, said):
    assert said in "\n".join(read(text).assumptions)


def test_a_repeated_field_is_a_warning_and_no_assumption(read):
    inputs = read(WEB + "  replicas: 3\n")
    [risk] = inputs.risks
    assert risk.effect.name == "WARNING"
    assert str(risk).startswith('a.yaml:16: Deployment web: it has the field "replicas" twice')
    assert inputs.assumptions == (inputs.cluster_assumption,)


def test_unknown_fields_may_be_ignored(read):
    assert (
        "a.yaml:6: Deployment web: ignored spec.replica"
        in read(WEB.replace("replicas", "replica"), is_strict=False).assumptions[1]
    )


def test_a_whole_cluster_lacks_what_it_does_not_have(read):
    inputs = read(NODE + WEB + "      priorityClassName: high\n")
    assert (inputs.assumptions, of(inputs, "PriorityClass")) == ((), [])
    assert of(inputs, "Node")[0]["metadata"]["labels"][HOSTNAME] == "n1"


@pytest.mark.parametrize(
    ("names", "expected"), [("ab", "Probe.example.com a and b"), ("abcdef", "6 objects of the kind Probe.example.com")]
)
def test_a_few_objects_that_are_not_modelled_are_named(names, expected, read):
    custom = [f"{{apiVersion: example.com/v1, kind: Probe, metadata: {{name: {name}}}}}" for name in names]
    assert read("\n---\n".join([WEB, *custom])).not_modelled == (expected,)


def test_the_output_of_helm(read):
    hook = "{apiVersion: v1, kind: Pod, metadata: {name: check, annotations: {helm.sh/hook: test}}}"
    custom = "{apiVersion: serving.knative.dev/v1, kind: Service, metadata: {name: a}}"
    parts = {"web": WEB, "pdb": BUDGET.replace("{name: web}", "{name: web, namespace: shop}"), "test": hook}
    inputs = read("".join(f"---\n# Source: c/{name}.yaml\n{text}\n" for name, text in parts.items()) + f"---\n{custom}")
    assert str(inputs.origins[REF._replace(namespace="shop")]) == "a.yaml:3 (c/web.yaml)"
    assert (of(inputs, "Pod"), of(inputs, "Service")) == ([], [])
    assert inputs.not_modelled == (
        "Service.serving.knative.dev a",
        "hooks and tests of Helm: Pod check",
        "Service a (a.yaml:32: its controller runs pods)",
    )


def test_folders(tmp_path):
    for name, text in {
        "a/web.yml": WEB,
        "b/c/pdb.yaml": BUDGET,
        "off.yaml": "# off",
        ".git/x.yaml": "[",
        "notes.txt": "[",
    }.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    assert [ref.kind for ref in read_inputs([str(tmp_path)], Limits()).origins] == ["Deployment", "PodDisruptionBudget"]
    (tmp_path / "b" / "Chart.yaml").touch()
    with pytest.raises(InvalidInput, match="/b: expected manifests, got a chart"):
        read_inputs([str(tmp_path)], Limits())


LARGE = "        resources: {limits: {cpu: 3}}\n"


@pytest.mark.parametrize(
    ("text", "nodes", "zones"),
    [
        (WEB, Nodes(), [2, 2, 2]),
        (WEB.replace("2", "20"), Nodes(), [2, 2, 2]),
        (WEB.replace("2", "5") + APART % HOSTNAME, Nodes(), [3, 3, 3]),
        (WEB.replace("2", "5") + APART % HOSTNAME, Nodes(zones=1), [6]),
        (WEB.replace("2", "5") + LARGE, Nodes(zones=1, size="cpu=7"), [4]),
        (WEB, Nodes(4), [2, 1, 1]),
        (WEB, Nodes(2), [1, 1]),
    ],
)
def test_invented_nodes_have_one_to_spare(read, text, nodes, zones):
    found = [each["metadata"]["labels"][ZONE] for each in of(read(text, nodes=nodes), "Node")]
    assert [found.count(each) for each in dict.fromkeys(found)] == zones


def test_invented_nodes_suit_their_pods(read):
    web = WEB + LARGE.replace("3", "30, example.com/gpu: 1") + f"      nodeSelector: {{pool: a, {ZONE}: west}}\n"
    nodes = of(read(f"{web}---\n{WEB.replace('web', 'db')}      nodeSelector: {{pool: b}}\n", nodes=Nodes(3)), "Node")
    assert [each["metadata"]["labels"]["pool"] for each in nodes] == [*"aaabbb"]
    assert nodes[0]["metadata"]["labels"][ZONE] == "west"
    assert nodes[0]["status"]["allocatable"].items() >= {"cpu": "240", "example.com/gpu": "8"}.items()


@pytest.mark.parametrize(
    ("text", "nodes", "message"),
    [
        (WEB, Nodes(2, 3), "--zones: expected at most as many zones as nodes"),
        (WEB, Nodes(10**9), "--nodes: expected at most 5,000 nodes"),
        (WEB, Nodes(size="cpus=4"), "--node-size: expected resources such as"),
        (WEB, Nodes(size="memory=16GB"), "got 'memory=16GB'"),
        (NODE + WEB, Nodes(3), "--nodes: expected either this option or Nodes"),
    ],
)
def test_wrong_options_for_nodes(read, text, nodes, message):
    with pytest.raises(InvalidInput, match=message):
        read(text, nodes=nodes)


def test_replicas_that_a_manifest_leaves_out(read):
    web = WEB.replace("  replicas: 2\n", "")
    limits = "{scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}, minReplicas: 3, maxReplicas: 5}"
    scaled = read(
        f"{web}---\n{{apiVersion: autoscaling/v1, kind: HorizontalPodAutoscaler, metadata: {{name: a}}, spec: {limits}}}"
    )
    assert of(scaled, "HorizontalPodAutoscaler")[0]["apiVersion"] == "autoscaling/v2"
    assert [of(each, "Deployment")[0]["spec"]["replicas"] for each in (read(web), read(web, old=WEB), scaled)] == [1, 1, 3]


def dump(*pods):
    """What kubectl prints without ReplicaSets. A pod is its hash, its day of creation and its phase."""
    node, deployment, budget = yaml.safe_load_all(NODE + BOTH)
    items = [node, deployment, budget]
    for number, (hashed, day, phase) in enumerate(pods):
        owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": f"web-{hashed}", "uid": hashed, "controller": True}
        metadata = {"name": f"web-{number}", "labels": {"app": "web", "pod-template-hash": hashed}, "ownerReferences": [owner]}
        metadata["creationTimestamp"] = f"2026-01-0{day}T00:00:00Z"
        spec = deployment["spec"]["template"]["spec"] | {"nodeName": "n1", "priorityClassName": "high", "priority": 7}
        items.append({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec, "status": {"phase": phase}})
    return json.dumps([each | {"metadata": each["metadata"] | {"uid": f"u{number}"}} for number, each in enumerate(items)])


def test_a_dump_gets_the_replica_sets_and_classes_of_its_pods(read):
    inputs = read(dump(("old", 1, "Running"), ("old", 1, "Running"), ("new", 2, "Pending"), ("gone", 3, "Failed")))
    sets = {each["metadata"]["uid"]: each for each in of(inputs, "ReplicaSet")}
    assert {uid: each["spec"]["replicas"] for uid, each in sets.items()} == {"new": 1, "old": 2}
    assert ["annotations" in sets[uid]["spec"]["template"]["metadata"] for uid in ("new", "old")] == [False, True]
    assert sets["new"]["metadata"]["ownerReferences"][0]["uid"] == "u1"
    assert (len(of(inputs, "Pod")), of(inputs, "PriorityClass")[0]["value"]) == (3, 7)
    assert "the cluster has no services, since the dump has none" in inputs.assumptions


def test_a_change_of_a_cluster_keeps_what_it_does_not_replace(read):
    inputs = read(WEB.replace("2", "3"), old=dump(("abc", 1, "Running")))
    assert sorted(each["kind"] for each in inputs.objects) == ["Deployment", "Node", "PodDisruptionBudget", "PriorityClass"]
    assert {"Pod", "ReplicaSet"} < {each["kind"] for each in inputs.old}
    assert "the cluster has no services, since the dump has none" in inputs.assumptions


def test_a_dump_beside_its_change_is_told_where_it_belongs(read):
    with pytest.raises(InvalidInput, match="another version of it: to change a cluster, give its dump with --from, or as `from`"):
        read(f"{WEB.replace('2', '3')}---\n{dump(('abc', 1, 'Running'))}")


def test_a_change_of_a_cluster_needs_the_deployed_workload(read):
    old = [each for each in json.loads(dump(("abc", 1, "Running"))) if each["kind"] != "Deployment"]
    with pytest.raises(InvalidInput, match=r"a\.yaml:1: Deployment web: the dump of the deployed version has its pods, but not"):
        read(WEB, old=json.dumps(old))


def annotated(text, name="kubeproof.io/accept"):
    return WEB.replace("  name: web\n", f"  name: web\n  annotations: {{{name}: {json.dumps(text)}}}\n")


def test_accepted_violations(read):
    entry = parse_configured(Accept(property="drain_ends", object="deploy/db", reason="by hand"), "kubeproof.toml", 1)
    inputs = read(annotated("available on zone_loss: one zone: cheaper\n\npods_placed: it waits\n"), accepted=[entry])
    other = Ref("Deployment", "shop", "db")
    assert inputs.find_acceptance_reason("available", "zone_loss", [other, REF]) == "one zone: cheaper"
    assert inputs.find_acceptance_reason("pods_placed", "drain", [REF]) == "it waits"
    assert inputs.find_acceptance_reason("drain_ends", "drain", [other]) == "by hand"
    for violation in ("available", "drain", [REF]), ("pods_placed", "drain", [other]), ("drain_ends", "drain", [REF]):
        assert inputs.find_acceptance_reason(*violation) is None


@pytest.mark.parametrize(
    "text", [annotated("available"), annotated("available: "), annotated(""), annotated("a: b", "kubeproof.io/acept")]
)
def test_an_acceptance_needs_its_reason(read, text):
    with pytest.raises(InvalidInput, match=r"^a\.yaml:5: Deployment web: kubeproof\.io/acc?ept: "):
        read(text)
