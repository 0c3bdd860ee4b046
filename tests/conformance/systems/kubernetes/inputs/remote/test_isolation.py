"""A rendering sends no request, however its input spells one."""

import json
import shutil
import subprocess
from pathlib import Path

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import Unavailable
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.overlays import Overlay
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Location
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import read_manifests
from kubeproof.conformance.systems.kubernetes.inputs.programs.isolation import probe_program
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import (
    Chart,
    render_chart,
    render_kustomization,
    render_overlay,
)
from tests.conformance.cli.test_repositories import needs_helm, needs_kustomize, write
from tests.conformance.systems.kubernetes.inputs.remote.servers import UserProxy, make_chart, run_server

pytestmark = [pytest.mark.long, needs_helm, needs_kustomize]


@pytest.fixture
def url(other, has_namespace, monkeypatch):
    """Yield the URL of a server that must get no request. Without the guard, the user's proxy would lead to it."""
    (other.folder / "a").write_text("{}")
    if not has_namespace:
        other.rename("unlisted.test")
    with run_server(UserProxy()) as proxy:
        monkeypatch.setenv("HTTP_PROXY", proxy.url)
        yield f"{other.url}/a"
    assert (other.requests, proxy.requests) == ([], [])


@pytest.mark.parametrize("is_inflated", [False, True])
def test_a_chart_is_rendered_without_a_schema_that_refers_to_a_url(url, is_inflated):
    files = make_chart("1.0.0") | {"shop/values.schema.json": json.dumps({"$ref": url.replace("http", "HTTP")})}
    write({f"charts/{name}": text for name, text in files.items()} | {"kustomization.yaml": "helmCharts: [{name: shop}]"})
    if is_inflated:
        printed = render_overlay(Overlay(Path()), Path(), Location("kustomization.yaml", 1), Limits())
    else:
        printed = render_chart(Chart("charts/shop"), Limits())
    assert "Deployment web" in map(str, read_manifests([printed], Limits()))


def test_any_other_schema_is_enforced():
    write(make_chart("1.0.0") | {"shop/values.schema.json": json.dumps({"required": ["zone"]})})
    with pytest.raises(InvalidInput, match="zone"):
        render_chart(Chart("shop"), Limits())


def test_a_url_in_a_plugin_that_is_written_in_place_is_named(url):
    plugin = f"apiVersion: builtin\nkind: PatchStrategicMergeTransformer\nmetadata: {{name: a}}\npaths: [{url}]\n"
    write({"web/kustomization.yaml": json.dumps({"transformers": [plugin]})})
    with pytest.raises(Unavailable, match=f"it needs {url}, and kubeproof downloads nothing"):
        render_kustomization("web", Limits())


def test_a_program_runs_where_the_system_refuses_namespaces(home, monkeypatch):
    version = subprocess.run(["git", "version"], capture_output=True, check=True).stdout
    (home / "git").symlink_to(shutil.which("git"))
    (home / "unshare").symlink_to(shutil.which("false"))
    monkeypatch.setenv("PATH", str(home))
    assert probe_program("git") == (version, ())
