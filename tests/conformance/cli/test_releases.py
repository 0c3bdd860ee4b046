"""A release reaches the reference from the command line, from files and from Python, and its results and Runs name it."""

import json
import shutil
import subprocess
from pathlib import Path

import pytest

import kubeproof
from kubeproof.conformance.cli.main import main
from kubeproof.conformance.envtest.feature_gates import find_supported_values
from kubeproof.conformance.failover_search.reading import read_cluster
from kubeproof.conformance.manifests.reading.reading import read_inputs
from kubeproof.conformance.operators.plan import read_plan
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.systems.kubernetes.inputs.decoding.field_history import find_lifetime
from kubeproof.impl.release import GATED_FIELDS, SUPPORTED, Release

DATABASE = """
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 2
  podManagementPolicy: Parallel
  updateStrategy: {rollingUpdate: {maxUnavailable: 2}}
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: db, image: db}]}
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {selector: {app: db}, ports: [{port: 80}]}
"""
NODE = "{apiVersion: v1, kind: Node, metadata: {name: a}, status: {allocatable: {cpu: 1, memory: 1Gi, pods: 9}}}"
AMBIGUOUS = "{ingress: [{from: [{ipBlock: {cidr: 192.168.0.5/24}}]}]}"
STEPS = "steps: [{create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}}]\n"
ROLLOUT = "manifests db.yaml --event rollout --jobs 1 --no-suggestions"
NEXT = f"1.{SUPPORTED[-1].minor + 1}"
INSTALL = "--event install --jobs 1 --no-suggestions"
PLANE = "zones: {a: {control-plane: 3, workers: 2}}\nfailures: [worker]\n"
needs_helm = pytest.mark.skipif(not (shutil.which("helm") and shutil.which("kustomize")), reason="needs Helm and kustomize")


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("db.yaml").write_text(DATABASE)


@pytest.fixture
def run(capfd, monkeypatch):
    """Return a function that runs a command, and returns its exit code and its output."""

    def run(command):
        monkeypatch.setattr("sys.argv", ["kubeproof", *command.split()])
        with pytest.raises(SystemExit) as ended:
            main()
        return ended.value.code, "".join(capfd.readouterr())

    return run


@pytest.fixture
def results(run):
    return lambda command: [json.loads(line) for line in run(f"{command} --json")[1].splitlines() if line.startswith("{")]


@pytest.mark.parametrize(
    "command",
    ["explore failover", ROLLOUT, "simulate cluster", "serve", "envtest", "operator a", "conform scheduler", "verify", "check a"],
)
def test_a_release_that_is_no_version_is_one_line(run, command):
    code, output = run(f"{command} --release 2.33")
    assert (code, output.count("\n")) == (3, 1)
    assert "--release: expected a version of Kubernetes" in output


@pytest.mark.parametrize(
    ("name", "text", "command"),
    [
        ("own.yaml", "system: failover\nrelease: 2.33", "explore own.yaml"),
        ("own.yaml", "system: register\nrelease: 1.34", "explore own.yaml"),
        ("plan.yaml", f"{STEPS}release: 2.33", "operator plan.yaml -- true"),
        ("kubeproof.toml", 'explore = ["failover"]\nrelease = 2.33', "verify"),
    ],
)
def test_a_wrong_release_in_a_file_has_its_line(run, name, text, command):
    Path(name).write_text(text)
    code, output = run(command)
    assert code == 3
    assert f"{name}:2" in output


@pytest.mark.parametrize(("number", "label"), [(1.8, "1.8"), (1.9, "1.9"), (1.30, "1.30"), (1.20, "1.20"), (1.35, "1.35")])
def test_a_number_gets_back_its_zero_only_if_that_release_exists(number, label):
    assert choose_release(number).label == label


def test_a_hazard_of_one_release_replays(run, results):
    [result] = results("explore failover --set replicas=2 deletions=0 --release v1.34.2 --forbid overcommitted_node")
    assert (result["verdict"], result["release"]) == ("violated", "1.34")
    code, output = run(f"replay {result['counterexample']}")
    assert code == 0
    assert "Kubernetes 1.34" in output


