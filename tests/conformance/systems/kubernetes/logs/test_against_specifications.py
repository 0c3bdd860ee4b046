"""`kubeproof check LOG --spec`: real logs hold, wrong writes are named, and less input never makes a right run violated."""

import gzip
import json
import lzma
import shutil
from copy import deepcopy
from random import Random

import pytest

import kubeproof
from benchmarks.real_logs.cuts import POLICIES, draw_cut
from kubeproof.conformance.check.coverage.claims import FOLDER
from kubeproof.conformance.check.specification import check_against
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import ORACLES, Decider
from kubeproof.impl.client.times import micro_timestamp
from tests.commands import run
from tests.conformance.systems.kubernetes.logs.test_cuts import NAMES, RELEASED, load, read_end
from tests.recorded import EXTERNAL, TESTDATA, skip_without

AUDIT = FOLDER / "audit"
WHOLE = [
    AUDIT / f"{name}.log.gz"
    for name in (
        "budget",
        "daemons",
        "ordinals",
        "owners",
        "placement",
        "protection",
        "recreation",
        "rollout",
        "tasks",
        "volumes",
    )
]
BY_USER = {"userAgent": "kubectl", "user": {"username": "admin"}}
ROLLOUT = AUDIT / "rollout.log.gz"


def write(path, events):
    path.write_text("".join(json.dumps(event) + "\n" for event in events))
    return path


def find(events, verb, resource, subresource=None):
    def matches(event):
        reference = event["objectRef"]
        return (event["verb"], reference["resource"], reference.get("subresource")) == (verb, resource, subresource)

    return [index for index, event in enumerate(events) if matches(event)]


def append(events, event, delay_s):
    event["requestReceivedTimestamp"] = event["stageTimestamp"] = micro_timestamp(read_end(events[-1]) + delay_s)
    events.append(event)


def append_creation(events, name="surplus", delay_s=1, **fields):
    """Create the last pod once more, under another name, and let the log go on. Return the line of the creation."""
    event = deepcopy(next(events[index] for index in reversed(find(events, "create", "pods")) if not is_by_user(events[index])))
    revisions = [int(each.get("responseObject", {}).get("metadata", {}).get("resourceVersion") or 0) for each in events]
    event["responseObject"]["metadata"] |= {"name": name, "uid": name, "resourceVersion": str(max(revisions) + 1)}
    append(events, event | fields, delay_s)
    read = {"verb": "get", "objectRef": {"resource": "configmaps", "name": "any"}, "responseStatus": {"code": 200}}
    append(events, read | {"auditID": name, "stage": "ResponseComplete"}, 10)
    return len(events) - 1


def test_each_pod_of_another_leader_meets_only_one_expectation(tmp_path):
    path = AUDIT / "two-leaders-replicas.log.gz"
    assert kubeproof.check(path, spec="replica_set").verdict == "holds"
    events = [json.loads(line) for line in gzip.decompress(path.read_bytes()).splitlines()][:27]
    line = append_creation(events)
    result = kubeproof.check(write(tmp_path / "audit.log", events), spec="replica_set")
    assert (result.verdict, result.line) == ("violated", line)
    assert "replicaset-controller creates pod replicas/surplus" in result.message


def test_a_former_leader_may_not_exceed_the_limit_with_one_replica_set(tmp_path):
    events = [json.loads(line) for line in gzip.decompress((AUDIT / "two-leaders-rollout.log.gz").read_bytes()).splitlines()]
    for body in ("requestObject", "responseObject"):
        events[30][body]["spec"]["replicas"] = 3
    result = check(write(tmp_path / "audit.log", events), spec="surge")
    assert (result.verdict, result.details.guard.guard) == ("violated", "all_sizes_are_counted")


def is_by_user(event):
    return event["userAgent"] == BY_USER["userAgent"]


def check(*paths, spec):
    return check_against(spec, [*map(str, paths)], None, Limits())


@pytest.fixture
def surplus(tmp_path):
    events = load(ROLLOUT)
    line = append_creation(events)
    return write(tmp_path / "audit.log", events), line


def test_each_oracle_decides_about_real_writes():
    accepted = set()
    for path in WHOLE:
        counts = check(path, spec="all").details.specifications
        assert not any(own.rejected for own in counts.values()), path.name
        accepted |= {name for name, own in counts.items() if own.accepted}
    assert accepted >= {oracle.name for oracle in ORACLES}


def test_the_pods_of_a_surge_are_outside_the_specification_without_a_search_for_stale_caches(monkeypatch):
    monkeypatch.setattr(Decider, "reconsider", lambda *_: pytest.fail("a stale state was tried"))
    result = check(RELEASED / "daemons-keep-failing.log.gz", spec="daemon_set")
    assert result.verdict == "holds"
    assert "25 writes could not be checked, since it assumes that the DaemonSet has no maxSurge" in result.message


