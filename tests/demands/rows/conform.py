"""The options of the subcommands of `conform`."""

import shlex
import sys
from pathlib import Path

from tests.attacks.inputs import run_once_without_faults
from tests.conformance.conform import test_store
from tests.conformance.conform.apiserver import front
from tests.conformance.conform.cluster import served as clusters
from tests.conformance.serve.server import served
from tests.demands.table import Case, Demand, NoDemand, SameAs

TESTS = Path(__file__).parents[2] / "conformance/conform"
WAITS = NoDemand("It says how long each test waits or works.")
CREDENTIAL = NoDemand("It only gives access to the server, and one that is wrong ends the command before any check.")
EXCUSES = NoDemand("It only excuses what it names, so a name that applies to nothing excuses nothing.")
PAUSE_ONCE = "'once=mkdir done && kill -STOP {pid} && sleep 3 && kill -CONT {pid}'"
SHARED = {"--accepted": SameAs("conform store --accepted"), "--update-accepted": NoDemand("It writes the file of --accepted.")}


def slow(without, changed, idle, needs=()):
    return Demand(without, changed, idle, needs, is_slow=True)


def name_rows(command, rows):
    return {f"conform {command} {name}": row for name, row in (SHARED | rows).items()}


def manager(code, options, says=""):
    return Case(
        f"conform controller-manager --jobs 2 --patience 1 {options}", code, says=says, patches=(run_once_without_faults,)
    )


def with_manager(without, changed, idle):
    return slow(without, changed, idle, ("kube-controller-manager",))


PLAIN = "replicaset --replay 'no fault'"
FREEZE = "replicaset --only '^freeze 1'"
GENERATE = "--generate 1 --family replica-set --replay 'no fault'"
COMPONENT = {
    "plans": with_manager(
        manager(0, PLAIN), manager(0, f"quota {PLAIN}", "quota"), manager(3, "replicaste --only .", "replicaste")
    ),
    "--only": with_manager(
        manager(2, f"{PLAIN} --forbid at_most_one_pod"),
        manager(1, f"{FREEZE} --forbid at_most_one_pod"),
        manager(3, "replicaset --only '('", "--only"),
    ),
    "--forbid": with_manager(
        manager(0, FREEZE),
        manager(1, f"{FREEZE} --forbid replicas_not_exceeded"),
        manager(2, f"{PLAIN} --forbid replicas_not_exceeded", "replicas_not_exceeded is forbidden, but no test"),
    ),
    "--scripts": SameAs("conform controller-manager plans"),
    "--generate": with_manager(
        manager(0, GENERATE, "1 plan"),
        manager(0, GENERATE.replace("1", "2"), "2 plans"),
        manager(3, "replicaset --generate 1", "--generate"),
    ),
    "--seed": with_manager(
        manager(0, GENERATE), manager(0, f"{GENERATE} --seed 7", "from seed 7"), manager(3, "replicaset --seed 7", "--seed")
    ),
    "--family": with_manager(
        manager(0, GENERATE),
        manager(2, f"{GENERATE} --family job", "no plan of --family"),
        manager(3, "--generate 1 --family spread", "spread"),
    ),
    "--baseline": with_manager(
        manager(0, GENERATE), manager(3, f"{GENERATE} --baseline false"), manager(3, "--generate 1 --baseline ./odl", "./odl")
    ),
    "--upgrade-from": with_manager(
        manager(3, "replicaset --only '^upgrade 1$'", "no test matches"),
        manager(0, "replicaset --only '^upgrade 1$' --upgrade-from kube-controller-manager"),
        manager(3, "replicaset --upgrade-from ./odl", "./odl"),
    ),
    "--replay": with_manager(
        manager(0, GENERATE.replace("1", "2"), "2 plans"),
        manager(0, "--generate 2 --family replica-set --replay 'plan 2 (replica-set)'", "1 plan"),
        manager(3, "--generate 2 --family replica-set --replay 'plan 2 (job)'", "with these families"),
    ),
    "--pairs": SameAs("operator --pairs"),
    "--release": SameAs("operator --release"),
    "--custom-controller": EXCUSES,
    "--no-flags": NoDemand("It says how the command is started."),
    "--patience": WAITS,
    "--resume": NoDemand("It reuses the results of the same tests, which changes no verdict."),
}
SCHEDULER = {  # One function defines both commands.
    name: SameAs(f"conform controller-manager {name}") if isinstance(row, Demand) else row for name, row in COMPONENT.items()
}


