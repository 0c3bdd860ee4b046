"""The text of a search has the user's own names, and gives a block only to a hazard that is special about the input."""

from pathlib import Path

import pytest

from kubeproof.conformance.commands.explore.inputs import UserInputs, load_input
from kubeproof.conformance.commands.explore.stepping import Origin
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.interactive.page.site import Place, Site
from kubeproof.conformance.interactive.stepper import Stepper
from kubeproof.conformance.report.screen import format_screen
from kubeproof.conformance.report.together import diagnose_all
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.renaming import Renaming
from kubeproof.conformance.scenarios.replay import replay
from tests.conformance.failover_search.files import ZONE, describe_plane, keep_apart, make_workload, search_files, write_objects

SMALL = "delays=0", "deletions=0"


@pytest.fixture(autouse=True)
def _keep_runs_in_the_folder(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


def draw(result, *, is_verbose=False):
    return "\n".join(format_screen(diagnose_all([present(result)]), has_failed=False, is_verbose=is_verbose))


def test_common_hazards_share_a_line_and_steps_have_the_nodes_of_the_user(tmp_path):
    zones = {"a": {"control-plane": 3, "workers": 2}, "b": {"workers": 1}}
    app = write_objects(tmp_path / "app.yaml", make_workload("Deployment", "web", 2, keep_apart("web", ZONE)))
    result = search_files([describe_plane(tmp_path, zones=zones), app], "fault=pause", "workload=creation", "delays=1")
    text = draw(result)
    assert [line for line in text.splitlines() if line.startswith("HAZARD")] == [
        "HAZARD  a paused leader can break a required anti-affinity [broken_anti_affinity]",
    ]
    assert "scope:  this is not specific to your cluster: a paused leader can cause surplus pods [more_pods]" in text
    assert "scheduler-1 is paused until scheduler-2 takes over" in text
    verbose = draw(result, is_verbose=True)
    assert "HAZARD  a paused leader can cause surplus pods [more_pods]" in verbose
    assert " to worker-1" in verbose
    # The two nodes of the model are in different zones, and worker-2 shares that of worker-1.
    assert [name for name in ("node-", "worker-2") if name in verbose] == []
    [picture] = [picture for hazard, picture, _ in present(result).draw_hazards() if hazard.id == "broken_anti_affinity"]
    for drawn in map(str, (picture.sequence, picture.frames)):
        assert [name for name in ("worker-1", "node-", "app:1", "scheduler-0") if name in drawn] == ["worker-1"]


def test_the_page_for_stepping_has_the_names_of_the_user_and_rejects_them_in_a_condition(tmp_path):
    inputs = UserInputs([describe_plane(tmp_path), write_objects(tmp_path / "app.yaml", make_workload("Deployment", "web", 1))])
    scenario = load_input("failover", SMALL, inputs)
    site = Site(Stepper(scenario, names=Origin(scenario, "failover", SMALL, inputs).read_own_names()[0]))
    shown = str(site.show(Place(path=site.run_on(Place()))).screen)
    assert [name for name in ("worker-1", "web:1", "node-1", "app:1", "app:2") if name in shown] == ["worker-1", "web:1"]
    with pytest.raises(InvalidInput, match="only the picture has the name worker-1"):
        next(site.search(Place(), None, "objects('pods').exists(p, p.spec.nodeName == 'worker-1')", {}))


def test_only_whole_names_are_replaced_and_each_only_once():
    rename = Renaming({"node-1": "node-2", "node-2": "big"}).rename
    assert rename(["kubelet-node-1 on node-2", "pod node-1 on node-12"]) == ["kubelet-node-2 on big", "pod node-1 on node-12"]


def test_a_rollout_has_the_container_and_image_of_the_user_but_its_run_has_neither(tmp_path):
    app = write_objects(tmp_path / "app.yaml", make_workload("Deployment", "web", 1))
    result = search_files([app], "fault=apiserver")
    assert "containers.main.image: web:1 -> a new image" in draw(result, is_verbose=True)
    [run] = [hazard.run for hazard in result.details.observable if hazard.id == "more_pods"]
    assert "web:1" not in Path(run).read_text().replace("Deployment:web", "")
    assert '"actor":"controller-manager-0"' in Path(run).read_text()
    assert replay(run, Limits()).verdict == "holds"


@pytest.mark.parametrize(("members", "fault", "is_common"), [(3, "restore", True), (2, "machine", False)])
def test_lost_writes_are_common_unless_the_cluster_makes_the_restore_necessary(tmp_path, members, fault, is_common):
    plane = describe_plane(tmp_path, zones={"a": {"control-plane": members, "workers": 2}})
    [problem] = present(search_files([plane], f"fault={fault}", "deletions=0")).diagnose().problems
    assert ("lost_write" in problem.ids, problem.is_common) == (True, is_common)


@pytest.mark.parametrize(("release", "is_explained"), [("1.29", True), ("1.34", False)])
def test_a_release_that_the_model_lacks_is_explained(tmp_path, release, is_explained):
    text = draw(search_files([describe_plane(tmp_path, release=release)], "fault=crash", *SMALL))
    assert (f"Kubernetes {release} is not modelled, so kubeproof uses the behaviour of 1.34" in text) == is_explained
