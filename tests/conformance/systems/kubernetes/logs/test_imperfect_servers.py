"""Audit logs of an API server that is not Kubernetes': it accepts bindings as edits, and gets uids, versions or types wrong."""

import json
from copy import deepcopy
from datetime import UTC, datetime, timedelta

import pytest

import kubeproof

SCHEDULER = "system:kube-scheduler"
CONTROLLER = "system:serviceaccount:kube-system:replicaset-controller"
COLLECTOR = "system:serviceaccount:kube-system:generic-garbage-collector"
START = datetime(2026, 1, 1, tzinfo=UTC)
POD_SPEC = {"containers": [{"name": "app", "image": "app:1"}]}


class Server:
    """Writes an audit log that starts with its cluster. Its versions have gaps, as those of a busy one do."""

    def __init__(self, make_uid=lambda kind, name: f"{kind}-{name}"):
        self.events = []
        self._make_uid = make_uid
        self.create("Namespace", "kube-system")
        self.create("Namespace", "default")

    def create(self, kind, name, namespace="", metadata=None, **parts):
        own = {
            "name": name,
            "namespace": namespace,
            "uid": self._make_uid(kind, name),
            "creationTimestamp": "2026-01-01T00:00:00Z",
        }
        api_version = "apps/v1" if kind in ("ReplicaSet", "Deployment", "StatefulSet", "DaemonSet") else "v1"
        value = {"apiVersion": api_version, "kind": kind, "metadata": own | (metadata or {}), "spec": {}, "status": {}} | parts
        return self.log("admin", "create", value, value)

    def edit(self, user, verb, old, part, **fields):
        new = old | {part: old[part] | fields}
        unconditional = new | {"metadata": new["metadata"] | {"resourceVersion": ""}}
        return self.log(user, verb, {part: fields} if verb == "patch" else unconditional, new)

    def log(self, user, verb, sent, stored):
        number = len(self.events) + 1
        stored = deepcopy(stored)
        metadata = stored["metadata"]
        metadata["resourceVersion"] = str(10 * number)
        time = (START + timedelta(seconds=30 * number)).isoformat()
        reference = {"resource": f"{stored['kind'].lower()}s", "namespace": metadata["namespace"], "name": metadata["name"]}
        event = {"kind": "Event", "apiVersion": "audit.k8s.io/v1", "level": "RequestResponse", "stage": "ResponseComplete"}
        event |= {"auditID": str(number), "verb": verb, "user": {"username": user}, "objectRef": reference}
        scope = f"/namespaces/{metadata['namespace']}" if metadata["namespace"] else ""
        event |= {"requestURI": f"{scope}/{reference['resource']}", "responseStatus": {"code": 201 if verb == "create" else 200}}
        event |= {"requestObject": sent, "responseObject": stored, "requestReceivedTimestamp": time, "stageTimestamp": time}
        self.events.append(event)
        return stored

    def check(self, folder, unread=None, **options):
        """The event at the position `unread` is printed as a dict of Python."""
        path = folder / "audit.log"
        path.write_text("".join(f"{event if at == unread else json.dumps(event)}\n" for at, event in enumerate(self.events)))
        return kubeproof.check(path, **options)


def list_violated(result):
    return {id_ for id_, verdict in result.properties.items() if verdict == "violated"}


def bind(server, verb="patch", *, unschedulable=True, user=SCHEDULER, **parts):
    server.create("Node", "node", spec={"unschedulable": unschedulable})
    pod = server.create("Pod", "web", "default", **{"spec": POD_SPEC} | parts)
    server.edit(user, verb, pod, "spec", nodeName="node")
    return server


def create_owner(server, kind="ReplicaSet"):
    template = {"metadata": {"labels": {"app": "web"}}, "spec": POD_SPEC}
    owner = server.create(
        kind, "web", "default", spec={"replicas": 1, "selector": {"matchLabels": {"app": "web"}}, "template": template}
    )
    return {"apiVersion": "apps/v1", "kind": kind, "name": "web", "uid": owner["metadata"]["uid"], "controller": True}


@pytest.mark.parametrize("verb", ["update", "patch"])
@pytest.mark.parametrize("is_cordoned", [False, True])
@pytest.mark.parametrize("user", [SCHEDULER, "placer"])
def test_a_binding_may_be_an_edit_of_the_pod(tmp_path, verb, is_cordoned, user):
    result = bind(Server(), verb, unschedulable=is_cordoned, user=user).check(tmp_path)
    assert result.properties["taints_are_tolerated"] == ("violated" if is_cordoned else "holds")


