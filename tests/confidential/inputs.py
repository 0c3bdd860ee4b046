"""Each kind of input that can have confidential values, with the commands that read it.

A function writes its files into the current folder, and yields each command line with its expected exit code. Most inputs are
violated or invalid in a confidential field, since a result that holds quotes nothing.
"""

import json
import shutil
import subprocess
import sys
import tarfile
from pathlib import Path

import pytest
import yaml

from tests.confidential.markers import LABELS, PIN, get, list_marked_paths, put
from tests.conformance.operators.harness.widgets import DEFINITION

INPUTS = {}
VIOLATED = {1}
INVALID = {3}
ANY_VERDICT = {0, 1, 2, 3}
ROLLOUT = "--nodes 2 --event rollout --jobs 1"
SERVICE = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "web"},
    "spec": {"selector": LABELS, "ports": [{"port": 80}]},
}
NODE = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "a"}, "status": {"allocatable": {"pods": "1"}}}


def declare(write):
    INPUTS[write.__name__.removeprefix("write_")] = write
    return write


def save(name, *values):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    lines = [json.dumps(value, separators=(",", ":")) + "\n" for value in values]
    Path(name).write_text(yaml.safe_dump_all(map(json.loads, lines)) if name.endswith(".yaml") else "".join(lines))


def locate(value):
    prefix = "api" if value["apiVersion"] == "v1" else "apis"
    return f"/{prefix}/{value['apiVersion']}/namespaces/default/{value['kind'].lower()}s"


def read_run(path, codes):
    yield f"show {path}", {0}
    yield f"export {path} --format itf", {0}
    yield f"export {path} --format shiviz", {0}
    yield f"check {path}", codes


# ---- logs


def store(value, version):
    return value | {
        "metadata": value["metadata"]
        | {"uid": "u", "creationTimestamp": "2020-01-01T00:00:00Z", "resourceVersion": str(version), "generation": 1}
    }


def audit(second, verb, stored, sent=None, **status):
    group, _, version = stored["apiVersion"].rpartition("/")
    name = stored["metadata"]["name"]
    event = {
        "kind": "Event",
        "apiVersion": "audit.k8s.io/v1",
        "level": "RequestResponse",
        "auditID": str(second),
        "stage": "ResponseComplete",
        "requestURI": locate(stored) + ("" if verb == "create" else f"/{name}"),
        "verb": verb,
        "user": {"username": "ops"},
        "userAgent": "tool/v1",
        "objectRef": {
            "resource": f"{stored['kind'].lower()}s",
            "namespace": "default",
            "name": name,
            "apiGroup": group,
            "apiVersion": version,
        },
        "responseStatus": status or {"code": 201 if verb == "create" else 200},
        "requestReceivedTimestamp": f"2026-01-01T00:00:{second:02}.000000Z",
        "stageTimestamp": f"2026-01-01T00:00:{second:02}.010000Z",
    }
    return event | ({"requestObject": sent} if sent else {}) | ({} if status else {"responseObject": stored})


@declare
def write_two_values_at_one_revision(markers):
    old, new = markers.draw_versions()
    save("audit.log", audit(1, "create", store(old, 10), old), audit(3, "get", store(new, 10)))
    yield "check audit.log", ANY_VERDICT if old["kind"] == "Widget" else VIOLATED  # Its definition may have changed.


@declare
def write_lost_writes(markers):
    old, new = markers.draw_versions()
    path = markers.choice(list_marked_paths(new))
    patch = [{"op": "replace", "path": "".join(f"/{str(key).replace('/', '~1')}" for key in path), "value": get(new, path)}]
    unlogged = audit(2, "patch", old, patch, code=200) | {"level": "Request"}
    events = [audit(1, "create", store(old, 10), old), unlogged, audit(3, "update", store(old, 12), store(new, 11))]
    events += [
        audit(4, "patch", store(new, 13), {"metadata": {"labels": None}}),
        audit(5, "update", store(old, 14), store(old, 10)),
    ]
    save("audit.log", *events)
    yield "check audit.log", VIOLATED