def test_manifests_have_the_verdict_of_their_release(results):
    [old] = results(ROLLOUT)
    assert (old["verdict"], old["release"]) == ("holds", "1.36")
    assert any("ignored maxUnavailable" in text for text in old["assumptions_made"])
    [new] = results(f"{ROLLOUT} --release 1.37 --out runs")
    [replayed] = results(f"replay {next(Path('runs').rglob('*.ndjson'))}")
    assert (new["verdict"], replayed["verdict"], replayed["release"]) == ("violated", "holds", "1.37")


def test_a_gated_field_is_unknown_before_its_release_and_named_in_it(run):
    Path("db.yaml").write_text(DATABASE.replace("spec: {containers", "spec: {evictionResponders: [], containers"))
    assert "evictionResponders: unknown field" in run(ROLLOUT)[1]
    assert "ignored evictionResponders" in run(f"{ROLLOUT} --release 1.37")[1]


def test_the_most_specific_release_counts(results):
    Path("own.yaml").write_text("system: failover\nrelease: 1.35")
    Path("kubeproof.toml").write_text(
        'release = 1.34\nexplore = ["failover", "own.yaml"]\n'
        'manifests = [{files = ["db.yaml"], events = ["install"], release = 1.36}]'
    )
    assert [result["release"] for result in results("verify")] == ["1.36", "1.34", "1.35"]
    assert [result["release"] for result in results("verify --release 1.37")] == ["1.37"] * 3


def test_a_placement_names_the_release(results):
    Path("node.yaml").write_text(NODE)
    command = "schedule --cluster node.yaml --pod db.yaml"
    options = "", " --release 1.35"
    assert [results(command + option)[0]["release"] for option in options] == ["1.36", "1.35"]


@pytest.mark.parametrize(
    ("text", "settings", "release", "count"),
    [
        ("", [], "1.36", None),
        ("bugs: [controller-stale-leader]", [], "1.36", None),
        ("distinct: [{size: {}, states: 5}]", [], "1.36", 5),
        ("distinct: [{size: {}, states: 5}]", ["fault=pause"], "1.36", None),
        ("distinct: [{size: {}, states: 5}]", ["release=1.34"], "1.34", None),
        ("distinct: [{size: {}, states: 5}]\nrelease: 1.34", [], "1.34", 5),
        ("distinct: [{size: {}, states: 5, release: 1.34}]", [], "1.36", None),
        ("distinct: [{size: {}, states: 5, release: 1.34}]", ["release=1.34"], "1.34", 5),
    ],
)
def test_a_count_is_of_the_release_of_its_scenario_unless_it_names_one(text, settings, release, count):
    Path("own.yaml").write_text(f"system: failover\n{text}")
    scenario = load("own.yaml", settings)
    assert (scenario.find_release(), scenario.get_pinned_count()) == (release, count)


def test_a_run_stores_the_default_release(results):
    command = "explore failover --set fault=pause deletions=0 --forbid more_pods"
    [result] = results(command)
    assert [each["release"] for each in (result, *results(f"replay {result['counterexample']}"))] == ["1.36"] * 2


@pytest.mark.parametrize(("version", "release"), [("v1.34.3", "1.34"), ("v1.29.1", "1.34"), ("unknown", "1.36")])
def test_recorded_responses_are_compared_with_their_own_release(results, version, release):
    header = {"format": "kubernetes-answers", "version": 1, "of": "api", "kubernetes": version}
    Path("api.ndjson").write_text(json.dumps(header) + "\n")
    assert [results(f"check api.ndjson {option}")[0]["release"] for option in ("", "--release 1.35")] == [release, "1.35"]


def test_a_simulation_replays_in_its_release(results):
    [result] = results("simulate cluster --masters 1 --nodes 1 --faults restart --release 1.34 --out run.ndjson")
    [replayed] = results("replay run.ndjson")
    assert [(each["verdict"], each["release"]) for each in (result, replayed)] == [("holds", "1.34")] * 2
    trace = Path("run.ndjson").read_text()
    assert ("availableReplicas" in trace, "terminatingReplicas" in trace) == (True, False)


def test_a_served_run_is_checked_in_its_release(results):
    with kubeproof.serve("db.yaml", nodes=1, release=1.34, out="run.ndjson"):
        pass
    [result] = results("check run.ndjson")
    assert (result["verdict"], result["release"]) == ("holds", "1.34")
    assert "v1.34.3" in Path("run.ndjson").read_text()


