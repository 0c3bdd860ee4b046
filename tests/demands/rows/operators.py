"""The options of `operator`, and the keys of its plan."""

import json
import shlex
import sys

from kubeproof.conformance.cli.init import EXAMPLES
from tests.attacks.inputs import run_once_without_faults
from tests.conformance.operators.harness import widgets
from tests.demands.table import Case, Demand, NoDemand, SameAs

COMMAND = shlex.join(widgets.COMMAND)
NO_FAULT = "--replay 'no fault'"
CRASH = "--only '^kill-after 1.*a-1 #1$'"
CREATE = {"create": widgets.CREATE.value}
ACCOUNT = {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "bare"}}
POD = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": {"containers": [{"name": "a", "image": "web"}]}}
MISSING = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "missing"}}
GADGETS = json.loads(json.dumps(widgets.DEFINITION).replace("Widget", "Gadget").replace("widget", "gadget"))
DIALS = "import os, socket, sys\nsocket.create_connection(('db.invalid', 5432)).recv(1)\nos.execv(sys.argv[1], sys.argv[1:])\n"
GREETS = "import socket\nserver = socket.create_server(('127.0.0.1', 5432))\nwhile True:\n    server.accept()[0].send(b'+')\n"
STUB = shlex.quote(f"db.invalid:5432={sys.executable} -S greets.py")
DEPLOYMENT = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: manager}
spec:
  selector: {matchLabels: {app: manager}}
  template:
    metadata: {labels: {app: manager}}
    spec: {containers: [{name: manager, image: manager, args: [ARGUMENT]}, {name: other, image: other}]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: manager}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
