"""Each client's own way to the API, and what k3s and Talos add to it."""

import json
from math import inf
from random import Random

import pytest

from kubeproof.conformance.outages.bounds import bounds, servers
from kubeproof.conformance.outages.bounds.outages import bound_failure
from kubeproof.conformance.outages.describing import format_description
from kubeproof.conformance.outages.inputs.reading import read_spec
from kubeproof.conformance.outages.inputs.records import point_to
from kubeproof.conformance.outages.simulation.plane import Goal
from kubeproof.conformance.outages.simulation.simulation import simulate
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.outages.bounds.test_bounds import generate_story, list_excesses
from tests.conformance.outages.clusters import (
    MANAGER,
    SCHEDULER,
    check,
    check_spec,
    format_results,
    make_workload,
    make_zones,
    read,
)
from tests.sampling import sample

SERVER = ["etcd", "kube-apiserver", MANAGER, SCHEDULER, "kubelet"]
MACHINES = {f"cp-{number}": {"runs": SERVER, "addresses": [f"192.0.2.{number}"]} for number in (1, 2, 3)}
ADDRESSED = {"zones": {}, "machines": MACHINES | {"worker-1": {"runs": ["kubelet"]}}}
TWO_SERVERS = {"zones": make_zones(2), "etcd": "managed"}
TURNS = [{"lose": "cp-1", "for": 35}, {"at": 30, "lose": "cp-2"}]
VARIABLE = "KUBERNETES_SERVICE_HOST"


def make_client(**container):
    return make_workload("agent", containers=[{"name": "agent", "image": "agent", **container}])


def make_kubeconfig(user, host):
    return {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": "main", "cluster": {"server": f"https://{host}:6443"}}],
        "contexts": [{"name": "main", "context": {"cluster": "main", "user": user}}],
        "users": [{"name": user, "user": {"token": "concealed"}}],
    }


def read_with(folder, document, **keys):
    (folder / "other.json").write_text(json.dumps(document, indent=1))
    return read(folder, **ADDRESSED, **keys, **{"from": ["other.json"]})


def learn(fallback):
    return {"kind": "local", "learns": True, "fallback": fallback}


@pytest.mark.parametrize("name", ["agent", "billing", "kubelet", MANAGER])
def test_a_client_with_a_fixed_address_ends_with_that_machine_and_has_a_fix(tmp_path, name):
    results = check(tmp_path, clients={name: "cp-2"}, operators={"billing": {}}, failures=["machine"])
    assert {result.details.failure: result.verdict for result in results} == {"lose cp-1": "holds", "lose cp-2": "violated"}
    [excess] = [excess for excess in results[1].details.excesses if excess.measures == [name]]
    assert excess.is_tested
    assert results[1].details.times[name].worst is None


def test_the_service_has_no_bound_if_kube_proxy_knows_only_the_lost_server(tmp_path):
    [result] = check(tmp_path, clients={"kube-proxy": "cp-1", "agent": "service"}, story=[{"lose": "cp-1"}])
    assert {excess.property: excess.verdict for excess in result.details.excesses} == {
        "kube-proxy": "violated",
        "agent": "unknown",
    }
    assert "API writes of agent" in format_results([result])


@pytest.mark.parametrize(
    ("fallback", "story", "verdict"),
    [
        ([], TURNS, "violated"),
        (["cp-2"], TURNS, "violated"),
        (None, TURNS, "unknown"),
        (["cp-1"], TURNS, "holds"),
        ([], [TURNS[0], {"at": 70, "lose": "cp-2"}], "holds"),
        ([], [TURNS[0], {"lose": "cp-2"}], "holds"),
        ([], [{"lose": "cp-2", "for": 35}, *TURNS], "holds"),
        ([], [{"lose": "datastore", "for": 32}, *TURNS], "holds"),
    ],
)
def test_a_client_that_learns_its_servers_misses_the_return_of_one(tmp_path, fallback, story, verdict):
    spec = read(tmp_path, endpoint=learn(fallback), story=story, **TWO_SERVERS)
    [result] = check_spec(spec)
    seen = simulate(spec.plane, spec.scripted[0].schedule, Goal(("api-writes",), (), 80), 1, Limits())
    assert result.verdict == verdict
    assert (seen.outages["api-writes"][-1].end == inf) == (verdict == "violated")
    assert ("fallback address" in format_results([result])) == (verdict != "holds")


