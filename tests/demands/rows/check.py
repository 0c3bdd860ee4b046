"""The options of `kubeproof check`."""

import json
from functools import partial
from pathlib import Path

import kubeproof
from tests.conformance.conform.cluster.checker.test_whole_cluster import record_rollout, select
from tests.conformance.designs.checker import audit_logs
from tests.conformance.designs.checker.test_hazards import pause_and_start
from tests.conformance.proofs.test_design_hazards import BACKUPS
from tests.conformance.systems.kubernetes.logs import test_other_schedulers as schedulers
from tests.conformance.systems.kubernetes.logs.audited import write_log
from tests.conformance.systems.kubernetes.logs.test_explanations import plant_image, record
from tests.conformance.systems.kubernetes.logs.test_kinship import FIRST, make_etcd_log, make_facts
from tests.conformance.systems.raft.facts import test_facts as facts
from tests.conformance.systems.raft.paper.test_runs import COMMITTED, written
from tests.demands.table import Case, Demand, NoDemand

ROOT = Path(__file__).parents[3]
AUDIT = {"audit.log": FIRST}
ETCD = {"1.log": make_etcd_log(1), "2.log": make_etcd_log(2), "other.log": make_etcd_log(2, at=9000)}
HISTORY = {"h.edn": "".join(f"{{:process 1, :type :{type_}, :f :read, :value 0}}\n" for type_ in ("invoke", "ok"))}
RESPONSES = {"api.ndjson.gz": (ROOT / "traces/real/apiserver/discovery-1.ndjson.gz").read_bytes()}
FOREIGN = {"metadata": {"name": "other", "uid": "u", "resourceVersion": "5", "creationTimestamp": "2025-01-01T00:00:00Z"}}
SNAPSHOT = json.dumps({"apiVersion": "v1", "items": [{"apiVersion": "v1", "kind": "Node"} | FOREIGN], "kind": "List"}, indent=4)
FALSE = """'small=objects("configmaps").all(c, c.data.n == "0")'"""
IDLE = """'idle=objects("jobs").all(j, false)'"""


def write_wrong_image(folder, _, *, is_planted=True):
    events = record()
    if is_planted:
        plant_image(events)
    write_log(folder / "audit.log", events)


def accept_wrong_image(folder, servers):
    write_wrong_image(folder, servers)
    kubeproof.check(folder / "audit.log", accepted=folder / "ok.toml", update_accepted=True, jobs=1)


def write_late_binding(folder, _):
    logs = schedulers.start()
    logs.write("admin", "nodes", "/n", spec=schedulers.TAINTED, status={})
    logs.now += 20
    schedulers.place(logs, "a").bookmarks()
    logs.save(folder, schedulers.BOTH)


def write_late_backup(folder, _):
    (folder / "backups.py").write_text(BACKUPS)
    audit_logs.write_log(folder / "audit.log", pause_and_start(audit_logs.AuditLog(), "a", 10).events)


def write_packed_pod(folder, _):
    logs = schedulers.place(schedulers.start(), "a", schedulerName="packer", **schedulers.APART)
    schedulers.place(logs, "b", schedulerName="packer", **schedulers.APART).bookmarks()
    logs.save(folder, schedulers.BOTH)


def write_early_commit(folder, _):
    early = [*facts.ELECTED, *facts.append(1, facts.A, 1), facts.say(1, "commit", index=1), *facts.append(1, facts.A, 2)]
    early += [facts.ELECTED[-1] | {"node": node} for node in (2, 3)]
    for node, own in zip(facts.VOTERS, facts.by_node([each | {"time": at} for at, each in enumerate(early)]), strict=True):
        (folder / f"{node}.log").write_bytes(facts.text(own))


def write_raft_run(folder, _):
    return {"run": str(written(folder, COMMITTED))}


def write_whole_cluster(folder, _):
    lines = json.loads(json.dumps(record_rollout().lines))
    for value in select(lines, "replicasets"):
        value["status"]["replicas"] += 1
    for _, args in lines:
        if args.get("kind") == "LIST":
            args["resourceVersion"] = str(int(select(lines, "deployments")[0]["metadata"]["resourceVersion"]) - 1)
    for name in "watch", "request":
        (folder / f"{name}.ndjson").write_text("".join(json.dumps(args) + "\n" for action, args in lines if action == name))


