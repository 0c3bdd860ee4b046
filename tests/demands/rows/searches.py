"""The options of explore and compare that are not about a failover or a sweep, and the keys of a scenario's file."""

import shlex
import sys
from pathlib import Path

from kubeproof.conformance.nodes.programs import ETCD
from tests.demands.table import Case, Demand, NoDemand, SameAs

EXAMPLES = Path(__file__).parents[3] / "docs/examples"
MY_RAFT = shlex.quote(shlex.join([sys.executable, str(EXAMPLES / "my_raft.py")]))
REGISTER = "system: register\nsize: {servers: 1, clients: 2}\n"
BROKEN = "system: register\nsize: {servers: 2, clients: 2}\n"
KEEPS_LEADER = "--node reference --walks 6 --set node.pre_candidate_keeps_leader=true --jobs 1"
KEPT_LEADER = "candidate_has_no_leader: a pre-candidate at a timeout"
RAFT = "system: raft\nsize: {members: 2, terms: 1}\n"
CRASHING = "system: raft\nsize: {members: 3, terms: 1, crashes: 1, messages: 4}\n"
NODES = CRASHING.replace("raft", "raft-nodes") + "node: reference\n"
LOSING = NODES + "node_options: {vote_not_stored: true}\n"
FAILOVER = "system: failover\n"
MODEL = """
from kubeproof import Event, Model, Property, Step

class Counter:
    def initial(self): return [0]
    def events(self, component, state): return [Event("add", costs="adds")]
    def step(self, component, state, event): return Step(state + 1)
    def receive(self, component, state, message): return None

def model(adds=2, crashes=0):
    small = Property("small", "It is small.", lambda state: state < 3)
    return Model(Counter(), ("counter",), budgets={"adds": adds, "crashes": crashes}, always=(small,))

def wrong():
    return model(adds=3)

def idle():
    return model(crashes=1)
"""


def explore(scenario, exit_code, says="", options=""):
    return Case(f"explore s.yaml --jobs 1 {options}", exit_code, {"s.yaml": scenario}, says)


def compare(options, exit_code, says="", scenario=RAFT):
    return Case(f"compare s.yaml --jobs 1 {options}", exit_code, {"s.yaml": scenario}, says)


def pin(count):
    return f"distinct: [{count}]\n"


def explore_model(options, exit_code, says=""):
    return Case(f"explore --jobs 1 --model {options}", exit_code, {"m.py": MODEL}, says)


OBSERVED = "--node reference --observable"
OWNER = "system: control-plane\noptions: {cluster: owner-and-child}\n"
OTHER_COUNT = Demand(
    explore(REGISTER, 0),
    explore(REGISTER + pin("{size: {}, states: 67}"), 1, "expected 67 states"),
    explore(REGISTER + pin("{size: {clients: 3}, states: 67}"), 2, "no count in `distinct`"),
)

