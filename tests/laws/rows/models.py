"""The commands that check models and specifications: explore, compare, prove, simulate, replay, interaction and bugs."""

from kubeproof.conformance.nodes.long_runs import flaws, trials
from kubeproof.conformance.nodes.long_runs.hazards import HAZARDS, Hazard
from kubeproof.conformance.nodes.long_runs.properties import Failed
from kubeproof.conformance.nodes.long_runs.storm import Storm
from kubeproof.conformance.nodes.programs import ETCD
from kubeproof.conformance.scenarios import track_record
from tests.conformance.designs.exploration import expiry
from tests.conformance.proofs.test_design_hazards import BACKUPS
from tests.demands.rows import reference, replay, searches
from tests.demands.table import Case, SameAs
from tests.laws.table import ACCEPTED, HAZARD, KNOWN_FLAW, Adding, Excusing, Exempt, open_patch, place_files

SCENARIOS = {
    "broken.yaml": searches.BROKEN,
    "miscounted.yaml": searches.REGISTER + searches.pin("{size: {}, states: 67}"),
    "uncounted.yaml": searches.REGISTER + searches.pin("{size: {clients: 3}, states: 67}"),
    "register.yaml": searches.REGISTER,
    "counted.yaml": searches.REGISTER + searches.pin("{size: {}, states: 68}"),
}
OF_RAFT = {
    "voting-twice.yaml": searches.RAFT + "bugs: [vote_granted_twice]\n",
    "unchanged.yaml": searches.RAFT.replace("}", ", changes: 1}"),
    "two.yaml": searches.RAFT,
    "one.yaml": searches.RAFT.replace("2", "1"),
}


RUNS = {
    "votes_once at restart": ("votes_once", "at restart"),
    "votes_once at MsgVote": ("votes_once", "at MsgVote"),
    "two leaders": ("election_safety", ""),
    "known_flaw": ("votes_once", "here"),
}
"""How long runs end before their recovery."""


def plant_runs(names):
    def run_trials(calm):
        calm.tick()
        for name in names[calm.cluster.features.seed - 1 :][:1]:
            raise Failed(*RUNS[name], "it fails")
        trials.run_trials(calm)

    def prepare(_, servers):
        patch = open_patch(servers)
        patch.setattr(Storm, "blow", lambda _: None)
        patch.setattr("kubeproof.conformance.nodes.long_runs.run.run_trials", run_trials)
        patch.setitem(HAZARDS, ETCD.name, (Hazard("known_flaw", "etcd-raft.md", ("here",), ("tick",), flaws.ETCD_READ),))

    return Case("explore --node reference --walks 3 --seed 1 --jobs 1 --json", prepare=prepare)


EDITS = {
    "ttl_is_kept": ("", ""),
    "another property": ("return job.complete", "return ~job.complete"),
    "the hazard without a fault": ("return job.ttl", "return ~job.ttl"),
    "a wrong decision": ("True, complete=True", "True, complete=False"),
}


def plant_design(names):
    design = expiry.DESIGN
    for name in names:
        design = design.replace(*EDITS[name])
    return Case(f"explore expiry.py --jobs 1 --set {expiry.SMALL}", files=expiry.FILES | {"expiry.py": design})


CLAIMS = {
    "none_while_paused": "",
    "an invariant": "@design.invariant\ndef never_paused(plan: Plan):\n    return ~plan.paused\n",
    "a condition": "@design.on_create\ndef no_plan(backup: Backup):\n    return ~Plan.exists(uid=backup.owner)\n",
}


def plant_claims(names):
    return Case("prove backups.py --jobs 1", files={"backups.py": "\n".join([BACKUPS, *(CLAIMS[name] for name in names)])})


PIECES = {
    "wrong": "@plain.invariant\ndef all_down(n: Node):\n    return ~up(n)\n",
    "converse": "@plain.invariant\ndef converse(n: Node):\n    return seen(n) >> up(n)\n",
    "an action": "@plain.action\ndef look(do, n: Node):\n    do.require(up(n), 'is_up')\n    do.add(seen, n)\n",
}
"""They extend a small specification that holds."""


