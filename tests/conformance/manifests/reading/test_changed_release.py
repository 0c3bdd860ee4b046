"""A pull request that changes the release of Kubernetes fails for what that breaks, and for nothing else."""

import subprocess
from pathlib import Path

import pytest

import kubeproof
from tests.conformance.manifests.unadvised import skip_suggestions  # noqa: F401 (a fixture)

pytestmark = pytest.mark.long

DATABASE = """
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 2
  podManagementPolicy: Parallel
  updateStrategy: {rollingUpdate: {maxUnavailable: 1}}
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: db, image: db}]}
---
{apiVersion: v1, kind: Service, metadata: {name: db}, spec: {selector: {app: db}, ports: [{port: 80}]}}
---
"""
HASTY = DATABASE.replace("maxUnavailable: 1", "maxUnavailable: 2")
BUDGET = """
{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: db}, spec: {maxUnavailable: 0, selector: {}}}
"""
AMBIGUOUS = """
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: db}
spec: {ingress: [{from: [{ipBlock: {cidr: 192.168.0.5/24}}]}]}
"""
BASELINE = "{apiVersion: v1, kind: Namespace, metadata: {name: default, labels: {pod-security.kubernetes.io/enforce: baseline}}}"
FOREIGN_PROBE = DATABASE.replace("image: db", "image: db, livenessProbe: {tcpSocket: {host: other, port: 80}}") + BASELINE
NODE = """
apiVersion: v1
kind: Node
metadata: {name: a}
status: {allocatable: {cpu: 1, memory: 1Gi, pods: 9}, nodeInfo: {kubeletVersion: v1.36.1}}
"""


def add_to_pod(field):
    return DATABASE.replace("{containers:", f"{{{field}, containers:")


PADDED_ADDRESS = add_to_pod("hostAliases: [{ip: 010.0.0.5, hostnames: [a]}]")


def list_failures(outcomes):
    return sorted({outcome.verdict for outcome in outcomes if not outcome})


@pytest.fixture
def verify(tmp_path, monkeypatch):
    """Return a function that checks a pull request. Each side is a release with its manifests."""
    monkeypatch.chdir(tmp_path)

    def write(release, manifests):
        Path("db.yaml").write_text(manifests)
        Path("kubeproof.toml").write_text('manifests = ["db.yaml"]\n' + (f'release = "{release}"' if release else ""))

    def verify(base, change):
        write(*base)
        for command in "init -q", "add .", "-c user.name=a -c user.email=a@example.com commit -qm base":
            subprocess.run(["git", *command.split()], check=True)
        write(*change)
        return kubeproof.verify(base="HEAD", jobs=1)

    return verify


@pytest.mark.parametrize(
    ("manifests", "old", "new", "failures"),
    [
        pytest.param(HASTY, "1.36", "1.37", ["violated"], id="a field takes effect"),
        pytest.param(HASTY, None, "1.37", ["violated"], id="the base has the default"),
        pytest.param(FOREIGN_PROBE, "1.33", "1.34", ["violated"], id="Pod Security is stricter"),
        pytest.param(DATABASE + AMBIGUOUS, "1.35", "1.36", ["invalid"], id="an object becomes invalid"),
        pytest.param(PADDED_ADDRESS, "1.35", "1.36", ["invalid"], id="a workload becomes invalid"),
        pytest.param(add_to_pod("resources: {requests: {cpu: 1}}"), "1.36", "1.37", ["unknown"], id="coverage is lost"),
        pytest.param(DATABASE + BUDGET, "1.36", "1.37", [], id="an old violation"),
        pytest.param(DATABASE + AMBIGUOUS, "1.36", "1.37", [], id="an old error"),
        pytest.param(add_to_pod("securityContext: {seLinuxChangePolicy: MountOption}"), "1.36", "1.37", [], id="a cure"),
    ],
)
def test_only_the_release_changes(verify, manifests, old, new, failures):
    outcomes = verify((old, manifests), (new, manifests))
    assert list_failures(outcomes) == failures, outcomes


@pytest.mark.parametrize(
    ("broken", "repaired", "old"),
    [(HASTY, DATABASE, "1.36"), (PADDED_ADDRESS, DATABASE, "1.35"), (FOREIGN_PROBE, DATABASE + BASELINE, "1.33")],
    ids=["strategy", "address", "probe"],
)
def test_the_change_repairs_what_the_upgrade_would_break(verify, broken, repaired, old):
    outcomes = verify((old, broken), ("1.37", repaired))
    outcomes.require()


def test_a_newer_dump_is_an_upgrade(verify):
    assert list_failures(verify((None, HASTY + NODE), (None, HASTY + NODE.replace("1.36", "1.37")))) == ["violated"]


def test_a_patch_needs_no_search(verify):
    assert "0 of 1 application" in verify(("1.37.1", HASTY), ("1.37.2", HASTY))[-1].message
