"""The rules of the API, each with a recording that breaks it and with its nearest legal neighbours."""

import json

import pytest

from tests.conformance.systems.kubernetes.logs.cluster_logs import LEASE, Logs, pod_spec, quota_status, time
from tests.conformance.systems.kubernetes.logs.edits import checked, encoded

AUDIT, WATCHED = ("audit.log",), ("audit.log", "watches.ndjson")


def result_of(logs, files=WATCHED):
    return checked({name: encoded(lines) for name, lines in logs.files(*files).items()})


def violated(logs, files=WATCHED):
    return next((each.property for each in result_of(logs, files).violations), None)


def with_pods(*names, **parts):
    logs = Logs()
    for name in names:
        logs.write("admin", "pods", name, **{"spec": {}} | parts)
    return logs


def move_on(logs):
    """A later write, up to which all watches are complete."""
    logs.write("admin", "services", "team/later", spec={"now": logs.now})
    logs.bookmarks()
    return logs


def elsewhere(logs):
    """The last request went to a server whose log is missing."""
    logs.audit.pop()


def watch(*events):
    return checked({"watch": encoded([{"type": type_, "object": object_} for type_, object_ in events])})


def pod(version, uid="u", **metadata):
    return {"kind": "Pod", "metadata": {"name": "a", "namespace": "n", "uid": uid, "resourceVersion": str(version), **metadata}}


# ---- two sightings of a version


@pytest.mark.parametrize(
    ("change", "property_"),
    [
        (lambda each: each["spec"].update(count=True), "watch_reliable"),
        (lambda each: each["spec"].pop("count"), "watch_reliable"),
        (lambda each: each["metadata"].update(labels={"a": "b"}), "watch_reliable"),
        (lambda each: each["spec"].update(count=1.0), None),
        (lambda each: each.update(kind="Pod", status={}, more=None), None),
        (lambda each: each["metadata"].update(managedFields=[{"manager": "x"}]), None),
        (lambda each: each.update(kind="PartialObjectMetadata", spec={}), None),
        (lambda each: each.update(apiVersion="v2", spec={"counts": [1]}), None),
        (lambda each: each.update(apiVersion="v2", metadata=each["metadata"] | {"generation": 7}), "watch_reliable"),
    ],
)
def test_the_content_of_a_version(change, property_):
    logs = with_pods("n/a", apiVersion="v1", spec={"count": 1})
    change(logs.watches[-1]["object"])
    assert violated(logs) == property_


def test_diverged_members_are_explained_by_the_field():
    logs = with_pods("n/a", spec={"image": "one"})
    logs.read("admin", "pods", "n/a")
    logs.audit[-1]["responseObject"]["spec"]["image"] = "two"
    (violation,) = result_of(logs, AUDIT).violations
    assert violation.property == "revision_unique"
    assert 'spec.image is "one" in the response to a write, but "two" in a get' in violation.message


# ---- 404, deletions, and a second 201


@pytest.mark.parametrize("proof", ["get", "update", "list", "watch", None])
def test_404_for_an_object_that_exists(proof):
    """Without a later line, its deletion may be in a log that is missing."""
    logs = with_pods("n/a")
    logs.reject("admin", "get", "pods", "n/a", 404, "NotFound")
    move_on(logs)
    if proof in ("get", "list"):
        logs.revision += 5
        logs.read("admin", "pods", "n/a" * (proof == "get"))
    elif proof == "update":
        logs.write("admin", "pods", "n/a", spec={"new": 1})
    logs.audit[-1 if proof in ("watch", None) else -2]["responseObject"]["metadata"]["resourceVersion"] = "102"
    if proof is None:
        logs.audit[-1]["responseObject"]["metadata"]["resourceVersion"] = "109"
    assert (violated(logs, WATCHED if proof == "watch" else AUDIT) is not None) == (proof is not None)


