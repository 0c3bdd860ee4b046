"""Configurations and plugins of users, as files."""

import json
from pathlib import Path

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.schedule.placement import place

TEAMS = Path(__file__).with_name("teams.py")
CONFIG = """
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles:
- plugins:
    filter:
      enabled:
      - name: Teams
"""


def placed(folder: Path, config: str | None, plugins: Path | None) -> Result:
    """The place of a pod on two nodes, the first of which belongs to another team."""
    nodes = [{"kind": "Node", "metadata": {"name": name, "labels": labels}} for name, labels in (("a", {"team": "x"}), ("b", {}))]
    items = [{"apiVersion": "v1", "status": {"allocatable": {"pods": "9"}}, **each} for each in nodes]
    spec = {"containers": [{"name": "c", "image": "i"}]}
    items.append({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p", "namespace": "n"}, "spec": spec})
    (folder / "cluster").write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
    if config:
        (folder / "config").write_text(config)
    files = str(folder / "config") if config else None, str(plugins) if plugins else None
    return place([str(folder / "cluster")], "n/p", files[0], Limits(), files[1])


def test_plugins_are_used_unless_a_configuration_leaves_them_out(tmp_path: Path) -> None:
    assert placed(tmp_path, None, None).details["best"] == ["a", "b"]
    assert placed(tmp_path, None, TEAMS).details["best"] == ["b"]
    assert placed(tmp_path, CONFIG, TEAMS).details["best"] == ["b"]
    assert placed(tmp_path, CONFIG.partition("profiles")[0], TEAMS).details["best"] == ["a", "b"]


@pytest.mark.parametrize(
    ("config", "plugins", "problem"),
    [
        (CONFIG, None, "config: profiles[0].plugins.filter.enabled[0].name: expected one of "),
        (f"{CONFIG}---\n{CONFIG}", TEAMS, "config: expected one KubeSchedulerConfiguration, got 2"),
        (None, "nodes: []", "own.py: expected a class that extends "),
        (None, "import kubeproof\n1 / 0", "own.py:2: ZeroDivisionError: "),
        (None, TEAMS.read_text().replace("node.labels", "node.lables"), "own.py:12: AttributeError: "),
    ],
)
def test_mistakes_are_named_with_their_file(tmp_path: Path, config: str | None, plugins: Path | str | None, problem: str) -> None:
    if isinstance(plugins, str):
        (tmp_path / "own.py").write_text(plugins)
        plugins = tmp_path / "own.py"
    with pytest.raises(InvalidInput) as raised:
        placed(tmp_path, config, plugins)
    assert str(raised.value).removeprefix(f"{tmp_path}/").startswith(problem)
