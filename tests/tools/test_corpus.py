"""The generator of the conformance corpus, and the loop that records its cases."""

import gzip
import os
import subprocess
import sys
from itertools import product
from random import Random

import msgspec
import pytest
from msgspec import structs

from kubeproof.conformance.conform.corpus.batches import make_batches
from kubeproof.conformance.conform.corpus.recorder import Loss, Throttled, Unrecorded
from kubeproof.conformance.conform.corpus.result import RECORDED
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.corpus import files, reference
from kubeproof.conformance.systems.kubernetes.corpus.case import Case, Create, Delete, Patch, Recording, Refuse
from kubeproof.conformance.systems.kubernetes.corpus.comparing import compare
from kubeproof.conformance.systems.kubernetes.corpus.families import FAMILIES, HINTS
from kubeproof.conformance.systems.kubernetes.corpus.reference import USUAL_CLOCK, play
from kubeproof.impl.apiserver.patches.merge import merge_patched
from kubeproof.impl.client.controller import Watched
from kubeproof.impl.client.requests import replace
from kubeproof.impl.controllers import role_aggregation
from kubeproof.impl.controllers.role_aggregation import CLUSTER_ROLES, ROLE_AGGREGATION
from kubeproof.impl.release import Release
from tools.corpus.__main__ import _parse_options
from tools.corpus.branches import ROOT, Branches
from tools.corpus.chance import FURTHER, HOSTILE, count_steady_steps
from tools.corpus.choices import Choices
from tools.corpus.experiment import Experiment, repeat
from tools.corpus.generation import Budget, Generated, generate
from tools.corpus.goals import REFUSAL, TIMER
from tools.corpus.isolation import is_apart
from tools.corpus.loop import Loop
from tools.corpus.material import MATERIALS, RELEASE, get_key
from tools.corpus.moves import Moves
from tools.corpus.patches import make_creation
from tools.corpus.placing import Placing
from tools.corpus.reads import Reads
from tools.corpus.recording import (
    compare_all,
    describe_differences,
    read_version,
    record_and_rehearse,
    record_twice,
    spins_as_released,
)
from tools.corpus.selection import reduce_trial
from tools.corpus.slots import locate

VERSION = RELEASE.git_version
JOB = MATERIALS["job"].starts[0][0]
PART, SUM = MATERIALS["roles"].starts[0]


def make_case(family, *steps, name=""):
    return Case(name, family, [*steps])


def find_first(family, kind):
    return [value for value in MATERIALS[family].starts[0] if value["kind"] == kind][-1]


def generate_roles(folder, seed, hash_seed):
    """Run the tool in a new process, since it must be the first to import the reference."""
    options = ["--step", "generate", "--candidates", "30", "--seed", str(seed), "--folder", str(folder)]
    environment = os.environ | {"PYTHONHASHSEED": str(hash_seed)}
    subprocess.run([sys.executable, "-m", "tools.corpus", "roles", *options], cwd=ROOT, env=environment, check=True)
    return Loop("roles", folder, Branches()).read_cases()


@pytest.fixture(scope="module")
def generated(tmp_path_factory):
    return generate_roles(tmp_path_factory.mktemp("corpus"), seed=1, hash_seed=1)


@pytest.fixture
def plant(monkeypatch):
    """Replace parts of the controller that aggregates roles."""

    def replace(**parts):
        monkeypatch.setattr(reference, "ROLE_AGGREGATION", ROLE_AGGREGATION._replace(**parts))
        reference.find_controllers.cache_clear()

    yield replace
    reference.find_controllers.cache_clear()


def miss_changes(is_missed):
    def find_keys(view, change):
        return () if is_missed(change) else role_aggregation._aggregated(view, change)

    return (Watched(CLUSTER_ROLES, find_keys),)


def test_a_seed_determines_the_cases(generated, tmp_path):
    assert generate_roles(tmp_path, seed=1, hash_seed=2) == generated


@pytest.mark.parametrize(
    ("options", "problem"),
    [
        ("--cases=-1", "expected a positive integer"),
        ("--candidates=0", "expected a positive integer"),
        ("--step=try --extend", "cannot be combined"),
    ],
)
def test_senseless_options_are_rejected(options, problem, monkeypatch, capsys):
    monkeypatch.setattr(sys, "argv", ["corpus", "roles", *options.split()])
    with pytest.raises(SystemExit):
        _parse_options(["roles"])
    assert problem in capsys.readouterr().err


