"""What the real kubectl and Helm do to the size that an autoscaler has chosen, and that the advice prevents it."""

import secrets
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from kubeproof.conformance.conform.real_replay.client import MERGE_PATCH
from kubeproof.conformance.conform.real_replay.control_plane import start_control_plane
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.serve.credentials import write_kubeconfig
from kubeproof.conformance.systems.kubernetes.inputs.rendering.capabilities import find_helm_version
from kubeproof.impl.client.requests import DEPLOYMENTS, NAMESPACES
from tests.conformance.cli.test_repositories import needs_helm
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.explanations.shops import results
from tests.sampling import sample

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("processes")]

FILE = "web/templates/web.yaml"
APPLY = f"kubectl apply --validate=false -f {FILE}"
UPGRADE = "helm upgrade --install web ./web --disable-openapi-validation"
DEPLOYERS = {
    "kubectl": APPLY,
    "kubectl on the server": f"{APPLY} --server-side",
    "kubectl with force": f"{APPLY} --server-side --force-conflicts",
    "Helm on the client": f"{UPGRADE} --server-side=false",
    "Helm on the server": UPGRADE,
    "Helm with force": f"{UPGRADE} --force-conflicts",
}
FOUND = '{{ with lookup "apps/v1" "Deployment" .Release.Namespace "web" }}replicas: {{ .spec.replicas }}{{ end }}'
OR_ONE = 'replicas: {{ dig "spec" "replicas" 1 (lookup "apps/v1" "Deployment" .Release.Namespace "web") }}'


def write_chart(replicas, *others):
    """Write a chart, whose Deployment has this line for its replicas."""
    web = b.workload("web", 0)
    del web["metadata"]["namespace"]
    Path(FILE).parent.mkdir(parents=True, exist_ok=True)
    Path(FILE).write_text(yaml.safe_dump_all([web, *others]).replace("replicas: 0", replicas))
    Path("web/Chart.yaml").write_text("{apiVersion: v2, name: web, version: 1.0.0}")


class Release:
    """A Deployment in a namespace of its own, which has been deployed with two replicas."""

    def __init__(self, client, deployer):
        self._client = client
        self._command = DEPLOYERS[deployer]
        if not shutil.which(self._command.split()[0]) or (deployer.startswith("Helm") and find_helm_version() < 4):
            pytest.skip("kubectl or Helm 4 is not on the PATH")
        self._namespace = f"test-{secrets.token_hex(4)}"
        client.require("POST", NAMESPACES.everywhere, {"metadata": {"name": self._namespace}})
        assert self.deploy("replicas: 2") == 2

    def run(self, command):
        return subprocess.run([*command.split(), "-n", self._namespace], capture_output=True, text=True, check=False)

    def deploy(self, replicas):
        """Return the size after a release."""
        write_chart(replicas)
        if (done := self.run(self._command)).returncode:
            assert "conflict with" in done.stderr
            return "conflict"
        return self._client.find(DEPLOYMENTS.path(self._namespace, "web"))["spec"]["replicas"]

    def autoscale(self, replicas):
        """Write as the controller of HPAs does."""
        path = DEPLOYMENTS.path(self._namespace, "web") + "/scale?fieldManager=kube-controller-manager"
        self._client.require("PATCH", path, {"spec": {"replicas": replicas}}, MERGE_PATCH)


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture(scope="module")
def plane():
    if not (shutil.which("kube-apiserver") and shutil.which("etcd")):
        pytest.skip("kube-apiserver or etcd is not on the PATH")
    with start_control_plane(1, Limits()) as started:
        yield started


@pytest.fixture
def client(plane, tmp_path, monkeypatch):
    urls = {"real": f"https://127.0.0.1:{plane.client.pool.port}"}
    write_kubeconfig(tmp_path / "config", urls, plane.certificate_file.read_bytes(), plane.client.token)
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "config"))
    monkeypatch.setenv("KUBECACHEDIR", str(tmp_path / "cache"))
    return plane.client


@pytest.mark.parametrize("deployer", sample(DEPLOYERS, ["kubectl", "Helm on the client", "Helm on the server"]))
def test_a_release_sets_the_written_replicas_or_fails(deployer, client):
    release = Release(client, deployer)
    release.autoscale(5)
    assert release.deploy("replicas: 2") == ("conflict" if deployer.endswith("server") else 2)


@pytest.mark.parametrize("deployer", sample(DEPLOYERS, ["kubectl"]))
def test_removing_the_field_sets_one_replica_once(deployer, client):
    release = Release(client, deployer)
    assert release.deploy("") == 1
    release.autoscale(5)
    assert release.deploy("") == 5


@pytest.mark.parametrize("deployer", sample(DEPLOYERS, ["Helm on the server"]))
def test_only_the_server_keeps_a_size_that_the_autoscaler_has_set_since(deployer, client):
    release = Release(client, deployer)
    release.autoscale(5)
    assert release.deploy("") == (1 if deployer in ("kubectl", "Helm on the client") else 5)


def test_the_last_applied_manifest_can_be_replaced(client):
    release = Release(client, "kubectl")
    write_chart("")
    release.run(f"kubectl apply set-last-applied -f {FILE}").check_returncode()
    assert release.deploy("") == 2


@pytest.mark.parametrize("deployer", sample(["kubectl with force", "Helm on the server"], ["kubectl with force"]))
def test_another_manager_keeps_the_size(deployer, client):
    release = Release(client, deployer)
    Path("size.yaml").write_text("apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web}\nspec: {replicas: 2}")
    release.run("kubectl apply --validate=false --server-side --field-manager=handover -f size.yaml").check_returncode()
    assert release.deploy("") == 2


@pytest.mark.parametrize("deployer", sample(["Helm on the client", "Helm on the server"], ["Helm on the client"]))
def test_lookup_keeps_the_size(deployer, client):
    release = Release(client, deployer)
    release.autoscale(5)
    assert release.deploy(FOUND) == 5


@needs_helm
@pytest.mark.parametrize(
    ("replicas", "verdict"), [(OR_ONE, "holds"), (FOUND, "holds"), (OR_ONE.replace('"web"', '"other"'), "violated")]
)
def test_a_chart_that_looks_its_size_up_passes(replicas, verdict):
    write_chart(replicas, b.autoscaler("web", 2, 3), b.budget("web", minAvailable=2))
    [result] = results("manifests", "web", "--event", "rollout", "--jobs", 1, "--no-suggestions")
    assert result["verdict"] == verdict
