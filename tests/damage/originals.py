"""The valid inputs that get damaged. They are the examples of the manual and the files of other tests, or made from these.

An original that violates a property is worth most, since a damaged copy of it must not pass in silence.
"""

import gzip
import json
from collections.abc import Callable, Mapping
from functools import cache
from pathlib import Path
from typing import NamedTuple

import yaml

from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster
from kubeproof.conformance.operators.harness.control_plane.preparation import prepare
from kubeproof.conformance.operators.harness.control_plane.steps import NotPossible, list_requests
from kubeproof.conformance.operators.plan import read_plan
from tests.commands import ROOT
from tests.conformance.outages import files as planes
from tests.conformance.outages.inputs.test_readers import dump
from tests.conformance.systems.kubernetes.logs.audited import AuditedCluster
from tests.damage.mutations import Syntax
from tests.impl.apiserver.client import Client

EXAMPLES = ROOT / "conformance/cli/examples"
MANUAL = ROOT / "docs/examples"
INTERACTION = ROOT / "conformance/systems/raft/interaction/testdata/forget_leader_lease.txt"
FREE_FORM = ("labels", "annotations", "matchLabels", "nodeSelector", "selector", "data", "stringData")
"""In any Kubernetes object, these take any keys."""


class Original(NamedTuple):
    """Some files, the first of which gets the damage, with what is run in their folder and its exit code."""

    syntax: Syntax
    files: Mapping[str, str]
    command: str | Callable[[], int]
    """The arguments of kubeproof, in which @FILE stands for the text of a file, or a function that returns an exit code."""
    exit_code: int
    weight: int = 4
    """How often it is drawn. A costly one has less."""
    evidence: tuple[str, ...] = ()
    """Parts of the lines that no other line presupposes. Without such a line, a log is that of a correct run."""
    has_stored_objects: bool = False
    """An object that an API server has returned may have unknown fields, since its release may be a later one."""


def _read(path: Path) -> str:
    return gzip.decompress(path.read_bytes()).decode() if path.suffix == ".gz" else path.read_text()


def _copy(*paths: Path) -> dict[str, str]:
    return {path.name.removesuffix(".gz"): _read(path) for path in paths}


@cache
def list_originals() -> dict[str, Original]:
    """Return all originals by their names."""
    return _list_manifests() | _list_planes() | _list_logs() | _list_traces() | _list_others()


# ---- manifests, kubeproof.toml and CEL

DRAIN = "--event drain --nodes 2 --no-suggestions --jobs 1 --out out"
CONFIGURATION = """\
manifests = [{files = "app.yaml", events = "drain", nodes = 2, no_suggestions = true}]
check = ["applies.ndjson"]

[invariants.all_ready]
resources = "deployments"
events = "drain"
objectSelector.matchLabels.app = "api"
variables.ready = 'readyPods.size()'
always = 'variables.ready >= object.spec.replicas'

[[accept]]
property = "available"
object = "deployment/api"
reason = "It is only a demonstration."
"""
RULE = 'objects("pods").filter(p, p.metadata.labels["app"].startsWith("api") && has(p.spec.nodeName)).size() * 2 >= 3 + 1\n'
HELM_STATUS = "NAME: shop\nNAMESPACE: shop\nSTATUS: pending-install\nREVISION: 1\nHOOKS:\nMANIFEST:\n"


def _list_manifests() -> dict[str, Original]:
    chart = _read(EXAMPLES / "chart.yaml")
    api = yaml.safe_load(_read(MANUAL / "api.yaml"))
    api["metadata"]["labels"] = {"app": "api"}
    api["spec"]["replicas"] = 2
    del api["spec"]["template"]["spec"]["affinity"]
    app = {"app.yaml": yaml.safe_dump(api)}
    rollout = "--event rollout --nodes 3 --no-suggestions --jobs 1 --out out"
    printed = f"{HELM_STATUS}{chart[chart.index('---') :]}\nNOTES:\nThank you for installing shop.\n"
    schedule = "schedule --cluster cluster.yaml --pod web.yaml"
    placed = _copy(MANUAL / "cluster.yaml", MANUAL / "web.yaml")
    return {
        "budget": Original(Syntax.YAML, _copy(EXAMPLES / "billing.yaml"), f"manifests billing.yaml {DRAIN}", 1, 3),
        "helm-template": Original(Syntax.YAML, {"chart.yaml": chart}, f"manifests chart.yaml {rollout}", 1, 3),
        "helm-install": Original(Syntax.KEYWORDS, {"printed.txt": printed}, f"manifests printed.txt {rollout}", 1, 3),
        "configuration": Original(
            Syntax.TOML,
            {"kubeproof.toml": CONFIGURATION} | app | _copy(MANUAL / "applies.ndjson"),
            "verify --no-shipped --jobs 1 --out out",
            1,
        ),
        "cel": Original(Syntax.TEXT, {"rule.cel": RULE} | app, f"manifests app.yaml {DRAIN} --always rule=@rule.cel", 1),
        "nodes": Original(Syntax.YAML, placed, schedule, 0),
        "pod": Original(Syntax.YAML, dict(reversed(placed.items())), schedule, 0, 2),
    }


