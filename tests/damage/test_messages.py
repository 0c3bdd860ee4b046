"""Damage that once caused an internal error, a loop or a poor message gets an exit code and one clear line."""

from __future__ import annotations

import json
import re

import pytest

from tests.commands import ROOT, run
from tests.conformance.failover.inputs.test_readers import dump
from tests.damage.originals import KUBEADM, _record_rollout
from tests.impl.apiserver.client import MAPS, Client

LONG = "x" * 300
POD = "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec:\n  containers: [{name: a, image: a}]\n"
ZONES = "zones: {a: {control-plane: 3}}\nfailures: []\n"
VERIFY = "verify --no-shipped"
SPACE = "a no-break space (U+00A0)"


@pytest.mark.parametrize(
    ("command", "name", "text", "message"),
    [
        (VERIFY, "kubeproof.toml", f'check = "{LONG}"', "kubeproof.toml:1: `check`: xxx"),
        (VERIFY, "kubeproof.toml", f'check = "{LONG}/*.log"', "...: expected a path: File name too long"),
        (f"explore {LONG}", "a", "", "...: expected a path: File name too long"),
        (VERIFY, "kubeproof.toml", 'check = ""', "kubeproof.toml:1: `check`: expected a path, got an empty text"),
        ("failover a", "a", f'{ZONES}from: [""]', "a:3: entry 1 of `from`: expected a path, got an empty text"),
        (VERIFY, "kubeproof.toml", 'manifests = {files = "a", helm = 5}', "expected at most 4, got 5"),
        ("failover a", "a", ZONES + "stories: {b: [{crash: cp-1, every: 1m, times: 31}]}", "expected at most 30, got 31"),
        (VERIFY, "kubeproof.toml", '\ncheck =\xa0"a"', f"kubeproof.toml:2: not valid TOML: expected a plain space, got {SPACE}"),
        ("manifests a", "a", POD.replace("kind: ", "kind:\xa0"), f"a:2: expected a plain space, got {SPACE}"),
        ("manifests a", "a", POD.replace("containers:", "containers\xa0:"), f"line 5 has {SPACE}"),
        ("failover a", "a", "zones\xa0: {}", f"a:1: expected a plain space, got {SPACE}"),
        ("explore a.yaml", "a.yaml", "system:\xa0register", f"a.yaml:1: expected a plain space, got {SPACE}"),
        ("manifests a", "a", POD.replace("spec", "\0spec"), "a:4: expected JSON or YAML: found a NUL byte"),
        ("explore a.yaml", "a.yaml", "system: register\n\0", "a.yaml:2: expected YAML: found a NUL byte"),
    ],
    ids=lambda value: ascii(value[:20]),
)
def test_invalid_input_is_named(tmp_path, command, name, text, message):
    (tmp_path / name).write_text(text)
    done = run([*command.split(), "--jobs", "1"], tmp_path)
    assert done.returncode == 3
    assert message in " ".join((done.stdout + done.stderr).split())


def test_a_vote_in_term_0_gets_a_verdict(tmp_path):
    facts = [{"fact": "start", "vote": "a", "voters": ["a"]}, {"fact": "role", "role": "leader", "term": 1}]
    (tmp_path / "a").write_text("".join(f"{json.dumps({'node': 'a', **fact})}\n" for fact in facts))
    assert run(["check", "a", "--jobs", "1"], tmp_path).returncode in (0, 1, 2)


def test_a_saved_pod_needs_no_containers(tmp_path):
    node = {"kind": "Node", "metadata": {"name": "a"}, "status": {"allocatable": {"cpu": "1", "pods": "9"}}}
    pod = {"kind": "Pod", "metadata": {"name": "a"}, "status": {"phase": "Running"}}
    (tmp_path / "a").write_text(json.dumps([{"apiVersion": "v1", **own} for own in (node, pod)]))
    (tmp_path / "b").write_text(ZONES.replace("[]", "[machine_loss]"))
    assert run(["failover", "b", "a", "--seeds", "0", "--jobs", "1"], tmp_path).returncode in (0, 2)


@pytest.mark.parametrize("again", ['"apiVersion":""', '"apiVersion":null', '"kind":""', '"kind":null'])
def test_a_repeated_empty_type_is_that_of_the_address(again):
    code, body = Client().send("POST", MAPS, f'{{"apiVersion":"v1","kind":"ConfigMap","metadata":{{"name":"a"}},{again}}}')
    assert (code, body["apiVersion"], body["kind"]) == (201, "v1", "ConfigMap")


def test_an_owner_without_a_name_is_an_invalid_object(tmp_path):
    events = [json.loads(line) for line in (ROOT / "conformance/cli/examples/ports/audit.log").read_text().splitlines()]
    del events[2]["responseObject"]["metadata"]["ownerReferences"][0]["name"]
    (tmp_path / "a").write_text("".join(f"{json.dumps(event)}\n" for event in events))
    assert "ownerReferences[0].name: expected a value" in run(["check", "a", "--json", "--jobs", "1"], tmp_path).stdout


@pytest.mark.parametrize(("word", "is_rejected"), [(b"controllerManager", True), (b"leader-elect", True), (b"comment", False)])
def test_only_a_comment_may_have_bytes_that_are_no_utf_8(tmp_path, word, is_rejected):
    (tmp_path / "a").write_bytes(f"{KUBEADM}# comment\n".encode().replace(word, word + b"\xe9\xe9\xe9"))
    (tmp_path / "b").write_text(ZONES.replace("[]", "[machine_loss]"))
    done = run(["failover", "b", "a", "--describe"], tmp_path)
    assert done.returncode == (3 if is_rejected else 0)
    assert ("expected text in UTF-8" in done.stdout + done.stderr) == is_rejected


def test_an_image_with_the_date_of_its_build_has_its_minor_version(tmp_path):
    (tmp_path / "a").write_text(dump().replace("v1.35.1", "v1.35.20260301"))
    done = run(["failover", "a", "--describe"], tmp_path)
    assert done.returncode == 0
    assert re.search(r"release: \W?v?1\.35(?![.\d])", done.stdout)


def test_a_written_endpoint_without_addresses_is_not_explained(tmp_path):
    events = [json.loads(line) for line in _record_rollout().splitlines()]
    *_, update = (event for event in events[:24] if event["objectRef"]["resource"] == "endpointslices")
    update["requestObject"]["endpoints"][0]["addresses"] = None
    (tmp_path / "a").write_text("".join(f"{json.dumps(event)}\n" for event in events))
    done = run(["check", "a", "--jobs", "1"], tmp_path)
    assert "internal error" not in done.stdout
    assert "22 of 23 writes of controllers checked" in " ".join(done.stdout.split())
