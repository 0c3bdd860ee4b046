"""Users' invariants on the objects in logs."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from tests.conformance.systems.kubernetes.logs.cluster_logs import story

WATCHED, AUDITED = ("audit.log", "watches.ndjson"), ("audit.log",)


@pytest.mark.parametrize(
    ("option", "expression", "files", "verdict"),
    [
        ("--always", 'objects("pods").size() <= 2', WATCHED, "holds"),
        ("--always", 'objects("services").size() <= 2', WATCHED, "violated"),  # only for a while
        ("--always", 'objects("services").size() <= 2', AUDITED, "unknown"),
        ("--always", 'objects("nodes").size() >= 1', WATCHED, "violated"),
        ("--always", 'objects("pods").size() <= objects("nodes").size()', WATCHED, "holds"),
        ("--always", 'objects("svc").all(s, s.spec.clusterIP != "10.0.0.3")', AUDITED, "violated"),
        ("--always", 'objects("svc").all(s, s.spec.clusterIP != "10.0.0.4")', AUDITED, "holds"),
        ("--always", 'objects("widgets.demo.example").size() == 0', WATCHED, "unknown"),
        ("--always", 'objects("pods").all(p, p.spec.nodeName != "")', WATCHED, "invalid"),
        ("--always", 'objects("pdos").size() == 0', WATCHED, "invalid"),
        ("--eventually", 'objects("services").size() == 2', WATCHED, "holds"),
        ("--eventually", 'objects("services").size() == 3', WATCHED, "unknown"),
    ],
)
def test_invariants(tmp_path, option, expression, files, verdict):
    done = CliRunner().invoke(cli, ["check", str(story().save(tmp_path, files)), option, f"mine={expression}", "--json"])
    assert json.loads(done.stdout)["verdict"] == verdict


def test_other_formats_take_no_invariants():
    done = CliRunner().invoke(
        cli, ["check", str(Path(__file__).parents[5] / "traces/bad-vote-not-stored.ndjson"), "--always", "mine=true"]
    )
    assert done.output.startswith("INVALID")
    assert "expected logs of Kubernetes" in done.output


@pytest.mark.parametrize("kind", ["Service", "Pod"])
def test_objects_are_listed_in_the_order_of_an_api_server(tmp_path, kind):
    """A hyphen precedes the slash in a key, so the namespace a-b comes before a."""
    items = [
        {"kind": kind, "metadata": {"namespace": namespace, "name": "x", "uid": namespace, "resourceVersion": str(number)}}
        for number, namespace in enumerate(["a", "b", "a-b"], 1)
    ]
    path = tmp_path / "watch.json"
    path.write_text("".join(json.dumps({"type": "ADDED", "object": {"apiVersion": "v1", **item}}) + "\n" for item in items))
    expression = f'objects("{kind.lower()}s").map(o, o.metadata.namespace) == ["a-b", "a", "b"]'
    done = CliRunner().invoke(cli, ["check", str(path), "--eventually", f"mine={expression}", "--json"])
    assert json.loads(done.stdout)["verdict"] == "holds"