def test_an_edit_that_only_reveals_a_lost_binding_is_not_blamed_for_it(tmp_path):
    server = Server()
    node = server.create("Node", "node")
    pod = server.create("Pod", "web", "default", spec=POD_SPEC)
    server.edit("admin", "patch", node, "spec", unschedulable=True)
    server.edit("placer", "patch", pod | {"spec": POD_SPEC | {"nodeName": "node"}}, "metadata", labels={"team": "a"})
    assert not list_violated(server.check(tmp_path))


@pytest.mark.parametrize("is_reversed", [False, True])
@pytest.mark.parametrize(("later_writes", "verdict"), [(1, "unknown"), (6, "violated")])
def test_an_unread_write_does_not_explain_a_much_earlier_violation(tmp_path, later_writes, verdict, is_reversed):
    server = bind(Server())
    for number in range(later_writes + 2):
        server.create("Pod", f"later-{number}", "default", spec=POD_SPEC)
    if is_reversed:
        server.events.reverse()
    result = server.check(tmp_path, unread=1 if is_reversed else len(server.events) - 2)
    assert result.properties["taints_are_tolerated"] == ("unknown" if is_reversed else verdict)


@pytest.mark.parametrize("is_unread", [False, True])
def test_an_unread_write_in_another_namespace_may_have_freed_a_port(tmp_path, is_unread):
    server = Server()
    server.create("Node", "node")
    spec = {"containers": [{"name": "app", "image": "app:1", "ports": [{"containerPort": 80, "hostPort": 80}]}]}
    holder = server.create("Pod", "holder", "kube-system", spec=spec | {"nodeName": "node"})
    server.edit("admin", "patch", holder, "metadata", labels={"team": "a"})
    position = len(server.events) - 1
    server.edit(SCHEDULER, "patch", server.create("Pod", "web", "default", spec=spec), "spec", nodeName="node")
    result = server.check(tmp_path, unread=position if is_unread else None, cache_lag_s=5)
    assert result.properties["ports_are_exclusive"] == ("unknown" if is_unread else "violated")


@pytest.mark.parametrize("verb", ["update", "patch"])
@pytest.mark.parametrize(("namespace", "verdict"), [("default", "holds"), ("kube-system", "violated")])
def test_a_replica_set_adopts_only_in_its_namespace(tmp_path, verb, namespace, verdict):
    server = Server()
    reference = create_owner(server)
    pod = server.create("Pod", "stray", namespace, {"labels": {"app": "web"}}, spec=POD_SPEC)
    server.edit(CONTROLLER, verb, pod, "metadata", ownerReferences=[reference])
    assert server.check(tmp_path).properties["only_orphans_are_adopted"] == verdict


@pytest.mark.parametrize("is_creation_logged", [False, True])
@pytest.mark.parametrize("namespace", ["default", "kube-system"])
@pytest.mark.parametrize(
    ("kind", "account", "dependent"),
    [
        ("ReplicaSet", "replicaset-controller", "Pod"),
        ("StatefulSet", "statefulset-controller", "Pod"),
        ("Deployment", "deployment-controller", "ReplicaSet"),
        ("StatefulSet", "statefulset-controller", "ControllerRevision"),
        ("DaemonSet", "daemon-set-controller", "ControllerRevision"),
    ],
)
def test_no_workload_adopts_across_namespaces(tmp_path, kind, account, dependent, namespace, is_creation_logged):
    server = Server()
    reference = create_owner(server, kind)
    spec = POD_SPEC if dependent == "Pod" else server.events[-1]["responseObject"]["spec"]
    stray = server.create(dependent, "stray", namespace, {"labels": {"app": "web"}}, spec=spec)
    server.edit(f"system:serviceaccount:kube-system:{account}", "patch", stray, "metadata", ownerReferences=[reference])
    if not is_creation_logged:
        del server.events[-2]
    assert ("only_orphans_are_adopted" in list_violated(server.check(tmp_path))) is (namespace != "default")


def test_workloads_that_share_a_uid_are_not_blamed_for_each_other_s_pods(tmp_path):
    server = Server(lambda kind, name: "shared" if name == "web" else f"{kind}-{name}")
    for kind in "StatefulSet", "ReplicaSet":
        server.create("Pod", f"of-{kind.lower()}", "default", {"ownerReferences": [create_owner(server, kind)]}, spec=POD_SPEC)
    server.events[-1]["user"]["username"] = CONTROLLER
    assert list_violated(server.check(tmp_path)) == {"uids_are_unique"}


@pytest.mark.parametrize(("group", "violated"), [("", {"uids_are_unique"}), ("views.example.com", set())])
def test_only_built_in_kinds_must_have_their_own_uids(tmp_path, group, violated):
    server = Server()
    server.create("ConfigMap", "settings", "default", {"uid": "Namespace-default"})
    server.events[-1]["objectRef"]["apiGroup"] = group
    assert list_violated(server.check(tmp_path)) == violated


