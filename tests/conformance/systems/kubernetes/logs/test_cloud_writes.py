"""`check` on the writes of a cloud-controller-manager: the reference's with one more write, and those of the real one."""

import gzip
import json
from datetime import datetime, timedelta

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.readers.cloud_senders import identify_cloud_controller
from kubeproof.conformance.systems.kubernetes.objects.writes import CONTROLLER_ACCOUNTS
from kubeproof.conformance.systems.kubernetes.write_validation import engine
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.process import named
from kubeproof.impl.client.requests import NAMESPACES, NODES, SERVICES, create, delete_by_name, get, patch_by_name, replace
from kubeproof.impl.cloud import USER_AGENT, Cloud, Options, cloud_controllers
from kubeproof.impl.cloud.addresses import PROVIDED
from kubeproof.impl.cloud.balancers import FINALIZER
from kubeproof.impl.cloud.resources import Address, Instance, Resources
from kubeproof.impl.cloud.routes import CREATED
from kubeproof.impl.cloud.taints import SHUTDOWN_TAINT, UNINITIALIZED
from kubeproof.impl.release import Release
from tests.conformance.systems.kubernetes.logs.audited import NAMESPACE, AuditedCluster, write_log
from tests.recorded import TESTDATA
from tests.sampling import sample, sample_first

REAL = TESTDATA / "trials" / "cloud-and-nodes" / "audit"
NODE, ROUTE, SERVICE = CONTROLLERS = "cloud-node-controller", "route-controller", "service-controller"
ADDRESSES = Address("ExternalIP", "198.51.100.1"), Address("InternalIP", "10.0.0.1"), Address("InternalIP", "fd00::1")
INGRESS = {"loadBalancer": {"ingress": [{"hostname": "lb.example.com"}, {"ip": "192.0.2.77", "ipMode": "Proxy"}]}}
ZONE = "topology.kubernetes.io/zone"


class CloudCluster(AuditedCluster):
    """The cloud's controllers have initialized the node `a`, but not `new`, and have served three Services. Then they stop."""

    def __init__(self):
        super().__init__()
        self.stop("manager")
        self.events[1:] = []
        self.send(delete_by_name(NODES.path("", "node")))
        instance = Instance("a", "demo://a", zone="one", labels=(("rack", "7"),), addresses=ADDRESSES)
        options = Options(cluster_cidr="10.244.0.0/16", node_status_update_frequency=15)
        running = cloud_controllers(Cloud(Resources((instance,))), options)
        self.start("cloud", lambda _, notify: ControllerManager(running, self.audit, notify, USER_AGENT, release=Release.V1_34))
        for name, ranges in (("a", {"podCIDR": "10.244.1.0/24"}), ("new", {})):
            metadata = {"name": name, "annotations": {PROVIDED: "10.0.0.1,fd00::1"}}
            spec = ranges | {"taints": [{"key": UNINITIALIZED, "effect": "NoSchedule"}]}
            self.audit(create(NODES.path(""), {"metadata": metadata, "spec": spec, "status": report("True")}))
        self.create(SERVICES, "web", type="LoadBalancer", ports=[{"port": 80}])
        self.change(SERVICES, "web", ports=[{"port": 443}])
        self.create(SERVICES, "foreign", type="LoadBalancer", ports=[{"port": 80}], loadBalancerClass="example.com/other")
        self.audit(patch_service("foreign", status=INGRESS))
        self.create(SERVICES, "plain", ports=[{"port": 80}])
        self.run_for(20)
        self.stop("cloud")
        self.run_for(20)

    def audit(self, request):
        response = super().audit(request)
        client = request.headers.get("user-agent", "").rpartition("/")[2].removeprefix("cloud-")
        if client and request.method != "GET":
            self.events[-1] |= {"userAgent": f"{USER_AGENT}/v0.0.0/{client}", "user": {"username": CONTROLLER_ACCOUNTS + client}}
        return response

    def write(self, controller, request):
        assert self.audit(named(request, controller)).code < 300
        self.run_for(10)
        self.audit(patch_by_name(NAMESPACES.path("", NAMESPACE), {"metadata": {"labels": {"time": str(int(self.now))}}}))


def report(ready):
    return {"conditions": [{"type": "Ready", "status": ready}]}


def patch_service(name, **change):
    return patch_by_name(f"{SERVICES.path(NAMESPACE, name)}/status", change)


def patch_node(name, **change):
    return patch_by_name(NODES.path("", name) + ("/status" if "status" in change else ""), change)