def test_a_violation_names_writer_object_line_and_guard(surplus):
    path, line = surplus
    result = check(path, spec="replica_set")
    assert (result.verdict, result.details.line) == ("violated", line)
    assert result.message.startswith(f"line {line}: replicaset-controller creates pod ")
    assert "/surplus, which the specification replica_set forbids: the guard create.too_few_pods does not hold" in result.message
    assert (result.details.guard.action, result.details.guard.guard) == ("create", "too_few_pods")
    assert "the state of ReplicaSet rollout/web-" in result.details.evidence[1].what


def test_all_has_a_property_for_each_specification(surplus):
    result = kubeproof.check(surplus[0], spec="all")
    assert (result.properties["replica_set"], result.properties["surge"]) == ("violated", "holds")
    assert "job" in result.not_judged
    assert result.actions["surge.grow"]


def test_without_a_decided_write_a_specification_is_not_checked():
    result = kubeproof.check(ROLLOUT, spec="job")
    assert (result.verdict, result.properties) == ("unknown", {})
    assert "the logs lack a Job" in result.message


def test_only_the_user_limits_the_lag_of_caches(tmp_path):
    """A user replaces the only pod. An hour later, the controller still acts on the state in between."""
    events = load(ROLLOUT)
    only = events[find(events, "create", "pods")[-2]]
    name, uid = map(only["responseObject"]["metadata"].get, ("name", "uid"))
    deletion = {"verb": "delete", "objectRef": only["objectRef"] | {"name": name}, "responseStatus": {"code": 200}}
    append(events, only | BY_USER | deletion | {"responseObject": {"kind": "Status", "details": {"uid": uid}}}, 1)
    append_creation(events, "replacement", **BY_USER)
    line = append_creation(events, delay_s=3590)
    path = write(tmp_path / "audit.log", events)
    result = kubeproof.check(path, spec="replica_set")
    assert result.verdict == "holds"
    assert f"line {line}: replica_set allows this write only from a cache that is 3,600 s old" in result.message
    assert kubeproof.check(path, spec="replica_set", cache_lag_s=60).verdict == "violated"


def test_a_rotated_log_proves_nothing_that_an_earlier_version_may_justify(tmp_path):
    events = load(ROLLOUT)
    append_creation(events)
    del events[: find(events, "create", "replicasets")[-1] + 1]
    assert kubeproof.check(write(tmp_path / "audit.log", events), spec="replica_set").verdict != "violated"


def test_folders_and_several_files_are_one_history(surplus, tmp_path):
    path, line = surplus
    lines = path.read_text().splitlines(keepends=True)
    folder = tmp_path / "logs"
    folder.mkdir()
    (folder / "audit-1.log").write_text("".join(lines[:20]))
    (folder / "audit-2.log.gz").write_bytes(gzip.compress("".join(lines[20:]).encode()))
    archive = shutil.make_archive(tmp_path / "bundle", "gztar", folder)
    for paths in [folder], [archive], sorted(folder.iterdir()):
        result = kubeproof.check(*paths, spec="all")
        assert result.verdict == "violated"
        assert f"audit-2.log.gz:{line - 20}: replicaset-controller creates" in result.message


def test_the_command_line_the_page_and_the_configuration(surplus, tmp_path):
    path, _ = surplus
    answer = json.loads(run(["check", str(path), "--spec", "all", "--json"]).stdout)
    assert (answer["verdict"], answer["property"]) == ("violated", "replica_set")
    assert answer["specifications"]["replica_set"]["rejected"] == 1
    page = tmp_path / "page.html"
    done = run(["check", str(path), "--spec", "all", "--report", str(page)])
    assert done.returncode == 1
    assert "the guard create.too_few_pods does not hold\n" in done.stdout
    assert "\nok:     the trace follows the specifications api, " in done.stdout
    assert "create.too_few_pods" in page.read_text()
    configuration = tmp_path / "kubeproof.toml"
    configuration.write_text('[[check]]\nfiles = ["audit.log"]\nspec = "all"\ncache_lag = 10\n')
    assert "create.too_few_pods" in run(["verify"], tmp_path).stdout


def test_all_takes_the_translations_of_other_formats():
    result = kubeproof.check(FOLDER.parent / "good-plain.ndjson", spec="all")
    assert (result.verdict, result.properties) == ("holds", {"raft": "holds"})