@pytest.mark.parametrize(
    "change",
    [
        {"requestURI": "/?resourceVersion=0"},
        {"objectRef": {"resource": "pods", "namespace": "n", "name": "a", "apiGroup": "metrics.k8s.io"}},
        {
            "objectRef": {"resource": "pods", "namespace": "n", "name": "a", "apiGroup": "apps"},
            "responseStatus": {"code": 404},
            "responseObject": None,
        },
        {"responseStatus": {"code": 404, "message": 'namespaces "n" not found'}},
    ],
)
def test_404_that_says_nothing_about_the_latest_state(change):
    logs = with_pods("n/a")
    logs.reject("admin", "get", "pods", "n/a", 404, "NotFound")
    logs.audit[-1] |= change
    assert violated(move_on(logs)) is None


@pytest.mark.parametrize(("gap", "property_"), [(0, "acknowledged_write_is_kept"), (1, None)])
def test_a_name_is_created_twice(gap, property_):
    """A revision between the two may be a deletion."""
    logs = with_pods("n/a")
    logs.revision += gap
    del logs.objects["pods", "n/a"]
    logs.write("admin", "pods", "n/a", spec={})
    assert violated(logs, AUDIT) == property_


def test_a_deletion_that_removes_nothing():
    logs = with_pods("n/a")
    kept, watches = logs.objects["pods", "n/a"], list(logs.watches)
    logs.delete("admin", "pods", "n/a", with_status=True)
    logs.objects["pods", "n/a"], logs.watches = kept, watches
    assert violated(move_on(logs), AUDIT) is None
    assert violated(logs) == "acknowledged_write_is_kept"
    logs.read("admin", "pods", "n/a")
    assert violated(logs, AUDIT) == "acknowledged_write_is_kept"


@pytest.mark.parametrize(("is_removed", "property_"), [(True, None), (False, "acknowledged_write_is_kept")])
def test_removing_the_last_finalizer_returns_the_old_version_with_new_content(is_removed, property_):
    logs = with_pods("n/a", metadata={"finalizers": ["x"], "deletionTimestamp": time(0), "deletionGracePeriodSeconds": 0})
    logs.touch("admin", "pods", "n/a")
    del logs.audit[-1]["responseObject"]["metadata"]["finalizers"]
    if is_removed:
        logs.delete("admin", "pods", "n/a")
        logs.audit.pop()
    assert violated(move_on(logs)) == property_


# ---- preconditions


@pytest.mark.parametrize(
    "body",
    [
        lambda version: {"metadata": {"resourceVersion": version}},
        lambda version: [{"op": "test", "path": "/metadata/resourceVersion", "value": version}],
    ],
)
@pytest.mark.parametrize(("sent", "property_"), [("101", "cas_no_lost_update"), ("102", None), ("500", "cas_no_lost_update")])
def test_the_precondition_of_a_patch(body, sent, property_):
    logs = with_pods("n/a", "n/a")
    logs.write("admin", "pods", "n/a", verb="patch", spec={"new": 1})
    logs.audit[-1]["requestObject"] = body(sent)
    assert violated(logs, AUDIT) == property_


@pytest.mark.parametrize("with_status", [False, True])
@pytest.mark.parametrize(
    ("precondition", "property_"),
    [({}, None), ({"resourceVersion": "101"}, "cas_no_lost_update"), ({"uid": "x"}, "delete_hits_uid")],
)
def test_the_preconditions_of_a_deletion(with_status, precondition, property_):
    logs = with_pods("n/a", "n/a")
    logs.delete("admin", "pods", "n/a", with_status=with_status)
    logs.audit[-1]["requestObject"]["preconditions"] |= precondition
    assert violated(logs, AUDIT) == property_


def test_one_deletion_of_a_pod_makes_two_versions():
    logs = with_pods("n/a")
    logs.write("admin", "pods", "n/a", spec={}, metadata={"deletionTimestamp": time(0), "deletionGracePeriodSeconds": 0})
    elsewhere(logs)
    logs.delete("admin", "pods", "n/a")
    logs.audit[-1]["requestObject"]["preconditions"]["resourceVersion"] = "101"
    assert violated(logs) is None


def test_a_stale_update_in_a_line_without_bodies():
    logs = with_pods("n/a", "n/a", "n/a")
    logs.audit[-1]["objectRef"]["resourceVersion"] = "101"
    del logs.audit[-1]["requestObject"], logs.audit[-1]["responseObject"]
    assert violated(logs, AUDIT) == "cas_no_lost_update"


