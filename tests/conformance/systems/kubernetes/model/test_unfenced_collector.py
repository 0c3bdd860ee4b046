"""The garbage collector obeys its specification under each fault, reaches its bound, and fails with a planted bug."""

import gzip
import json
from importlib import import_module
from pathlib import Path

import pytest

import kubeproof
from kubeproof.conformance.catalogue import load_model_factory
from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.goals import check_theorems
from kubeproof.conformance.scenarios.refine import find_refinement_map
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.impl.client.controller import sent_unless_gone
from kubeproof.impl.client.requests import delete
from kubeproof.impl.release import Release
from kubeproof.models.ownership.state import owner, removed
from tests.conformance.systems.kubernetes.failover_model.searches import explore_unchecked, find_rejections
from tests.sampling import sample, sample_first

TWO_LEADERS = Path(__file__).parents[5] / "traces/specifications/audit/two-leaders-owners.log.gz"
COLLECTOR = import_module("kubeproof.impl.controllers.garbage_collector")


def search(system, **settings):
    return explore_unchecked(load_model_factory(system)(**settings))


def find_mapping(exploration):
    return find_refinement_map("ownership", exploration.model)


@pytest.mark.parametrize("release", sample([Release.V1_34, Release.V1_36], quick=[Release.V1_36]))
@pytest.mark.parametrize("workload", sample(["orphan-deletion", "foreground-deletion"], quick=["orphan-deletion"]))
@pytest.mark.parametrize(
    "settings",
    sample_first(
        [
            *[{"fault": fault} for fault in faults.KINDS],
            {"fault": "crash", "delays": 0},
            {"fault": ",".join(faults.KINDS), "faults": 2, "delays": 0},
            {"fault": "pause,partition,apiserver", "faults": 2},
            {"fault": "pause", "delays": 2},
        ]
    ),
)
def test_each_fault_refines_the_specification(settings, workload, release):
    assert not find_rejections(
        "ownership", search("failover", **settings, nodes=1, replicas=1, workload=workload, release=release)
    )


def test_only_a_repeated_deletion_hits_an_object_with_a_live_owner():
    exploration = search("control-plane", cluster="rescued-object")
    reading = find_mapping(exploration).read(exploration.model, exploration.taken_steps())
    harmful = set()
    for step in map(reading.abstract, reading.steps):
        known = step.before.true
        for call in step.calls:
            if call.action.startswith("collect") and any((w,) not in known[removed] for _, w in known[owner]):
                harmful.add(call.action)
    assert harmful == {"collect_unversioned"}


def test_the_deletion_of_an_object_that_was_never_abandoned_is_rejected():
    exploration = search("control-plane", cluster="owner-and-child", bugs=["unseen_owners_missing"])
    assert find_rejections("ownership", exploration) == {"look_up.not_found"}


def test_a_loss_without_a_conflict_is_rejected(monkeypatch):
    def delete_by_uid(_release, item, value, policy):
        yield from sent_unless_gone(delete(item.path, value["metadata"]["uid"], propagationPolicy=policy))

    monkeypatch.setattr(COLLECTOR, "_delete", delete_by_uid)
    with pytest.raises(Broken, match="no_live_owner"):
        Exploration(load_model_factory("control-plane")(cluster="rescued-object"), Limits()).run()
    assert find_rejections("ownership", search("control-plane", cluster="late-collector")) == {"repeat_collection.same_owners"}
    assert find_rejections("ownership", search("failover", workload="foreground-deletion", fault="none", nodes=1)) == {
        "request_collection.has_owner",
        "collect.resource_version",
    }


def test_an_orphaning_that_ignores_the_graph_is_rejected(monkeypatch):
    monkeypatch.setattr(COLLECTOR, "_disown", lambda *_: ())
    exploration = search("failover", workload="orphan-deletion", fault="none", nodes=1)
    assert find_rejections("ownership", exploration) == {"end_orphaning.no_references"}


def test_a_leader_that_waits_for_removals_does_not_recover():
    exploration = search("control-plane", cluster="late-collector", bugs=["deletions_of_owners_only"])
    assert check_theorems([find_mapping(exploration)], exploration, Limits())["ownership.collection_recovers"].lasso


def read_later(name):
    """Return a line that shows a ReplicaSet at the end. Without it, a filter might have dropped its deletion."""
    events = [json.loads(line) for line in gzip.decompress(TWO_LEADERS.read_bytes()).splitlines()]
    read = next(event for event in events if event["objectRef"].get("name") == name)
    del read["requestObject"]
    read |= {field: events[-1][field] for field in ("requestReceivedTimestamp", "stageTimestamp")}
    read |= {"verb": "get", "auditID": "later", "requestURI": f"{read['requestURI']}/{name}", "responseStatus": {"code": 200}}
    return json.dumps(read) + "\n"


def test_a_real_former_leader_may_not_collect_the_pod_of_a_live_owner(tmp_path):
    lines = gzip.decompress(TWO_LEADERS.read_bytes()).splitlines(keepends=True)
    log = tmp_path / "audit.log"
    log.write_bytes(b"".join(line for line in lines if b"/replicasets/second" not in line) + read_later("second").encode())
    result = kubeproof.check(log, spec="ownership")
    assert result.verdict == "violated"
    assert "not_found" in result.message


@pytest.mark.parametrize(
    ("was_abandoned", "names_version", "verdict"),
    [(True, False, "unknown"), (True, True, "violated"), (False, False, "violated")],
)
def test_a_logged_loss_is_the_known_flaw_only_after_a_late_rescue(tmp_path, was_abandoned, names_version, verdict):
    events = [json.loads(line) for line in gzip.decompress(TWO_LEADERS.read_bytes()).splitlines()]
    rescue = events[14]
    loss = events[19]
    metadata = rescue["responseObject"]["metadata"]
    if was_abandoned:
        metadata["resourceVersion"] = "381"
        rescue |= {field: events[18][field] for field in ("requestReceivedTimestamp", "stageTimestamp")}
        events[18] = rescue
        del events[14]
    loss |= {field: rescue[field] for field in ("requestURI", "objectRef")}
    loss["responseObject"]["metadata"] |= metadata | {"resourceVersion": "383"}
    named = ("uid", "resourceVersion") if names_version else ("uid",)
    loss["requestObject"]["preconditions"] = {field: metadata[field] for field in named}
    log = tmp_path / "audit.log"
    log.write_text("".join(json.dumps(event) + "\n" for event in events) + read_later("living"))
    result = kubeproof.check(log, spec="ownership")
    assert result.verdict == verdict, result.message
    assert ("versioned_collections" in result.message) == (verdict == "unknown")
