"""The options of `failover`, and those of `explore` that are about a failover or a sweep."""

import json

from tests.conformance.outages.clusters import make_workload, make_zones
from tests.demands.table import Case, Demand, NoDemand, SameAs

WEB = {"web.json": json.dumps(make_workload(replicas=1))}
SEARCH = "failover web.json --search --jobs 1 --no-suggestions --set delays=0 fault=pause"
EXPLORE = "explore failover --jobs 1 --set deletions=0 delays=0"
TABLE = "failover cluster.json --seeds 0"
SWEEP = "explore sweep --jobs 1 --faults crash --set moments=binding masters=1"
NO_JOBS = """'few=objects("jobs").size() < 9'"""
NO_PODS = """'few=objects("pods").size() == 0'"""
SAFE_TIMERS = {"--lease": "30s", "--renew": "10s", "--retry": "2s"}
MANAGER = "failover --component kube-controller-manager"


def describe(*failures, **keys):
    return {"cluster.json": json.dumps({"zones": make_zones(3), "failures": failures, **keys})}


def set_timers(changed):
    return " ".join(["failover", *(f"{option} {value}" for option, value in (SAFE_TIMERS | changed).items())])


SAFE = set_timers({})


def demand_timer(option, unsafe, invalid):
    refused = Case(set_timers({option: invalid}), 3, says=option)
    return Demand(Case(SAFE, 0), Case(set_timers({option: unsafe}), 1), refused)


def demand_invariant(command, option, files):
    idle = Case(f"{command} {option} {NO_JOBS}", 2 if files else 3, files, "the invariant few applies to no object")
    return Demand(Case(command, 0, files), Case(f"{command} {option} {NO_PODS}", 1, files), idle)


LOSS = describe("machine_loss")
TIMERS = {
    "--lease": demand_timer("--lease", "11s", "0s"),
    "--renew": demand_timer("--renew", "29s", "31s"),
    "--retry": Demand(
        Case(f"{MANAGER} --lease 18s", 0),
        Case(f"{MANAGER} --lease 18s --retry 8s", 1),
        Case(set_timers({"--retry": "0s"}), 3, says="--retry"),
    ),
    "--clock-ratio": demand_timer("--clock-ratio", "4", "0.5"),
    "--step-down": Demand(
        Case(f"{MANAGER} --lease 18s", 0),
        Case(f"{MANAGER} --lease 18s --step-down", 1),
        Case(f"{TABLE} --step-down", 3, LOSS, "--step-down"),
    ),
    "--component": Demand(
        Case("failover --lease 18s", 1),
        Case(f"{MANAGER} --lease 18s", 0),
        Case("failover --lease 15s --component kubelet", 3, says="kubelet"),
    ),
    "--coordinated": Demand(
        Case(SAFE, 0), Case(f"{SAFE} --coordinated", 1), Case(f"{TABLE} --coordinated", 3, LOSS, "--coordinated")
    ),
}
ROWS = {
    **{f"failover {option}": row for option, row in TIMERS.items()},
    "failover --pairs": Demand(
        Case(TABLE, 0, LOSS), Case(f"{TABLE} --pairs", 1, LOSS), Case(f"{TABLE} --pairs", 2, describe("cold_start"), "--pairs")
    ),
    "failover --seeds": Demand(
        Case(TABLE, 2, describe("machine_loss", require={"leader": "1s"})),
        Case("failover cluster.json --seeds 1", 1, describe("machine_loss", require={"leader": "1s"})),
        Case("failover web.json --seeds 1", 3, WEB, "--seeds"),
    ),
    "failover --release": Demand(
        Case(TABLE, 0, LOSS),
        Case(f"{TABLE} --release 1.34", 0, LOSS, "Kubernetes 1.34"),
        Case(f"{SAFE} --release 1.34", 3, says="--release"),
    ),
    "failover --search": Demand(
        Case("failover cluster.json", 0, describe("node_loss")),
        Case("failover cluster.json --search --jobs 1", 0, describe("node_loss"), "no pod is bound twice"),
        Case(f"{SAFE} --search", 3, says="--search"),
        is_slow=True,
    ),
    "failover --set": Demand(
        Case(SEARCH, 0, WEB),
        Case(f"{SEARCH} scalings=1", 0, WEB, "1 change of replicas"),
        Case("failover --search --set workload=job scalings=1", 3, says="scalings=1"),
    ),
    "failover --forbid": Demand(
        Case(SEARCH, 0, WEB),
        Case(f"{SEARCH} --forbid two_leaders", 1, WEB),
        Case(f"{SEARCH} --forbid lost_write", 2, WEB, "lost_write is forbidden"),
    ),
    "failover --always": demand_invariant(SEARCH, "--always", WEB),
    "failover --eventually": demand_invariant(SEARCH, "--eventually", WEB),
    "failover --all": Demand(
        Case("failover --search --jobs 1 --set delays=0 fault=none", 0),
        Case("failover --search --jobs 1 --set delays=0 fault=none --all", 0, says="statefulset"),
        Case(f"{SEARCH} --all", 3, WEB, "--all"),
        is_slow=True,
    ),
    **dict.fromkeys(
        ["failover --no-suggestions", "explore --no-suggestions"], NoDemand("It omits work on fixes, which changes no verdict.")
    ),
    "explore --forbid": Demand(
        Case(f"{EXPLORE} fault=pause", 0),
        Case(f"{EXPLORE} fault=pause --forbid two_leaders", 1),
        Case("explore failover --all --forbid stranded_pod", 3, says="stranded_pod"),
    ),
    "explore --always": demand_invariant(EXPLORE, "--always", {}),
    "explore --eventually": demand_invariant(EXPLORE, "--eventually", {}),
    "explore --all": SameAs("failover --all"),
    "explore --pairs": Demand(
        Case(f"{EXPLORE} workload=replicaset fault=crash --all", 0),
        Case(f"{EXPLORE} workload=replicaset fault=crash --all --pairs", 0, says="pair"),
        Case(f"{EXPLORE} fault=none --all --pairs", 3, says="--pairs"),
    ),
    "explore --faults": Demand(
        Case(f"{EXPLORE} --forbid two_leaders", 0),
        Case(f"{EXPLORE} --forbid two_leaders --faults pause", 1),
        Case(f"{EXPLORE} masters=1 --faults pause", 3, says="fault=pause"),
    ),
    "explore --workload": Demand(
        Case(EXPLORE, 0),
        Case(f"{EXPLORE} --workload job", 0, says="built-in job"),
        Case("explore failover web.json --workload shop", 3, WEB, "shop"),
    ),
}