def serve_cluster(folder, servers):
    return {"pid": str(servers.enter_context(served(folder)).process.pid)}


def cluster(code, options, says="", kubeconfig="kubeconfig"):
    files = {
        "scaling.yaml": clusters.SCALING,
        "older.yaml": clusters.SCALING + 'release: "1.34"',
        "newer.yaml": clusters.SCALING + 'release: "1.35"',
        "wrong.yaml": clusters.SCALING + 'invariants:\n  none: objects("pods").size() == 0',
    }
    line = f"conform cluster --kubeconfig {kubeconfig} --no-shrink {options}"
    return Case(line, code, files, says, serve_cluster)


def refuse(line, says):
    return Case(f"conform {line}", 3, says=says)


def refuse_cluster(options, says):
    return refuse(f"cluster --kubeconfig absent {options}", says)


SCALES = cluster(0, "scaling.yaml")
CLUSTER = {
    "plans": slow(SCALES, cluster(1, "wrong.yaml"), refuse_cluster("deploymnet", "deploymnet")),
    "--kubeconfig": slow(
        SCALES, cluster(3, "scaling.yaml", "scaling.yaml", kubeconfig="scaling.yaml"), refuse_cluster("job", "absent")
    ),
    "--context": slow(SCALES, cluster(3, "scaling.yaml --context other", "other"), refuse_cluster("--context ''", "--context")),
    "--generate": slow(
        cluster(0, "--generate 1 --family replica-set", "1 of 1 case"),
        cluster(0, "--generate 2 --family replica-set", "2 of 2 cases"),
        "Each of its plans is drawn for the components that the cluster has, and a run without any plan is unknown.",
    ),
    "--family": slow(
        cluster(0, "--generate 1 --family replica-set"),
        cluster(2, "--generate 1 --family replica-set --family job", "no plan of --family job"),
        refuse_cluster("--generate 1 --family jbo", "jbo"),
    ),
    "--seed": slow(SCALES, cluster(3, "scaling.yaml --seed 1", "--seed"), refuse_cluster("job --seed 1", "--seed")),
    "--failover": slow(
        SCALES,
        cluster(2, "--failover idle=true --rounds 1", "the fault idle changed nothing"),
        refuse_cluster("--failover restart=", "NAME=COMMAND"),
    ),
    "--rounds": slow(
        cluster(0, f"--failover {PAUSE_ONCE} --rounds 1"),
        cluster(2, f"--failover {PAUSE_ONCE} --rounds 2", "once"),
        refuse_cluster("--rounds 3", "--rounds"),
    ),
    "--cluster-nodes": slow(
        SCALES,
        cluster(0, "scaling.yaml --cluster-nodes pause", "pods that run pause"),
        refuse_cluster("--cluster-nodes ''", "--cluster-nodes"),
    ),
    "--scheduler-name": slow(
        SCALES,
        cluster(2, "scaling.yaml --scheduler-name volcano --patience 3", "volcano"),
        refuse_cluster("--scheduler-name ''", "--scheduler-name"),
    ),
    "--release": slow(
        SCALES, cluster(0, "scaling.yaml --release 1.35", "Kubernetes 1.35"), refuse_cluster("job --release one", "one")
    ),
    "--allow-workloads": NoDemand("It is a consent, and asks for no check."),
    "--no-shrink": NoDemand("It only omits the search for a shorter example."),
    "--patience": WAITS,
}