@pytest.mark.parametrize(
    ("path", "options", "problem"),
    [
        (ROLLOUT, {"spec": "raft"}, "expected steps of raft, got the format kubernetes: check it with --spec all or no --spec"),
        (ROLLOUT, {"spec": "jobs"}, "did you mean"),
        (FOLDER.parent / "good-plain.ndjson", {"spec": "raft", "cache_lag_s": 5}, "expected logs of Kubernetes with --cache-lag"),
    ],
    ids=["other system", "typo", "lag"],
)
def test_a_mismatch_is_invalid(path, options, problem):
    result = kubeproof.check(path, **options)
    assert result.verdict == "invalid"
    assert problem in result.message


# ---- less input


def omit_kind(events, random):
    resource = random.choice(sorted({event["objectRef"]["resource"] for event in events}))
    return [event for event in events if event["objectRef"]["resource"] != resource]


def omit_bodies(events, random):
    resource = random.choice(sorted({event["objectRef"]["resource"] for event in events}))
    omitted = random.choice([["responseObject"], ["requestObject", "responseObject"]])
    return [
        {key: value for key, value in event.items() if key not in omitted}
        if event["objectRef"]["resource"] == resource
        else event
        for event in events
    ]


def rotate(events, random):
    return events[random.randrange(len(events) // 2) :]


def cut(events, random):
    start, end = draw_cut(events, random)
    return random.choice([*POLICIES.values()])(events[start:end])


def list_cases():
    quick = [(path, seed) for path in WHOLE for seed in range(4)]
    released = [RELEASED / f"{name}.log.gz" for name in NAMES]
    further = [(path, seed) for path in (*WHOLE, *released) for seed in range(4, 16)]
    cases = [(case, ()) for case in quick] + [(case, pytest.mark.slow) for case in further]
    return [pytest.param(*case, marks=marks, id=f"{case[0].name}-{case[1]}") for case, marks in cases]


@pytest.mark.parametrize(("path", "seed"), list_cases())
def test_less_input_never_makes_a_right_run_violated(path, seed, tmp_path):
    random = Random(f"{path.name} {seed}")
    reductions = omit_kind, omit_bodies, rotate, cut
    events = reductions[seed % len(reductions)](load(path), random)
    if random.random() < 0.5 and len(events) > 10:
        events = random.choice(reductions)(events, random)
    result = kubeproof.check(write(tmp_path / "audit.log", events), spec="all")
    assert result.verdict in ("holds", "unknown") or not events, result.message


# ---- recordings of others

TRIALS = TESTDATA / "trials"


@skip_without("trials/lived-in-logs")
def test_a_snapshot_decides_the_writes_to_older_objects(tmp_path):
    folder = EXTERNAL / "trials" / "lived-in-logs" / "wrong-writes"
    wrong = folder / "collector-deletes-owned-pod.log.xz"
    snapshot = folder / "ingress.json.xz"
    assert kubeproof.check(wrong, spec="ownership").verdict == "unknown"
    assert check(wrong, snapshot, spec="ownership").details.guard.guard == "not_found"
    right = folder / "ingress-unedited.log.xz"
    assert kubeproof.check(right, spec="disruption").verdict == "unknown"
    assert kubeproof.check(right, snapshot, spec="disruption").verdict == "holds"
    other = tmp_path / "other.json"
    other.write_bytes(lzma.decompress(snapshot.read_bytes()).replace(b'"uid": "', b'"uid": "other-'))
    assert "other.json was not used" in kubeproof.check(right, other, spec="disruption").message


@pytest.mark.parametrize(
    ("log", "name", "verdict", "says"),
    [
        ("formal-core/logs/orphan-kept.log.gz", "ownership", "holds", "finish_orphaning"),
        (
            "formal-core/logs/orphan-of-new-kind.log.gz",
            "ownership",
            "unknown",
            "not checked, since the specification ownership assumes",
        ),
        ("formal-core/logs/named-volume.log.gz", "volume_binding", "holds", "reserve"),
        ("audit/real/slow-volumes-spread.log.gz", "volume_binding", "unknown", "the logs lack persistentvolume"),
        ("audit/real/job-suspended-slow-webhook.log.gz", "stateful_set", "holds", "from a cache that is 12 s old"),
        ("wild-logs/legal/webhook-raises-replicas.log.gz", "surge", "unknown", "the webhook policy.example.com has changed it"),
        ("audit/control/tainted-node.log.gz", "filters", "violated", "assume.taint_toleration"),
        ("../kubernetes/f1_scheduler_api_default", "replica_set", "holds", "a write of another leader"),
    ],
)
def test_real_logs(log, name, verdict, says):
    result = kubeproof.check(TRIALS / log, spec=name)
    assert result.verdict == verdict, result.message
    assert says in result.message or result.actions.get(says)
