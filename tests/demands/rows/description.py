"""The keys of a description that ask for failures, limits and invariants, or that describe machines, workloads and operators.

The difference between two tables is read from `--json`, which has every time.
"""

import json

from tests.conformance.outages.clusters import BALANCER, make_workload, make_zones
from tests.demands.table import Case, Demand

COMMAND = "failover cluster.json --seeds 0 --json"
BASE = {"release": "1.34", "zones": make_zones(3), "endpoint": BALANCER, "failures": ["machine_loss"]}
SERVER = {"runs": ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"], "zone": "a"}
WEB = make_workload(replicas=1, containers=[{"name": "web", "image": "web", "resources": {"requests": {"cpu": "2"}}}])
WITH_PODS = {"workloads": ["web.json"], "failures": ["node_loss"]}
NO_PODS = {"few": 'objects("pods").size() == 0'}
NO_JOBS = {"few": 'objects("jobs").size() < 9'}


def case(exit_code, keys, says=""):
    return Case(COMMAND, exit_code, {"cluster.json": json.dumps(BASE | keys), "web.json": json.dumps(WEB)}, says)


def list_machines(last=(), worker=(), **keys):
    machines = {"cp-1": SERVER, "cp-2": SERVER | {"zone": "b"}, "cp-3": SERVER | {"zone": "c", **dict(last)}}
    return {"zones": {}, "machines": machines | {"worker-1": {"runs": ["kubelet"], "zone": "a", **dict(worker)}}, **keys}


def tell(*steps, **keys):
    return {"failures": [], "stories": {"story": steps}, **keys}


def run(*steps, **keys):
    return {"failures": [], "procedures": {"work": steps}, **keys}


def operate(step, limit="20s", **operator):
    return tell(step, operators={"billing": {"replicas": 2, **operator}}, require={"billing": limit})


PLAIN = case(0, {})
MACHINES = case(0, list_machines())
ROLL_OUT = {"roll-out": "billing"}
CRASH = {"crash": "leader billing"}
SERVERS = "kube-apiserver on control-plane"
RECREATED = {"ready": "leader", "strategy": {"max-unavailable": "100%"}}
REPLACED = {
    "failures": ["member_replacement"],
    "replacement": "cluster-api",
    "endpoint": {"kind": "vip", "check": {"path": "ping"}},
}
KEYS = {
    "release": (PLAIN, case(0, {"release": "1.35"}, '"release": "1.35"'), case(3, {"release": "newest"}, "release")),
    "versions": (PLAIN, case(1, {"versions": {"worker-1": "1.36"}}), case(3, {"versions": {"cp-9": "1.34"}}, "cp-9")),
    "zones": (PLAIN, case(1, {"zones": make_zones(1, 1)}), case(3, {"zones": {"a": {}}}, "zones")),
    "zones.control-plane": (PLAIN, case(1, {"zones": make_zones(2)}), case(3, {"zones": make_zones(0)}, "control-plane")),
    "zones.workers": (
        case(0, WITH_PODS),
        case(1, WITH_PODS | {"zones": make_zones(3, workers=1)}),
        "Each worker is a machine of the cluster.",
    ),
    "zones.etcd": (
        case(1, {"zones": make_zones(2)}),
        case(0, {"zones": {"a": {"control-plane": 2, "workers": 2, "etcd": 1}}}),
        case(3, {"zones": {"a": {"control-plane": 3, "etcd": 1}}, "etcd": "managed"}, "etcd"),
    ),
    "machines": (
        PLAIN,
        case(1, {"zones": {}, "machines": {"cp-1": SERVER}}),
        case(3, {"machines": {"cp-1": SERVER}}, "machines"),
    ),
    "machines.runs": (
        MACHINES,
        case(1, list_machines({"runs": SERVER["runs"][1:]})),
        case(3, list_machines({"runs": ["etc"]}), "runs"),
    ),
    "machines.zone": (
        case(0, list_machines(failures=["zone_loss"])),
        case(1, list_machines({"zone": "a"}, failures=["zone_loss"])),
        "Any name makes a zone, which `zone_loss` then loses.",
    ),
    "machines.taints": (
        case(
            0,
            list_machines(
                {"runs": [*SERVER["runs"], "kubelet"], "taints": []}, **WITH_PODS, **{"schedulable-control-plane": True}
            ),
        ),
        case(
            1,
            list_machines(
                {"runs": [*SERVER["runs"], "kubelet"], "taints": ["a=b:NoSchedule"]},
                **WITH_PODS,
                **{"schedulable-control-plane": True},
            ),
        ),
        case(3, list_machines((), {"taints": ["a=b:NoSchedul"]}), "taints"),
    ),
    "machines.unreachable": (
        MACHINES,
        case(1, list_machines({"unreachable": True})),
        "It applies to all processes of its machine.",
    ),
    "machines.down": (
        MACHINES,
        case(1, list_machines({"down": {"etcd": "crashed"}})),
        case(3, list_machines({"down": {"etc": "crashed"}}), "down"),
    ),
    "node-size": (
        case(0, WITH_PODS | {"node-size": "cpu=4"}),
        case(1, WITH_PODS | {"node-size": "cpu=1"}),
        case(3, {"node-size": "large"}, "node-size"),
    ),
    "schedulable-control-plane": (
        case(1, WITH_PODS | {"zones": make_zones(3, workers=1)}),
        case(0, WITH_PODS | {"zones": make_zones(3, workers=1), "schedulable-control-plane": True}),
        "It is a fact about the nodes of the control plane, which every cluster has.",
    ),
    "durations": (
        case(0, {"failures": ["cold_start"], "require": {"api-writes": "1m"}}),
        case(2, {"failures": ["cold_start"], "require": {"api-writes": "1m"}, "durations": {"restart": "2m"}}),
        case(3, {"durations": {"reboot": "2m"}}, "durations"),
    ),
    "fencing": (
        case(2, WITH_PODS | {"require": {"pods-replaced": "3m"}}),
        case(0, WITH_PODS | {"require": {"pods-replaced": "3m"}, "fencing": "1m"}),
        case(3, {"fencing": "soon"}, "fencing"),
    ),
    "workloads": (
        PLAIN,
        case(0, {"workloads": ["web.json"]}, "Deployment web"),
        case(3, {"workloads": ["wbe.json"]}, "wbe.json"),
    ),
    "operators": (PLAIN, case(0, {"operators": {"billing": {}}}, "billing"), case(3, {"operators": {"etcd": {}}}, "etcd")),
    "operators.replicas": (
        case(0, operate({"lose": "leader billing"}, "1m")),
        case(1, operate({"lose": "leader billing"}, "1m", replicas=1)),
        case(3, operate(CRASH, replicas=3, machines=["worker-1"]), "replicas"),
    ),
    "operators.machines": (
        case(0, operate({"lose": "worker-1"}, "1m")),
        case(2, operate({"lose": "worker-1"}, "1m", machines=["cp-1", "cp-2"])),
        case(3, operate(CRASH, machines=["worker-1", "worker-9"]), "worker-9"),
    ),
    "operators.election": (
        case(0, operate(CRASH, "1m")),
        case(2, operate(CRASH, "1m", election={"lease-duration": "2m"})),
        case(3, operate(CRASH, election={"lease": "2m"}), "lease"),
    ),
    "operators.toleration": (
        case(2, operate({"lose": "worker-1"}, "3m", replicas=1)),
        case(0, operate({"lose": "worker-1"}, "3m", replicas=1, toleration="10s")),
        case(3, operate(CRASH, toleration="brief"), "toleration"),
    ),
    "operators.announces": (
        case(0, operate(CRASH, "1m")),
        case(0, operate(CRASH, "1m", announces=True), "announce"),
        "It is a fact about its operator.",
    ),
    "operators.ready": (
        case(0, operate(ROLL_OUT, "1m")),
        case(1, operate(ROLL_OUT, "1m", ready="leader")),
        case(3, operate(ROLL_OUT, ready="never"), "ready"),
    ),
    "operators.probe-period": (
        case(0, operate(CRASH, "1m", ready="leader") | {"require": {"billing/service": "1m"}}),
        case(2, operate(CRASH, "1m", ready="leader", **{"probe-period": "2m"}) | {"require": {"billing/service": "1m"}}),
        case(3, operate(CRASH, **{"probe-period": "0s"}), "probe-period"),
    ),
    "operators.strategy": (
        case(1, operate(ROLL_OUT, "2m", ready="leader")),
        case(0, operate(ROLL_OUT, "2m", ready="leader", strategy="Recreate")),
        case(3, operate(ROLL_OUT, strategy="Replace"), "strategy"),
    ),
    "operators.strategy.max-surge": (
        case(3, operate(ROLL_OUT, "2m", strategy={"max-unavailable": 0, "max-surge": 0})),
        case(0, operate(ROLL_OUT, "2m", strategy={"max-unavailable": 0, "max-surge": 1})),
        case(3, operate(ROLL_OUT, strategy={"max-surge": "half"}), "max-surge"),
    ),
    "operators.strategy.max-unavailable": (
        case(1, operate(ROLL_OUT, "2m", ready="leader")),
        case(0, operate(ROLL_OUT, "2m", **RECREATED)),
        case(3, operate(ROLL_OUT, strategy={"max-unavailable": "half"}), "max-unavailable"),
    ),
    "failures": (
        PLAIN,
        case(1, {"failures": ["zone_loss"]}),
        case(2, {"failures": ["machine_loss", "partition"]}, "`partition`"),
    ),
    "stories": (PLAIN, case(1, tell({"lose": ["cp-1", "cp-2"]})), case(3, tell(), "story")),
    "procedures": (PLAIN, case(1, run({"stop": ["cp-1", "cp-2"]})), case(3, run(), "work")),
    "replacement": (
        case(0, {"failures": ["member_replacement"]}),
        case(0, {"failures": ["member_replacement"], "replacement": "cluster-api"}, "move the leader"),
        case(3, {"replacement": "kops"}, "replacement"),
    ),
    "self-hosted": (
        case(0, REPLACED),
        case(1, REPLACED | {"self-hosted": True}),
        "It is a fact about the tool that replaces machines, and asks for no check.",
    ),
    "require": (
        PLAIN,
        case(2, {"require": {"leader": "1s"}}),
        case(2, {"require": {"api-writes": "1s"}, "failures": ["node_loss"]}, "tests the limit api-writes"),
    ),
    "accept": (
        case(1, {"failures": ["zone_loss"]}),
        case(0, {"failures": ["zone_loss"], "accept": ["lose zone a"]}),
        case(3, {"accept": ["lose zone b"]}, "lose zone b"),
    ),
    **{
        key: (case(0, WITH_PODS), case(1, WITH_PODS | {key: NO_PODS}), case(2, WITH_PODS | {key: NO_JOBS}, "the invariant few"))
        for key in ("always", "eventually")
    },
}


# One member is lost, so each fault of a second one stops the writes for as long as it lasts.
LOST = {"lose": "cp-3"}
LIMIT = {"require": {"api-writes": "100s"}}
FAULTS = {
    **{
        verb: {}
        for verb in ("crash", "restart", "lose", "stop", "silence", "isolate", "partition", "pause", "stall", "cut-peers")
    },
    **{verb: {"latency": "9s"} for verb in ("slow-disk", "slow-link")},
    **{verb: {"checks": "fail"} for verb in ("errors", "hang")},
}


def demand_fault(verb, keys):
    step = {verb: "cp-1" if verb == "partition" else ["etcd on cp-1", "etcd on cp-2"], "for": "3m", **keys}
    return case(0, tell(LOST, **LIMIT)), case(2, tell(LOST, step, **LIMIT)), case(3, tell({verb: "cp-9", **keys}), "cp-9")


def demand_key(key, value, step, exits, idle_step):
    """Return the cases of a key of a step. It is refused in the `idle_step`."""
    without, changed = [case(code, tell(step | own, **LIMIT)) for code, own in zip(exits, ({}, {key: value}), strict=True)]
    return without, changed, case(3, tell(idle_step | {key: value}), key)


def demand_step(step, said, before=()):
    """Return the cases of a verb of maintenance, whose step the result lists."""
    verb = next(iter(step))
    steps = [{"restart": "kube-scheduler on cp-3"}, *before]
    return case(0, run(*steps)), case(0, run(*steps, step), said), case(3, run(*steps, step | {verb: "cp-9"}), "cp-9")


NEW = {"create": "cp-4"}
LEARNER = [NEW, {"add-learner": "cp-4"}]
BLIP = {"crash": SERVERS, "for": "60s"}
MIXED = list_machines({"runs": SERVER["runs"][1:]})
FLAKY = {"errors": "kube-apiserver on cp-1", "for": "3m"}
STEPS = {
    **{verb: demand_fault(verb, keys) for verb, keys in FAULTS.items()},
    "roll-out": (
        case(0, operate(CRASH, "1m", ready="leader")),
        case(1, operate(ROLL_OUT, "1m", ready="leader")),
        case(3, tell(ROLL_OUT), "billing"),
    ),
    "lag": (
        case(0, tell(LOST)),
        case(3, tell(LOST, {"lag": "cp-1", "latency": "5s"}), "explore sweep"),
        Case("explore sweep cluster.json", 3, case(3, tell({"lag": "cp-9", "latency": "5s"})).files, "cp-9"),
    ),
    "at": (
        case(0, tell(BLIP, BLIP, **LIMIT)),
        case(2, tell(BLIP, BLIP | {"at": "55s"}, **LIMIT)),
        case(3, run(BLIP | {"at": "9s"}), "at"),
    ),
    "after": (
        case(0, tell(BLIP, BLIP, **LIMIT)),
        case(2, tell(BLIP, BLIP | {"after": "55s"}, **LIMIT)),
        case(3, tell(BLIP | {"at": "1s", "after": "1s"}), "after"),
    ),
    "for": demand_key("for", "3m", {"crash": "etcd on control-plane"}, (0, 2), {"promote": "cp-1"}),
    "latency": demand_key("latency", "9s", {"slow-disk": "control-plane", "latency": "1ms", "for": "3m"}, (0, 2), LOST),
    "checks": demand_key("checks", "pass", FLAKY | {"checks": "fail"}, (0, 2), LOST),
    "share": (
        case(2, tell(FLAKY | {"checks": "pass"}, **LIMIT)),
        case(2, tell(FLAKY | {"checks": "pass", "share": "30%"}, **LIMIT), "30%"),
        case(3, tell(LOST | {"share": "30%"}), "share"),
    ),
    "every": (
        case(0, tell(BLIP | {"every": "9m", "times": 2}, **LIMIT)),
        case(2, tell(BLIP | {"every": "61s", "times": 2}, **LIMIT)),
        case(3, tell(LOST | {"every": "1m", "times": 2}), "every"),
    ),
    "times": (
        case(0, tell(BLIP | {"every": "61s", "times": 1}, **LIMIT)),
        case(2, tell(BLIP | {"every": "61s", "times": 2}, **LIMIT)),
        case(3, tell(BLIP | {"times": 2}), "times"),
    ),
    "create": (
        case(3, run({"add-voter": "cp-4"})),
        case(0, run(NEW, {"add-voter": "cp-4"})),
        case(3, run({"create": "cp-1"}), "cp-1"),
    ),
    "add-learner": demand_step({"add-learner": "cp-4"}, "as a learner", [NEW]),
    "add-voter": demand_step({"add-voter": "cp-4"}, "as a voter", [NEW]),
    "start": demand_step({"start": "cp-4"}, "start cp-4", LEARNER),
    "promote": demand_step({"promote": "cp-4"}, "promote cp-4", [*LEARNER, {"start": "cp-4"}]),
    "move-leader": demand_step({"move-leader": "cp-1"}, "move the leader"),
    "remove-member": demand_step({"remove-member": "cp-1"}, "remove the member"),
    "set-version": demand_step({"set-version": "cp-1", "to": "1.34"}, "change cp-1"),
    "remove-backend": demand_step({"remove-backend": "cp-1"}, "from the balancer"),
    "add-backend": demand_step({"add-backend": "cp-1"}, "to the balancer"),
    "run": (
        case(0, run(LOST)),
        case(1, run(LOST, {"run": "kubeadm-reset on cp-1"})),
        case(3, run({"run": "kops on cp-1"}), "kops"),
    ),
    "to": (
        case(0, run({"set-version": "cp-1", "to": "1.34"})),
        case(1, run({"set-version": "cp-1", "to": "1.36"})),
        case(3, run(LOST | {"to": "1.35"}), "to"),
    ),
    "like": (
        case(0, run(*LEARNER, **MIXED)),
        case(3, run(NEW | {"like": "cp-3"}, LEARNER[1], **MIXED), "a machine with etcd"),
        case(3, run(NEW | {"like": "cp-9"}), "cp-9"),
    ),
    "needs": (
        case(0, run({"stop": SERVERS}, {"start": SERVERS})),
        case(1, run({"stop": SERVERS}, {"start": SERVERS, "needs": "api"})),
        case(3, tell(LOST | {"needs": "api"}), "needs"),
    ),
    "ignore-refusal": (
        case(1, run(LOST, {"remove-member": "cp-1"})),
        case(0, run(LOST, {"remove-member": "cp-1", "ignore-refusal": True})),
        case(3, run(LOST | {"ignore-refusal": True}), "ignore-refusal"),
    ),
}
SEARCHING = ("zones.workers", "machines.taints", "node-size", "schedulable-control-plane", "eventually")
ROWS = {f"description {key}": Demand(*cases, is_slow=key in SEARCHING) for key, cases in KEYS.items()}
ROWS |= {f"description stories.{key}": Demand(*cases, is_slow=key not in ("lose", "promote")) for key, cases in STEPS.items()}
