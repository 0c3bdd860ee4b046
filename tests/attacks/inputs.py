"""An input that is `violated` for each command with a verdict, and what can be added to it without repairing it."""

import gzip
import json
import shlex
import shutil
import sys
from collections.abc import Mapping
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import NamedTuple

import msgspec
import pytest

from kubeproof.conformance.nodes.programs import ETCD
from kubeproof.conformance.operators import campaign
from kubeproof.conformance.record.etcd import endpoint
from kubeproof.conformance.scenarios import track_record
from kubeproof.conformance.scenarios.scenario import Bug, Scenario
from tests.commands import run

ROOT = Path(__file__).parents[2]


class Addition(NamedTuple):
    """Text for the end of a file, or else options. NAME and NUMBER in it are drawn at random."""

    text: str
    file: str | None = None


class Input(NamedTuple):
    """A command line with the files of its folder. `patches` are called in its process, and `component` follows the options."""

    command: str
    files: Mapping[str, str] = {}
    additions: tuple[Addition, ...] = ()
    patches: tuple = ()
    component: tuple[str, ...] = ()

    def add(self, text, file=None):
        if file is None:
            return self._replace(command=f"{self.command} {text}")
        return self._replace(files={**self.files, file: self.files.get(file, "") + text})


INPUTS = {}
"""The functions that make the inputs. They keep their servers on an ExitStack."""


def declare(make):
    INPUTS[make.__name__.removeprefix("make_")] = make
    return make


def read(path):
    data = (ROOT / path).read_bytes()
    return (gzip.decompress(data) if path.endswith(".gz") else data).decode()


CONFIG_MAP = "\n---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: NAME}}\n"
CUSTOM_OBJECT = "\n---\n{apiVersion: example.com/v1, kind: Thing, metadata: {name: NAME}, spec: {size: NUMBER}}\n"
OTHER_WORKLOAD = "\n---\n" + read("docs/examples/api.yaml").replace(": api", ": NAME")
ACCEPTS = (
    '[[accept]]\nproperty = "completes"\nobject = "deployment/NAME"\nreason = "known"\n',
    '[[accept]]\nproperty = "completes"\nnamespace = "NAME"\nreason = "known"\n',
    '[[accept]]\nproperty = "completes"\nevent = "drain"\nreason = "known"\n',
    *(f'[[accept]]\nproperty = "{name}"\nreason = "known"\n' for name in ("available", "left_out", "unmodelled", "withdrawn")),
)
TO_MANIFESTS = (
    *(Addition(text, "api.yaml") for text in (CONFIG_MAP, CUSTOM_OBJECT, OTHER_WORKLOAD)),
    *(Addition(text, "kubeproof.toml") for text in ACCEPTS),
)


# ---- traces


@declare
def make_check_raft(*_):
    return Input("check run.ndjson", {"run.ndjson": read("traces/bad-vote-not-stored.ndjson")})


@declare
def make_check_facts(*_):
    return Input("check facts.ndjson", {"facts.ndjson": read("docs/examples/lost-vote.ndjson")})


@declare
def make_check_history(*_):
    def operate(process, function, value):
        return "".join(f"{{:process {process}, :type :{type_}, :f :{function}, :value {value}}}\n" for type_ in ("invoke", "ok"))

    history = operate(0, "write", 1) + operate(1, "read", "nil")
    return Input("check stale.edn", {"stale.edn": history}, (Addition(operate("NUMBER", "write", "NUMBER"), "stale.edn"),))


@declare
def make_check_responses(*_):
    lines = (
        '{"meta":{"server":"3.6.14","operations":1}}',
        '{"i":0,"op":"Compact","req":{"revision":5},"resp":{"header":{"revision":1}}}',
    )
    return Input("check etcd.ndjson", {"etcd.ndjson": "\n".join(lines)})


@declare
def make_check_watches(*_):
    item = {"metadata": {"name": "NAME", "uid": "NAME", "resourceVersion": "2"}}
    listed = {"kind": "LIST", "stream": "a1/NAME", "t": "2026-01-01T00:00:03Z", "resourceVersion": "8", "items": [item]}
    additions = Addition(json.dumps(listed) + "\n", "watches.ndjson"), Addition("--custom-controller job-controller")
    return Input("check watches.ndjson", {"watches.ndjson": read("docs/examples/misplaced-pod.ndjson")}, additions)


@declare
def make_check_audit_log(folder, _):
    """No rule finds the wrong image of a pod, so this violation depends on the reference."""
    from tests.conformance.systems.kubernetes.logs.audited import write_log
    from tests.conformance.systems.kubernetes.logs.test_explanations import plant_image, record

    events = record()
    plant_image(events)
    log = Path(write_log(folder / "audit.log", events)).read_text()
    return Input("check audit.log --jobs 2", {"audit.log": log}, (Addition("--custom-controller job-controller"),))


@declare
def make_interaction(*_):
    right = Addition("\nvote cfg=(NUMBER) votes=(n)\n----\nVoteLost\n", "votes.txt")
    return Input("interaction votes.txt", {"votes.txt": "vote cfg=(1) votes=(n)\n----\nVoteWon\n"}, (right,))


@declare
def make_replay(folder, _):
    run(["simulate", "raft", "--seed", "1", "--events", "300", "--out", "run.ndjson"], folder)
    *lines, _ = (folder / "run.ndjson").read_text().splitlines(keepends=True)
    return Input("replay run.ndjson", {"run.ndjson": "".join(lines)})


