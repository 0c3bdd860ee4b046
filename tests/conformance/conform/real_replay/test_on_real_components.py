"""`kubeproof replay --real` on the released components, if they are on the PATH."""

import json
import subprocess
import sys

import psutil
import pytest

from kubeproof.conformance.conform.real_replay.control_plane import require_executables
from kubeproof.conformance.conform.real_replay.waiting import wait_for
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.explore import explore
from kubeproof.impl.release import Behaviour, parse_version
from tests.conformance.conform.real_replay.runs import bind_one_pod_twice, find_overcommitment, write_run

pytestmark = pytest.mark.xdist_group("processes")


@pytest.fixture(autouse=True)
def _require_components():
    try:
        require_executables()
    except InvalidInput as missing:
        pytest.skip(str(missing))


@pytest.mark.slow
@pytest.mark.parametrize("workload", ["replicaset", "job"])
def test_a_former_leader_takes_a_deleted_pod_for_its_own(workload, tmp_path):
    version = subprocess.check_output(["kube-controller-manager", "--version"], text=True).split()[-1]
    if parse_version(version) >= parse_version(Behaviour.OWN_WRITES_AWAITED.value.since):
        pytest.skip(f"{version} awaits its own writes")
    scenario = tmp_path / "few.yaml"
    few = "objects('pods').filter(p, !has(p.metadata.deletionTimestamp)).size() <= 2"
    scenario.write_text(f"system: failover\ninvariants:\n  few: {few}\n")
    found = explore(str(scenario), [f"workload={workload}", "fault=pause", "deletions=1", "release=1.34"], Limits())
    command = [sys.executable, "-m", "kubeproof", "replay", "--real", "--json", found.details["counterexample"]]
    replayed = json.loads(subprocess.run(command, capture_output=True, check=False).stdout)
    assert replayed["verdict"] == "violated", replayed["message"]


@pytest.mark.long
def test_a_run_is_confirmed_an_edited_one_is_refuted_and_sigterm_ends_all_processes(tmp_path):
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