write_rollout = partial(write_wrong_image, is_planted=False)
ROWS = {
    "check files": Demand(
        Case("check 1.log", 0, ETCD),
        Case("check 1.log 2.log", 1, ETCD, "election_safety"),
        Case("check audit.log dump.json", 2, {"dump.json": SNAPSHOT}, "dump.json has applied to nothing", write_rollout),
    ),
    "check --merge": Demand(
        Case("check a.log b.log", 2, {"a.log": make_facts("a", 1), "b.log": make_facts("b", 1)}, "add --merge"),
        Case("check a.log b.log --merge", 1, {"a.log": make_facts("a", 1), "b.log": make_facts("b", 1)}),
        Case("check h.edn --merge", 3, HISTORY, "--merge"),
    ),
    "check --object": Demand(
        Case("check audit.log", 0, AUDIT),
        Case("check audit.log --object configmap/c1", 0, AUDIT, "admin changed"),
        Case("check audit.log --object configmap/c2", 2, AUDIT, "c2"),
    ),
    "check --namespace": Demand(
        Case("check audit.log --object configmap/c1", 0, AUDIT),
        Case("check audit.log --object configmap/c1 -n shoq", 2, AUDIT, "shoq"),
        Case("check audit.log -n shop", 3, AUDIT, "--namespace"),
    ),
    "check --format": Demand(
        Case("check audit.log", 0, AUDIT),
        Case("check audit.log --format raft-facts", 3, AUDIT, "a fact of a Raft node"),
        Case("check audit.log --format kubernets", 3, AUDIT, "kubernets"),
    ),
    "check --spec": Demand(
        Case("check audit.log", 0, AUDIT),
        Case("check audit.log --spec api", 0, AUDIT, "the specification api"),
        Case("check audit.log --spec job", 2, AUDIT, "no property was checked"),
    ),
    "check --forbid": Demand(
        Case("check audit.log --spec backups.py", 0, says="HAZARD", prepare=write_late_backup),
        Case("check audit.log --spec backups.py --forbid none_while_paused", 1, prepare=write_late_backup),
        Case("check audit.log --forbid none_while_paused", 3, AUDIT, "--forbid"),
    ),
    "check --clock-skew": Demand(
        Case("check --merge 1.log 2.log 3.log --clock-skew 1.5", 0, prepare=write_early_commit),
        Case("check --merge 1.log 2.log 3.log --clock-skew 0.5", 1, says="commit_quorum", prepare=write_early_commit),
        Case("check --merge a.log --clock-skew 1", 2, {"a.log": make_facts("a", 1)}, "--clock-skew"),
    ),
    "check --rules": Demand(
        Case("check {run}", 0, prepare=write_raft_run),
        Case("check {run} --rules etcd", 3, prepare=write_raft_run),
        Case("check . --rules etcd", 3, AUDIT, "--rules"),
    ),
    "check --model": Demand(
        Case("check h.edn --initial-value 0", 0, HISTORY),
        Case("check h.edn --initial-value 0 --model mutex", 3, HISTORY, "an operation of the model"),
        Case("check . --model register", 3, AUDIT, "--model"),
    ),
    "check --initial-value": Demand(
        Case("check h.edn", 2, HISTORY, "--initial-value 0"),
        Case("check h.edn --initial-value 0", 0, HISTORY),
        Case("check audit.log --initial-value 0", 3, AUDIT, "--initial-value"),
    ),
    **{
        f"check {flag}": Demand(
            Case("check audit.log", 0, AUDIT),
            Case(f"check audit.log {flag} {FALSE}", code, AUDIT, "small"),
            Case(f"check audit.log {flag} {IDLE}", 2, AUDIT, "the invariant idle"),
        )
        for flag, code in (("--always", 1), ("--eventually", 2))
    },
    "check --cache-lag": Demand(
        Case("check .", 2, says="--cache-lag", prepare=write_late_binding),
        Case("check . --cache-lag 5s", 1, says="taints_are_tolerated", prepare=write_late_binding),
        Case("check 1.log --cache-lag 5s", 2, ETCD, "--cache-lag applies to no write"),
    ),
    "check --scheduler-profile": Demand(
        Case("check .", 0, prepare=write_packed_pod),
        Case("check . --scheduler-profile packer", 1, says="anti_affinity_is_kept", prepare=write_packed_pod),
        Case("check . --scheduler-profile paker", 2, says="paker applies to no pod", prepare=write_packed_pod),
    ),
    "check --custom-controller": Demand(
        Case("check audit.log", 1, prepare=write_wrong_image),
        Case("check audit.log --custom-controller replicaset-controller", 0, prepare=write_wrong_image),
        Case("check audit.log --custom-controller job-controler", 2, AUDIT, "job-controler applies to no write"),
    ),
    "check --whole-cluster": Demand(
        Case("check watch.ndjson request.ndjson --merge", 0, prepare=write_whole_cluster),
        Case("check . --whole-cluster", 1, says="replica_sets_report_their_pods", prepare=write_whole_cluster),
        Case("check audit.log --whole-cluster", 3, AUDIT, "--whole-cluster"),
    ),
    "check --release": Demand(
        Case("check api.ndjson.gz", 0, RESPONSES),
        Case("check api.ndjson.gz --release 1.31", 1, RESPONSES, "/version"),
        Case("check audit.log --release 1.31", 3, AUDIT, "--release"),
    ),
    "check --accepted": Demand(
        Case("check audit.log", 1, prepare=write_wrong_image),
        Case("check audit.log --accepted ok.toml", 0, prepare=accept_wrong_image),
        Case("check audit.log --accepted ko.toml", 3, AUDIT, "ko.toml"),
    ),
    "check --update-accepted": NoDemand("It rewrites the file of --accepted, and the run is judged by the file as it was."),
    "check --all": NoDemand("It lists the violations after the first one, which has already decided the result."),
    "check --audit-policy": NoDemand("It prints a policy instead of checking anything."),
}
