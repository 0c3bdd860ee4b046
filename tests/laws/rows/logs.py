"""`check` for the logs of a cluster."""

import gzip
from datetime import timedelta
from functools import partial

from tests.commands import ROOT
from tests.conformance.designs.checker.audit_logs import AuditLog, write_log
from tests.conformance.designs.checker.test_hazards import pause_and_start
from tests.conformance.proofs.test_design_hazards import BACKUPS
from tests.conformance.systems.kubernetes.logs import test_service as service
from tests.conformance.systems.kubernetes.logs.cluster_logs import Logs, pod_spec
from tests.conformance.systems.kubernetes.logs.test_components import BEGIN, klog
from tests.conformance.systems.kubernetes.logs.test_hazards import exceed_quota
from tests.conformance.systems.kubernetes.logs.test_kinship import make_audit_log, make_etcd_log
from tests.conformance.systems.kubernetes.logs.test_state import ALONE, NO_STORE, RAISED, repeat, three
from tests.demands.table import Case
from tests.laws.rows.histories import CLUSTERS, LOCKS, format_lines
from tests.laws.table import ACCEPTED, HAZARD, KNOWN_FLAW, Adding, Excusing, place_files

OUTAGES = {
    "a kubelet": {"kubelet": service.FAILING},
    "a later kubelet": {"kubelet-2": repeat(service.CLOSED, 300, 360, 5)},
    "a scheduler": {"kube-scheduler": service.FAILING},
    "a server": {"kube-apiserver": repeat(NO_STORE, 60, 120, 5)},
    "the quorum": three(a=ALONE),
    "an alarm": three(a=[(60, RAISED)]),
}
UNRELATED = {
    "an operator": {"operator": [(121, "successfully acquired lease shop/operator"), (900, "Reconciling")]},
    "another etcd": {"other-etcd": [(5000, "d became candidate at term 7"), (5001, "d became leader at term 7")]},
    "another scheduler": {"other-kube-scheduler": [(5000, service.ACQUIRES)]},
}


def place_logs(names, placement="folder"):
    logs = three()
    for name in names:
        logs |= (OUTAGES | UNRELATED)[name]
    files = {
        f"logs/{host}.log": "".join(klog(BEGIN + timedelta(seconds=second), text) + "\n" for second, text in lines)
        for host, lines in logs.items()
    }
    return Case(f"check --jobs 1 {'logs' if placement == 'folder' else ' '.join(files)}", files=files)


PODS = ["shop/web-5d79d4fb88-nlwnh", "shop/db-0", "team/db-0"]


def move_pods(logs, names, options=""):
    for name in names:
        logs.write("admin", "pods", name, spec=pod_spec(nodeName="node-1"))
        logs.write("admin", "pods", name, spec=pod_spec(nodeName="node-2"))
    return Case(f"check audit.log --jobs 1 {options}", files={"audit.log": format_lines(*logs.files("audit.log")["audit.log"])})


def plant_after_race(names, options="--custom-controller all"):
    """The race explains one pod too many. These objects have too few fields for the reference's controllers."""
    logs = exceed_quota(admitted="cd" if "a further pod" in names else "c")
    logs.write("admin", "services", "team/last", spec={})
    return move_pods(logs, [name for name in names if name in PODS], f"{options} --json")


LAGS = {"none_while_paused": 10, "a-long-lag": 100, "a-longer-lag": 300}


def plant_lags(names):
    def prepare(folder, _):
        log = AuditLog()
        for name in names:
            pause_and_start(log, name.replace("_", "-"), LAGS[name])
        write_log(folder / "audit.log", log.events)

    return Case("check audit.log --spec backups.py --jobs 1", files={"backups.py": BACKUPS}, prepare=prepare)


AUDITS = {
    "lost-update.log": make_audit_log((0, 1, 2), (1, 1, 3), uid=1),
    "updates.log": make_audit_log((0, 11, 12), (1, 12, 13), uid=2),
    "later-updates.log": make_audit_log((9000, 21, 22), (9001, 22, 23), uid=3),
}
MIXED = {
    **AUDITS,
    **LOCKS,
    **{f"{name}.json": format_lines(items) for name, items in CLUSTERS.items()},
    "etcd.log": make_etcd_log(1),
}


def place_formats(names, placement):
    """A folder without a log would be invalid, and a violation in another format is only `unknown` in it."""
    place = place_files("check --jobs 1", MIXED)
    if placement == "arguments" or len(names) == 1:
        return place(names, "arguments")
    return place([*dict.fromkeys([*names, "etcd.log"])], placement)


WATCHES_AND_AUDITS = {
    "packer.ndjson": (ROOT / "docs/examples/packer.ndjson").read_text(),
    "controllers.log": gzip.decompress((ROOT / "docs/examples/audit.log.gz").read_bytes()).decode(),
}

EXCUSES = {
    "check --accepted: outages": Excusing(
        place_logs,
        [*OUTAGES][:3],
        OUTAGES,
        ACCEPTED,
        ("systems/kubernetes/logs/incident/state/verdict.py: account_for_state _try_accept",),
    ),
    "check --accepted: audit logs": Excusing(lambda names: move_pods(Logs(), names), PODS, PODS, ACCEPTED),
    "check: races of Kubernetes": Excusing(
        plant_after_race,
        ["quota_never_exceeded"],
        ["a further pod", *PODS],
        KNOWN_FLAW,
        (
            "systems/kubernetes/logs/rules/hazards.py: HAZARDS*4 TOLERATED*10 blame_webhooks match_hazards match_former_leader",
            "systems/kubernetes/logs/facts/findings.py: add",
        ),
    ),
    "check: races under --spec": Excusing(
        partial(plant_after_race, options="--spec all"),
        ["the specification admission forbids"],
        ["a further pod"],
        KNOWN_FLAW,
        (
            "systems/kubernetes/logs/specifications/score.py: build_result",
            "systems/kubernetes/logs/specifications/tallies.py: _conclude",
            "systems/kubernetes/logs/specifications/mappings/judge.py: _report",
        ),
        draws=1,
    ),
    "check --forbid": Excusing(
        plant_lags,
        ["none_while_paused"],
        LAGS,
        HAZARD,
        ("designs/checker/causes.py: make_excuse", "designs/checker/logs.py: _apply_hazard"),
    ),
}
ADDITIONS = {
    "check: logs of processes": Adding(place_logs, [], OUTAGES, UNRELATED, ["folder", "arguments"], draws=20),
    "check: audit logs": Adding(
        place_files("check --jobs 1", AUDITS), ["lost-update.log"], [], [*AUDITS][1:], ["file", "folder", "arguments"]
    ),
    "check: a watch beside an audit log": Adding(
        place_files("check --jobs 1", WATCHES_AND_AUDITS), ["packer.ndjson"], [], ["controllers.log"], ["folder"], draws=1
    ),
    "check: several formats": Adding(
        place_formats,
        ["lost-update.log", "two-holders.edn", "diverged.json"],
        ["unread.edn", "apart.json"],
        ["updates.log", "once.edn", "two.json", "etcd.log"],
        ["folder", "arguments"],
        draws=12,
    ),
}
