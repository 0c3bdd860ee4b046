"""A command starts fast: it loads only its own modules, and compiles no template a second time."""

import os
import subprocess
import sys
from pathlib import Path
from unittest.mock import Mock

import pytest

from benchmarks.against_baseline import PAGES
from kubeproof.conformance import commands

pytest.importorskip("jinja2")

ROOT = Path(__file__).parents[3]
K = "kubeproof.conformance.systems.kubernetes"
LIST_MODULES = """
import atexit, sys
from kubeproof.conformance.cli import main
atexit.register(lambda: print(*sys.modules, file=sys.stderr))
main()
"""
NEVER = {
    "numpy",
    "numba",
    "z3",
    "rich",
    "pathspec",
    "tomlkit",
    "http.client",
    "kubeproof.models",
    "kubeproof.impl.apiserver.cel.checker",
}
FOREIGN = {
    "manifests": {
        f"{K}.logs",
        f"{K}.model",
        f"{K}.failover_model",
        "kubeproof.conformance.failover_search",
        "kubeproof.conformance.outages",
        "kubeproof.conformance.sweep_inputs",
        "kubeproof.impl.raft",
    },
    "check": {
        "kubeproof.conformance.manifests.problem",
        f"{K}.model",
        f"{K}.failover_model",
        "kubeproof.impl.store",
        "kubeproof.impl.controllers",
        "yaml",
    },
    "failover": {f"{K}.logs", f"{K}.model.clusters", "kubeproof.conformance.explore.explorer"},
}


@pytest.mark.parametrize("example", PAGES.values(), ids=lambda example: example.split()[0])
def test_a_command_loads_only_its_own_modules(example, tmp_path):
    name, *words = (word.format(root=ROOT) for word in example.split())
    done = subprocess.run(
        [sys.executable, "-c", LIST_MODULES, name, *words], cwd=tmp_path, capture_output=True, text=True, check=False
    )
    assert ("HAZARD" if name == "check" else "VIOLATED") in done.stdout, done.stderr
    loaded = {*done.stderr.split()}
    folders = {path.parent.name for path in Path(commands.__file__).parent.glob("*/__init__.py")}
    assert {folder for folder in folders if f"{commands.__name__}.{folder}" in loaded} == {name}
    assert not loaded & (NEVER | FOREIGN[name])


def test_garbage_is_collected_after_the_start():
    program = """
import gc
from kubeproof.conformance.run.process.collector import STARTING, THROTTLED, postpone_collector, throttle_collector
postpone_collector()
with throttle_collector():
    assert gc.get_threshold()[0] == STARTING[0]
    kept = [[] for _ in range(2 * STARTING[0])]
assert gc.get_threshold()[:2] == THROTTLED[:2]
"""
    subprocess.run([sys.executable, "-c", program], check=True)


@pytest.fixture
def render(tmp_path, monkeypatch):
    """Renders a template in a new environment, and returns the text and whether it was compiled."""
    from kubeproof.conformance.report.templates import build_environment

    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))

    def render(source):
        (tmp_path / "a.html").write_text(source)
        environment = build_environment([tmp_path])
        environment.compile = Mock(wraps=environment.compile)
        return environment.get_template("a.html").render(name="<b>"), environment.compile.called

    return render


def test_a_template_is_compiled_once_for_each_source(render):
    assert render("{{ name }}") == ("&lt;b&gt;", True)
    assert render("{{ name }}") == ("&lt;b&gt;", False)
    assert render("{{ name }}!") == ("&lt;b&gt;!", True)


@pytest.mark.parametrize("length", [0, 20, 100])
def test_a_damaged_cache_is_replaced(render, tmp_path, length):
    render("a")
    [file] = tmp_path.rglob("*.cache")
    file.write_bytes(file.read_bytes()[:length])
    assert [render("a"), render("a")] == [("a", True), ("a", False)]


def test_a_page_needs_no_cache(render, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", os.devnull)
    assert [render("a"), render("a")] == [("a", True)] * 2


def test_a_search_of_the_control_plane_loads_no_raft(tmp_path):
    words = ["explore", "failover", "--set", "workload=replicaset", "fault=none", "deletions=0"]
    done = subprocess.run([sys.executable, "-c", LIST_MODULES, *words], cwd=tmp_path, capture_output=True, text=True, check=True)
    assert not {*done.stderr.split()} & {"kubeproof.impl.raft", "kubeproof.conformance.nodes.catalogue"}
