"""Each hazard excuses the violation that it causes, and not a similar one with another cause."""

import pytest

from kubeproof.conformance.systems.kubernetes.logs.rules import hazards
from kubeproof.conformance.systems.kubernetes.logs.rules.hazards import HAZARDS, TOLERATED
from kubeproof.conformance.systems.kubernetes.objects.fields import ZONE
from kubeproof.conformance.systems.kubernetes.rules.nodes import evicted_for_a_taint
from kubeproof.conformance.systems.kubernetes.rules.ownership import ACCOUNT_UID, tokens_stay
from kubeproof.conformance.systems.kubernetes.rules.placement import ports_are_exclusive, volumes_are_usable
from kubeproof.conformance.systems.kubernetes.rules.volumes import CLAIMS, PROTECTION, PROTECTOR, claims_in_use_stay
from kubeproof.impl.apiserver.bugs import AS_RELEASED
from tests.conformance.systems.kubernetes.logs import test_controllers as controllers
from tests.conformance.systems.kubernetes.logs import test_webhooks as webhooks
from tests.conformance.systems.kubernetes.logs.cluster_logs import STEP_S, quota_status, time
from tests.conformance.systems.kubernetes.logs.races import FINALIZERS, Races, check
from tests.conformance.systems.kubernetes.logs.test_api_servers import find_last

FINALIZED = {"metadata": {"name": "a", "finalizers": FINALIZERS}}
CHANGE = {"data": {"key": "value"}}


def start_deletion():
    test = Races(0, AS_RELEASED, overtaking=0)
    test.send("create", "a", FINALIZED)
    test.send("delete", "a", {})
    return test


def remove_successor(fits):
    test = start_deletion()
    uid = test.lines[-1]["args"]["object"]["metadata"]["uid"]
    test.rivals = [("patch", "a", {"metadata": {"finalizers": None}}), ("create", "a", FINALIZED)]
    test.send("patch", "a", {"metadata": {"finalizers": None, "uid": uid}})
    if not fits:
        find_last(test, verb="patch")["args"]["verb"] = "update"
    return check(test.lines, allowed_hazards=HAZARDS)


def overtake_last_finalizer():
    test = start_deletion()
    test.rivals = [("patch", "a", CHANGE)]
    test.send("patch", "a", {"metadata": {"finalizers": None, "resourceVersion": test.revision}})
    return test


def ignore_version(fits):
    test = overtake_last_finalizer()
    if not fits:
        event = find_last(test, verb="patch")["args"]
        preconditions = {"resourceVersion": event["requestObject"]["metadata"]["resourceVersion"]}
        status = {
            "kind": "Status",
            "status": "Success",
            "details": {"name": "a", "uid": event["responseObject"]["metadata"]["uid"]},
        }
        event.update(verb="delete", requestObject={"preconditions": preconditions}, responseObject=status)
    return check(test.lines, allowed_hazards=HAZARDS)


def lose_status(fits):
    test = overtake_last_finalizer()
    if fits:
        find_last(test, requestObject=CHANGE)["args"]["objectRef"]["subresource"] = "status"
    return check(test.lines, source="a cluster")


def overtake_as_controller():
    """Return the race without its watch, and the event of the lost write."""
    test = overtake_last_finalizer()
    test.lines[:] = [line for line in test.lines if line["action"] == "audit"]
    lost = find_last(test, requestObject=CHANGE)["args"]
    lost["user"] = {"username": "system:serviceaccount:kube-system:persistent-volume-binder"}
    return test, lost


def lose_controller_write(fits):
    test = overtake_as_controller()[0] if fits else overtake_last_finalizer()
    return check(test.lines, source="a cluster")


def ignore_finalizer(fits):
    test = Races(0, AS_RELEASED, overtaking=0)
    test.send("create", "a", {"metadata": {"name": "a"}})
    test.rivals = [("patch", "a", FINALIZED)]
    test.send("delete", "a", {})
    if not fits:
        event = find_last(test, verb="delete")["args"]
        event["requestReceivedTimestamp"] = event["stageTimestamp"]
    return check(test.lines, allowed_hazards=HAZARDS)


def end_after_a_page(fits):
    test = Races(0, AS_RELEASED, overtaking=0)
    for name in "ab":
        test.send("create", name, {"metadata": {"name": name}})
    query = {"limit": 1, "fieldSelector": "metadata.namespace=default" if fits else "metadata.namespace!=other"}
    for _ in range(2):
        test.send("list", "", query=query)
        page = find_last(test, verb="list")["args"]
        page["objectRef"]["namespace"] = ""
        page["requestURI"] = page["requestURI"].replace("/namespaces/default", "")
        query["continue"] = page["responseObject"]["metadata"].get("continue")
    page["responseObject"]["items"] = []
    return check(test.lines, allowed_hazards=HAZARDS)