@declare
def write_errors_in_a_bundle(markers):
    value = markers.draw_deployment()
    login = value["metadata"]["annotations"]["example.com/copy"]
    denials = [audit(second, "create", value, value, code=403, message=f"the webhook denies {login}") for second in range(1, 9)]
    save("logs/audit.log", *denials)
    error = markers.choice(("&Container{Env:[]EnvVar{EnvVar{Name:DB,Value:%s}}}", "mysql://root:%s@db", "Bearer %s"))
    Path("logs/kcm.log").write_text(
        "I0101 00:00:01.000000 9 leaderelection.go:271] successfully acquired lease kube-system/kube-controller-manager\n"
        "I0101 00:00:20.000000 9 leaderelection.go:297] failed to renew lease kube-system/kube-controller-manager: "
        f"{error % markers.draw_word()}\n"
    )
    save("logs/objects.yaml", *markers.draw_objects())
    with tarfile.open("bundle.tar", "w") as archive:
        archive.add("logs")
    yield "check bundle.tar", {0, 2}


@declare
def write_watches(markers):
    versions = markers.draw_versions()
    resource = f"{versions[0]['kind'].lower()}s"
    line = {"kind": "LIST", "t": "2026-01-01T00:00:00Z", "resourceVersion": "10"}
    save(
        "watches.ndjson",
        *(line | {"stream": f"a{n}/{resource}", "items": [store(value, 10)]} for n, value in enumerate(versions)),
    )
    yield "check watches.ndjson", VIOLATED


@declare
def write_unexplained_write(markers):
    from kubeproof.impl.client.requests import DEPLOYMENTS
    from tests.conformance.systems.kubernetes.logs.audited import AuditedCluster, build_template, write_log

    template = put(build_template("web", ""), ("spec", "containers"), [markers.draw_container()])
    cluster = AuditedCluster()
    cluster.create(DEPLOYMENTS, "web", replicas=1, selector={"matchLabels": LABELS}, template=template)
    cluster.run_for(100)
    cluster.change(DEPLOYMENTS, "web", paused=True)
    events = json.loads(json.dumps(cluster.events))
    wrong = markers.draw_container()
    for event in events:
        for body in (event["requestObject"], event["responseObject"]):
            if event["objectRef"]["resource"] == "pods" and "spec" in body:
                body["spec"]["containers"][0] |= wrong
    write_log(Path("audit.log"), events)
    items = [store(value, 1) for value in markers.draw_objects()]
    save("snapshot.yaml", {"apiVersion": "v1", "kind": "List", "items": items})
    yield "check audit.log snapshot.yaml --jobs 1", VIOLATED


# ---- what other programs print


def draw_panic(markers):
    """Return the last words of a program. Some are so long that shortening them cuts the password off from its host."""
    forms = ("postgres://kine:%s@db/state", "mysql://kine:a@%s@db", "kine:%s@tcp(db:3306)/state", "host=db password=%s")
    return f"panic: {markers.choice(('', 'x' * 460))} cannot open {forms[markers.number % len(forms)] % markers.draw_word()}"


def make_header(system, **options):
    return {"kubeproof": "run", "version": 1, "system": system, "options": options}


@declare
def write_panics(markers):
    panic = {"action": "panic", "actor": "1", "time_ms": 1, "args": {"reason": draw_panic(markers)}}
    save("store.ndjson", make_header("etcd"), panic)
    yield "replay store.ndjson", VIOLATED
    yield from read_run("store.ndjson", VIOLATED)
    state = {"term": 0, "vote": "", "commit": 0, "role": "StateFollower", "last_index": 0, "voters": [], "voters_outgoing": []}
    save("raft.ndjson", make_header("raft"), {"action": "start", "actor": "1", "time_ms": 0, "state": state}, panic)
    yield from read_run("raft.ndjson", VIOLATED)
    save("facts.ndjson", {"fact": "panic", "node": "1", "reason": draw_panic(markers)})
    yield "check facts.ndjson", VIOLATED


@declare
def write_errors_of_a_store(markers):
    error = {"code": 3, "name": "InvalidArgument", "msg": draw_panic(markers)}
    request = {"op": "Range", "req": {"key": "a"}}
    save("answers.ndjson", {"meta": {"server": "3.6.14", "operations": 1}}, {"i": 0, **request, "err": error})
    yield "check answers.ndjson", VIOLATED
    events = [{"action": "invoke", "args": request}, {"action": "return", "args": {"err": error}}]
    save("store.ndjson", make_header("etcd"), *({"actor": "c1", "time_ms": 1} | event for event in events))
    yield from read_run("store.ndjson", ANY_VERDICT)


@declare
def write_errors_of_an_api_server(markers):
    value = markers.draw_secret()
    failures = [audit(second, "update", store(value, 10), code=500, message=draw_panic(markers)) for second in range(2, 9)]
    save("audit.log", audit(1, "create", store(value, 10), value), *failures)
    yield "check audit.log", ANY_VERDICT