@pytest.mark.parametrize(
    ("planted", "keys"),
    [
        (
            (bounds, "bound_forgetting", lambda *_: []),
            {"endpoint": learn([]), "story": [TURNS[0], TURNS[1] | {"for": 20}], **TWO_SERVERS},
        ),
        (
            (servers, "add_bundled_faults", lambda _, schedule: schedule),
            {"distribution": "k3s", "story": [{"crash": f"{MANAGER} on cp-1"}], "durations": {"apiserver-start": 30}},
        ),
        (
            (bounds.Bounds, "list_exits", lambda *_: []),
            {"distribution": "k3s", "etcd": "managed", "story": [{"stall": "datastore", "for": 14}]},
        ),
    ],
    ids=["forgetting", "one-process", "exits"],
)
def test_a_simulation_finds_a_bound_that_lacks_a_mechanism(tmp_path, monkeypatch, planted, keys):
    spec = read(tmp_path, **{"zones": make_zones(1), "endpoint": "single"} | keys)
    assert list_excesses(spec, 1) == []
    monkeypatch.setattr(*planted)
    assert list_excesses(spec, 1)


@pytest.mark.parametrize("seed", sample(range(60), [0]))
def test_no_simulated_client_exceeds_its_bound(tmp_path, seed):
    random = Random(seed)
    addresses = ["cp-1", "cp-2", "endpoint", "node-endpoint", learn([]), learn(["cp-1"]), {"kind": "dns"}]
    keys = random.choice([TWO_SERVERS | {"etcd": {"external": {"a": 1}}}, {}, {"endpoint": "etcd-session"}]) | {
        "distribution": random.choice(["kubeadm", "k3s", "k3s", "rke2"]),
        "operators": {"billing": {"replicas": 2}},
        "clients": {name: random.choice(addresses) for name in ("agent", "billing")},
    }
    story = generate_story(random, read(tmp_path, **keys).plane)
    assert list_excesses(read(tmp_path, story=story, **keys), seed) == [], (keys, story)


@pytest.mark.parametrize(
    ("container", "server", "is_unread"),
    [
        ({"env": [{"name": VARIABLE, "value": "192.0.2.2"}]}, "cp-2", False),
        ({"env": [{"name": VARIABLE, "value": "kubernetes.default.svc"}]}, None, False),
        ({"env": [{"name": VARIABLE, "valueFrom": {"configMapKeyRef": {"name": "api", "key": VARIABLE}}}]}, "cp-3", False),
        ({"env": [{"name": VARIABLE, "valueFrom": {"secretKeyRef": {"name": "api", "key": "host"}}}]}, None, True),
        ({"envFrom": [{"configMapRef": {"name": "api"}}]}, "cp-3", False),
    ],
)
def test_the_address_of_a_workload_is_read(tmp_path, container, server, is_unread):
    config_map = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "api"}, "data": {VARIABLE: "cp-3"}}
    spec = read(tmp_path, [make_client(**container), config_map], **ADDRESSED)
    assert spec.plane.clients.get("agent") == (server and point_to(server))
    assert bool(spec.aggravations) == is_unread


def test_an_address_that_may_be_a_node_does_not_hold_until_the_description_resolves_it(tmp_path):
    workloads = [make_client(env=[{"name": VARIABLE, "value": "192.0.2.2"}])]
    assert check(tmp_path, workloads, failures=["machine"])[0].verdict == "unknown"
    assert check(tmp_path, workloads, failures=["machine"], clients={"agent": "endpoint"})[0].verdict == "holds"


@pytest.mark.parametrize(
    ("user", "host", "process", "backends"),
    [
        ("default-auth", "192.0.2.2", ("worker-1", "kubelet"), ("cp-2",)),
        ("system:node:cp-2", "192.0.2.2", ("cp-2", "kubelet"), ("cp-2",)),
        ("system:node:cp-2", "192.0.2.2", ("worker-1", "kubelet"), (*MACHINES,)),
        (f"system:{MANAGER}", "192.0.2.2", ("cp-1", MANAGER), ("cp-1",)),
        (f"system:{MANAGER}", "api.example.com", ("cp-1", MANAGER), (*MACHINES,)),
    ],
)
def test_a_kubeconfig_routes_its_user_also_in_the_long_form(tmp_path, user, host, process, backends):
    spec = read_with(tmp_path, make_kubeconfig(user, host))
    assert spec.plane.get(*process).endpoint.backends == backends
    text = "\n".join(format_description(spec))
    assert "concealed" not in text
    (tmp_path / "long.yaml").write_text(text)
    assert read_spec([str(tmp_path / "long.yaml")], Limits()).plane == spec.plane


def test_kube_proxy_has_its_address_from_a_config_map(tmp_path):
    data = {"kubeconfig.conf": json.dumps(make_kubeconfig("default", "cp-1"))}
    config_map = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "kube-proxy"}, "data": data}
    assert read_with(tmp_path, config_map).plane.proxy_endpoint == point_to("cp-1")