@pytest.mark.parametrize(
    ("code", "is_complete", "property_"), [(422, True, "rejected_write_has_no_effect"), (422, False, None), (504, True, None)]
)
def test_the_effect_of_a_failed_create(code, is_complete, property_):
    logs = with_pods("n/first", "n/a", "n/b")
    logs.audit[1] |= {"responseStatus": {"code": code}, "responseObject": {"kind": "Status"}}
    if not is_complete:
        elsewhere(logs)
    result = result_of(move_on(logs))
    assert [each.property for each in result.violations] == [property_] * bool(property_)
    assert ("rejected_write_has_no_effect" in result.properties) == bool(property_)


@pytest.mark.parametrize(("is_dry_run", "property_"), [(False, "acknowledged_write_is_kept"), (True, None)])
def test_an_eviction_without_effect(is_dry_run, property_):
    logs = with_pods("n/a")
    logs.reject(
        "admin",
        "create",
        "pods",
        "n/a",
        201,
        "Forbidden",
        {"kind": "Eviction", "deleteOptions": {"dryRun": ["All"] * is_dry_run}},
    )
    logs.audit[-1]["objectRef"]["subresource"] = "eviction"
    assert violated(move_on(logs)) == property_


# ---- lists and gets with options


@pytest.mark.parametrize(
    ("query", "items", "more", "is_legal"),
    [
        ("", "abc", "", True),
        ("", "ac", "", False),
        ("?labelSelector=app%3Dweb", "ab", "", True),
        ("?labelSelector=app%3Dweb", "a", "", False),
        ("?labelSelector=app%3Dweb", "abc", "", False),
        ("?labelSelector=app+notin+(web,db),!tier", "c", "", True),
        ("?labelSelector=app,size%3E1", "a", "", True),
        ("?fieldSelector=metadata.name%3Db", "b", "", True),
        ("?fieldSelector=metadata.name!%3Db", "a", "", False),
        ("?limit=2", "ab", "token", True),
        ("?limit=2", "ac", "token", False),
        ("?limit=2&continue=token", "c", "", True),
        ("?limit=2&continue=token", "b", "", False),
        ("?resourceVersion=103&resourceVersionMatch=Exact", "abc", "", True),
        ("?resourceVersion=102&resourceVersionMatch=Exact", "abc", "", False),
        ("?resourceVersion=102&limit=5", "abc", "", False),
        ("?resourceVersion=102", "abc", "", True),
        ("?resourceVersion=104", "abc", "", False),
    ],
)
def test_the_items_of_a_list(query, items, more, is_legal):
    logs = with_pods("n/a", "n/b", metadata={"labels": {"app": "web"}})
    logs.write("admin", "pods", "n/c", spec={})
    logs.read("admin", "pods", query=query, items=[f"n/{each}" for each in items])
    logs.audit[-1]["responseObject"]["metadata"]["continue"] = more
    assert violated(logs) == (None if is_legal else "list_consistent")


@pytest.mark.parametrize("name", ["", "n/a"])
@pytest.mark.parametrize(
    ("query", "is_legal"),
    [("", False), ("?resourceVersion=0", True), ("?resourceVersion=101", True), ("?resourceVersion=102", False)],
)
def test_an_old_state(name, query, is_legal):
    logs = with_pods("n/a")
    logs.read("admin", "pods", name, query)
    old = logs.audit.pop()["responseObject"]
    logs.write("admin", "pods", "n/a", spec={"new": 1})
    logs.read("admin", "pods", name, query)
    logs.audit[-1]["responseObject"] = old
    assert (violated(logs, AUDIT) is None) == is_legal


@pytest.mark.parametrize(("servers", "is_legal"), [(["x"], False), (["x", "y"], True), ([], True)])
def test_times_within_the_log_of_one_server_are_exact(servers, is_legal):
    """A read begins 10 ms after a write has ended. The log is known to be one server's if it has one uid of system:apiserver."""
    logs = Logs()
    for uid in servers:
        logs.write("system:apiserver", "services", f"n/{uid}", spec={})
        logs.audit[-1]["user"]["uid"] = uid
    logs.write("admin", "pods", "n/a", spec={})
    old = logs.objects["pods", "n/a"]
    logs.write("admin", "pods", "n/a", spec={"new": 1})
    logs.now -= 8.99
    logs.objects["pods", "n/a"] = old
    logs.read("admin", "pods", "n/a")
    assert (violated(logs, AUDIT) is None) == is_legal