@pytest.mark.parametrize(
    "is_missed", [lambda change: not change.new, lambda change: change.old and change.new], ids=["deletions", "updates"]
)
def test_generated_cases_reveal_a_planted_mistake(generated, plant, is_missed):
    right = [[*play(case, RELEASE)] for case in generated]

    def count_differences():
        return sum(any(compare(case, seen, play(case, RELEASE))) for case, seen in zip(generated, right, strict=True))

    assert count_differences() == 0
    plant(watches=miss_changes(is_missed))
    assert count_differences() > 0


def test_a_search_keeps_the_goals_of_the_inherited_cases():
    overdue = make_case("job", [Create(merge_patched(JOB, {"spec": {"activeDeadlineSeconds": 22}}))], [])
    deadline = TIMER, "DELETE.pods", 4
    assert deadline not in generate("job", 1, Branches(), Budget(candidates=1)).goals
    assert deadline in generate("job", 1, Branches(), Budget(candidates=1), [overdue]).goals


def test_an_extension_has_only_cases_that_add_goals():
    inherited = generate("roles", 1, Branches(), Budget(candidates=3)).cases
    known = {goal for case in inherited for goal in repeat(case, Branches()).goals}
    extension = generate("roles", 2, Branches(), Budget(candidates=15), inherited, extends=True)
    assert extension.cases
    assert all(repeat(case, Branches()).goals.keys() - known for case in extension.cases)
    assert known < extension.goals


def test_an_extension_may_be_empty_and_is_never_taken_for_a_whole_corpus(monkeypatch, tmp_path):
    monkeypatch.setattr("tools.corpus.loop.generate", lambda *_, **__: Generated([], set(), {}))
    monkeypatch.setattr("tools.corpus.loop.describe_coverage", lambda *_: [])
    extension = Loop("roles", tmp_path, Branches(), extends=True)
    with pytest.raises(InvalidInput, match="run STEP=generate EXTEND=1 first"):
        extension.read_cases()
    assert extension.generate(1, Budget(), inherits=True)
    assert extension.read_cases() == []
    assert extension.compare({}, VERSION, replaces_corpus=True)
    with pytest.raises(InvalidInput, match="run STEP=generate first"):
        Loop("roles", tmp_path, Branches()).read_cases()


def test_an_imitation_repeats_the_latest_change_of_a_sibling():
    relabel = Patch("ClusterRole", "zzns-part1", {"metadata": {"labels": {"app": "db"}}})
    experiment = Experiment("roles", Branches())
    for actions in ([Create(PART), Create(SUM)], [relabel], []):
        experiment.begin()
        assert all(map(experiment.attempt, actions))
        experiment.conclude()
    moves = Moves(experiment, Random(1), Reads(), Choices(Random(1)))
    assert moves.imitate("ClusterRole/zzns-sum") == [structs.replace(relabel, name="zzns-sum")]
    assert moves.imitate("ClusterRole/zzns-part1") == []


def test_a_planted_crash_is_found_and_reduced(plant):
    plant(watches=miss_changes(lambda change: not change.value["metadata"]["labels"]["zzns"]))
    crashes = generate("roles", 1, Branches(), Budget(candidates=25, cases=1)).crashes
    assert sum(map(len, crashes["KeyError in test_corpus.py, <lambda>"].steps)) <= 2


@pytest.mark.parametrize(("reference_does", "is_throttled"), [*product(["rest", "spin", "raise"], [False, True])])
def test_only_a_spin_that_kubernetes_shares_is_excused(plant, reference_does, is_throttled):
    case = make_case("roles", [Create(SUM)])
    recording = (Throttled if is_throttled else Recording)(*structs.astuple(record(case)))

    def toggle(view, _memory, key, _now):
        role = view.get(CLUSTER_ROLES, key)
        labels = {"odd": None if "odd" in role["metadata"].get("labels", {}) else ""}
        yield replace(CLUSTER_ROLES.path(*key), merge_patched(role, {"metadata": {"labels": labels}}))

    if reference_does != "rest":
        plant(reconcile=toggle if reference_does == "spin" else None)
    assert spins_as_released(case, lambda _: [recording], RELEASE) == (reference_does == "spin" and is_throttled)


def test_a_throttled_recording_does_not_agree():
    fair = record(make_case("roles", [Create(SUM)]))
    comparison = compare_all({"fair": [fair] * 4, "throttled": [fair, Throttled(*structs.astuple(fair)), fair, fair]}, RELEASE)
    assert (comparison.agreeing, [*comparison.dropped]) == ([fair], ["throttled"])
    assert "the limit of writes" in comparison.dropped["throttled"]


