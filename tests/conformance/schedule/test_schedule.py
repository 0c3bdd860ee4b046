"""`kubeproof schedule`: what it reads, and what it answers."""

import gzip
import json

import pytest
import yaml
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.commands.schedule.advice import list_remedies
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.placement import NodeRejection
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.schedule.placement import place
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import read_documents
from tests.conformance.cli.test_contract import COMMON, run
from tests.recorded import TESTDATA

GIVEN = sorted((TESTDATA / "kubernetes").glob("*/final-*.json.gz"))


def node(name, cpu="2", **spec):
    status = {"allocatable": {"cpu": cpu, "memory": "4Gi", "pods": "9"}}
    return {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}, "spec": spec, "status": status}


def pod(name, cpu="1", **spec):
    containers = [{"name": "main", "image": "web", "resources": {"limits": {"cpu": cpu}}}]
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {"containers": containers, **spec}}


def listed(*items):
    return {"apiVersion": "v1", "kind": "List", "items": [*items]}


NODES = node("small"), node("large", "8"), node("closed", "8", taints=[{"key": "old", "effect": "NoSchedule"}])
PODS = pod("old", nodeName="small"), pod("waits")
TEXT = json.dumps(listed(*NODES, *PODS), indent=4)


def placed(folder, cluster, wanted="waits"):
    """The answer for a cluster in a file with this text."""
    data = cluster if isinstance(cluster, bytes) else cluster.encode()
    (folder / "cluster").write_bytes(data)
    return place([str(folder / "cluster")], str(wanted), None, Limits())


def test_program(tmp_path):
    (tmp_path / "nodes").write_text(json.dumps(listed(*NODES)))
    done = run("schedule", "--cluster", "-", tmp_path / "nodes", "--pod", "waits", "--json", stdin=json.dumps(listed(*PODS)))
    answer = json.loads(done.stdout)
    assert (answer["node"], answer["verdict"], done.returncode) == ("large", "holds", 0)
    assert answer.keys() == COMMON | {
        "diagnosis",
        "pod",
        "node",
        "best",
        "refused",
        "scores",
        "preemption",
        "ignored",
        "pods",
        "release",
    }
    assert answer["scores"].keys() == {"small", "large"}
    reason = {"by": "TaintToleration", "code": "UnschedulableAndUnresolvable", "reasons": ["node(s) had untolerated taint(s)"]}
    assert answer["refused"] == {"closed": reason}


def test_table(tmp_path):
    result = placed(tmp_path, TEXT, "default/waits")
    assert result.message == "default/waits goes to large"
    (_, best, fits), (_, rejected) = [table.rows for table in present(result).list_tables()]
    assert (best[0], fits[0]) == ("large", "small")
    assert rejected == ("closed", "TaintToleration: node(s) had untolerated taint(s)")


def test_the_advice_for_a_missing_claim_names_claims(tmp_path):
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    (tmp_path / "cluster.json").write_text(json.dumps(listed(node("small"), pod("waits", volumes=volumes))))
    done = CliRunner().invoke(cli, ["schedule", "--cluster", str(tmp_path / "cluster.json"), "--pod", "waits"])
    assert "fix:  give the pod PersistentVolumeClaims that exist" in done.stdout
    assert "not found. not found" not in done.stdout


@pytest.mark.parametrize(
    ("nodes", "outcome"),
    [
        ([node("a")], "goes to node a"),
        ([node("a"), node("b", "64")], "goes to node b, which has the highest score"),
        ([node("node-1"), node("node-2")], "goes to node-1 or node-2, which are equally good"),
        ([*map(node, "abcd")], "goes to node a or one of 3 others that are equally good"),
        ([node("a", "1m")], "fits on no node, and stays Pending [schedulable]"),
    ],
)
def test_the_first_sentence_says_what_happens_to_the_pod(tmp_path, nodes, outcome):
    text = format_plain_text([present(placed(tmp_path, json.dumps([*nodes, pod("waits")])))])
    assert text.splitlines()[0].endswith(f"  pod default/waits {outcome}")