ROWS = {
    "explore scenarios": Demand(
        Case("explore register", 0),
        Case("explore register register-two-servers", 1),
        Case("explore register registre", 3, says="registre"),
    ),
    "explore --group": Demand(
        Case("explore register --time-limit 0", 2),
        Case("explore register --group full --jobs 1 --time-limit 0", 2, says="raft-crash-full"),
        Case("explore --group quik", 3, says="quik"),
        is_slow=True,
    ),
    "explore --set": Demand(
        explore(REGISTER, 0),
        explore(REGISTER, 1, options="--set servers=2"),
        explore(RAFT, 2, "the budget changes=1 is not used", "--set changes=1"),
    ),
    "explore --release": Demand(
        explore(OWNER, 0, options="--json"),
        explore(OWNER, 0, '"release": "1.34', "--json --release 1.34"),
        explore(REGISTER, 3, "--release", "--release 1.34"),
    ),
    "explore --refines": Demand(
        explore(RAFT, 0),
        explore(RAFT, 0, "the specification raft allows", "--refines raft"),
        explore(REGISTER, 3, "the specification raft does not cover", "--refines raft"),
    ),
    "explore --node": Demand(
        explore(RAFT, 0),
        explore(RAFT, 0, "No node panics", "--node reference"),
        Case("explore raft-live --node reference --jobs 1", 2, says="raft.election_ends"),
    ),
    "explore --model": Demand(
        explore_model("m.py", 0),
        explore_model("m.py --model m.py:wrong", 1),
        explore_model("m.py:idle", 2, "the budget crashes=1 is not used"),
    ),
    "explore --walks": Demand(
        explore(REGISTER, 0), explore(REGISTER, 2, "1 walk", "--walks 1"), explore(REGISTER, 3, "--walks", "--walks 1 --exact")
    ),
    "explore --accepted": Demand(
        Case(f"explore {KEEPS_LEADER}", 1),
        Case(f"explore {KEEPS_LEADER} --accepted ok.toml", 0, {"ok.toml": f'"{KEPT_LEADER}" = "known"'}),
        explore(REGISTER, 3, "--accepted", "--accepted ok.toml"),
    ),
    "explore --update-accepted": NoDemand("It rewrites the file of --accepted, and the run is judged by the file as it was."),
    "explore --seed": Demand(
        explore(REGISTER, 2, options="--walks 1 --json"),
        explore(REGISTER, 2, '"seed": 7', "--walks 1 --json --seed 7"),
        explore(REGISTER, 3, "--seed", "--seed 1"),
    ),
    "explore --exact": Demand(
        explore(REGISTER, 0, options="--json"),
        explore(REGISTER, 0, '"collision_probability": 0.0', "--json --exact"),
        Case("explore sweep --exact", 3, says="--exact"),
    ),
    **dict.fromkeys(
        ["explore --checkpoint", "explore --keep-steps"], NoDemand("It saves work for a later search, which changes no result.")
    ),
    "compare scenarios": Demand(
        compare(OBSERVED, 0),
        compare(f"raft-vote-granted-twice {OBSERVED}", 1),
        compare(f"register {OBSERVED}", 3, "register"),
    ),
    "compare --node": Demand(
        compare(OBSERVED, 0),
        compare(f"--node {MY_RAFT} --observable", 1),
        compare("--node reference", 3, "--node"),
    ),
    "compare --observable": Demand(
        compare("--node reference", 3), compare(OBSERVED, 0), compare(f"{OBSERVED} --steps 5", 3, "--observable")
    ),
    "compare --set": Demand(
        compare(OBSERVED, 0),
        compare(f"{OBSERVED} --set node.pre_vote=true", 1),
        compare(f"{OBSERVED} --set changes=1", 2, "the budget changes=1 is not used"),
    ),
    "compare --steps": Demand(
        compare("--node etcd-raft", 0)._replace(prepare=lambda *_: ETCD.build()),
        compare("--node etcd-raft --steps 5", 2, "5 random steps"),
        "A comparison at random never passes.",
        needs=("go",),
    ),
    "compare --seed": Demand(
        compare("--node etcd-raft --steps 5 --json", 2)._replace(prepare=lambda *_: ETCD.build()),
        compare("--node etcd-raft --steps 5 --json --seed 7", 2, '"seed": 7'),
        compare(f"{OBSERVED} --seed 1", 3, "--seed"),
        needs=("go",),
    ),
    "scenario system": Demand(
        explore("system: raft\n", 0, options="--set terms=1"),
        explore("system: register\n", 3, "terms", "--set terms=1"),
        explore("system: rafts\n", 3, "rafts"),
    ),
    "scenario expected": Demand(
        explore(REGISTER, 0),
        explore(REGISTER + "expected: violated\n", 1, "found none"),
        explore(REGISTER + "expected: unknown\n", 1, "expected the verdict unknown"),
    ),
    "scenario property": Demand(
        explore(BROKEN + "expected: violated\n", 1, options="--json"),
        explore(BROKEN + "expected: violated\nproperty: other\n", 1, '"as_expected": false', "--json"),
        explore(REGISTER + "expected: holds\nproperty: reads_a_write\n", 3, "property"),
    ),
    "scenario size": Demand(
        explore(REGISTER, 0),
        explore(BROKEN, 1),
        explore(RAFT.replace("}", ", fragile: 1}"), 2, "the setting fragile changes nothing"),
    ),
    "scenario options": Demand(
        explore(RAFT, 0, options="--json"),
        explore(RAFT + "options: {pre_vote: true}\n", 0, '"pre_vote": true', "--json"),
        explore(RAFT + "options: {remove: true}\n", 2, "the setting remove changes nothing"),
    ),
    "scenario bugs": Demand(
        explore(CRASHING, 0),
        explore(CRASHING + "bugs: [vote_not_stored]\n", 1),
        explore(RAFT + "bugs: [read_served_locally]\n", 2, "read_served_locally changes nothing"),
    ),
    "scenario node": SameAs("explore --node"),
    "scenario node_options": Demand(
        explore(NODES, 0),
        explore(LOSING, 1),
        explore(NODES + "node_options: {read_served_locally: true}\n", 2, "node.read_served_locally changes nothing"),
    ),
    "scenario leaves_out": Demand(
        explore(NODES, 0),
        explore(NODES + "leaves_out: [no_panic]\n", 2, "no_panic", "--require no_panic"),
        explore(NODES + "leaves_out: [no_panik]\n", 3, "no_panik"),
    ),
    "scenario refines": Demand(
        explore(RAFT, 0),
        explore(RAFT + "refines: [raft]\n", 0, "the specification raft allows"),
        explore(RAFT + "refines: [watch]\n", 2, "specification watch", "--set terms=2"),
    ),
    "scenario forbid": Demand(
        explore(FAILOVER + "options: {fault: pause, workload: replicaset}\n", 0),
        explore(FAILOVER + "options: {fault: pause, workload: replicaset}\nforbid: [more_pods]\n", 1),
        explore(RAFT + "refines: [raft]\nforbid: [raft.election_ends]\n", 2, "raft.election_ends is forbidden"),
        is_slow=True,
    ),
    "scenario files": Demand(
        explore(FAILOVER, 0, options="--no-suggestions"),
        explore(FAILOVER + f"files: [{EXAMPLES / 'web.yaml'}]\n", 2, "Pod web", "--no-suggestions"),
        explore(REGISTER + "files: [s.yaml]\n", 3, "files"),
        is_slow=True,
    ),
    "scenario invariants": SameAs("explore --always"),
    "scenario release": SameAs("explore --release"),
    "scenario distinct": OTHER_COUNT,
    **dict.fromkeys(["scenario distinct.size", "scenario distinct.states"], SameAs("scenario distinct")),
    **{
        f"scenario distinct.{key}": Demand(
            explore(OWNER + pin(f"{{size: {{}}, states: 1, {key}: 1.36}}"), 0, options="--release 1.35"),
            explore(OWNER + pin(f"{{size: {{}}, states: 1, {key}: 1.35}}"), 0, "expected 1 states", options="--release 1.35"),
            explore(REGISTER + pin(f"{{size: {{}}, states: 68, {key}: 1.35}}"), 3, key),
        )
        for key in ("release", "since")
    },
    "scenario distinct.expected": Demand(
        explore(REGISTER + pin("{size: {}, states: 68}"), 0),
        explore(REGISTER + pin("{size: {}, states: 68, expected: violated}"), 1, "found none"),
        "It applies with its count, whose `release` or `since` has a row.",
    ),
    "scenario bug": Demand(
        explore(REGISTER, 0),
        explore(REGISTER + "bug: {}\n", 3, "expected: violated"),
        explore(REGISTER + "expected: violated\nbug: {control: {server: 1}}\n", 3, "bug.control.server"),
    ),
    **dict.fromkeys(
        [f"scenario bug.{key}" for key in ("reference", "control", "node", "refused_by", "effect")],
        NoDemand("Only `kubeproof bugs` reads it, from the scenarios that ship. A user's file with `bug` expects a violation."),
    ),
    **dict.fromkeys(
        ["scenario given", "scenario plane"],
        NoDemand("kubeproof writes it into a Run, to repeat the search of a failover."),
    ),
}