# ---- control planes

KUBEADM = """\
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
controlPlaneEndpoint: api:6443
etcd: {local: {extraArgs: [{name: election-timeout, value: "2000"}]}}
controllerManager:
  extraArgs: [{name: leader-elect-lease-duration, value: 2m}]
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
nodeRegistration: {name: cp-1, taints: [{key: a, effect: NoSchedule}]}
"""
KUBECONFIG = f"""\
apiVersion: v1
kind: Config
current-context: a
contexts: [{{name: a, context: {{cluster: a, user: system:kube-scheduler}}}}]
clusters: [{{name: a, cluster: {{server: "https://127.0.0.1:6443"}}}}]
users: [{{name: system:kube-scheduler, user: {{token: {planes.SECRET}}}}}]
"""
STORIES = """\
zones: {a: {control-plane: 3, workers: 1}}
failures: []
stories:
  meanwhile: [{at: 0s, lose: worker-1}, {at: 95s, crash: leader etcd, for: 2m}]
  often: [{crash: etcd on cp-1, for: 5s, every: 1m, times: 2}]
require: {api-writes: 1s}
"""


def _make_plane(syntax: Syntax, text: str, description: str, exit_code: int = 2, weight: int = 6) -> Original:
    files = {"given": text, "cluster.yaml": f"failures: [machine_loss]\n{description}\n"}
    return Original(syntax, files, "failover cluster.yaml given --seeds 0 --jobs 1", exit_code, weight)


def _list_planes() -> dict[str, Original]:
    """Each installer and balancer has one slow timer, and would meet its limit with the default.

    Only a simulation would make that a violation, so the result is `unknown`.
    """
    zones = "zones: {a: {control-plane: 3, workers: 1}}\n"
    leader = "endpoint: balancer\nrequire: {leader: 90s}"
    writes = f"{zones}require: {{api-writes: 2m}}"
    cluster_api = planes.CLUSTER_API.replace("${COUNT:=5}", "3").replace("duration: 1m", "duration: 2m")
    cluster_class = planes.CLUSTER_CLASS.replace('kube-api-qps: "7"', "leader-elect-lease-duration: 2m")
    slow_manager = "  controllerManager: {extraArgs: {leader-elect-lease-duration: 9m}}\n"
    talhelper = planes.TALHELPER.replace("nodes:\n", "nodes:\n- {hostname: m0, ipAddress: 192.0.2.4, controlPlane: true}\n")
    talhelper += f"  inlinePatch:\n    cluster:\n    {slow_manager}"
    description = _read(EXAMPLES / "cluster.yaml").replace("workloads: [chart.yaml]\n", "").replace(", pods-replaced: 8m", "")
    flags = {"kube-controller-manager": "--leader-elect-lease-duration=2m"}
    saved_pod = yaml.safe_load(_read(MANUAL / "web.yaml")) | {"status": {"phase": "Running"}}
    saved_pod["spec"] = {"nodeName": "m1", "tolerations": [{"operator": "Exists"}], "containers": [{"name": "a", "image": "a"}]}
    alone = "failover cluster.yaml --seeds 0 --jobs 1"
    return {
        "description": Original(Syntax.YAML, {"cluster.yaml": description}, alone, 1, 2),
        "stories": Original(Syntax.YAML, {"cluster.yaml": STORIES}, alone, 2, 2),
        "kubeadm": _make_plane(Syntax.YAML, KUBEADM, zones + leader),
        "cluster-api": _make_plane(Syntax.YAML, cluster_api, "require: {leader: 2m}"),
        "cluster-class": _make_plane(Syntax.YAML, cluster_class, leader),
        "k3s": _make_plane(
            Syntax.YAML, planes.K3S.replace("node-monitor-grace-period=20s", "leader-elect-lease-duration=2m"), zones + leader
        ),
        "rke2": _make_plane(Syntax.TEXT, planes.RKE2, zones + leader, 0, 2),
        "talos": _make_plane(
            Syntax.YAML, planes.TALOS.replace("  etcd:\n", f"{slow_manager}  etcd:\n"), f"{zones}require: {{leader: 5m}}"
        ),
        "talhelper": _make_plane(Syntax.YAML, talhelper, "require: {leader: 5m}"),
        "kube-vip": _make_plane(Syntax.YAML, planes.KUBE_VIP.replace('"30"', '"200"'), writes),
        "kube-vip-daemon-set": _make_plane(Syntax.YAML, planes.DAEMON_SET, writes, 2, 2),
        "haproxy": _make_plane(Syntax.KEYWORDS, planes.HAPROXY.replace("inter 5s", "inter 90s"), writes),
        "keepalived": _make_plane(Syntax.KEYWORDS, planes.KEEPALIVED.replace("advert_int 2", "advert_int 60"), writes),
        "members": _make_plane(Syntax.TEXT, planes.MEMBERS, "endpoint: balancer", 1, 2),
        "kubeconfig": _make_plane(Syntax.YAML, KUBECONFIG, zones + leader, 0, 2),
        "dump": _make_plane(Syntax.JSON, dump(flags=flags), leader, 2, 2),
        "dump-with-pod": _make_plane(Syntax.JSON, dump(saved_pod), leader, 1, 1),
        "described": _make_plane(Syntax.YAML, cluster_api, "", 0, 2)._replace(command="failover given --describe"),
    }