subjects: [{kind: Group, name: "system:serviceaccounts", apiGroup: rbac.authorization.k8s.io}]
"""
FILES = {
    "dials.py": DIALS,
    "greets.py": GREETS,
    "manager.yaml": DEPLOYMENT.replace("ARGUMENT", "gives-up"),
    "chart/Chart.yaml": "{apiVersion: v2, name: manager, version: 1.0.0}",
    "chart/values.yaml": "argument: harmless",
    "chart/templates/manager.yaml": DEPLOYMENT.replace("ARGUMENT", "{{ .Values.argument }}"),
    "bad.yaml": "argument: gives-up",
    "misspelt.yaml": "argumnet: gives-up",
}
GIVES_UP = "still fails at the end of step 1"


def operator(code, options=NO_FAULT, says="", command=COMMAND, **keys):
    plan = {"nodes": 1, "setup": [widgets.DEFINITION, ACCOUNT], "steps": [CREATE]} | keys
    line = f"operator plan.yaml {options} --patience 0.3 --jobs 1 -- {command}"
    return Case(line, code, FILES | {"plan.yaml": json.dumps(plan)}, says, patches=(run_once_without_faults,))


def slow(without, changed, idle, needs=()):
    return Demand(without, changed, idle, needs, is_slow=True)


def check_ports(code, options, says=""):
    command = f"{sys.executable} {EXAMPLES}/ports/allocator.py"
    line = f"operator {EXAMPLES}/ports/plan.yaml {NO_FAULT} {options} --patience 0.5 --jobs 1 -- {command}"
    return Case(line, code, says=says, patches=(run_once_without_faults,))


def count(kind, number):
    return {"counted": {"eventually": f'objects("{kind}").size() == {number}'}}


HOLDS = operator(0)
BUGGY = f"{COMMAND} first-only"
ARE_READY = {"ready": {"eventually": 'objects("pods").all(p, p.status.conditions.all(c, c.status == "True"))'}}
WITH_POD = {"setup": [widgets.DEFINITION, POD], "invariants": ARE_READY}
NAMES_PLACE = "It says where or under which name the manifests are installed, and is passed on as it is."
ROWS = {
    "operator plan": slow(
        HOLDS,
        operator(1, invariants=count("configmaps", 0)),
        Case(f"operator paln.yaml -- {COMMAND}", 3, says="paln.yaml"),
    ),
    "operator command": slow(
        operator(0, CRASH), operator(1, CRASH, command=BUGGY), operator(3, says="./manger", command="./manger")
    ),
    "operator --only": slow(
        operator(0, "--only '^kill-before 1.*a-1 #1$'", command=BUGGY),
        operator(1, CRASH, command=BUGGY),
        operator(3, "--only ^kil-after", "kil-after"),
    ),
    "operator --replay": slow(
        operator(0, command=BUGGY),
        operator(1, "--replay 'kill-after 1 create configmaps default/a-1 #1'", command=BUGGY),
        operator(3, "--replay 'no faults'", "'no faults'"),
    ),
    "operator --pairs": slow(
        operator(0, CRASH),
        operator(0, "--pairs --only '^kill-after 1[^+]*a-1 #1($| . kill-after)'", "of faults, the closest first"),
        operator(2, f"--pairs {NO_FAULT}", "--pairs asks for two faults"),
    ),
    "kubeproof.toml operators.faults": SameAs("operator --pairs"),
    "operator --upgrade-from": slow(
        operator(3, "--only '^upgrade 1$'", "no test matches"),
        operator(0, f"--only '^upgrade 1$' --upgrade-from {shlex.quote(COMMAND)}"),
        operator(2, f"{NO_FAULT} --upgrade-from {shlex.quote(COMMAND)}", "--upgrade-from names an older version"),
    ),
    "operator --spec": slow(
        check_ports(0, ""),
        check_ports(1, f"--spec {EXAMPLES}/ports/design.py", "follows_specification"),
        operator(3, "--spec desing.py", "desing.py"),
    ),
    "operator --service-account": slow(
        HOLDS,
        operator(1, f"{NO_FAULT} --service-account default/bare", "no_denied_request"),
        operator(3, "--service-account default/bear", "default/bear"),
    ),
    "operator --stub": slow(
        operator(3, command=f"{sys.executable} -S dials.py {COMMAND}"),
        operator(0, f"{NO_FAULT} --stub {STUB}", command=f"{sys.executable} -S dials.py {COMMAND}"),
        operator(3, f"--network host --stub {STUB}", "--stub"),
        needs=("unshare",),
    ),
    "operator --release": slow(
        HOLDS, operator(0, f"{NO_FAULT} --release 1.34", "Kubernetes 1.34"), operator(3, "--release ''", "release")
    ),
    "operator --network": NoDemand("It says what the operator may reach, and asks for no check."),
    "operator --patience": NoDemand("It says how long each step of each test waits."),
    "operator --resume": NoDemand("It reuses the results of the same tests, which changes no verdict."),
    "operator --accept": NoDemand("It edits the plan's `accept`."),
    "plan accept": NoDemand("It only excuses an effect. A misspelt id excuses nothing, and a complete run names it."),
    "plan hazards": NoDemand("It only excuses a violation under `conform`. A misspelt name excuses nothing."),
    "plan invariants": slow(
        HOLDS,
        operator(1, invariants={"small": 'objects("widgets").all(w, w.spec.size < 2)'}),
        operator(
            2,
            says="small is about each Gadget",
            setup=[widgets.DEFINITION, GADGETS],
            invariants={"small": 'objects("gadgets").all(g, g.spec.size < 2)'},
        ),
    ),
    "plan setup": slow(
        operator(0, invariants=count("pods", 0)),
        operator(1, invariants=count("pods", 0), setup=[widgets.DEFINITION, POD]),
        operator(3, says="crd.yaml", setup=["crd.yaml"]),
    ),
    "plan images": slow(
        operator(0, **WITH_POD),
        operator(1, images=["web=unready"], **WITH_POD),
        operator(2, says="the pattern wbe", images=["wbe=unready"], **WITH_POD),
    ),
    "plan nodes": slow(
        operator(0, invariants=count("nodes", 1)),
        operator(1, invariants=count("nodes", 1), nodes=2),
        "Each cluster of a test has that many nodes.",
    ),
    "plan namespace": NoDemand("It is the default for the plan's objects, and is created with the setup."),
    "plan environment": NoDemand("Its variables are passed to the user's program, which alone knows what it reads."),
    "plan replaces": slow(
        operator(0, **WITH_POD),
        operator(1, replaces=["kube-scheduler"], steps=[CREATE, {"create": POD}]),
        operator(3, says="did you mean kube-scheduler", replaces=["kube-sheduler"]),
    ),
    "plan steps": slow(
        operator(0, invariants=count("widgets", 1)),
        operator(1, invariants=count("widgets", 1), steps=[CREATE, {"delete": widgets.WIDGET}]),
        operator(3, says="missing", steps=[{"delete": MISSING}]),
    ),
    "plan steps.assert": slow(
        HOLDS,
        operator(1, steps=[CREATE | {"assert": 'objects("widgets").size() == 2'}]),
        operator(3, says="widgtes", steps=[CREATE | {"assert": 'objects("widgtes").size() == 2'}]),
    ),
    "plan steps.select": SameAs("plan steps"),
    "plan steps.optional": NoDemand("It allows a step to be rejected, and the result names each such step."),
    "plan steps.rest": NoDemand("It says whether the next step waits for this one."),
    "plan deploy": slow(
        HOLDS, operator(2, says=GIVES_UP, deploy="manager.yaml"), operator(3, says="manger.yaml", deploy="manger.yaml")
    ),
    "plan deploy.from": SameAs("plan deploy"),
    "plan deploy.container": slow(
        operator(2, says=GIVES_UP, deploy="manager.yaml"),
        operator(0, deploy={"from": "manager.yaml", "container": "other"}),
        operator(3, says="ohter", deploy={"from": "manager.yaml", "container": "ohter"}),
    ),
    "plan deploy.set": slow(
        operator(0, deploy="chart"),
        operator(2, says=GIVES_UP, deploy={"from": "chart", "set": {"argument": "gives-up"}}),
        operator(2, says="deploy.set.argumnet", deploy={"from": "chart", "set": {"argumnet": "gives-up"}}),
        needs=("helm",),
    ),
    "plan deploy.values": slow(
        operator(0, deploy="chart"),
        operator(2, says=GIVES_UP, deploy={"from": "chart", "values": "bad.yaml"}),
        operator(2, says="misspelt.yaml in deploy.values", deploy={"from": "chart", "values": "misspelt.yaml"}),
        needs=("helm",),
    ),
    "plan deploy.release": NoDemand(NAMES_PLACE),
    "plan deploy.namespace": NoDemand(NAMES_PLACE),
    "plan deploy.args": NoDemand("It says whether the command gets the arguments of the container."),
    "plan deploy.files": NoDemand("Its files are mounted for the user's program, which alone knows what it reads."),
}