def place_pieces(command):
    def place(names, placement):
        texts = [PIECES[name] for name in names]
        texts = ["\n".join(texts)] if placement == "file" else texts
        files = {f"spec{at}.py": f"{reference.SPECS['plain.py']}\n{text}" for at, text in enumerate(texts)}
        return Case(f"{command} {' '.join(files)}", files=files)

    return place


def place_faults(names, _):
    return Case(f"{reference.SHORT} --faults {','.join(names)}")


def plant_simulated_bugs(names):
    bugs = " ".join(f"--bug {name}" for name in names if name != "release_only_own")
    return Case(f"simulate cluster --nodes 2 --seed 20 --faults pause --no-fenced --json {bugs}")


QUORUMS = reference.DIRECTIVES | {"again.txt": reference.DIRECTIVES["right.txt"].replace("12", "14")}
PATHS = replay.PATH | replay.EDITED | {"again.ndjson": replay.PATH["path.ndjson"]}


def place_bugs(names, _):
    def explore_without_bug(name, scenario, *arguments):
        return explore(name, scenario.control() if name == "raft-vote-granted-twice" else scenario, *arguments)

    explore = track_record.explore_scenario
    return Case(
        f"bugs {' '.join(names)} --jobs 1",
        prepare=lambda _, servers: open_patch(servers).setattr(track_record, "explore_scenario", explore_without_bug),
    )


EXPECTED = Exempt("A violation that a user's scenario expects still gives the exit code 1.")
EXCUSES = {
    "scenario expected": EXPECTED,
    "scenario distinct.expected": EXPECTED,
    "explore --accepted": Excusing(
        plant_runs, [*RUNS][:2], [*RUNS][:3], ACCEPTED, ("scenarios/node_check.py: run _add_failures _make_excuse",), draws=2
    ),
    "explore: known flaws of a library": Excusing(plant_runs, ["known_flaw"], RUNS, KNOWN_FLAW, draws=1),
    "explore --forbid: a design": Excusing(plant_design, ["ttl_is_kept"], EDITS, HAZARD, draws=1),
    "kubeproof.toml designs.forbid": SameAs("explore --forbid"),
    "prove --forbid": Excusing(plant_claims, ["none_while_paused"], CLAIMS, HAZARD, draws=1),
    "simulate": Excusing(
        plant_simulated_bugs,
        ["release_only_own"],
        ["expiry_by_renew_time", "renewals_not_observed", "update_without_resource_version"],
        KNOWN_FLAW,
        (
            "systems/kubernetes/simulation/fencing.py: UNFENCED STALE_RELEASE",
            "systems/kubernetes/simulation/checks.py: _explain_logged",
        ),
        draws=0,
    ),
}
ADDITIONS = {
    "explore": Adding(
        place_files("explore --jobs 1", SCENARIOS), ["broken.yaml", "miscounted.yaml"], ["uncounted.yaml"], [*SCENARIOS][3:]
    ),
    "compare": Adding(
        place_files(f"compare --jobs 1 {searches.OBSERVED}", OF_RAFT),
        ["voting-twice.yaml"],
        ["unchanged.yaml"],
        [*OF_RAFT][2:],
        draws=2,
    ),
    "prove": Adding(place_pieces("prove --jobs 1"), ["wrong"], [], [*PIECES][1:], ["file", "arguments"], draws=1),
    "simulate: a specification": Adding(place_pieces("simulate --events 30 --spec"), ["wrong"], [], [*PIECES][1:], ["file"]),
    "simulate: faults": Adding(place_faults, [], ["membership"], ["crash", "loss"], draws=2),
    "replay": Adding(place_files("replay", PATHS), ["edited.ndjson"], [], ["path.ndjson", "again.ndjson"], draws=2),
    "interaction": Adding(
        place_files("interaction", QUORUMS, "\n"), ["wrong.txt"], [], ["right.txt", "again.txt"], ["file", "arguments"]
    ),
    "bugs": Adding(place_bugs, ["raft-vote-granted-twice"], [], ["raft-vote-not-stored"], draws=1),
}