def test_a_reduced_case_keeps_its_goal_and_nothing_else():
    job = merge_patched(
        JOB, {"metadata": {"annotations": {"note": "x"}}, "spec": {"activeDeadlineSeconds": 22, "backoffLimit": 2}}
    )
    label = Patch("Job", "web", {"metadata": {"labels": {"app": "db"}}})
    trial = repeat(make_case("job", [Create(job), Refuse("UPDATE.cronjobs")], [], [label], [Delete("Job", "web")]), Branches())
    deadline = TIMER, "DELETE.pods", 4
    reduced = reduce_trial(trial, [deadline], Branches())
    assert deadline in reduced.goals
    assert reduced.case.steps == [[Create(merge_patched(JOB, {"spec": {"activeDeadlineSeconds": 22}}))], []]


def test_a_refusal_and_its_retry_are_goals():
    trial = repeat(make_case("job", [Refuse("CREATE.pods"), Create(JOB)]), Branches())
    assert {goal[1:] for goal in trial.goals if goal[0] == REFUSAL} == {("CREATE.pods",), ("CREATE.pods", "CREATE.pods")}


def test_a_case_ends_before_a_tie_of_the_scheduler():
    node, pod = MATERIALS["scheduler"].starts[0][::2]
    twin = merge_patched(node, {"metadata": {"name": "zzns-n2", "labels": {"kubernetes.io/hostname": "zzns-n2"}}})
    for nodes, steady in (([node], 2), ([node, twin], 1)):
        trial = repeat(make_case("scheduler", [*map(Create, nodes)], [Create(pod)]), Branches())
        assert count_steady_steps(trial, [HOSTILE, *FURTHER]) == steady


def test_it_learns_of_an_absent_field_and_of_a_compared_value():
    reads = Reads()
    reads.learn(make_case("job", [Create(JOB)]))
    assert ("Job", "spec", "activeDeadlineSeconds") in reads.paths["Job"]
    assert "Indexed" in reads.constants[locate(("Job", "spec", "completionMode"))]


def test_it_sets_no_field_of_a_later_release():
    assert locate(("Pod", "spec", "schedulingGates"))
    assert not locate(("Pod", "spec", "schedulingGroup"))


@pytest.mark.parametrize("family", FAMILIES)
def test_the_first_objects_are_valid_and_keep_to_their_case(family):
    material = MATERIALS[family]
    for objects in (*material.starts, *([value] for value in material.later)):
        case = make_case(family, [*map(Create, objects)])
        assert repeat(case, Branches()).case == case
    assert all(any(ROOT.glob(f"impl/{pattern}.py")) for pattern in material.files)


SPREAD = {"topologyKey": "topology.kubernetes.io/zone", "nodeAffinityPolicy": "Ignore"}