def serve_api(folder, servers):
    server = servers.enter_context(served(folder, "--api-only"))
    servers.enter_context(front.run_front(server, front.Bug("dryRun=All"), folder / "front"))
    return {"pid": str(server.process.pid)}


def context(code, options="", says="", kubeconfig="kubeconfig"):
    secret = {"secret.yaml": "{apiVersion: v1, kind: Secret, type: kubernetes.io/tls}"}
    line = f"conform apiserver --kubeconfig {kubeconfig} --context kubeproof --no-races --duration 0 --seed 1 {options}"
    return Case(line, code, secret, says, serve_api)


def started(code, options="", says="", faults="none"):
    line = f"conform apiserver --servers 1 --faults {faults} --resource configmaps --no-races --duration 0 --seed 1 {options}"
    return Case(line, code, says=says)


def with_server(changed, idle):
    return slow(started(0), changed, idle, ("kube-apiserver", "etcd"))


SERVES = context(0)
APISERVER = {
    "command": with_server(started(3, "-- false"), refuse("apiserver --context a -- ./fork", "COMMAND")),
    "--servers": NoDemand("It says how many servers are started, and is refused with --context."),
    "--etcd": with_server(started(3, "--etcd ./ectd", "./ectd"), refuse("apiserver --etcd ''", "--etcd")),
    "--store": with_server(started(3, "--store false"), refuse("apiserver --store kine --etcd etcd", "--store")),
    "--faults": with_server(
        started(0, says="delay", faults="delay"),
        refuse("apiserver --context a --faults pause", "--faults"),
    ),
    "--context": slow(
        SERVES,
        SERVES._replace(command=SERVES.command.replace("kubeconfig --context kubeproof", "front --context front"), exit=1),
        refuse("apiserver --context ''", "--context"),
    ),
    "--kubeconfig": slow(
        SERVES, context(3, "", "absent", kubeconfig="absent"), refuse("apiserver --kubeconfig a", "--kubeconfig")
    ),
    "--resource": slow(
        SERVES, context(3, "--resource configmpas", "configmpas"), refuse("apiserver --resource Pod", "--resource")
    ),
    "--object": slow(
        context(0, "--resource secrets"),
        context(3, "--resource secrets --object secret.yaml"),
        context(3, "--object secret.yaml", "secret.yaml"),
    ),
    "--custom-fault": slow(
        SERVES,
        context(2, "--custom-fault idle=true", "the fault idle changed nothing"),
        refuse("apiserver --custom-fault restart=", "NAME=COMMAND"),
    ),
    "--rounds": slow(
        context(0, f"--custom-fault {PAUSE_ONCE}"),
        context(3, f"--custom-fault {PAUSE_ONCE} --rounds 2", "once"),
        "Each round has a phase of concurrent clients, also without a fault.",
    ),
    "--forbid": slow(
        SERVES,
        context(2, "--forbid last_finalizer_removes_successor", "last_finalizer_removes_successor is forbidden, but no phase"),
        refuse("apiserver --forbid last_finalizer", "last_finalizer"),
    ),
    "--no-races": NoDemand("It only omits a phase, and the result says so."),
    "--seed": NoDemand("It only decides the random choices of the clients, which each test has."),
    "--duration": WAITS,
    "--timeout": WAITS,
}


def serve_store(_, servers):
    return {"url": servers.enter_context(test_store.serving())}


def store(code, options="--only counts", says="", files=None):
    return Case(f"conform store --endpoint {{url}} --duration 0 {options}", code, files or {}, says, serve_store)


def refuse_store(options, says):
    return refuse(f"store --endpoint '' {options}", says)