# ---- successive versions


@pytest.mark.parametrize(
    ("events", "property_"),
    [
        ([("ADDED", pod(1)), ("DELETED", pod(2)), ("ADDED", pod(3)), ("MODIFIED", pod(4))], None),
        ([("ADDED", pod(1)), ("DELETED", pod(2)), ("MODIFIED", pod(3))], "no_change_after_delete"),
        ([("ADDED", pod(1)), ("ADDED", pod(5))], "watch_reliable"),
        ([("ADDED", pod(1)), ("MODIFIED", pod(5, uid="v"))], "metadata_never_goes_back"),
        ([("ADDED", pod(1, deletionTimestamp=time(30))), ("MODIFIED", pod(5))], "metadata_never_goes_back"),
        ([("ADDED", pod(1, deletionTimestamp=time(30))), ("MODIFIED", pod(5, deletionTimestamp=time(0)))], None),
        ([("ADDED", pod(1, generation=2)), ("DELETED", pod(2)), ("ADDED", pod(3, generation=1))], "metadata_never_goes_back"),
        ([("ADDED", pod(1, generation=2)), ("DELETED", pod(2)), ("ADDED", pod(3, uid="v", generation=1))], None),
    ],
)
def test_a_watch_that_may_have_a_selector(events, property_):
    assert next((each.property for each in watch(*events).violations), None) == property_


def test_a_watch_with_a_selector_skips_a_change_of_its_object():
    logs = with_pods("n/a", "n/a", "n/a")
    events = [{"type": each["type"], "object": each["object"] | {"kind": "Pod"}} for each in logs.watches if each.get("type")][
        ::2
    ]
    assert not checked({"audit": encoded(logs.audit), "watch": encoded(events)}).violations
    assert checked({"audit": encoded(logs.audit), "watch": encoded(events[::2])}).violations[0].property == "watch_reliable"


def test_one_line_checks_nothing():
    assert result_of(with_pods("n/a"), AUDIT).properties == watch(("ADDED", pod(1))).properties == {}


# ---- quotas and nodes


def quota_with(hard, spec=None):
    logs = Logs()
    logs.write("admin", "resourcequotas", "n/q", spec=spec or {}, status={"hard": hard, "used": dict.fromkeys(hard, "0")})
    return logs


SIDECAR = {"initContainers": [{"restartPolicy": "Always", "resources": {"requests": {"cpu": "200m"}}}]}
STEP = {"initContainers": [{"resources": {"requests": {"cpu": "500m"}}}]}


@pytest.mark.parametrize(
    ("hard", "scopes", "resource", "parts", "is_exceeded"),
    [
        ({"requests.cpu": "800m"}, [], "pods", {"spec": pod_spec()}, False),
        ({"cpu": "0.7"}, [], "pods", {"spec": pod_spec()}, True),
        ({"cpu": "1"}, [], "pods", {"spec": pod_spec(**SIDECAR)}, True),
        ({"cpu": "1"}, [], "pods", {"spec": pod_spec(**STEP)}, False),
        ({"cpu": "1"}, [], "pods", {"spec": pod_spec(overhead={"cpu": "101m"})}, True),
        ({"pods": "1"}, [], "pods", {"spec": {}, "status": {"phase": "Succeeded"}}, False),
        ({"count/pods": "1"}, [], "pods", {"spec": {}, "status": {"phase": "Succeeded"}}, True),
        ({"pods": "1"}, ["BestEffort"], "pods", {"spec": pod_spec()}, False),
        ({"pods": "1"}, ["NotBestEffort", "NotTerminating"], "pods", {"spec": pod_spec()}, True),
        ({"services": "1"}, [], "services", {"spec": {}}, True),
        ({"services.loadbalancers": "1"}, [], "services", {"spec": {}}, False),
        ({"count/deployments.apps": "1"}, [], "deployments", {"spec": {}}, True),
        (
            {"requests.storage": "1Gi"},
            [],
            "persistentvolumeclaims",
            {"spec": {"resources": {"requests": {"storage": "513Mi"}}}},
            True,
        ),
    ],
)
def test_what_two_objects_use_of_a_quota(hard, scopes, resource, parts, is_exceeded):
    logs = quota_with(hard, {"scopes": scopes})
    for name in ("n/a", "other/a", "n/b"):
        logs.write("admin", resource, name, **parts)
    assert violated(logs, AUDIT) == ("quota_never_exceeded" if is_exceeded else None)