def test_a_plan_gives_its_release_to_the_cluster():
    Path("plan.yaml").write_text(f"{STEPS}release: 1.35")
    assert read_plan("plan.yaml").make_operator(["true"]).release is Release.V1_35
    Path("plan.yaml").write_text(STEPS)
    assert read_plan("plan.yaml").make_operator(["true"]).release is Release.V1_36


def test_envtest_has_the_version_and_the_gates_of_its_release(run):
    run("envtest assets --release 1.34")
    assert subprocess.check_output(["assets/kube-apiserver", "--version"], text=True) == "Kubernetes v1.34.3\n"
    values = [find_supported_values("MaxUnavailableStatefulSet", release) for release in (Release.V1_34, Release.V1_37)]
    assert values == [{False}, {True}]


@pytest.mark.parametrize(
    ("version", "kind", "spec", "accepting", "rejecting", "exit_code", "message"),
    [
        ("v1", "Service", "{ports: [{port: 80}]}", "--release 1.36", "1.35", 3, "DNS-1035"),
        ("v1", "Service", "{type: ExternalName, externalName: a}", "", "1.34", 3, "DNS-1035"),
        ("networking.k8s.io/v1", "NetworkPolicy", AMBIGUOUS, "--release 1.35", "1.36", 3, "ipBlock.cidr"),
        ("networking.k8s.io/v1", "NetworkPolicy", AMBIGUOUS, "--release 1.34", "1.37", 3, "ipBlock.cidr"),
        ("admissionregistration.k8s.io/v1", "MutatingAdmissionPolicyBinding", "{policyName: a}", "", "1.35", 3, "1.35 serves"),
        ("storage.k8s.io/v1", "CSIDriver", "{preventPodSchedulingIfMissing: true}", "--release 1.36", "1.37", 2, "not modelled"),
    ],
)
def test_manifests_hold_only_if_the_release_accepts_them(run, version, kind, spec, accepting, rejecting, exit_code, message):
    Path("more.yaml").write_text(f"{{apiVersion: {version}, kind: {kind}, metadata: {{name: 1web}}, spec: {spec}}}")
    command = "manifests db.yaml more.yaml --event install --jobs 1"
    assert run(f"{command} {accepting}")[0] == 0
    code, output = run(f"{command} --release {rejecting}")
    assert code == exit_code
    assert message in output


def test_without_a_release_what_a_recent_one_rejects_is_unknown(run):
    header = "apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: web}"
    Path("more.yaml").write_text(f"{{{header}, spec: {AMBIGUOUS}}}")
    code, output = run("manifests db.yaml more.yaml --event install --jobs 1")
    assert code == 2
    assert "ipBlock.cidr" in output


@pytest.mark.parametrize(("release", "exit_code"), [("1.35", 3), ("1.36", 0)])
def test_the_release_decides_whether_an_update_is_valid(run, release, exit_code):
    job = """---
apiVersion: batch/v1
kind: Job
metadata: {name: report}
spec:
  suspend: true
  template: {spec: {restartPolicy: Never, containers: [{name: main, image: report, resources: {requests: {cpu: 10m}}}]}}
"""
    Path("old.yaml").write_text(DATABASE + job)
    Path("new.yaml").write_text(DATABASE + job.replace("10m", "20m"))
    assert run(f"manifests new.yaml --from old.yaml --event install --jobs 1 --release {release}")[0] == exit_code


def write_nodes(*versions, **status):
    status |= {"allocatable": {"cpu": 4, "memory": "8Gi", "pods": 9}}
    nodes = [
        {
            "apiVersion": "v1",
            "kind": "Node",
            "metadata": {"name": f"n{number}"},
            "status": status | {"nodeInfo": {"kubeletVersion": version}},
        }
        for number, version in enumerate(versions)
    ]
    Path("nodes.yaml").write_text("\n".join(map(json.dumps, nodes)))


def write_database(pod="", container=""):
    Path("db.yaml").write_text(DATABASE.replace("spec: {containers: [{", f"spec: {{{pod} containers: [{{{container} "))