# ---- logs

HASHICORP = """\
2026-03-02T10:00:0{0}.000Z [INFO]  raft: initial configuration: index=1 servers="[{{Suffrage:Voter ID:a Address:a:8300}} \
{{Suffrage:Voter ID:b Address:b:8300}}]"
2026-03-02T10:00:0{0}.100Z [INFO]  raft: entering follower state: follower="Node at {1}:8300 [Follower]" leader=
2026-03-02T10:00:1{0}.000Z [INFO]  raft: entering candidate state: node="Node at {1}:8300 [Candidate]" term=2
2026-03-02T10:00:1{0}.100Z [INFO]  raft: election won: tally=2
2026-03-02T10:00:1{0}.200Z [INFO]  raft: entering leader state: leader="Node at {1}:8300 [Leader]"
"""


def record_rollout() -> str:
    cluster = AuditedCluster()
    cluster.roll_out("web")
    cluster.run_for(20)
    return "".join(f"{json.dumps(event)}\n" for event in cluster.events[:30])


def _list_logs() -> dict[str, Original]:
    managers = _copy(*(EXAMPLES / f"failover/kcm-{number}.log" for number in (1, 2)))
    members = _copy(*(EXAMPLES / f"failover/etcd-m{number}.log" for number in (1, 2, 3)))
    # Without its last words, only one line shows for how long the first manager has been leader.
    killed = "".join(line for line in managers["kcm-1.log"].splitlines(keepends=True) if "leaderelection lost" not in line)
    journal = "".join(f"Dec 26 {line[6:14]} cp-1 kcm[{line[21:29].strip()}]: {line}" for line in killed.splitlines(keepends=True))
    servers = {f"{name}.log": HASHICORP.format(second, name) for second, name in enumerate("ab")}
    folder = "check . --jobs 1"
    return {
        "two-leaders": Original(Syntax.LOG, managers, folder, 1, 8),
        "killed-leader": Original(Syntax.LOG, managers | {"kcm-1.log": killed}, folder, 1, evidence=("failed to renew",)),
        "journal": Original(Syntax.LOG, managers | {"kcm-1.log": journal}, folder, 1, evidence=("failed to renew",)),
        "successor": Original(Syntax.LOG, dict(reversed(managers.items())), folder, 1, evidence=("successfully acquired",)),
        "hashicorp": Original(Syntax.LOG, servers, folder, 1),
        "etcd": Original(Syntax.JSON_LINES, members, folder, 0),
        "audit": Original(Syntax.JSON_LINES, {"audit.log": record_rollout()}, "check audit.log --jobs 1", 0, 2),
        "audit-of-operator": Original(
            Syntax.JSON_LINES, _copy(EXAMPLES / "ports/audit.log"), "check audit.log --jobs 1", 0, has_stored_objects=True
        ),
    }


# ---- traces

HISTORY = "".join(
    f"{{:process {process}, :type :{type_}, :f :{verb}, :value {value}}}\n"
    for process, verb, value in ((0, "write", 1), (1, "read", "nil"))
    for type_ in ("invoke", "ok")
)
ANSWERS = (
    '{"meta":{"server":"3.6.14","operations":1}}\n{"i":0,"op":"Compact","req":{"revision":5},"resp":{"header":{"revision":1}}}\n'
)
ACCEPTED = '# Known differences.\n"same_answers: request 0 (Compact) err" = "It is reported."\n'