def test_a_quota_is_not_checked_if_a_deletion_may_be_missing():
    logs = quota_with({"pods": "1"})
    logs.write("admin", "pods", "n/a", spec={})
    logs.revision += 1
    logs.write("admin", "pods", "n/b", spec={})
    assert "recorded watch of pods" in result_of(logs, AUDIT).not_judged["quota_never_exceeded"]
    logs.write("admin", "pods", "n/a", spec={})
    assert "quota_never_exceeded" in result_of(logs, AUDIT).not_judged
    logs.read("admin", "resourcequotas", "n/q")
    assert violated(logs, AUDIT) == "quota_never_exceeded"


def test_a_limit_below_what_is_used():
    logs = with_pods("n/a", "n/b", "n/c")
    logs.write("admin", "resourcequotas", "n/q", status=quota_status(3))
    logs.write("admin", "pods", "n/a", spec={"new": 1})
    assert violated(logs) is None
    logs.write("admin", "pods", "n/d", spec={})
    assert violated(logs) == "quota_never_exceeded"


@pytest.mark.parametrize(
    ("meanwhile", "property_"),
    [
        (lambda _: None, "bind_within_capacity"),
        (lambda logs: logs.delete("admin", "pods", "n/a"), None),
        (
            lambda logs: logs.write("kubelet", "pods", "n/a", spec=pod_spec("600m", nodeName="x"), status={"phase": "Failed"}),
            None,
        ),
        (lambda logs: logs.write("admin", "pods", "n/a", spec=pod_spec("400m", nodeName="x")), None),
        (lambda logs: logs.write("kubelet", "nodes", "/x", status={"allocatable": {"cpu": "2"}}), None),
    ],
)
def test_a_second_pod_on_a_node(meanwhile, property_):
    logs = with_pods("n/a", "n/b", spec=pod_spec("600m"))
    logs.write("kubelet", "nodes", "/x", status={"allocatable": {"cpu": "1"}})
    logs.bind("scheduler", "n/a", "x")
    meanwhile(logs)
    logs.bind("scheduler", "n/b", "x")
    assert violated(move_on(logs)) == property_


@pytest.mark.parametrize(("allocatable", "verdict"), [({}, "violated"), ({"example.com/gpu": "1"}, "holds")])
def test_a_node_has_none_of_what_it_does_not_list(allocatable, verdict):
    logs = with_pods("n/a", spec={"containers": [{"resources": {"requests": {"example.com/gpu": "1", "memory": "0"}}}]})
    logs.write("kubelet", "nodes", "/x", status={"allocatable": {"cpu": "1"}})
    logs.write("kubelet", "nodes", "/x", status={"allocatable": {"cpu": "1"} | allocatable})
    elsewhere(logs)
    logs.bind("scheduler", "n/a", "x")
    logs.write("kubelet", "pods", "n/a", spec=logs.objects["pods", "n/a"]["spec"])
    assert result_of(move_on(logs)).properties["bind_within_capacity"] == verdict
    assert "recorded watch of nodes" in result_of(logs, AUDIT).not_judged["bind_within_capacity"]


@pytest.mark.parametrize(
    ("holders", "seconds", "is_stolen"), [("a b", 60, True), ("a b", 5, False), ("a a", 60, False), ("l_1 l_2", 60, False)]
)
def test_a_lease_without_transitions(holders, seconds, is_stolen):
    """An API server names itself after its Lease, and takes it again as soon as it has restarted."""
    logs = Logs()
    for holder in holders.split():
        spec = {"holderIdentity": holder, "leaseDurationSeconds": seconds, "renewTime": time(logs.now + 10)}
        logs.write(holder, "leases", "kube-system/l", spec=spec)
    assert violated(logs) == ("lease_takeover_after_expiry" if is_stolen else None)