@pytest.mark.parametrize(("host", "fallback"), [("192.0.2.2", ("cp-2",)), ("api.example.com", (*MACHINES,))])
def test_the_server_of_an_agent_is_its_fallback(tmp_path, host, fallback):
    assert read_with(tmp_path, {"server": f"https://{host}:6443"}).plane.node_endpoint.fallback == fallback


def test_the_addresses_of_services_end_with_the_api(tmp_path):
    env = [{"name": name, "value": "true"} for name in ("svc_enable", "vip_arp")]
    daemons = make_workload("vip", "DaemonSet", containers=[{"name": "kube-vip", "image": "kube-vip", "env": env}])
    del daemons["spec"]["replicas"]
    story = [{"lose": "kube-apiserver on cp-1", "for": 30}]
    [result] = check(tmp_path, [daemons], seeds=1, zones=make_zones(1), story=story, require={"kube-vip": 20})
    assert [(excess.property, excess.verdict) for excess in result.details.excesses] == [("kube-vip", "violated")]


def test_a_paused_server_of_k3s_exits_when_it_resumes(tmp_path):
    spec = read(tmp_path, distribution="k3s", story=[{"pause": f"{MANAGER} on cp-1", "for": 60}])
    assert bound_failure(spec, spec.scripted[0])["api-writes"].worst.start >= 60


def test_three_servers_of_k3s_recover_from_each_default_failure(tmp_path):
    results = check(tmp_path, distribution="k3s", zones=make_zones(3), require={"api-writes": "10m", "leader": "10m"})
    assert {result.verdict for result in results} == {"holds"}


@pytest.mark.parametrize(("distribution", "stops_etcd"), [("kubeadm", True), ("k3s", True), ("rke2", True), ("talos", False)])
def test_each_distribution_has_its_own_upgrade(tmp_path, distribution, stops_etcd):
    [failure] = read(tmp_path, distribution=distribution, failures=["rolling-upgrade"]).list_failures(1)
    assert failure.procedure.name == f"{distribution}-upgrade"
    assert any(fault.hits("cp-1", "etcd") for fault in failure.schedule) == stops_etcd


@pytest.mark.parametrize(("verb", "moves"), [("stop", True), ("lose", False)])
def test_talos_resigns_its_address_only_if_the_pod_is_removed(tmp_path, verb, moves):
    spec = read(tmp_path, endpoint="etcd-session", story=[{verb: "kube-apiserver on cp-1"}])
    [failure] = spec.scripted
    [seen] = simulate(spec.plane, failure.schedule, Goal(("api-writes",), (), 40), 1, Limits()).outages["api-writes"]
    bound = bound_failure(spec, failure)["api-writes"].worst
    assert seen.end <= bound.end
    assert (seen.end < inf, bound.end < inf) == (moves, moves)


@pytest.mark.parametrize(("keys", "seconds"), [({}, 80), ({"startupProbes": False}, inf)])
def test_talos_has_a_liveness_probe_with_its_newer_configuration(tmp_path, keys, seconds):
    spec = read_with(tmp_path, {"apiVersion": "v1alpha1", "kind": "KubeAPIServerConfig", **keys})
    assert spec.plane.get("cp-1", "kube-apiserver").timers.liveness == seconds


@pytest.mark.parametrize(
    "clients",
    [{"agent": "cp-9"}, {"kube-proxy": "service"}, {"etcd": "cp-1"}, {"agent": {"kind": "lease"}}, {"agent": learn(["cp-9"])}],
)
def test_a_wrong_address_is_rejected_at_its_key(tmp_path, clients):
    with pytest.raises(InvalidInput, match=f"`{min(clients)}` in `clients`"):
        read(tmp_path, clients=clients)


@pytest.mark.parametrize(
    ("before", "fix", "after"),
    [
        ({"endpoint": {"kind": "lease", "through": "service"}}, "point kube-vip to", {"endpoint": "lease"}),
        ({"clients": {"kubelet": "cp-1"}}, "point the kubelets to", {"clients": {"kubelet": "endpoint"}}),
        ({"clients": {"kube-proxy": "cp-1"}}, "point kube-proxy to", {"clients": {"kube-proxy": "node-endpoint"}}),
    ],
)
def test_one_change_frees_a_client_and_all_that_depend_on_it(tmp_path, before, fix, after):
    keys = {"operators": {"billing": {"replicas": 2}}, "story": [{"lose": "cp-1"}]}
    [result] = check(tmp_path, **before, **keys)
    [advised] = {excess.fix for excess in result.details.excesses}
    assert fix in advised
    assert check(tmp_path, **after, **keys)[0].verdict == "holds"