@declare
def write_crashing_programs(markers):
    Path("crash").write_text(f"#!/bin/sh\necho '{draw_panic(markers)}' >&2\nexit 2\n")
    Path("crash").chmod(0o700)
    yield "explore raft-elections --node ./crash --jobs 1", INVALID
    yield "conform elector --jobs 1 --out out/logs -- ./crash", {2, 3}
    yield "conform scheduler binding --jobs 1 --out out/logs -- ./crash", {2, 3}
    yield "conform scheduler corpus --family scheduler-volumes --jobs 1 --out out/logs -- ./crash", {2, 3}
    save("plan.yaml", {"steps": [{"create": markers.draw_secret()}]})
    yield "operator plan.yaml --jobs 1 --out out/logs -- ./crash", {2, 3}
    yield "operator plan.yaml --jobs 1 --stub 5432=./crash -- ./crash", {2, 3}
    if shutil.which("etcd"):
        yield "conform apiserver --out out/logs -- ./crash", {2, 3}


# ---- manifests


@declare
def write_manifests(markers):
    save("old.yaml", SERVICE, *markers.draw_objects())
    save("new.yaml", SERVICE, *markers.draw_objects())
    yield f"manifests new.yaml --from old.yaml {ROLLOUT} --out out/runs", VIOLATED
    run = min(Path("out/runs").iterdir())
    yield f"replay {run}", {0}
    yield from read_run(run, VIOLATED)


@declare
def write_failing_invariant(markers):
    save("new.yaml", markers.draw_deployment())
    conversion = markers.choice(("url", "ip", "timestamp"))
    value = f"{conversion}(p.spec.containers[0].args[0])"
    yield f"""manifests new.yaml {ROLLOUT} --always 'a=objects("pods").all(p, {value} == {value})'""", VIOLATED | INVALID


@declare
def write_repository(markers):
    if not (shutil.which("helm") and shutil.which("kustomize")):
        pytest.skip("no helm or no kustomize")
    save("chart/Chart.yaml", {"apiVersion": "v2", "name": "web", "version": "1.0.0"})
    save("chart/values.yaml", {"deployment": put(markers.draw_deployment(), ("spec", "replicas"), 1)})
    save("chart/templates/secret.yaml", markers.draw_secret())
    Path("chart/templates/web.yaml").write_text("{{ toYaml .Values.deployment }}")
    save("overlay/web.yaml", markers.draw_deployment())
    generator = {"name": "web", "literals": [f"login={markers.draw_word()}"]}
    save("overlay/kustomization.yaml", {"resources": ["web.yaml"], "secretGenerator": [generator]})
    yield "init", {0}
    for command in ("init -q", "add chart overlay kubeproof.toml", "-c user.name=a -c user.email=a@example.com commit -qm base"):
        subprocess.run(["git", *command.split()], check=True)
    save("chart/values.yaml", {"deployment": put(markers.draw_deployment(), ("spec", "strategy"), {"type": "Recreate"})})
    patch = {"patch": json.dumps(markers.draw_plain_secret() | {"metadata": None})}
    save("overlay/kustomization.yaml", {"resources": ["web.yaml"], "patches": [patch]})
    yield "verify --base HEAD --jobs 1 --out out/runs --summary out/summary.md", VIOLATED | INVALID


@declare
def write_placement(markers):
    save("cluster.yaml", NODE, markers.draw_secret())
    save("web.yaml", markers.draw_deployment())
    yield "schedule --cluster cluster.yaml --pod web.yaml", VIOLATED


@declare
def write_control_plane(markers):
    container = markers.draw_container() | {"name": "kube-apiserver", "image": "kube-apiserver:v1.34.0"}
    container["command"] = ["kube-apiserver", f"--oidc-client-id={markers.draw_word()}"]
    metadata = {"name": "kube-apiserver", "namespace": "kube-system", "labels": {"component": "kube-apiserver"}}
    save("apiserver.yaml", {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {"containers": [container]}})
    endpoint = f"postgres://k3s:{markers.draw_word()}@db:5432/k3s"
    save("config.yaml", {"token": markers.draw_word(), "datastore-endpoint": endpoint, "tls-san": ["api"]})
    save("web.yaml", *markers.draw_objects())
    save("cluster.yaml", {"zones": {"a": {"control-plane": 2, "workers": 2}}, "failures": ["machine"], "workloads": ["web.yaml"]})
    yield "failover cluster.yaml apiserver.yaml --seeds 0", VIOLATED
    yield "failover cluster.yaml config.yaml --seeds 0", {0, 1, 2}
    yield "failover cluster.yaml apiserver.yaml config.yaml --describe", {0}