# ---- processes

MANAGER, CONTROLLER = "system:kube-controller-manager", "system:serviceaccount:kube-system:replicaset-controller"


def sender(user=MANAGER, address="10.0.0.1", credential="", server="a1", agent="kube-controller-manager/v1"):
    extra = {"extra": {"authentication.kubernetes.io/credential-id": [credential]}} if credential else {}
    return {"user": {"username": user, **extra}, "sourceIPs": [address], "userAgent": agent, "server": server}


def leadership(leader, standby, writer, requester=None):
    """The verdict on a leader, a standby that reads the Lease, and a write."""
    logs = Logs()
    for _ in range(2):
        logs.lease("", LEASE, "one")
        logs.audit[-1] |= leader | {"userAgent": f"{leader['userAgent']}/leader-election"}
        logs.read("", "leases", LEASE)
        logs.audit[-1] |= standby | {"userAgent": f"{standby['userAgent']}/leader-election"}
    if requester:
        logs.reject("", "create", "serviceaccounts", "kube-system/replicaset-controller", 201, "Forbidden")
        logs.audit[-1] |= requester | {"annotations": {"authentication.kubernetes.io/issued-credential-id": "JTI=1"}}
        logs.audit[-1]["objectRef"]["subresource"] = "token"
    logs.write("", "pods", "n/a", spec={})
    logs.audit[-1] |= writer
    files = {server: encoded([line for line in logs.audit if line["server"] == server]) for server in ("a1", "a2")}
    return checked({name: lines for name, lines in files.items() if lines}).properties.get("one_active_leader")


LOCAL = {"address": "127.0.0.1"}
ONE, TWO = sender(credential="X509SHA256=1"), sender(credential="X509SHA256=2")


@pytest.mark.parametrize(
    ("senders", "verdict"),
    [
        ((sender(), sender(address="10.0.0.2"), sender(CONTROLLER)), "holds"),
        ((sender(), sender(address="10.0.0.2"), sender(CONTROLLER, "10.0.0.2")), "violated"),
        ((sender(), sender(address="10.0.0.2"), sender(CONTROLLER, "10.0.0.3")), "violated"),
        ((sender(), sender(address="10.0.0.2"), sender("admin", "10.0.0.2", agent="kubectl/v1")), None),
        ((sender(), sender(), sender(CONTROLLER)), None),
        ((ONE, TWO, TWO), "violated"),
        ((ONE, TWO, sender(CONTROLLER, credential="JTI=1")), None),
        ((ONE, TWO, sender(CONTROLLER, credential="JTI=1"), ONE), "holds"),
        ((ONE, TWO, sender(CONTROLLER, credential="JTI=1"), TWO), "violated"),
        ((sender(**LOCAL), sender(**LOCAL, server="a2"), sender(CONTROLLER, **LOCAL)), "holds"),
        ((sender(**LOCAL), sender(**LOCAL, server="a2"), sender(CONTROLLER, **LOCAL, server="a2")), "violated"),
        ((sender(), sender(server="a2"), sender(CONTROLLER, server="a2")), None),
    ],
)
def test_to_which_process_a_write_belongs(senders, verdict):
    assert leadership(*senders) == verdict


def test_memory_is_bounded_by_live_objects(monkeypatch):
    from kubeproof.conformance.systems.kubernetes.logs import check
    from kubeproof.conformance.systems.kubernetes.logs.history import history

    judges = []
    monkeypatch.setattr(history, "REMEMBERED", 40)
    build = check.build_log_result
    monkeypatch.setattr(check, "build_log_result", lambda judge, *rest: judges.append(judge) or build(judge, *rest))
    logs = Logs()
    for number in range(500):
        logs.write("admin", "pods", f"n{number}/a", spec={})
        logs.delete("admin", "pods", f"n{number}/a", with_status=bool(number % 2))
    checked({"audit": [json.dumps(line).encode() + b"\n" for line in logs.audit]})
    kept = judges[0].history
    assert max(len(kept.latest["pods"]), len(kept.clocks.all[0].responses)) <= 50


# ---- collections, dry runs, and what kubectl prints