COUNTS = store(0)
STORE = {
    "--endpoint": slow(COUNTS, store(3, "--only counts --endpoint ftp://127.0.0.1"), refuse_store("", "--endpoint")),
    "--only": slow(store(2, "--only compact"), COUNTS, store(2, "--only cuonts", "--only selects nothing")),
    "--compact": slow(
        store(2, "--only '^compacted_read'"),
        store(0, "--only '^compacted_read' --compact"),
        "It is a consent to the needs of compaction, and these are checked unless the user's --only omits them.",
    ),
    "--custom-fault": slow(
        COUNTS,
        store(2, "--only counts --custom-fault idle=true", "idle"),
        refuse_store("--custom-fault restart=", "NAME=COMMAND"),
    ),
    "--rounds": slow(
        store(2, "--only counts --custom-fault 'once=mkdir done'"),
        store(3, "--only counts --custom-fault 'once=mkdir done' --rounds 2", "once"),
        refuse_store("--rounds 2", "--rounds"),
    ),
    "--accepted": slow(
        COUNTS,
        store(3, "--only counts --accepted accepted.toml", "accepted.toml", {"accepted.toml": "counts = 1"}),
        refuse_store("--accepted acepted.toml", "acepted.toml"),
    ),
    "--stress": NoDemand("It is a consent to more moments for --custom-fault, and is refused without that."),
    "--release": NoDemand("It only excuses what an older Kubernetes does not need, and a malformed one is refused."),
    **dict.fromkeys(["--cacert", "--cert", "--key", "--user"], CREDENTIAL),
    "--duration": WAITS,
    "--timeout": WAITS,
}


def elector(code, options="--only '^create$'", says="", trait=""):
    driver = shlex.join([sys.executable, str(TESTS / "elector/planted.py")])
    return Case(f"conform elector --lease 4 --renew 2 --retry 1 {options} -- {driver} {trait}", code, says=says)


ELECTS = elector(0)
TAKEOVER = "--only '^takeover$'"
ELECTOR = {
    "command": slow(elector(0, TAKEOVER), elector(1, TAKEOVER, trait="impatient"), refuse("elector -- ./drvier", "./drvier")),
    "--only": slow(
        elector(0, trait="impatient"), elector(1, TAKEOVER, trait="impatient"), refuse("elector --only '(' -- true", "--only")
    ),
    "--forbid": slow(
        elector(0, "--only '^lock-replaced$'"),
        elector(1, "--only '^lock-replaced$' --forbid deleted_lock"),
        elector(2, "--only '^create$' --forbid paused_leader", "paused_leader is forbidden, but no test"),
    ),
    "--leading": slow(
        ELECTS,
        elector(3, "--only '^create$' --leading ^LAEDING", "^LAEDING"),
        refuse("elector --leading '' -- true", "--leading"),
    ),
    "--stopped": slow(
        elector(0, "--only '^create$' --stopped ^STOP"),
        elector(2, "--only '^create$' --stopped ^SOTP", "--stopped ^SOTP", trait="keeps-lock"),
        refuse("elector --stopped '' -- true", "--stopped"),
    ),
    "--lease": slow(
        elector(2, "--only '^create$' --forbid unsafe_timers"),
        elector(0, "--only '^create$' --forbid unsafe_timers --lease 6"),
        "The driver gets the timers in each test, and each check of its trace uses them.",
    ),
    "--renew": SameAs("conform elector --lease"),
    "--retry": SameAs("conform elector --lease"),
    "--existing-lease": NoDemand("It says how each test starts."),
}

ROWS = {
    "plan release": slow(SCALES, cluster(0, "newer.yaml", "Kubernetes 1.35"), cluster(3, "newer.yaml older.yaml", "`release`")),
    **name_rows("controller-manager", COMPONENT),
    **name_rows("scheduler", SCHEDULER),
    **name_rows("cluster", CLUSTER),
    **name_rows("apiserver", APISERVER),
    **name_rows("store", STORE),
    **name_rows("elector", ELECTOR),
}