@declare
def write_explored_workload(markers):
    save("web.yaml", *markers.draw_objects())
    invariant = """'few=objects("pods").size() <= 2'"""
    yield f"explore failover web.yaml --set fault=crash workload=rollout --always {invariant} --jobs 1 --out out/runs", VIOLATED


DESIGN = """from kubeproof.spec import Design
design = Design("logins", sender="system:serviceaccount:kube-system:ttl-after-finished-controller")
Login = design.value("Login")
Deployment = design.kind("Deployment", resource="deployments.apps", users=["create"])
Deployment.field("login", Login, "spec.template.spec.containers[0].env[name=DB].value", users=["update"], required=True)
Secret = design.kind("Secret", resource="secrets", users=["create"])
Secret.field("login", Login, "data.login", users=["update"], required=True)
Job = design.kind("Job", resource="jobs.batch", users=[])

@design.controller
def expire(do):
    do.delete(do.get(Job))

@design.on_update(by=["user"])
def variable_stays(old: Deployment, new: Deployment):
    return old.login == new.login

@design.on_update(by=["user"])
def login_stays(old: Secret, new: Secret):
    return old.login == new.login
"""


@declare
def write_samples_of_a_design(markers):
    Path("logins.py").write_text(DESIGN)
    deployment = markers.draw_deployment() | {"x-values": {"login": [markers.draw_word()]}}
    plain = markers.draw_plain_secret() | {"x-fixed": True}
    save("logins.yaml", deployment, markers.draw_secret(), plain)
    yield "explore logins.py --set steps=1 waits=0 faults=0 --jobs 1 --out out/runs", VIOLATED
    run = min(Path("out/runs").rglob("*.ndjson"))
    yield f"replay {run} --model logins.py", {0}
    yield f"show {run}", {0}
    save("wrong.yaml", deployment | {"x-values": {"login": markers.choice((markers.draw_word(), [PIN]))}})
    yield "explore logins.py --samples wrong.yaml --jobs 1", INVALID


@declare
def write_wrong_type(markers):
    objects = markers.draw_objects()
    paths = list_marked_paths(objects)
    path = paths[markers.number % len(paths)]
    word = markers.draw_word()
    mistakes = [(path, PIN), (path, [word]), (path, {"a": word})]
    mistakes += [(path[:end], [get(objects, path[:end])]) for end in range(2, len(path))]
    save("wrong.yaml", *put(objects, *markers.choice(mistakes)))
    save("node.yaml", NODE)
    yield f"manifests wrong.yaml {ROLLOUT} --no-suggestions", VIOLATED | INVALID
    yield "schedule --cluster node.yaml --pod wrong.yaml", VIOLATED | INVALID


@declare
def write_wrong_file(markers):
    word = markers.draw_word()
    secret = json.dumps({"stringData": {"a": word}, "kind": "Secret"})
    texts = (f"PASSWORD={word}\n", secret, secret[:-25], f"[{secret}]", f"stringData:\n  a: !{word}\n", f"password: {word}\n")
    Path("wrong").write_text(texts[markers.number % len(texts)])
    for command in ("check", "manifests", "failover", "replay", "show", "explore", "interaction"):
        yield f"{command} wrong", INVALID
    yield "operator wrong -- true", INVALID


# ---- servers and operators


@declare
def write_served_objects(markers):
    pytest.importorskip("uvicorn")
    save("objects.yaml", DEFINITION, *markers.draw_objects())
    yield "serve --api-only --apply objects.yaml --out out/run.ndjson -- true", {0}
    yield "check out/run.ndjson", {0}
    yield "serve --api-only --apply objects.yaml --keep-values --out whole.ndjson -- true", {0}
    lines = [*map(json.loads, Path("whole.ndjson").read_text().splitlines())]
    paths = [path for path in list_marked_paths(lines) if lines[path[0]]["action"] == "response"]
    path = paths[markers.number % len(paths)]
    save("whole.ndjson", *put(lines, path, get(lines, path) + "AAAA"))
    yield from read_run("whole.ndjson", VIOLATED)


@declare
def write_operator_plan(markers):
    plan = {"nodes": 1, "setup": [DEFINITION, markers.draw_secret()], "steps": [{"create": markers.draw_widget()}]}
    save("plan.yaml", plan | {"environment": {"LOGIN": markers.draw_word()}})
    command = f"{sys.executable} -S {Path(__file__).with_name('careless_operator.py')}"
    yield f"operator plan.yaml --only '^kill-after 1.*widgets' --patience 0.5 --jobs 1 --out out/logs -- {command}", VIOLATED