@pytest.mark.parametrize(
    ("resource", "policy", "marks", "is_legal"),
    [
        ("serviceaccounts", None, {}, False),
        ("serviceaccounts", None, {"deletionTimestamp": time(0)}, False),
        ("serviceaccounts", "Orphan", {"deletionTimestamp": time(0), "finalizers": ["orphan"]}, True),
        ("pods", None, {}, False),
        ("pods", None, {"deletionTimestamp": time(0), "deletionGracePeriodSeconds": 30}, True),
    ],
)
def test_an_object_after_the_deletion_of_its_collection(resource, policy, marks, is_legal):
    logs = Logs()
    logs.write("admin", resource, "n/a", spec={})
    logs.read("admin", resource)
    logs.audit[-1] |= {"verb": "deletecollection", "requestObject": {"propagationPolicy": policy}}
    logs.write("admin", resource, "n/a", spec={})  # the version of the deletion
    elsewhere(logs)
    logs.write("admin", resource, "n/a", spec={}, metadata=marks | {"finalizers": marks.get("finalizers", ["x"])})
    assert violated(logs, AUDIT) == (None if is_legal else "acknowledged_write_is_kept")


@pytest.mark.parametrize("is_stored", [False, True])
@pytest.mark.parametrize("verb", ["create", "update"])
def test_a_dry_run(verb, is_stored):
    logs = with_pods("n/first", *["n/a"] * (verb == "update"))
    watches, objects = list(logs.watches), dict(logs.objects)
    logs.write("admin", "pods", "n/a", spec={"new": 1})
    logs.audit[-1]["requestURI"] += "?dryRun=All"
    if not is_stored:
        logs.watches, logs.objects = watches, objects
    assert violated(move_on(logs)) == ("rejected_write_has_no_effect" if is_stored else None)


@pytest.mark.parametrize(
    ("selector", "delivered", "is_legal"),
    [("app=web", "ab", True), ("app=db", "ab", False), ("app=web", "b", False), ("app=db", "", True)],
)
def test_a_recorded_watch_with_a_selector(selector, delivered, is_legal):
    logs = with_pods("n/a", "n/b", metadata={"labels": {"app": "web"}})
    logs.bookmarks()
    lines = [line | {"labelSelector": selector} for line in logs.watches if line["stream"] == "a1/pods"]
    logs.watches = [line for line in lines if line.get("type") != "ADDED" or line["object"]["metadata"]["name"] in delivered]
    assert violated(logs) == (None if is_legal else "watch_reliable")


def test_a_printed_list_is_one_moment():
    items = [
        pod(at, uid=name, name=name) | {"kind": "Service", "spec": {"clusterIP": "fd00::5"}} for at, name in ((7, "a"), (90, "b"))
    ]
    result = checked({"list": encoded([{"apiVersion": "v1", "kind": "List", "metadata": {}, "items": items}])})
    assert [each.property for each in result.violations] == ["unique_cluster_ip"]


@pytest.mark.parametrize(
    ("releaser", "later_s", "is_violated"), [("scheduler-1", 9, True), ("scheduler-1", 1, False), ("scheduler-2", 9, False)]
)
def test_a_write_after_a_release(releaser, later_s, is_violated):
    logs = Logs()
    logs.lease("scheduler-1", LEASE, "one")
    logs.lease(releaser, LEASE, "")
    logs.now += later_s - 9
    logs.write("scheduler-1", "pods", "n/a", spec={})
    assert (result_of(logs, AUDIT).properties.get("one_active_leader") == "violated") == is_violated


def test_a_violation_that_clocks_explain_hides_no_later_one():
    logs = with_pods("n/a")
    logs.lease("scheduler-2", LEASE, "two")
    logs.read("scheduler-1", "leases", LEASE)
    logs.bind("scheduler-1", "n/a", "x")
    move_on(logs)
    logs.write("scheduler-1", "pods", "n/b", spec={})
    logs.revision += 1
    logs.write("admin", "services", "n/second", spec={})
    logs.now, logs.revision = logs.now + 100, logs.revision - 2  # through a server whose clock is far ahead
    logs.write("admin", "services", "n/first", spec={})
    assert result_of(logs, AUDIT).properties["one_active_leader"] == "violated"