def bind_near_handover(fits):
    logs = controllers.relabelled(100)
    logs.reject(controllers.BINDER, "update", "leases", controllers.LEASE, 409, "Conflict")
    if not fits:
        logs.audit[-1]["sourceIPs"] = ["192.0.2.99"]
    logs.bind(controllers.BINDER, "team/a", "a")
    return controllers.check(controllers.ended(logs))


def surge_by_webhook(fits):
    return webhooks.check(webhooks.surge(requested=1 if fits else 3))


def bind_in_another_zone(fits):
    logs = controllers.cluster("a")
    logs.write("admin", "nodes", "/far", metadata={"labels": {ZONE: "one"}})
    logs.write("admin", "storageclasses", "/disk", volumeBindingMode="WaitForFirstConsumer" if fits else "Immediate")
    logs.write("admin", "persistentvolumes", "/data", metadata={"labels": {ZONE: "two"}}, spec={"storageClassName": "disk"})
    return bind_with_volume(logs, "far")


def bind_with_volume(logs, node):
    bound = {"annotations": {"pv.kubernetes.io/bind-completed": "yes"}}
    logs.write("admin", "persistentvolumeclaims", "team/data", metadata=bound, spec={"volumeName": "data"})
    logs.now += 100
    volume = {"name": "data", "persistentVolumeClaim": {"claimName": "data"}}
    logs.write("admin", "pods", "team/db", spec=controllers.SPEC | {"volumes": [volume]}, status={})
    logs.bind(controllers.BINDER, "team/db", node)
    return controllers.check(controllers.ended(logs), rules=[volumes_are_usable])


