"""`kubeproof replay --real` for the hazards of coordinated leader election."""

import json
import re
import shlex
from pathlib import Path

import pytest

from kubeproof.conformance.conform.real_replay.coordinated.faults import shift_times
from kubeproof.conformance.conform.real_replay.coordinated.recipes import RECIPES
from kubeproof.conformance.conform.real_replay.counterexample import read_counterexample
from kubeproof.conformance.conform.real_replay.replay import RealCluster
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.coordinated_election.properties import HAZARDS
from tests import commands
from tests.conformance.conform.real_replay.runs import write_run
from tests.conformance.serve.real_components import API_SERVER, CONTROLLER_MANAGER, SCHEDULER, find

FINDINGS = "".join(page.read_text() for page in sorted(Path(__file__).parents[4].glob("findings/coordinated-*.md")))
SEARCHES = {hazard: command for command, hazard in re.findall(r"^kubeproof (explore .* --forbid (\w+)) --out", FINDINGS, re.M)}


def search(folder, hazard, *options):
    """Run the search that the hazard's finding prints."""
    commands.run([*shlex.split(SEARCHES[hazard]), "--out", str(folder), *options])
    [run] = folder.glob("*/coordinated-election.ndjson")
    return run


@pytest.fixture(scope="module")
def cluster():
    for program in ("etcd", API_SERVER, CONTROLLER_MANAGER, SCHEDULER):
        find(program)
    cluster = RealCluster()
    yield cluster
    cluster.close()


def test_each_hazard_has_a_recipe_and_a_finding():
    assert RECIPES.keys() == SEARCHES.keys() == HAZARDS.keys()


def test_only_the_times_of_an_election_are_shifted():
    now, earlier = "2026-01-01T00:00:30.500000Z", "2026-01-01T00:00:10.500000Z"
    spec = {"renewTime": now, "acquireTime": None, "holderIdentity": now}
    assert json.loads(shift_times(json.dumps({"spec": spec}).encode(), -20)) == {"spec": spec | {"renewTime": earlier}}


def test_a_run_must_reach_its_hazard(tmp_path):
    run = search(tmp_path, "deposed_leader", "--set", f"component={CONTROLLER_MANAGER}", "faults=1")
    counterexample = read_counterexample(str(run), Limits())
    assert (counterexample.violated, counterexample.elected) == ("deposed_leader", CONTROLLER_MANAGER)
    header, *events = map(json.loads, run.read_text().splitlines())
    header["options"]["way"].pop()
    with pytest.raises(InvalidInput, match="ends in a hazard"):
        read_counterexample(write_run(run, [header, *events[:-1]]), Limits())


@pytest.mark.slow
@pytest.mark.xdist_group("processes")
@pytest.mark.parametrize("hazard", HAZARDS)
def test_the_release_has_the_hazard(tmp_path, cluster, hazard):
    result = cluster.replay(str(search(tmp_path, hazard)), Limits())
    assert (result.verdict, result.property) == (Verdict.VIOLATED, hazard), result.message