@pytest.mark.parametrize(
    ("family", "kind", "patch"),
    [
        ("scheduler", "Pod", {"spec": {"nodeSelector": None}}),
        ("scheduler", "Pod", {"spec": {"nodeName": "n1"}}),
        ("scheduler", "Pod", {"spec": {"topologySpreadConstraints": [SPREAD]}}),
        ("scheduler", "Node", {"metadata": {"labels": {"topology.kubernetes.io/zone": "a"}}}),
        ("nodes", "Node", {"metadata": {"labels": {"topology.kubernetes.io/region": None}}}),
        ("daemonset", "DaemonSet", {"spec": {"template": {"spec": {"nodeSelector": None}}}}),
        ("volumes", "PersistentVolume", {"spec": {"storageClassName": None}}),
        ("volumes", "PersistentVolumeClaim", {"spec": {"storageClassName": ""}}),
        ("volumes", "StorageClass", {"metadata": {"annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}}),
        ("endpoints", "Service", {"metadata": {"annotations": {"service.kubernetes.io/topology-mode": "Auto"}}}),
        ("endpoints", "Pod", {"spec": {"nodeName": "east-1"}}),
        ("roles", "ClusterRole", {"metadata": {"name": "view"}}),
        ("roles", "ClusterRole", {"aggregationRule": {"clusterRoleSelectors": [{}]}}),
    ],
)
def test_an_object_that_reaches_other_cases_is_not_apart(family, kind, patch):
    value = find_first(family, kind)
    assert is_apart(FAMILIES[family], value)
    assert not is_apart(FAMILIES[family], merge_patched(value, patch))


def test_hints_follow_the_zones_of_the_shared_nodes():
    (observation,) = play(make_case(HINTS, [*map(Create, MATERIALS[HINTS].starts[0])]), RELEASE)
    endpoints = observation.changes["EndpointSlice/web-~1"]["endpoints"]
    assert [endpoint["hints"] for endpoint in endpoints] == [{"forZones": [{"name": zone}]} for zone in ("east", "west")]


def test_the_copy_of_a_revision_has_the_same_data():
    (observation,) = play(make_case("daemonset", [*map(Create, MATERIALS["daemonset"].starts[1])]), RELEASE)
    (revision,) = (value for value in observation.changes.values() if value["kind"] == "ControllerRevision")
    assert make_creation(revision).object["data"] == revision["data"]


def test_a_crowd_leaves_no_node_for_a_pod_with_a_host_port():
    node, other, pod = MATERIALS["scheduler"].starts[0]
    container = pod["spec"]["containers"][0] | {"ports": [{"containerPort": 80, "hostPort": 80}]}
    first = [*map(Create, (node, other, merge_patched(pod, {"spec": {"containers": [container]}})))]
    (observation,) = play(make_case("scheduler", first), RELEASE)
    crowd = Placing(Random(1), observation.changes).crowd("Pod/c")
    _, observation = play(make_case("scheduler", first, crowd), RELEASE)
    assert "nodeName" not in observation.changes[get_key(crowd[-1].object)]["spec"]


def test_a_patch_that_reaches_other_cases_is_omitted():
    everything = Patch("ClusterRole", "zzns-sum", {"aggregationRule": {"clusterRoleSelectors": [{}]}})
    assert repeat(make_case("roles", [Create(SUM)], [everything]), Branches()).case.steps == [[Create(SUM)], []]


def record(case):
    """Stand in for the real programs."""
    return Recording(*structs.astuple(case), "zzns", [*USUAL_CLOCK[: len(case.steps)]], [*play(case, RELEASE)])


def test_a_case_is_recorded_again_until_it_has_two_recordings():
    case = make_case("roles", [Create(SUM)], name="late")
    rounds = []

    def record_one(cases):
        rounds.append(len(cases))
        return [record(cases[0]), *cases[1:]]

    assert record_twice([case], record_one) == {"late": [record(case)] * 2}
    assert rounds == [2, 1]


def test_a_case_that_spoils_its_batch_costs_no_other_its_recordings(capsys):
    harmless = record(make_case("roles", [Create(SUM)]))
    spinning, *others = cases = [make_case("roles", [Create(SUM)], name=str(number)) for number in range(16)]

    def record_batches(some, *, isolates=False):
        for batch in make_batches(some, isolates=isolates):
            for case in batch:
                yield Unrecorded(case, "no rest", Loss.BATCH) if spinning in batch else structs.replace(harmless, name=case.name)

    assert [*map(len, record_twice(cases, record_batches).values())] == [0] + [2] * len(others)
    assert "32 runs lost: no rest" in capsys.readouterr().out


def test_only_a_case_with_two_recordings_is_rehearsed():
    cases = [make_case("roles", [Create(SUM)], name=name) for name in ("kept", "lost")]
    recordings = record_and_rehearse(
        cases, lambda some: [record(case) for case in some if case.name == "kept"], lambda some: map(record, some)
    )
    assert {name: len(copies) for name, copies in recordings.items()} == {"kept": 4, "lost": 0}


def test_rehearsals_drop_a_case_that_agrees_but_hide_no_difference(plant):
    case = make_case("roles", [Create(PART), Create(SUM)], [Delete("ClusterRole", "zzns-part1")])
    plant(watches=miss_changes(lambda change: not change.new))
    other = record(case)
    plant()
    same = record(case)
    recordings = {"racy": [same, same, same, other], "unrehearsed": [same] * 3, "differing": [other, other, same, same]}
    comparison = compare_all(recordings, RELEASE)
    assert comparison.agreeing == []
    assert [copies for _, copies in comparison.differing] == [recordings["differing"]]
    assert [*describe_differences(comparison)][-2:] == [
        "racy is dropped: with the reference's API server, ClusterRole rules differs in step 1",
        "unrehearsed is dropped: it has only 1 of 2 rehearsals",
    ]


def test_a_differing_case_joins_the_corpus_after_the_repair(plant, monkeypatch, tmp_path, capsys):
    monkeypatch.setattr(files, "SHIPPED", tmp_path / "shipped")
    creation, deletion = [Create(PART), Create(SUM)], [Delete("ClusterRole", "zzns-part1")]
    plain = record(make_case("roles", creation, name="plain"))
    revealing = record(make_case("roles", creation, deletion, [], name="revealing"))
    plant(watches=miss_changes(lambda change: not change.new))
    racing = [structs.replace(each, name="racing") for each in (revealing, record(make_case("roles", creation, deletion, [])))]
    loop = Loop("roles", tmp_path, Branches())

    recordings = {"plain": [plain] * 4, "revealing": [revealing] * 4, "racing": racing * 2, "single": [plain]}
    assert not loop.compare(recordings, VERSION, replaces_corpus=False)
    assert not files.SHIPPED.exists()
    output = capsys.readouterr().out
    assert "ClusterRole rules differs in 1 case: revealing" in output
    assert "kubectl delete clusterrole zzns-part1" in output
    assert "Step 2" not in output
    assert "1 agree with the reference, 1 differ" in output
    assert "2 are dropped" in output
    assert "racing is dropped: only in one recording, ClusterRole rules differs in step 1" in output
    assert "single is dropped: it has only 1 of 2 recordings" in output

    assert not loop.compare(recordings, VERSION, replaces_corpus=True)
    assert not loop.compare_again()
    assert [recording.name for recording in files.read_shipped("roles")] == ["plain"]

    plant()
    assert loop.compare_again()
    assert msgspec.to_builtins([*files.read_shipped("roles")]) == msgspec.to_builtins([plain, revealing])
    assert not (tmp_path / "differing/roles.jsonl").exists()


@pytest.fixture
def renew(monkeypatch, tmp_path, capsys):
    """Compare some recordings, and return whether all is well, the names of the shipped cases, and the output."""
    monkeypatch.setattr(files, "SHIPPED", tmp_path / "shipped")

    def run(recorded, lost=(), version=VERSION, *, extends=False):
        recordings = {recording.name: [recording] * 4 for recording in recorded} | {name: [] for name in lost}
        is_well = Loop("roles", tmp_path, Branches(), extends=extends).compare(recordings, version, replaces_corpus=True)
        names = [recording.name for recording in files.read_shipped("roles")] if files.SHIPPED.exists() else []
        return is_well, names, capsys.readouterr().out

    return run


def test_poor_cases_do_not_replace_good_ones(renew):
    poor = record(make_case("roles", [Create(PART), Create(SUM)], name="poor"))
    good = record(make_case("roles", *poor.steps, [Delete("ClusterRole", "zzns-part1")], [Create(PART)], name="good"))
    assert renew([poor])[:2] == (True, ["poor"])
    assert renew([good])[:2] == (True, ["good"])

    is_well, names, output = renew([poor])
    assert (is_well, names) == (False, ["good"])
    assert "the corpus stays as it is, since the cases that agree cover only" in output

    is_well, names, output = renew([poor, good], version="v1.36.0")
    assert (is_well, names) == (False, ["good"])
    assert f"it has the answers of {VERSION}, and not of v1.36.0" in output


def test_an_extension_joins_the_shipped_cases_of_its_version(renew):
    first, second = (record(make_case("roles", [Create(PART), Create(SUM)], name=name)) for name in ("first", "second"))
    renew([first])
    for version in ("v1.36.0", "v1.34.99"):
        assert renew([second], version=version, extends=True)[:2] == (False, ["first"])
    assert renew([second], extends=True)[:2] == (True, ["first", "second"])


@pytest.mark.parametrize("family", MATERIALS)
def test_conform_knows_the_release_of_each_shipped_family(family):
    with gzip.open(files.get_shipped_path(family)) as file:
        assert Release.parse(msgspec.json.decode(next(file))["kubernetes"]) is RECORDED


@pytest.mark.parametrize(("extends", "remedy"), [(False, "STEP=record"), (True, "STEP=record EXTEND=1")])
def test_a_run_that_has_dropped_its_cases_fails(renew, extends, remedy):
    is_well, names, output = renew([], lost=["late"], extends=extends)
    assert (is_well, names) == (False, [])
    assert f"too many cases were dropped. If the machine was busy, record them again ({remedy})" in output


def test_an_unsupported_release_is_rejected_before_any_work(monkeypatch):
    monkeypatch.setattr("tools.corpus.recording.require_executables", lambda: None)
    monkeypatch.setattr(subprocess, "run", lambda *_, **__: subprocess.CompletedProcess([], 0, "Kubernetes v1.29.0\n"))
    with pytest.raises(InvalidInput, match=r"kube-apiserver --version: expected 1\.34.*got 'v1\.29\.0'"):
        read_version()
