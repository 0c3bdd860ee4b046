"""The blocks of the guides that test an operator or a component. Each runs a part of its campaign."""

import re
import shutil

import pytest

from tests.blocks import ROOT, read_block
from tests.conformance.manifests import builders as b
from tests.guides.terminal import add_options, fill_in, needs

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("processes")]

needs_components = needs("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler")
BINDING = ROOT / "conformance/conform/plans/scheduler/binding.yaml"
GATE = {"MyGate": "ContextualLogging"}
ALL_PLANS, FORK, OWN_SCHEDULER, UPGRADE, SCRIPTS = fill_in(
    read_block("docs/conform-components.md", "--scripts"), GATE
).splitlines()
SERVERS, FORKED_SERVERS, KINE = fill_in(read_block("docs/conform-apiserver.md", "--store"), GATE).splitlines()
PASSED = re.compile(r"^passed ", re.MULTILINE)
"""A release has known hazards, which fail no check."""


def link(terminal, name, program):
    """Let a released component stand for the reader's own."""
    (terminal.folder / name).parent.mkdir(exist_ok=True)
    (terminal.folder / name).symlink_to(shutil.which(program))


@pytest.fixture
def author(terminal):
    """A terminal in the repository of an operator."""
    terminal.copy(ROOT / "tests/guides/shops", ".")
    return terminal


@pytest.mark.slow
@needs("kustomize", "make")
def test_the_plan_of_an_operator(author):
    author.write("plan.yaml", read_block("docs/operators.md", "deploy: config/default"))
    author.write("password.yaml", {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "password"}})
    author.run("make build")
    [result] = author.collect_results("kubeproof operator plan.yaml --only '^kill-before.*#1$' -- bin/manager")
    assert (result["properties"]["few_pods"], result["properties"]["all_ready"]) == ("holds", "holds")


@pytest.mark.slow
@needs("kustomize", "make")
def test_the_first_plan_and_an_accepted_effect(author):
    prepare, test = read_block("docs/operators.md", "make build").splitlines()
    author.run(prepare)
    assert "the operator withstands" in author.run(add_options(test, "--only '^kill-before.*#1$'"))
    author.run(read_block("docs/operators.md", "--accept"))
    assert "same_state-1a2b3c@down+expire/step2" in author.read("plan.yaml")


@needs_components
@pytest.mark.parametrize(
    ("command", "selection"),
    [
        pytest.param(ALL_PLANS, "statefulset-scaling --only '^down'", id="release", marks=pytest.mark.slow),
        pytest.param(FORK, "--only '^down'", id="fork", marks=pytest.mark.slow),
        pytest.param(OWN_SCHEDULER, "--only '^down'", id="scheduler"),
        pytest.param(UPGRADE, "statefulset-scaling --only '^upgrade 1$'", id="upgrade", marks=pytest.mark.slow),
    ],
)
def test_a_component(terminal, command, selection):
    link(terminal, "my-fork", "kube-controller-manager")
    link(terminal, "old/kube-controller-manager", "kube-controller-manager")
    link(terminal, "my-scheduler", "kube-scheduler")
    terminal.copy(BINDING, "my-plan.yaml")
    terminal.write("scheduler.yaml", {"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"})
    assert PASSED.search(terminal.run(add_options(command, selection)))


@pytest.mark.slow
@needs_components
def test_the_corpus(terminal):
    link(terminal, "my-fork", "kube-controller-manager")
    assert PASSED.search(terminal.run(read_block("docs/conform-components.md", "corpus --family")))
    for command in read_block("docs/conform-components.md", "--accepted corpus.toml").splitlines():
        assert PASSED.search(terminal.run(add_options(command, "--family roles")))


def test_the_scripts_are_listed(terminal):
    """No option selects one of them."""
    assert "scripted-scheduled-replicas" in terminal.run(add_options(SCRIPTS, "--list"))


@pytest.mark.slow
@needs_components
def test_the_plan_of_a_component(terminal):
    terminal.write("plan.yaml", read_block("docs/conform-components.md", "replaces:"))
    terminal.write("web.yaml", b.workload("web", 2, "ReplicaSet"))
    assert "Two leaders each create" in terminal.run("kubeproof conform controller-manager plan.yaml --only '^pause' -v")


@pytest.mark.slow
@needs_components
def test_generated_plans(terminal):
    link(terminal, "old/kube-scheduler", "kube-scheduler")
    link(terminal, "my-scheduler", "kube-scheduler")
    for command in (
        read_block("docs/conform-components.md", "--out findings"),
        read_block("docs/conform-components.md", "--baseline"),
    ):
        assert PASSED.search(terminal.run(fill_in(command, {"300": 2})))


@pytest.mark.slow
@needs_components
@pytest.mark.parametrize(
    "command", [SERVERS, FORKED_SERVERS, pytest.param(KINE, marks=needs("kine"))], ids=["release", "fork", "kine"]
)
def test_api_servers(terminal, command):
    link(terminal, "my-fork", "kube-apiserver")
    assert PASSED.search(terminal.run(add_options(command, "--faults none --no-races --resource configmaps --seed 1")))