def test_an_unread_key_comes_after_a_possible_violation(tmp_path):
    server = Server()
    server.create("Node", "node", spec={"unschedulable": True})
    pod = server.create("Pod", "web", "default", spec=POD_SPEC, status={"podIp": "10.0.0.1"})
    server.edit(SCHEDULER, "patch", pod | {"metadata": pod["metadata"] | {"generation": 5}}, "spec", nodeName="node")
    result = server.check(tmp_path)
    assert result.verdict == "unknown"
    for text in result.message, result.text:
        assert text.index("kube-scheduler binds") < text.index("podIp")


@pytest.mark.parametrize(("uid", "violated"), [("other", "references_stay"), ("ReplicaSet-web", "uids_are_unique")])
def test_a_shared_uid_is_reported_instead_of_the_collector(tmp_path, uid, violated):
    server = Server()
    reference = create_owner(server)
    server.create("Node", "node", metadata={"uid": uid})
    pod = server.create("Pod", "web", "default", {"ownerReferences": [reference]}, spec=POD_SPEC)
    server.edit(COLLECTOR, "update", pod, "metadata", ownerReferences=[])
    assert list_violated(server.check(tmp_path)) - {"writes_are_explained"} == {violated}


@pytest.mark.parametrize("uid", ["other", "Namespace-default"])
def test_the_rules_of_the_collector_do_not_hold_with_shared_uids(tmp_path, uid):
    server = Server()
    reference = create_owner(server)
    owner = server.events[-1]["responseObject"]
    server.create("Node", "node", metadata={"uid": uid})
    pod = server.create("Pod", "web", "default", {"ownerReferences": [reference]}, spec=POD_SPEC)
    deleted = owner["metadata"] | {"deletionTimestamp": "2026-01-01T00:03:00Z", "finalizers": ["orphan"]}
    server.log("admin", "delete", {"propagationPolicy": "Orphan"}, owner | {"metadata": deleted})
    server.edit(COLLECTOR, "patch", pod, "metadata", ownerReferences=[])
    assert (server.check(tmp_path).properties.get("references_stay") == "holds") is (uid == "other")


def test_aggregated_apis_that_count_from_one_leave_the_rest_to_check(tmp_path):
    server = bind(Server())
    for name in "first", "second":
        server.create("View", name, "default")["metadata"]["resourceVersion"] = "1"
        server.events[-1]["objectRef"]["apiGroup"] = "views.example.com"
    server.events = [*server.events[-2:], *server.events[:-2]]
    for event in server.events[:2]:
        event["requestReceivedTimestamp"] = event["stageTimestamp"] = START.isoformat()
    assert "taints_are_tolerated" in list_violated(server.check(tmp_path))


def test_a_shared_uid_does_not_excuse_the_scheduler(tmp_path):
    server = bind(Server(lambda _kind, _name: "shared"))
    assert list_violated(server.check(tmp_path)) == {"taints_are_tolerated", "uids_are_unique"}


def test_the_placeholder_of_a_log_shipper_is_no_shared_uid(tmp_path):
    server = bind(Server(lambda _kind, _name: "[REDACTED]"), unschedulable=False)
    assert not list_violated(server.check(tmp_path))


def test_versions_that_each_object_counts_are_one_finding(tmp_path):
    server = bind(Server())
    for event in server.events:
        event["responseObject"]["metadata"]["resourceVersion"] = "1" if event["verb"] == "create" else "2"
    result = server.check(tmp_path)
    assert result.properties == {"revision_unique": "violated"}
    assert result.text.count("VIOLATED") == 1
    assert "--whole-cluster" in result.text


@pytest.mark.parametrize(
    "parts",
    [
        {"status": {"hostIP": 1}},
        {"spec": POD_SPEC | {"priorityClassName": 1}},
        {"metadata": {"creationTimestamp": 1}},
        {"metadata": {"generation": "1"}},
        {"metadata": {"annotations": {"revision": 1}}},
        {"spec": {"containers": [{"name": "app", "image": "app:1", "args": ["--port", 80]}]}},
        {"spec": POD_SPEC | {"activeDeadlineSeconds": "soon"}},
    ],
    ids=str,
)
def test_a_wrong_type_is_named_and_hides_no_wrong_binding(tmp_path, parts):
    result = bind(Server(), **parts).check(tmp_path)
    assert list_violated(result) == {"taints_are_tolerated"}
    assert "has a wrong type" in result.text


def test_a_wrong_type_that_a_rule_reads_is_no_violation(tmp_path):
    result = bind(Server(), unschedulable="false").check(tmp_path)
    assert result.properties["taints_are_tolerated"] == "unknown"
    assert "spec.unschedulable: expected true or false" in result.message