def read_real(name):
    return [*map(json.loads, gzip.decompress((REAL / name).read_bytes()).splitlines())]


@pytest.fixture
def check(tmp_path):
    return lambda events, **options: check_file(write_log(tmp_path / "audit.log", events), None, Limits(), **options)


@pytest.mark.parametrize(
    ("user", "agent", "controller"),
    [
        (f"{CONTROLLER_ACCOUNTS}node-controller", f"aws-{USER_AGENT}/v0.0.0/{CONTROLLER_ACCOUNTS}node-controller", NODE),
        (f"k3s-{USER_AGENT}", "k3s/v1.34.3+k3s1 (linux/amd64) kubernetes/df11db1/service-controller", SERVICE),
        (f"{CONTROLLER_ACCOUNTS}node-controller", f"kube-controller-manager/v1.34.3/{CONTROLLER_ACCOUNTS}node-controller", ""),
        (CONTROLLER_ACCOUNTS + USER_AGENT, f"{USER_AGENT}/v0.0.0/tagging-controller", ""),
        (f"{CONTROLLER_ACCOUNTS}cloud-node-manager", "cloud-node-manager/v0.0.0/node-controller", ""),
    ],
)
def test_a_cloud_controller_is_recognized(user, agent, controller):
    assert identify_cloud_controller(user, agent) == controller


@pytest.mark.parametrize("has_responses", [True, False])
def test_the_facts_of_any_provider_are_explained(check, has_responses):
    cluster = CloudCluster()
    cluster.write(SERVICE, patch_service("web", status=INGRESS))
    assert any(event["requestObject"] == {} for event in cluster.events), "two addresses of a type cause empty patches"
    for event in cluster.events:
        if not has_responses and event["userAgent"].endswith(SERVICE):
            del event["responseObject"]
    result = check(cluster.events)
    assert (result.verdict, result.details.unexplained_writes) == (Verdict.HOLDS, [])
    assert all(result.details.writes[controller].explained for controller in CONTROLLERS)


def test_a_load_balancer_that_is_implemented_elsewhere_needs_no_status(check):
    cluster = CloudCluster()
    cluster.create(SERVICES, "elsewhere", type="LoadBalancer", ports=[{"port": 80}])
    cluster.write(SERVICE, patch_service("elsewhere", metadata={"finalizers": [FINALIZER]}))
    cluster.run_for(600)
    cluster.audit(patch_service("elsewhere", status=INGRESS))
    result = check(cluster.events)
    assert (result.verdict, result.details.unexplained_writes) == (Verdict.HOLDS, [])


WRONG = {
    "ready node deleted": (NODE, delete_by_name(NODES.path("", "a"))),
    "ready node shut down": (NODE, patch_node("a", spec={"taints": [SHUTDOWN_TAINT]})),
    "other zone": (NODE, patch_node("a", metadata={"labels": {ZONE: "two"}})),
    "provided address lost": (NODE, patch_node("a", status={"addresses": [ADDRESSES[0]._asdict(), {"$patch": "replace"}]})),
    "addresses of a new node": (NODE, patch_node("new", status={"addresses": [each._asdict() for each in ADDRESSES]})),
    "network without a range": (ROUTE, patch_node("new", status={"conditions": [{"type": "NetworkUnavailable"} | CREATED]})),
    "finalizer removed": (SERVICE, patch_service("web", metadata={"finalizers": None})),
    "finalizer of a plain Service": (SERVICE, patch_service("plain", metadata={"finalizers": [FINALIZER]})),
    "foreign status cleared": (SERVICE, patch_service("foreign", status={"loadBalancer": {"ingress": None}})),
}


@pytest.mark.parametrize("name", WRONG)
def test_a_write_that_no_provider_explains_is_a_violation(check, name):
    controller, request = WRONG[name]
    cluster = CloudCluster()
    cluster.write(controller, request)
    result = check(cluster.events)
    assert result.verdict is Verdict.VIOLATED
    assert [(write.line, write.doubt) for write in result.details.unexplained_writes] == [(len(cluster.events) - 1, None)]