@pytest.mark.parametrize(
    ("source", "zone", "verdict"),
    [("awsElasticBlockStore", "one", "holds"), ("awsElasticBlockStore", "two", "violated"), ("cinder", "one", "violated")],
)
def test_an_in_tree_disk_is_reached_by_the_zone_label_of_its_driver(source, zone, verdict):
    logs = controllers.cluster("a")
    logs.write("admin", "nodes", "/b", metadata={"labels": {"topology.ebs.csi.aws.com/zone": zone}})
    term = {"matchExpressions": [{"key": "failure-domain.beta.kubernetes.io/zone", "operator": "In", "values": ["one"]}]}
    spec = {source: {"volumeID": "vol-1"}, "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}
    logs.write("admin", "persistentvolumes", "/data", spec=spec)
    assert bind_with_volume(logs, "b").verdict == verdict


def exceed_quota(age_s=2, counted=1, admitted="c"):
    """Return logs in which a quota of two pods is recounted some time after the second one, and further pods follow."""
    recounter = "system:serviceaccount:kube-system:resourcequota-controller"
    logs = controllers.cluster("a")
    logs.write("admin", "resourcequotas", "team/q", status=quota_status(1))
    logs.write("system:apiserver", "resourcequotas", "team/q", status=quota_status(2))
    logs.write("admin", "pods", "team/b", spec=controllers.SPEC, status={})
    logs.now += age_s - STEP_S
    logs.write(recounter, "resourcequotas", "team/q", status=quota_status(counted))
    for name in "ab":
        logs.write("kubelet", "pods", f"team/{name}", spec=controllers.SPEC, status={"phase": "Running"})
    logs.write("system:apiserver", "resourcequotas", "team/q", status=quota_status(2))
    for name in admitted:
        logs.now += 0.5 - STEP_S
        logs.write("admin", "pods", f"team/{name}", spec=controllers.SPEC, status={})
    logs.write(recounter, "resourcequotas", "team/q", status=quota_status(2 + len(admitted)))
    return controllers.ended(logs)


def miss_pod(fits):
    return controllers.check(exceed_quota(age_s=2 if fits else 20))


def evict_successor(fits):
    logs = controllers.taint_pods("db")
    logs.delete("admin", "pods", "team/db")
    logs.now += (1.5 if fits else 20) - STEP_S
    logs.write("admin", "pods", "team/db", spec=controllers.SPEC | {"nodeName": "a"}, status={})
    logs.now += 1.5 - STEP_S
    logs.delete(controllers.EVICTOR, "pods", "team/db")
    return controllers.check(controllers.ended(logs), rules=[evicted_for_a_taint])


def share_port(rival_port=80, later=()):
    """Return logs in which a pod is bound to the node of another with its host port, long after a third pod has failed there."""

    def make_spec(port, **more):
        return controllers.SPEC | {"containers": [{"name": "main", "ports": [{"hostPort": port}]}], **more}

    logs = controllers.cluster()
    logs.write("admin", "pods", "team/holder", spec=make_spec(80, nodeName="a"), status={})
    logs.write("admin", "pods", "team/rival", spec=make_spec(rival_port, nodeName="a"), status={})
    logs.write("kubelet", "pods", "team/rival", spec=make_spec(rival_port, nodeName="a"), status={"phase": "Failed"})
    logs.now += 1000
    if "update" in later:
        logs.write("kubelet", "pods", "team/holder", spec=make_spec(80, nodeName="a"), status={"phase": "Running"})
    for name in ["web", "second"] if "binding" in later else ["web"]:
        logs.write("admin", "pods", f"team/{name}", spec=make_spec(80), status={})
        logs.bind(controllers.BINDER, f"team/{name}", "a")
    return controllers.check(controllers.ended(logs), rules=[ports_are_exclusive], cache_lag_s=5)


def free_shared_port(fits):
    return share_port(80 if fits else 81)


def delete_token(removed="bot", backlog_s=100, has_uid=False):
    """Return the result for the deleted token of a new account, after the removal of an earlier account."""
    logs = controllers.cluster()
    logs.write("admin", "serviceaccounts", f"team/{removed}")
    logs.delete("admin", "serviceaccounts", f"team/{removed}")
    logs.write("admin", "serviceaccounts", "team/bot", metadata={"uid": "successor"})
    annotations = {"kubernetes.io/service-account.name": "bot"} | ({ACCOUNT_UID: "successor"} if has_uid else {})
    logs.write("admin", "secrets", "team/token", metadata={"annotations": annotations})
    logs.now += backlog_s
    logs.delete("system:serviceaccount:kube-system:tokens-controller", "secrets", "team/token")
    return controllers.check(controllers.ended(logs), rules=[tokens_stay])


def delete_token_of_successor(fits):
    return delete_token("bot" if fits else "other")


@pytest.mark.parametrize("difference", [{"has_uid": True}, {"backlog_s": 1000}], ids=str)
def test_a_former_account_excuses_only_a_prompt_deletion_by_name(difference):
    assert delete_token(**difference).verdict == "violated"


def release_claim(*events, agent="", **options):
    """Return the result for the release of the claim `data`, after the deletions of some claims and the creation of its `pod`.

    The event `holder` is a pod that uses the other claim, and that every cache has observed before the next event.
    """
    logs = controllers.cluster()

    def create_pod(name, claim):
        spec = {"nodeName": "a", "volumes": [{"name": claim, "persistentVolumeClaim": {"claimName": claim}}]}
        logs.write("admin", "pods", f"team/{name}", spec=spec, status={})

    for name in ("cache", "data"):
        logs.write("admin", CLAIMS, f"team/{name}", metadata={"finalizers": [PROTECTION, "held"]}, spec={})
    for event in events:
        if event == "pod":
            create_pod("db", "data")
        elif event == "holder":
            create_pod("holder", "cache")
            for number in range(20):
                logs.write("admin", "services", f"team/s{number}", spec={})
        else:
            logs.write("admin", CLAIMS, f"team/{event}", metadata={"deletionTimestamp": time(logs.now + STEP_S)}, spec={})
    logs.write(f"system:serviceaccount:kube-system:{PROTECTOR}", CLAIMS, "team/data", metadata={"finalizers": ["held"]}, spec={})
    if agent:
        logs.audit[-1]["userAgent"] = agent
    return controllers.check(controllers.ended(logs), rules=[claims_in_use_stay], **options)


def share_pod_list(fits):
    return release_claim(*(["cache", "pod"] if fits else ["pod", "cache"]), "data")


@pytest.mark.parametrize(
    ("events", "verdict", "hazards_found"),
    [
        ("data pod", "holds", 0),
        ("pod data", "violated", 0),
        ("cache pod data", "holds", 1),
        ("holder cache pod data", "violated", 0),
    ],
)
def test_a_lagging_cache_alone_justifies_only_the_loss_of_a_claim_that_was_deleted_first(events, verdict, hazards_found):
    result = release_claim(*events.split(), cache_lag_s=10 * STEP_S)
    assert (result.verdict, sum(bool(finding.excuse) for finding in result.account.findings)) == (verdict, hazards_found)


@pytest.mark.parametrize(
    ("agent", "verdict"),
    [
        ("kube-controller-manager/v1.31.9 (linux/amd64)", "violated"),
        ("k3s/v1.30.2+k3s1 (linux/amd64)", "violated"),
        ("kube-controller-manager/v1.32.0 (linux/amd64)", "holds"),
        ("kube-controller-manager/v0.0.0 (linux/amd64)", "holds"),
    ],
)
def test_the_shared_list_excuses_no_release_that_lacks_it(agent, verdict):
    assert release_claim("cache", "pod", "data", agent=agent).verdict == verdict


CASES = {
    hazards.POD_LIST_SHARED: (share_pod_list, "claims_in_use_stay", "violated"),
    hazards.SUCCESSOR_LOSES_TOKEN: (delete_token_of_successor, "tokens_stay", "violated"),
    hazards.SHARED_PORTS_FREED: (free_shared_port, "ports_are_exclusive", "violated"),
    hazards.SUCCESSOR_EVICTED: (evict_successor, "evicted_for_a_taint", "violated"),
    hazards.RECOUNTED: (miss_pod, "quota_never_exceeded", "violated"),
    hazards.ZONE_LABEL_IGNORED: (bind_in_another_zone, "volumes_are_usable", "violated"),
    hazards.MUTATED: (surge_by_webhook, "surge_is_kept", "violated"),
    hazards.REMOVES_SUCCESSOR: (remove_successor, "removal_is_requested", "violated"),
    hazards.IGNORES_VERSION: (ignore_version, "cas_no_lost_update", "violated"),
    hazards.IGNORES_FINALIZER: (ignore_finalizer, "finalizers_delay_removal", "violated"),
    hazards.PAGES_BY_NAMESPACE: (end_after_a_page, "list_consistent", "violated"),
    hazards.LOSES_STATUS: (lose_status, "cas_no_lost_update", "violated"),
    hazards.LOSES_DERIVED: (lose_controller_write, "cas_no_lost_update", "violated"),
    hazards.UNFENCED: (bind_near_handover, "fast_disks", "unknown"),
}
"""For each hazard, what checks its logs, the property, and the verdict of the near miss."""


@pytest.mark.parametrize("id_", HAZARDS | TOLERATED)
def test_a_hazard_excuses_what_it_causes(id_):
    play, property_, _ = CASES[id_]
    result = play(fits=True)
    assert result.verdict == "holds"
    assert {finding.excuse.id for finding in result.account.findings if finding.property == property_} == {id_}
    assert property_ in result.not_judged


@pytest.mark.parametrize("id_", HAZARDS | TOLERATED)
def test_only_its_cause_keeps_a_hazard_from_excusing_a_near_miss(id_, monkeypatch):
    play, property_, verdict = CASES[id_]
    assert play(fits=False).properties[property_] == verdict
    table = HAZARDS if id_ in HAZARDS else TOLERATED
    monkeypatch.setitem(table, id_, table[id_]._replace(cause=lambda *_: True))
    assert property_ not in play(fits=False).properties


@pytest.mark.parametrize(("later", "name"), [("update", "web"), ("binding", "second")])
def test_a_freed_port_is_taken_again_by_the_next_write_of_a_pod_with_it(later, name):
    [violation] = share_port(later=[later]).violations
    assert f"binds Pod team/{name}" in violation.message


def test_the_race_of_the_last_finalizer_does_not_excuse_a_lost_finalizer():
    test, lost = overtake_as_controller()
    lost["responseObject"]["metadata"]["finalizers"] = [*FINALIZERS, "orphan"]
    assert check(test.lines, source="a cluster").properties["cas_no_lost_update"] == "violated"


@pytest.mark.parametrize("change", [{"deletionTimestamp": None}, {"deletionGracePeriodSeconds": 30}])
def test_that_race_needs_a_version_that_only_its_finalizers_keep(change):
    test, _ = overtake_as_controller()
    find_last(test, verb="delete")["args"]["responseObject"]["metadata"] |= change
    assert check(test.lines, source="a cluster").properties["cas_no_lost_update"] == "violated"
    assert check(test.lines, allowed_hazards=HAZARDS).properties["cas_no_lost_update"] == "violated"


def test_that_race_is_unconfirmed_if_only_a_read_shows_the_lost_version():
    test, lost = overtake_as_controller()
    lost.update(verb="get", requestObject=None)
    assert check(test.lines, source="a cluster").properties["cas_no_lost_update"] == "unknown"


@pytest.mark.parametrize(("namespace", "verdict"), [("team", None), ("other", "unknown")])
def test_a_former_leader_confuses_its_successor_only_about_what_it_has_written(namespace, verdict):
    logs = controllers.cluster("a", "b")
    logs.reject(controllers.BINDER, "update", "leases", "kube-system/kube-controller-manager", 409, "Conflict")
    logs.write(controllers.BINDER, "pods", f"{namespace}/c", spec=controllers.SPEC)
    logs.now -= controllers.STEP_S - 1
    logs.write(controllers.CONTROLLER, "pods", "team/d", spec=controllers.SPEC)
    assert controllers.check(controllers.ended(logs)).properties.get("two_pods") == verdict


@pytest.mark.parametrize("change", [{"counted": 2}, {"admitted": "cd"}])
def test_a_recount_excuses_no_more_than_it_has_missed(change):
    assert controllers.check(exceed_quota(**change)).properties["quota_never_exceeded"] == "violated"


@pytest.mark.parametrize("start", range(3, 11))
def test_a_log_that_starts_during_the_race_of_a_quota_is_not_violated(start):
    logs = exceed_quota()
    del logs.audit[:start]
    assert not controllers.check(logs).violations
