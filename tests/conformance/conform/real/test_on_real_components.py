"""`kubeproof replay --real` on the released components, if they are on the PATH."""

import json
import subprocess
import sys

import psutil
import pytest

from kubeproof.conformance.conform.real.control_plane import require_executables
from kubeproof.conformance.conform.real.waiting import wait_for
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput
from tests.conformance.conform.real.runs import bind_one_pod_twice, find_overcommitment, write_run

pytestmark = pytest.mark.xdist_group("processes")


@pytest.mark.long
def test_a_run_is_confirmed_an_edited_one_is_refuted_and_sigterm_ends_all_processes(tmp_path):
    try:
        require_executables()
    except InvalidInput as missing:
        pytest.skip(str(missing))
    run = write_run(tmp_path / "run.ndjson", find_overcommitment())
    edited = write_run(tmp_path / "edited.ndjson", bind_one_pod_twice(find_overcommitment()))
    command = [sys.executable, "-m", "kubeproof", "replay", "--real", "--json", run, edited, run]
    with psutil.Popen(command, stdout=subprocess.PIPE, text=True) as replay:
        try:
            confirmed, refuted = (json.loads(replay.stdout.readline()) for _ in range(2))
            wait_for(lambda: "kube-scheduler" in [child.name() for child in replay.children()], "the third Run", Limits())
            children = replay.children()
        finally:
            replay.terminate()

    assert (confirmed["verdict"], confirmed["property"]) == ("violated", "overcommitted_node"), confirmed["message"]
    assert confirmed["message"].startswith(f"confirmed on Kubernetes {confirmed['version']}: ")
    assert confirmed["attempts"] >= 1
    assert refuted["verdict"] == "holds", refuted["message"]
    assert "step 5: the request of scheduler-0 to create pods/web-1/binding is rejected with 409" in refuted["message"]
    assert not [child for child in children if child.is_running()]
