"""`failover` reads the files of a cluster although they have an odd version, an incomplete pod or a stray byte in a comment."""

import json
import re

import pytest

from tests.commands import run
from tests.conformance.outages.inputs.test_readers import dump
from tests.damage.originals import KUBEADM

DESCRIPTION = "zones: {a: {control-plane: 3}}\nfailures: [machine_loss]\n"


def test_a_saved_pod_needs_no_containers(tmp_path):
    node = {"kind": "Node", "metadata": {"name": "a"}, "status": {"allocatable": {"cpu": "1", "pods": "9"}}}
    pod = {"kind": "Pod", "metadata": {"name": "a"}, "status": {"phase": "Running"}}
    (tmp_path / "a").write_text(json.dumps([{"apiVersion": "v1", **own} for own in (node, pod)]))
    (tmp_path / "b").write_text(DESCRIPTION)
    assert run(["failover", "b", "a", "--seeds", "0", "--jobs", "1"], tmp_path).returncode in (0, 2)


@pytest.mark.parametrize(("word", "is_rejected"), [(b"controllerManager", True), (b"leader-elect", True), (b"comment", False)])
def test_only_a_comment_may_have_bytes_that_are_no_utf_8(tmp_path, word, is_rejected):
    (tmp_path / "a").write_bytes(f"{KUBEADM}# comment\n".encode().replace(word, word + b"\xe9\xe9\xe9"))
    (tmp_path / "b").write_text(DESCRIPTION)
    done = run(["failover", "b", "a", "--describe"], tmp_path)
    assert done.returncode == (3 if is_rejected else 0)
    assert ("expected text in UTF-8" in done.stdout + done.stderr) == is_rejected


def test_an_image_with_the_date_of_its_build_has_its_minor_version(tmp_path):
    (tmp_path / "a").write_text(dump().replace("v1.35.1", "v1.35.20260301"))
    done = run(["failover", "a", "--describe"], tmp_path)
    assert done.returncode == 0
    assert re.search(r"release: \W?v?1\.35(?![.\d])", done.stdout)