def write_chart(path, constraint):
    Path(path, "templates").mkdir(parents=True)
    Path(path, "Chart.yaml").write_text(f"{{apiVersion: v2, name: db, version: 1.0.0, kubeVersion: '{constraint}'}}")
    Path(path, "values.yaml").write_text("{}")
    Path(path, "templates/db.yaml").write_text(DATABASE)


@pytest.mark.parametrize(
    ("named", "reported", "model", "version"),
    [
        (None, [], "1.36", "1.36.3"),
        (None, ["fake", None, {}], "1.36", "1.36.3"),
        (None, ["v1.9.0", "v1.35.1-gke.1", "v1.34.9"], "1.35", "1.35.1"),
        ("1.34.0", ["v1.37.2"], "1.34", "1.34.0"),
        (1.30, [], "1.34", "1.30.0"),
        ("v1.33.x", [], "1.34", "1.33.4"),
        ("1.99", [], SUPPORTED[-1], "1.99.0"),
    ],
)
def test_the_choice(named, reported, model, version):
    choice = choose_release(named, reported)
    assert (choice.model, choice.full_version) == (model, version)
    assert bool(choice.caveat) != version.startswith(model)


@pytest.mark.parametrize("named", ["", "latest", "34", "2.34", "1.340", "1.34 --set", True, [1.34]])
def test_what_is_no_version_is_invalid(named):
    with pytest.raises(InvalidInput, match="expected a version of Kubernetes"):
        choose_release(named)


@pytest.mark.long
@pytest.mark.parametrize("is_configured", [False, True])
@pytest.mark.parametrize(
    "command",
    [
        f"manifests db.yaml {INSTALL}",
        "verify --no-shipped --jobs 1",
        "schedule --cluster nodes.yaml --pod db.yaml",
        "failover plane.yaml --seeds 0",
        "explore failover --set fault=none deletions=0 --jobs 1",
        "simulate cluster --masters 1 --nodes 1 --faults restart",
        "envtest assets",
    ],
)
def test_a_command_says_once_that_it_uses_the_nearest_release(run, command, is_configured):
    write_nodes("v1.36.0")
    Path("plane.yaml").write_text(PLANE)
    entries = 'manifests = [{files = ["db.yaml"], events = ["install"]}]\n'
    Path("kubeproof.toml").write_text(entries + f"release = {'1.30' if is_configured else '1.35'}")
    code, output = run(command if is_configured else f"{command} --release 1.30")
    assert code == 0
    assert " ".join(output.split()).count("Kubernetes 1.30 is not modelled, so kubeproof uses the behaviour of 1.34") == 1


@pytest.mark.long
def test_the_configuration_yields_only_to_a_described_release(results):
    write_nodes("v1.36.0")
    Path("a.yaml").write_text(PLANE)
    Path("b.yaml").write_text(f"{PLANE}release: {NEXT}")
    Path("kubeproof.toml").write_text(
        'release = 1.35\nfailover = [{files = ["a.yaml", "b.yaml"], seeds = 0}]\n'
        'schedule = [{cluster = ["nodes.yaml"], pod = "db.yaml"}]'
    )
    releases = {result["subject"].split()[0].rstrip(":"): result["release"] for result in results("verify --jobs 1")}
    assert releases == {"a.yaml": "1.35", "b.yaml": NEXT, "db.yaml": "1.35"}


@pytest.mark.parametrize(
    ("versions", "option", "verdict", "release"),
    [
        (["v1.36.1", "v1.37.2"], "", "violated", "1.37"),
        (["v1.34.1-eks-0", "v1.33.0"], "", "holds", "1.34"),
        (["v1.37.2"], "--release 1.36", "holds", "1.36"),
    ],
)
def test_a_dump_selects_its_release(results, versions, option, verdict, release):
    write_nodes(*versions)
    [result] = results(f"{ROLLOUT} nodes.yaml {option}")
    assert (result["verdict"], result["release"]) == (verdict, release)