@pytest.mark.parametrize(
    ("spec", "labels", "verdict"),
    [
        ({}, {"pool": "x"}, Verdict.HOLDS),
        ({}, {"node-role.kubernetes.io/control-plane": "true"}, Verdict.VIOLATED),
        ({}, {ZONE: "one"}, Verdict.VIOLATED),
        ({"taints": []}, {}, Verdict.VIOLATED),
        ({"providerID": ""}, {}, Verdict.UNKNOWN),
    ],
)
def test_a_provider_decides_only_some_fields_of_a_new_node(check, spec, labels, verdict):
    cluster = CloudCluster()
    node = cluster.send(get(NODES.path("", "new"))).body
    taints = [taint for taint in node["spec"]["taints"] if taint["key"] != UNINITIALIZED]
    change = {"metadata": node["metadata"] | {"labels": labels}, "spec": {"providerID": "any", "taints": taints} | spec}
    cluster.write(NODE, replace(NODES.path("", "new"), node | change))
    assert check(cluster.events).verdict is verdict


@pytest.mark.parametrize(("ready_s", "verdict"), [(5, Verdict.HOLDS), (100, Verdict.UNKNOWN), (1000, Verdict.VIOLATED)])
def test_a_slow_provider_may_delay_the_deletion_of_a_node(check, ready_s, verdict):
    cluster = CloudCluster()
    for ready in ("False", "True"):
        cluster.audit(patch_node("a", status=report(ready)))
    cluster.run_for(ready_s)
    cluster.write(NODE, delete_by_name(NODES.path("", "a")))
    assert check(cluster.events, cache_lag_s=10).verdict is verdict


def test_a_load_balancer_may_take_minutes(check):
    cluster = CloudCluster()
    cluster.audit(delete_by_name(SERVICES.path(NAMESPACE, "web")))
    cluster.run_for(300)
    cluster.write(SERVICE, patch_service("web", status=INGRESS))
    result = check(cluster.events)
    assert (result.verdict, result.details.unexplained_writes) == (Verdict.HOLDS, [])


def test_a_wait_that_starts_in_an_earlier_segment_is_no_violation(check, monkeypatch):
    monkeypatch.setattr(engine, "SEGMENT_CALLS", 25)
    cluster = CloudCluster()
    cluster.audit(delete_by_name(SERVICES.path(NAMESPACE, "web")))
    for number in range(30):
        cluster.write("", patch_node("a", metadata={"labels": {"rack": str(number)}}))
    cluster.write(SERVICE, patch_service("web", status=INGRESS))
    result = check(cluster.events)
    assert result.verdict is Verdict.UNKNOWN
    assert "from before a call to the provider" in result.details.unexplained_writes[0].doubt


@pytest.mark.parametrize("name", sorted(path.name for path in REAL.glob("*.gz")))
def test_only_the_added_write_of_a_real_log_is_unexplained(name):
    result = check_file(str(REAL / name), None, Limits())
    is_real = name in ("one-account.log.gz", "own-accounts.log.gz")
    assert (result.verdict is Verdict.HOLDS) == is_real
    assert [write.status for write in result.details.unexplained_writes] == ([] if is_real else ["unexplained"])
    assert all(result.details.writes[controller].explained for controller in CONTROLLERS)


@pytest.mark.parametrize(
    "name", sample(sorted(path.name for path in REAL.glob("*-account*-*.gz")), quick=["own-accounts-ready-node-deleted.log.gz"])
)
def test_the_added_write_is_a_violation_if_the_log_goes_on(check, name):
    events = read_real(name)
    time = (datetime.fromisoformat(events[-1]["stageTimestamp"]) + timedelta(seconds=8)).isoformat()
    later = next(event for event in events if event["verb"] == "get" and event["responseStatus"]["code"] == 404)
    reference = {"resource": "nodes", "name": "absent", "apiVersion": "v1"}
    later = later | {"objectRef": reference, "requestReceivedTimestamp": time, "stageTimestamp": time}
    result = check([*events, later])
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "writes_are_explained")


@pytest.mark.parametrize("name", sample_first(["one-account.log.gz", "own-accounts.log.gz"]))
def test_no_part_of_a_real_log_has_an_unexplained_write(check, name):
    events = read_real(name)
    cuts = [line for line, event in enumerate(events) if USER_AGENT in event["userAgent"] and "requestObject" in event]
    parts = {f"from {cut}": events[cut:] for cut in cuts} | {f"to {cut}": events[: cut + 1] for cut in cuts[::3]}
    for omitted in (["responseObject"], ["responseObject", "requestObject"]):
        parts[f"without {omitted}"] = [{key: event[key] for key in event if key not in omitted} for event in events]
    writes = [(part, write) for part, lines in parts.items() for write in check(lines).details.unexplained_writes or ()]
    assert [(part, write.what, write.doubt) for part, write in writes if write.status != "undecided"] == []