# ---- models


@declare
def make_explore(*_):
    return Input("explore scheduler-shared-port")


@declare
def make_explore_model(*_):
    return Input("explore --model lock.py --set expires=true", {"lock.py": read("docs/examples/lock.py")})


def plant_harmless_bug():
    harmless = Scenario("register", size={"servers": 1, "clients": 2}, property="reads_a_write", bug=Bug("a book", {}))
    load = track_record._load
    track_record._load = lambda path: msgspec.structs.replace(harmless, expected=load(path).expected)


@declare
def make_bugs(*_):
    return Input("bugs raft-vote-granted-twice", patches=(plant_harmless_bug,))


@declare
def make_compare(*_):
    if not ETCD.is_built():
        pytest.skip(str(ETCD.explain_not_built()))
    return Input("compare raft-vote-granted-twice --node etcd-raft")


@declare
def make_prove(*_):
    return Input("prove failover.py --jobs 2", {"failover.py": read("docs/examples/failover.py")})


@declare
def make_simulate(*_):
    return Input("simulate raft --seed 1 --events 20000 --faults crash --bug vote_not_stored")


# ---- users' clusters


@declare
def make_manifests(*_):
    files = {"api.yaml": read("docs/examples/api.yaml")}
    return Input("manifests api.yaml --nodes 3 --event rollout --event node_loss --jobs 2", files, TO_MANIFESTS)


@declare
def make_verify(*_):
    configuration = '[[manifests]]\nfiles = ["api.yaml"]\nnodes = 3\nevents = ["rollout"]\n'
    return Input("verify", {"api.yaml": read("docs/examples/api.yaml"), "kubeproof.toml": configuration}, TO_MANIFESTS)


@declare
def make_schedule(*_):
    files = {name: read(f"docs/examples/{name}") for name in ("cluster.yaml", "database.yaml")}
    additions = tuple(Addition(text, file) for text in (CONFIG_MAP, CUSTOM_OBJECT) for file in files)
    return Input("schedule --cluster cluster.yaml --pod database.yaml", files, additions)


@declare
def make_failover(*_):
    cluster = "zones: {a: {control-plane: 2, workers: 2}}\nfailures: [machine]\n"
    limits = tuple(
        Addition(f"require: {{{name}: NUMBERs}}\n", "cluster.yaml") for name in ("api-writes", "leader", "pods-replaced")
    )
    return Input("failover cluster.yaml --seeds 0", {"cluster.yaml": cluster}, limits)


@declare
def make_failover_timers(*_):
    return Input("failover --lease 15s --renew 10s --retry 2s")


# ---- real processes


def run_once_without_faults():
    """Further runs would only confirm the points of faults that these inputs do not select."""
    campaign.FAULT_FREE_RUNS = 1


@declare
def make_operator(*_):
    from tests.conformance.operators.harness import widgets

    steps = json.dumps([{widgets.CREATE.verb: widgets.CREATE.value}])
    plan = f"nodes: 1\nsteps: {steps}\nsetup:\n- {json.dumps(widgets.DEFINITION)}\n"
    return Input(
        "operator plan.yaml --only '^kill-after 1.*a-1' --patience 0.5 --jobs 2",
        {"plan.yaml": plan},
        (
            Addition("- {apiVersion: v1, kind: Secret, metadata: {name: NAME}}\n", "plan.yaml"),
            Addition("accept: [same_state-0a1b2c]\n", "plan.yaml"),
        ),
        (run_once_without_faults,),
        component=(*widgets.COMMAND, "first-only"),
    )


@declare
def make_conform_scheduler(*_):
    if not shutil.which("kube-scheduler"):
        pytest.skip("no kube-scheduler: install kubernetes-server from conda-forge")
    return Input(
        "conform scheduler preemption --replay 'no fault' --jobs 2",
        patches=(run_once_without_faults,),
        component=(sys.executable, "-IS", str(ROOT / "tests/conformance/conform/fork.py"), "ResetVictim", "kube-scheduler"),
    )


@declare
def make_conform_apiserver(folder, servers: ExitStack):
    from tests.conformance.conform.apiserver import front
    from tests.conformance.serve.server import served

    server = servers.enter_context(served(folder, "--api-only"))
    servers.enter_context(front.run_front(server, front.Bug("dryRun=All"), folder / "front"))
    context = shlex.join(["--kubeconfig", str(folder / "front"), "--context", "front"])
    return Input(f"conform apiserver {context} --resource configmaps --no-races --duration 0 --seed 1")


@declare
def make_conform_elector(*_):
    driver = sys.executable, str(ROOT / "tests/conformance/conform/elector/planted.py"), "impatient"
    return Input("conform elector --only '^takeover$' --lease 4 --renew 2 --retry 1", component=driver)


def plant_wrong_count(url):
    from tests.conformance.conform.store_faults import CountOfPage

    endpoint.connect = lambda *_: CountOfPage(url.removeprefix("http://"), 30)


@declare
def make_conform_store(_, servers: ExitStack):
    from tests.conformance.conform.test_store import serving

    url = servers.enter_context(serving())
    return Input(f"conform store --endpoint {url} --only counts", patches=(partial(plant_wrong_count, url),))
