"""Single syncs of a DaemonSet (pkg/controller/daemon)."""

import pytest

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.controllers.daemon_pods import REQUIRED, new_pod, target_of
from kubeproof.impl.controllers.daemon_set import DAEMON_SET, Backoff, Memory, Stage, daemon_set
from kubeproof.impl.controllers.revisions import REVISION_LABEL, data_of
from tests.impl.syncs import (
    DELETED,
    KEY,
    NOW,
    SELECTOR,
    TEMPLATE,
    ago,
    edit,
    holds,
    list_keys,
    make,
    make_node,
    make_pod,
    owned_by,
    sync,
)

SPEC = {"selector": SELECTOR, "template": TEMPLATE, "revisionHistoryLimit": 0}
STRATEGY = {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": 1}}
WEB = make("DaemonSet", spec=SPEC | {"updateStrategy": STRATEGY}, status={"numberMisscheduled": 0})
SURGING = edit(WEB, spec={"updateStrategy": {"rollingUpdate": {"maxUnavailable": 0, "maxSurge": 1}}})
NODES = [
    make_node("a"),
    make_node("b"),
    make_node("closed", spec={"taints": [{"key": "x", "effect": "NoSchedule"}]}),
    make_node("evicting", spec={"taints": [{"key": "x", "effect": "NoExecute"}]}),
]


def make_revision(name, number, **fields):
    metadata = owned_by(WEB) | {"labels": {"app": "web", REVISION_LABEL: name}}
    return edit(make("ControllerRevision", name, metadata=metadata, revision=number, data=data_of(WEB)), **fields)


NEW, OLD = make_revision("new", 2), make_revision("old", 1, data={"spec": None})


def make_daemons(text):
    """Return pods such as `a-old unready, b-new`, whose names start with their node and their revision."""
    pods = []
    for name, _, state in (part.partition(" ") for part in text.split(", ")):
        node, revision = name.split("-")[:2]
        spec = new_pod(WEB, revision, node)["spec"] | {"nodeName": None if "unbound" in state else node}
        pods.append(make_pod(name, state, WEB, metadata={"labels": {REVISION_LABEL: revision}}, spec=spec))
    return pods


def sync_daemons(text, *cached, controller=DAEMON_SET, **options):
    return sync(controller, WEB, NEW, *NODES, *make_daemons(text), *cached, **options)


@pytest.mark.parametrize(
    ("value", "pods", "created", "deleted"),
    [
        (WEB, "a-new, closed-new, evicting-new", ["b"], ["evicting-new"]),
        (WEB, "a-new, b-new, lost-new, lost-new-2 unbound", [], ["lost-new-2"]),
        (WEB, "a-new unbound, a-new-2, b-new succeeded", [], ["a-new", "b-new"]),
        (WEB, "a-new deleted, b-new deleted failed", ["b"], []),
        (WEB, "a-new failed, a-new-2 failed, b-new", [], ["a-new"]),
        (WEB, "a-old, b-new", [], ["a-old"]),
        (WEB, "a-old, b-new unready", [], []),
        (WEB, "a-old, b-old deleted", [], []),
        (WEB, "a-old unready, b-old", [], ["a-old"]),
        (WEB, "a-old", ["b"], []),
        (edit(WEB, spec={"updateStrategy": {"type": "OnDelete"}}), "a-old, b-new", [], []),
        (edit(WEB, spec={"template": {"spec": {"nodeName": "b"}}}), "a-new", ["b"], ["a-new"]),
        (edit(WEB, metadata=DELETED), "a-old", [], []),
        (SURGING, "a-old, b-new", ["a"], []),
        (SURGING, "a-old, a-new unready, b-old", [], []),
        (SURGING, "a-old, a-new unready, b-old unready", ["b"], []),
        (SURGING, "a-old, a-new, b-old", [], ["a-old"]),
        (SURGING, "a-old unready, a-new unready, b-new", [], ["a-old"]),
        (SURGING, "a-new deleted, b-new", ["a"], []),
        (SURGING, "a-new, b-new, closed-old", [], ["closed-old"]),
        (SURGING, "a-new, b-new unready, closed-old", [], []),
        (SURGING, "a-new, b-new unready, closed-old unready", [], ["closed-old"]),
        (SURGING, "a-new, b-new, lost-old, lost-new", [], ["lost-old"]),
    ],
)
def test_the_next_pods(value, pods, created, deleted):
    done = sync_daemons(pods, value)
    assert ([*map(target_of, done.select("POST pods"))], done.list_names("DELETE pods/")) == (created, deleted)


@pytest.mark.parametrize(
    ("generation", "since_s", "delay_s", "next_delay_s", "after_s"),
    [(0, 3, 4, 4, 4), (0, 4, 4, 8, None), (0, 600, 600, 900, None), (0, 1800, 600, 1, None), (1, 3, 4, 1, None)],
)
def test_the_deletion_of_failed_pods_backs_off(generation, since_s, delay_s, next_delay_s, after_s):
    done = sync_daemons("a-new failed, b-new", memory=Memory("web", generation, (Backoff("a", NOW - since_s, delay_s),)))
    assert (done.memory.backoffs[0].delay_s, done.after_s) == (next_delay_s, after_s)
    assert bool(done.select("DELETE")) == (after_s is None)


def test_a_deletion_without_an_event_stalls_the_daemon_set():
    pods = "a-new, lost-new unbound deleted"
    memory = sync_daemons(pods).memory
    assert sync_daemons(pods, memory=memory).writes == ["PUT daemonsets/web/status"]
    assert sync_daemons("a-new", memory=memory).select("POST")
    assert sync_daemons(pods, memory=memory._replace(stall=memory.stall._replace(until=NOW - 1))).select("POST")


def test_a_node_with_several_old_pods_counts_as_unavailable():
    done = sync_daemons("a-old, a-old-2, b-old", controller=daemon_set(stage=Stage.UPDATE))
    assert done.select("DELETE") == []


def test_a_percentage_of_no_nodes_replaces_no_pod():
    value = edit(WEB, spec={"updateStrategy": {"rollingUpdate": {"maxUnavailable": "10%"}}})
    assert sync(DAEMON_SET, value, NEW, NODES[2], *make_daemons("closed-old")).select("DELETE") == []


def test_an_old_pod_of_a_deleted_node_stops_a_surge():
    done = sync_daemons("a-old, b-new, lost-old", SURGING)
    assert (done.writes, done.has_failed) == (["PUT daemonsets/web/status"], True)


@pytest.mark.parametrize(("hash_", "labels"), [("new", {REVISION_LABEL: "new"}), ("", {})])
def test_only_the_hash_tells_which_of_two_pods_on_a_node_is_new(hash_, labels):
    present_generation = new_pod(WEB, "other", "a")["metadata"]["labels"]
    spec = new_pod(WEB, hash_, "a")["spec"] | {"nodeName": "a"}
    old = make_pod("old", "unready", WEB, metadata={"labels": present_generation, "creationTimestamp": ago(7200)}, spec=spec)
    new = make_pod("new", "", WEB, metadata={"labels": labels}, spec=spec)
    revision = edit(NEW, metadata={"labels": {REVISION_LABEL: hash_}})
    done = sync(DAEMON_SET, SURGING, revision, NODES[0], old, new)
    assert [write for write in done.writes if write.startswith("DELETE")] == ["DELETE pods/old"]


def test_a_pod_that_only_avoids_a_node_has_no_target():
    pod = new_pod(WEB, "new", "a")
    pod["spec"]["affinity"]["nodeAffinity"][REQUIRED]["nodeSelectorTerms"][0]["matchFields"][0]["operator"] = "NotIn"
    assert target_of(pod) == ""


def test_an_empty_hash_is_no_label():
    assert REVISION_LABEL not in new_pod(WEB, "", "a")["metadata"]["labels"]


@pytest.mark.parametrize(("cached", "number"), [([edit(NEW, revision=0)], 1), ([edit(OLD, revision=2)], 3)])
def test_the_present_revision_gets_a_number_above_all_others(cached, number):
    assert [body["revision"] for body in sync_daemons("a-new, b-new", *cached).select("PUT controllerrevisions")] == [number]


def test_a_pod_is_available_later_than_it_is_ready():
    done = sync_daemons("a-new, b-new unready, closed-new", edit(WEB, spec={"minReadySeconds": 70}))
    assert [done.status[name] for name in ("numberReady", "numberUnavailable", "numberMisscheduled")] == [1, 2, 1]
    assert done.after_s == 70


def test_a_surge_goes_on_a_second_after_its_new_pod_is_available():
    old = edit(*make_daemons("a-old"), status=holds("Ready", since_s=99), metadata={"creationTimestamp": ago(7200)})
    assert sync_daemons("a-new, b-new unready", edit(SURGING, spec={"minReadySeconds": 70}), old).after_s == 11


@pytest.mark.parametrize(
    ("fails", "deletions", "has_failed"),
    [({"DELETE pods": 404}, 2, False), ({"DELETE pods": 400}, 1, True), ({"DELETE controllerrevisions": 500}, 2, True)],
)
def test_the_status_is_written_despite_a_failure(fails, deletions, has_failed):
    done = sync_daemons("evicting-new", OLD, fails=fails)
    assert (len(done.select("DELETE")), done.has_failed, done.status["desiredNumberScheduled"]) == (deletions, has_failed, 2)


@pytest.mark.parametrize(
    ("stage", "methods", "generation"),
    [
        (Stage.MANAGE, "POST DELETE PUT", 1),
        (Stage.UPDATE, "DELETE DELETE PUT", 1),
        (Stage.CLEAN_UP, "DELETE PUT", 1),
        (Stage.STATUS, "PUT", 0),
    ],
)
def test_a_later_stage_omits_the_earlier_ones(stage, methods, generation):
    done = sync_daemons("a-other unready", OLD, controller=daemon_set(stage=stage))
    assert ([text.split()[0] for text in done.writes], done.status["observedGeneration"]) == (methods.split(), generation)


def test_after_a_conflict_only_the_counts_are_written():
    done = sync_daemons("a-new, b-new", stored=[edit(WEB, status={"collisionCount": 3})], fails={"PUT": [409]})
    assert done.status.get("collisionCount") == 3
    assert sync_daemons("a-new, b-new", edit(WEB, status=done.status)).writes == []


def test_the_order_of_nodes_and_of_failed_pods_is_a_choice():
    controller = daemon_set(lambda items, count: items[::-1][:count])
    done = sync_daemons("closed-new failed, closed-new-2 failed", controller=controller)
    assert ([*map(target_of, done.select("POST"))], done.list_names("DELETE pods/")) == (["b", "a"], ["closed-new-2"])


def test_a_duplicate_revision_is_labelled_and_then_deleted_after_its_pods_are_relabelled():
    done = sync_daemons("a-twin, b-new", make_revision("twin", 1, metadata={"labels": {REVISION_LABEL: None}}))
    assert done.writes[:3] == ["PUT controllerrevisions/twin", "PATCH pods/a-twin", "DELETE controllerrevisions/twin"]
    assert [body["metadata"]["labels"][REVISION_LABEL] for body in done.bodies[:2]] == ["twin", "new"]


def test_a_pod_without_a_hash_is_not_relabelled_with_an_empty_one():
    kept = edit(NEW, metadata={"labels": {REVISION_LABEL: ""}})
    pod = make_pod("bare", "", WEB, spec=new_pod(WEB, "", "a")["spec"] | {"nodeName": "a"})
    done = sync(DAEMON_SET, WEB, kept, make_revision("twin", 1), NODES[0], pod)
    assert done.writes[0] == "DELETE controllerrevisions/twin"


@pytest.mark.parametrize(
    ("code", "taken", "counted", "collisions", "has_failed"),
    [(409, NEW, 0, None, False), (409, OLD, 0, 1, True), (409, OLD, 1, None, True), (400, OLD, 0, None, True)],
)
def test_a_collision_is_counted_once(code, taken, counted, collisions, has_failed):
    fails = {"POST": code, "GET controllerrevisions": Response(200, taken)}
    done = sync(DAEMON_SET, WEB, stored=[edit(WEB, status={"collisionCount": counted})], fails=fails)
    assert ((done.status or {}).get("collisionCount"), done.has_failed) == (collisions, has_failed)


@pytest.mark.parametrize(
    ("old", "new", "pods", "keys"),
    [
        (None, NODES[0], "b-new", [KEY]),
        (None, NODES[0], "a-new", []),
        (NODES[0], NODES[0], "b-new", []),
        (NODES[0], None, "a-new", []),
        (NODES[0], make_node("a", metadata={"labels": {"x": "y"}}), "b-new", [KEY]),
        (make_node("closed"), NODES[2], "closed-new", []),
        (make_node("evicting"), NODES[3], "evicting-new", [KEY]),
        (None, NEW, "a-new", []),
        (NEW, None, "a-new", [KEY]),
    ],
)
def test_the_changes_that_start_a_sync(old, new, pods, keys):
    assert list_keys(DAEMON_SET, old, new, WEB, *make_daemons(pods)) == keys