@pytest.mark.parametrize(("annotation", "release"), [("kubernetes.io/config.mirror", "1.37"), ("hosted", "1.35")])
def test_only_the_static_pod_of_an_api_server_tells_the_release(annotation, release):
    write_nodes("v1.35.0")
    metadata = {"name": "api", "uid": "1", "annotations": {annotation: "1"}}
    spec = {"nodeName": "n0", "containers": [{"name": "kube-apiserver", "image": "mirror:5000/kube-apiserver:v1.37.1@sha256:0"}]}
    Path("api.yaml").write_text(json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}))
    assert read_inputs(["db.yaml"], Limits(), deployed=["nodes.yaml", "api.yaml"]).choice.label == release


def test_python_and_the_search_of_failovers_read_the_dump():
    write_nodes("v1.32.0", "v1.33.0")
    assert "Kubernetes 1.33 is not modelled" in kubeproof.schedule("nodes.yaml", "db.yaml").text
    assert read_cluster(["nodes.yaml", "db.yaml"], (), (), None, Limits()).choice.label == "1.33"


@pytest.mark.parametrize(
    ("pod", "release", "exit_code", "message"),
    [
        ("evictionResponders: [],", "1.36", 3, "only in Kubernetes 1.37 and later, and this check is for 1.36"),
        ("workloadRef: {name: a},", "1.36", 3, "only in Kubernetes 1.35,"),
        ("workloadRef: {name: a},", "1.35", 0, "workloadRef"),
        ("securityContext: {seLinuxChangePolicy: Recursive},", "1.31", 2, "seLinuxChangePolicy needs Kubernetes 1.32"),
        ("securityContext: {seLinuxChangePolicy: Recursive},", "1.33", 0, ""),
        ("resources: {requests: {cpu: 1}},", "1.33", 2, "resources needs Kubernetes 1.34"),
        ("initContainers: [{name: a, image: a, restartPolicy: Always}],", "1.28", 2, "restartPolicy needs Kubernetes 1.29"),
        ("initContainers: [{name: a, image: a}], restartPolicy: Always,", "1.28", 0, ""),
        ("nodeSelektor: {},", NEXT, 3, "did you mean nodeSelector"),
        ("future: 1,", NEXT, 3, "--ignore-unknown-fields"),
    ],
)
def test_a_field_of_another_release_is_named_with_it(run, pod, release, exit_code, message):
    write_database(pod)
    code, output = run(f"manifests db.yaml {INSTALL} --release {release}")
    assert code == exit_code
    assert message in " ".join(output.split())


@pytest.mark.parametrize(("version", "field", "exit_code"), [(NEXT, "future", 0), (NEXT, "capacyty", 3), ("1.36", "future", 3)])
def test_only_a_newer_node_may_have_an_unknown_field(run, version, field, exit_code):
    write_nodes(f"v{version}.0", **{field: 1})
    assert run(f"manifests db.yaml nodes.yaml {INSTALL}")[0] == exit_code


def test_the_history_agrees_with_the_gated_fields():
    for release, names in GATED_FIELDS.items():
        assert {find_lifetime(name).first for name in names} == {release.minor}


@pytest.mark.parametrize("version", ["latest", pytest.param("v1.99", marks=pytest.mark.long)])
@pytest.mark.parametrize(
    ("pod", "container", "admitting", "rejecting"),
    [
        ("hostUsers: false,", "securityContext: {procMount: Unmasked},", "1.35", "1.34"),
        ("", "livenessProbe: {tcpSocket: {host: other, port: 80}},", "1.33", "1.34"),
        ("securityContext: {sysctls: [{name: net.ipv4.tcp_rmem, value: '1'}]},", "", "1.32", "1.31"),
    ],
)
def test_pod_security_is_that_of_the_selected_release(run, version, pod, container, admitting, rejecting):
    write_database(pod, container)
    labels = {"pod-security.kubernetes.io/enforce": "baseline", "pod-security.kubernetes.io/enforce-version": version}
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "default", "labels": labels}}
    Path("namespace.yaml").write_text(json.dumps(namespace))
    command = f"manifests db.yaml namespace.yaml {INSTALL} --out runs --release"
    assert run(f"{command} {admitting}")[0] == 0
    code, output = run(f"{command} {rejecting}")
    assert (code, f"baseline:{version}" in output) == (1, True)
    assert run(f"replay {next(Path('runs').rglob('*.ndjson'))}")[0] == 0