def test_the_cause_is_the_schedulers_summary(tmp_path):
    result = placed(tmp_path, json.dumps([*[node(f"n{number}", "1m") for number in range(4)], pod("waits")]))
    assert present(result).diagnose().problems[0].why == ("0/4 nodes are available: 4 Insufficient cpu.",)


@pytest.mark.parametrize("kind", ["Pod", "CronJob"])
@pytest.mark.parametrize(
    ("spec", "quote"),
    [
        ({"nodeSelector": {"disk": "sdd"}}, "disk: sdd"),
        ({"initContainers": [{"name": "big", "image": "big", "resources": {"limits": {"cpu": 99}}}]}, "cpu: 99"),
        (
            {"initContainers": [{"name": "big", "image": "big", "resources": {"requests": {"memory": 1}, "limits": {"cpu": 9}}}]},
            "cpu: 9",
        ),
        ({"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "dat"}}]}, "claimName: dat"),
    ],
)
def test_the_field_that_keeps_a_pod_pending_is_quoted(tmp_path, kind, spec, quote):
    value = pod("new", restartPolicy="Never", **spec)
    if kind == "CronJob":
        job = {"spec": {"template": {"spec": value["spec"]}}}
        value |= {"apiVersion": "batch/v1", "kind": kind, "spec": {"schedule": "@daily", "jobTemplate": job}}
    (tmp_path / "pod").write_text(yaml.safe_dump(value))
    [problem] = present(placed(tmp_path, json.dumps(NODES), tmp_path / "pod")).diagnose().problems
    assert [place.quote.strip() for place in problem.places] == [quote]


def test_each_reason_has_one_remedy():
    full = NodeRejection("NodeResourcesFit", "", ["Too many pods", "Insufficient cpu", "Insufficient memory"])
    assert [*list_remedies([full, full, NodeRejection("Teams", "", ["another team"])], {})] == [
        "change what the plugin Teams rejects",
        "add a node, or raise maxPods of a kubelet",
        "lower the pod's requests, or add a node with room for them",
    ]


def test_many_nodes_with_the_same_reason_share_a_row(tmp_path):
    small = [node(f"small-{number:03}", "500m") for number in range(100)]
    result = placed(tmp_path, json.dumps([*small, pod("waits")]))
    [table] = present(result).list_tables()
    assert table.rows[1:] == (("small-000 and 99 others", "NodeResourcesFit: Insufficient cpu"),)


def test_a_manifest_gets_defaults_and_its_priority(tmp_path):
    important = {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": "important"}, "value": 5}
    (tmp_path / "pod").write_text(yaml.safe_dump_all([important, pod("new", "8", priorityClassName="important")]))
    result = placed(tmp_path, json.dumps([node("only", "8"), pod("old", "2", nodeName="only")]), tmp_path / "pod")
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "schedulable")
    assert result.message.endswith("The scheduler evicts default/old for it on only.")
    assert result.details["preemption"] == {
        "node": "only",
        "best": ["only"],
        "candidates": [{"node": "only", "victims": ["default/old"], "pdbViolations": 0}],
    }
    assert (
        present(result)
        .diagnose()
        .tables[0]
        .rows[-1][1]
        .endswith("NodeResourcesFit: Insufficient cpu; a preemption here evicts default/old")
    )


def test_a_pod_with_only_a_uid_gets_its_priority(tmp_path):
    important = {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": "important"}, "value": 5}
    new = pod("new", "8", priorityClassName="important")
    new["metadata"]["uid"] = "new"
    (tmp_path / "pod").write_text(json.dumps(new))
    result = placed(tmp_path, json.dumps([node("only", "8"), pod("old", "2", nodeName="only"), important]), tmp_path / "pod")
    assert result.details["preemption"]["node"] == "only"


def test_a_saved_pod_is_placed_anew(tmp_path):
    """The output of `kubectl get pod -o yaml`, which has fields that only the API server sets."""
    saved = pod("old", nodeName="small")
    saved["metadata"] |= {"uid": "1", "resourceVersion": "2", "creationTimestamp": "2026-01-01T00:00:00Z"}
    (tmp_path / "pod").write_text(yaml.safe_dump(saved | {"status": {"phase": "Running"}}))
    assert placed(tmp_path, TEXT, tmp_path / "pod").details["node"] == "large"
    assert placed(tmp_path, TEXT, "pod/old").details["node"] == "large"


@pytest.mark.parametrize("kind", ["apps/v1 Deployment", "batch/v1 Job", "batch/v1 CronJob"])
def test_objects_that_create_pods(tmp_path, kind):
    template = {"metadata": {"labels": {"app": "new"}}, "spec": pod("new")["spec"]}
    api_version, name = kind.split()
    template["spec"]["restartPolicy"] = "Always" if name == "Deployment" else "Never"
    spec = {"template": template} | ({"selector": {"matchLabels": {"app": "new"}}} if name == "Deployment" else {})
    spec = {"schedule": "@daily", "jobTemplate": {"spec": spec}} if name == "CronJob" else spec
    (tmp_path / "new").write_text(
        yaml.safe_dump({"apiVersion": api_version, "kind": name, "metadata": {"name": "new"}, "spec": spec})
    )
    result = placed(tmp_path, TEXT, tmp_path / "new")
    assert (result.details["pod"], result.details["node"]) == ("default/new", "large")


def without_kind(value):
    return {name: each for name, each in value.items() if name not in ("kind", "apiVersion")}


FORMS = {
    "YAML": yaml.safe_dump(listed(*NODES, *PODS)),
    "YAML documents": yaml.safe_dump_all([*NODES, *PODS]),
    "JSON values": "\n".join(map(json.dumps, [*NODES, *PODS])),
    "lists by resource": json.dumps({"nodes": {"items": [*map(without_kind, NODES)]}, "pods": [*map(without_kind, PODS)]}),
    "compressed": gzip.compress(TEXT.encode()),
    "UTF-16": TEXT.replace("\n", "\r\n").encode("utf-16"),
    "copied from Markdown": f"```yaml\n{yaml.safe_dump(listed(*NODES, *PODS))}```\n",
    "copied from a terminal": f"me@host:~$ kubectl get nodes,pods -A -o json\n{TEXT}\nme@host:~$ ",
    "copied with a short prompt": f"$ kubectl get nodes,pods -A -o yaml\n{yaml.safe_dump(listed(*NODES, *PODS))}$ ",
    "with empty documents": f"---\n{yaml.safe_dump_all([*NODES, *PODS])}---\n---\n",
}


@pytest.mark.parametrize("form", FORMS)
def test_forms_of_a_cluster(tmp_path, form):
    assert placed(tmp_path, FORMS[form]).details["node"] == "large"


@pytest.mark.parametrize(
    ("cluster", "wanted", "message"),
    [
        (TEXT, "wait", "--pod: expected a file or a pod of the cluster, got wait, did you mean default/waits"),
        ("NAME  READY\nold 1/1", "waits", "FILE:1: expected Kubernetes objects, got 'NAME  READY old"),
        ("", "waits", "FILE: expected Kubernetes objects, got an empty file"),
        ('{"kind": {"a": 1}}', "waits", "FILE:1: kind: expected the kind of an object, got {'a': 1}"),
        (TEXT[:-2], "waits", f"FILE:{TEXT.count(chr(10))}: expected JSON: "),
        (json.dumps(listed(*PODS)), "waits", "--cluster: expected the nodes of a cluster, too"),
        (json.dumps(listed(node("small", "2 cores"))), "waits", "FILE:1: Node small: status.allocatable"),
        (json.dumps(listed(*NODES, pod("waits", schedulerName="own"))), "waits", "waits: spec.schedulerName: expected default-"),
        (
            json.dumps(listed(*NODES, pod("waits", resourceClaims=[{"name": "gpu"}]))),
            "waits",
            "waits: the pod is not scheduled yet: claims of devices",
        ),
        (
            json.dumps(listed(*NODES, pod("waits", schedulingGates=[{"name": "a"}]))),
            "waits",
            "waits: the pod is not scheduled yet",
        ),
    ],
)
def test_bad_input_is_one_clear_line(tmp_path, cluster, wanted, message):
    with pytest.raises(InvalidInput) as error:
        placed(tmp_path, cluster, wanted)
    assert str(error.value).startswith(message.replace("FILE", str(tmp_path / "cluster")))
    assert "\n" not in str(error.value)


def test_configuration(tmp_path):
    """The fullest node is best, instead of the emptiest."""
    strategy = {"type": "MostAllocated", "resources": [{"name": "cpu", "weight": 1}]}
    plugins = {"score": {"disabled": [{"name": "*"}], "enabled": [{"name": "NodeResourcesFit"}]}}
    profile = {"plugins": plugins, "pluginConfig": [{"name": "NodeResourcesFit", "args": {"scoringStrategy": strategy}}]}
    kind = {"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"}
    cluster, config = tmp_path / "cluster", tmp_path / "config"
    cluster.write_text(TEXT)
    config.write_text(yaml.safe_dump({**kind, "profiles": [profile]}))
    assert place([str(cluster)], "waits", str(config), Limits()).details["node"] == "small"
    no_scores = {"plugins": {point: {"disabled": [{"name": "*"}]} for point in ("preScore", "score")}}
    config.write_text(yaml.safe_dump({**kind, "profiles": [no_scores]}))
    assert place([str(cluster)], "waits", str(config), Limits()).details["best"] == ["small", "large"]
    config.write_text(yaml.safe_dump({**kind, "profile": []}))
    with pytest.raises(InvalidInput, match=f"^{config}: profile: not supported, expected "):
        place([str(cluster)], "waits", str(config), Limits())


def test_known_bugs_can_be_left_out(tmp_path):
    """A spread constraint whose selector is {} has no effect in Kubernetes 1.36."""
    spread = {"topologyKey": "kubernetes.io/hostname", "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {}}
    nodes = [node(name) for name in ("a", "b")]
    for each in nodes:
        each["metadata"]["labels"] = {"kubernetes.io/hostname": each["metadata"]["name"]}
    (tmp_path / "cluster").write_text(
        json.dumps([*nodes, pod("old", nodeName="a"), pod("waits", topologySpreadConstraints=[spread])])
    )
    as_released, fixed = [
        place([str(tmp_path / "cluster")], "waits", None, Limits(), without_bugs=each).details["refused"]
        for each in (False, True)
    ]
    assert (as_released, [*fixed]) == ({}, ["a"])


def test_what_the_files_lack_is_named(tmp_path):
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    result = placed(tmp_path, json.dumps(listed(*NODES, pod("waits", volumes=volumes))))
    assert result.verdict is Verdict.VIOLATED
    assert result.message.endswith(f"({result.details.notes[0]})")
    assert result.details.notes[0].startswith("the files have no persistentvolumeclaims and no persistentvolumes; if the cluster")


def test_pods_of_recorded_clusters():
    assert GIVEN
    for path in GIVEN[::10]:
        with gzip.open(path) as file:
            pods = json.load(file)["pods"]["items"]
        for each in pods[:2]:
            assert place([str(path)], each["metadata"]["name"], None, Limits()).details["pod"]


def test_values_that_the_decoder_accepts_may_be_too_deep(tmp_path):
    (tmp_path / "deep.json").write_text("[" * 300 + "]" * 300)
    with pytest.raises(InvalidInput, match="too deeply nested"):
        list(read_documents(str(tmp_path / "deep.json"), Limits()))