def _make_trace(path: Path, exit_code: int, weight: int = 4, specification: str = "") -> Original:
    files = _copy(path, *[MANUAL / specification] * bool(specification))
    options = f"--spec {specification}" if specification else ""
    return Original(Syntax.JSON_LINES, files, f"check {path.name} --jobs 1 {options}", exit_code, weight)


def _list_traces() -> dict[str, Original]:
    answers = {"answers.ndjson": ANSWERS}
    return {
        "facts": _make_trace(EXAMPLES / "raft.log", 1, 8),
        "facts-with-header": _make_trace(MANUAL / "lost-vote.ndjson", 1, 8),
        "objects": _make_trace(MANUAL / "packer.ndjson", 1)._replace(has_stored_objects=True),
        "watches": _make_trace(MANUAL / "misplaced-pod.ndjson", 1)._replace(has_stored_objects=True),
        "steps": _make_trace(MANUAL / "stale-write.ndjson", 1, 2, "fencing.py"),
        "run": _make_trace(ROOT / "traces/bad-vote-not-stored.ndjson", 1),
        "history": Original(Syntax.TEXT, {"stale.edn": HISTORY}, "check stale.edn --jobs 1", 1),
        "answers": Original(Syntax.JSON_LINES, answers, "check answers.ndjson --jobs 1", 1),
        "accepted": Original(Syntax.TOML, {"known.toml": ACCEPTED} | answers, "check answers.ndjson --accepted known.toml", 0),
    }


# ---- plans, scenarios and requests

PLAN = """\
- patch: {apiVersion: shop.example/v1, kind: Database, metadata: {name: orders}, spec: {size: 3}}
  assert: objects("databases").size() == 1
- create: {apiVersion: v1, kind: Pod, metadata: {name: a, labels: {app: a}}, spec: {containers: [{name: a, image: a}]}}
- lose-pod: {selector: {app: a}}
"""
INVARIANTS = """\
nodes: 1
environment: {MODE: test}
invariants:
  few_pods: objects("pods").size() <= 3
  ready: {eventually: 'objects("databases").all(d, d.?status.?ready.orValue(true))'}
"""
SCENARIO = "system: register\nsize: {servers: 1, clients: 2}\nexpected: holds\n"
EXPLORE = "explore s.yaml --set servers=1 --set clients=2 --jobs 1 --out out --no-suggestions"
"""A mutation may ask for a valid search that exceeds any budget, so the sizes are set again."""


def _take_steps() -> int:
    """Apply the setup of a plan, and send the requests of its steps. No operator runs, since that needs a socket."""
    operator = read_plan("plan.yaml").make_operator(["operator"])
    prepared = prepare(operator)
    cluster = Cluster(operator, prepared.snapshot, prepared.identity.certificate.decode())
    try:
        for step in operator.steps:
            if step.verb != "wait" and any(cluster.read(request).code >= 300 for request in list_requests(step, cluster)):
                return 3
            cluster.converge()
    except NotPossible:
        return 3
    return 0


def _send_requests() -> int:
    """Send a body with each verb to the API server of `serve`. As the original does, it may answer with an error of its own."""
    body = Path("body.json").read_bytes()
    client = Client()
    path = "/apis/apps/v1/namespaces/default/deployments"
    codes = [client.send("POST", path, body)[0]]
    client.send("POST", path, yaml.safe_load(_read(MANUAL / "api.yaml")))
    codes.append(client.send("PUT", f"{path}/api", body)[0])
    for type_ in ("merge-patch+json", "strategic-merge-patch+json", "apply-patch+yaml"):
        codes.append(client.send("PATCH", f"{path}/api?fieldManager=a", body, {"Content-Type": f"application/{type_}"})[0])
    return 0 if max(codes) < 300 else 3


def _list_others() -> dict[str, Original]:
    setup, _, deletion = _read(EXAMPLES / "ports/plan.yaml").partition("- delete")
    plan = {"plan.yaml": f"{setup}{PLAN}- delete{deletion}{INVARIANTS}"} | _copy(EXAMPLES / "ports/crd.yaml")
    body = json.dumps(yaml.safe_load(_read(MANUAL / "api.yaml")), indent=1)
    return {
        "plan": Original(Syntax.YAML, plan, _take_steps, 0, 2),
        "definition": Original(Syntax.YAML, dict(reversed(plan.items())), _take_steps, 0, 1),
        "scenario": Original(Syntax.YAML, {"s.yaml": SCENARIO}, EXPLORE, 0, 1),
        "interaction": Original(Syntax.TEXT, _copy(INTERACTION), f"interaction {INTERACTION.name}", 0, 2),
        "request": Original(Syntax.JSON, {"body.json": body}, _send_requests, 0),
    }