@pytest.mark.long
@needs_helm
@pytest.mark.parametrize("source", ["--release 1.33.7", "nodes.yaml", "--from nodes.yaml"])
def test_helm_gets_the_version_of_the_cluster(run, source):
    write_chart("chart", "=1.33.7")
    write_nodes("v1.33.7-eks-0")
    assert run(f"manifests chart {INSTALL} {source}")[0] == 0


@pytest.mark.long
@needs_helm
def test_failover_renders_a_chart_for_its_release(run):
    write_chart("chart", "=1.33.7")
    Path("plane.yaml").write_text(f"{PLANE}workloads: [chart]\nrelease: 1.33.7")
    assert run("failover plane.yaml --describe")[0] == 0
    code, output = run("failover plane.yaml --describe --release 1.34")
    assert (code, "--release" in output) == (3, True)


@pytest.mark.long
@needs_helm
def test_a_chart_in_a_kustomization_gets_the_version(run):
    write_chart("app/charts/db", "=1.33.7")
    Path("app/kustomization.yaml").write_text("helmCharts: [{name: db, releaseName: db}]")
    spec = {"source": {"repoURL": "https://git.invalid/a", "path": "app"}, "destination": {"name": "in-cluster"}, "project": "a"}
    owner = {"apiVersion": "argoproj.io/v1alpha1", "kind": "Application", "metadata": {"name": "db"}, "spec": spec}
    Path("db.yaml").write_text(json.dumps(owner))
    assert [run(f"manifests . {INSTALL} --release {release}")[0] for release in ("1.33.7", "1.34")] == [0, 3]


ARGO_APPLICATION = """
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: db}
spec: {source: {repoURL: 'https://example.com/own.git', path: chart}, destination: {namespace: default}}
"""


@pytest.mark.long
@needs_helm
@pytest.mark.parametrize("files", ["helmfile.yaml nodes.yaml", "argo.yaml nodes.yaml", "chart nodes.yaml --from old"])
def test_a_dump_selects_the_release_of_each_chart(results, files):
    subprocess.run(["git", "init", "-q"], check=True)
    write_chart("chart", "=1.37.1")
    write_chart("old", "=1.37.1")
    write_nodes("v1.37.1")
    Path("helmfile.yaml").write_text("releases: [{name: db, chart: ./chart}]")
    Path("argo.yaml").write_text(ARGO_APPLICATION)
    [result] = results(f"manifests {files} {INSTALL}")
    assert (result["verdict"], result["release"]) == ("holds", "1.37")


@pytest.mark.long
@needs_helm
def test_a_result_says_that_a_piped_dump_came_too_late_for_helm(run, monkeypatch):
    write_chart("chart", ">1.0.0")
    write_nodes("v1.37.1")
    with Path("nodes.yaml").open() as dump:
        monkeypatch.setattr("sys.stdin", dump)
        assert "for the default version of Kubernetes; give --release 1.37" in run(f"manifests chart - {INSTALL} --json")[1]


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "text", "command", "exit_code"),
    [
        ("pyproject.toml", "[tool.release", "envtest assets", 0),
        ("kubeproof.toml", "manifests = [", "envtest assets", 0),
        ("kubeproof.toml", "release = '1.34", "envtest assets", 3),
        ("kubeproof.toml", "release = '1.34", "explore failover --jobs 1", 3),
        ("kubeproof.toml", "release = '1.34", "explore failover --set fault=none deletions=0 --jobs 1 --release 1.36", 0),
        ("kubeproof.toml", "release = '1.34", "failover plane.yaml --describe --release 1.36", 0),
    ],
)
def test_a_broken_configuration_stops_only_what_it_could_change(run, name, text, command, exit_code):
    Path("plane.yaml").write_text(PLANE)
    Path(name).write_text(text)
    assert run(command)[0] == exit_code


@pytest.mark.long
@pytest.mark.parametrize("command", ["verify", "explore own.yaml"])
def test_the_files_of_a_scenario_come_before_the_configuration(results, command):
    Path("plane.yaml").write_text(f"{PLANE}release: 1.34")
    Path("own.yaml").write_text("system: failover\nfiles: [plane.yaml]\noptions: {fault: none}")
    Path("kubeproof.toml").write_text('release = 1.37\nexplore = ["own.yaml"]')
    assert [result["release"] for result in results(f"{command} --jobs 1")] == ["1.34"]
