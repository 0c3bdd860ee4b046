"""Single syncs of a Job (pkg/controller/job)."""

import pytest

from kubeproof.impl.client.controller import Change
from kubeproof.impl.client.requests import JOBS, PODS
from kubeproof.impl.client.view import Key
from kubeproof.impl.controllers.job import JOB, Expectations, job_controller
from kubeproof.impl.controllers.job_pods import (
    FAILURES,
    FINALIZER,
    IGNORED_FAILURES,
    INDEX,
    Backoff,
    consequence,
    ended_at,
    index_of,
)
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from tests.impl.syncs import (
    DELETED,
    KEY,
    NOW,
    SELECTOR,
    TEMPLATE,
    ago,
    edit,
    holds,
    list_keys,
    make,
    make_pod,
    sync,
)

SPEC = {"parallelism": 2, "completions": 3, "backoffLimit": 1, "selector": SELECTOR, "template": TEMPLATE}
WEB = make("Job", spec=SPEC, status={"startTime": ago(100)})
INDEXED = {"completionMode": "Indexed"}
PER_INDEX = INDEXED | {"backoffLimit": 99, "backoffLimitPerIndex": 0}
TRACKED = {"finalizers": [FINALIZER]}
OVERDUE = {"activeDeadlineSeconds": 100}


def make_workers(text):
    """Return the pods a, b and so on, from their indexes and states: `0 failed, 1`."""
    parts = [part.partition(" ") for part in text.split(", ") if part]
    return [
        make_pod(name, state, WEB, metadata=TRACKED | {"annotations": {INDEX: index}})
        for name, (index, _, state) in zip("abcd", parts, strict=False)
    ]


def sync_job(spec, pods, controller=JOB, **options):
    return sync(controller, edit(WEB, spec=spec), *make_workers(pods), **options)


@pytest.mark.parametrize(
    ("spec", "pods", "created", "deleted"),
    [
        ({}, "", [-1, -1], ""),
        ({}, "0 succeeded, 0 succeeded", [-1], ""),
        ({}, "0, 0 unbound, 0 unready", [], "b"),
        ({"completions": None}, "0 succeeded, 0", [], ""),
        ({"managedBy": "example.com/other"}, "", [], ""),
        ({"suspend": True}, "0", [], "a"),
        ({"podReplacementPolicy": "Failed"}, "0 deleted", [-1], ""),
        (INDEXED | {"podFailurePolicy": {}}, "0 deleted", [1], ""),
        (INDEXED, "1 succeeded", [0, 2], ""),
        (INDEXED, "0, 0 unready, 3, x", [], "bcd"),
        (INDEXED | {"parallelism": 1}, "0, 1 unready, 3", [], "cb"),
        (PER_INDEX, "0 failed", [1, 2], ""),
    ],
)
def test_the_next_pods(spec, pods, created, deleted):
    done = sync_job(spec, pods)
    assert ([*map(index_of, done.select("POST"))], "".join(done.list_names("DELETE pods/"))) == (created, deleted)


def succeed_with(**rule):
    return INDEXED | {"successPolicy": {"rules": [rule]}}


@pytest.mark.parametrize(
    ("spec", "pods", "last"),
    [
        ({}, "0 failed", None),
        ({}, "0 failed, 0 failed", ("Failed", "BackoffLimitExceeded")),
        ({}, "0 failed, 0 deleted", ("FailureTarget", "BackoffLimitExceeded")),
        ({"completions": None}, "0 succeeded deleted", ("Complete", "CompletionsReached")),
        ({"completions": None}, "0 succeeded, 0", None),
        (OVERDUE, "0", ("FailureTarget", "DeadlineExceeded")),
        (OVERDUE | {"suspend": True}, "", ("Suspended", "JobSuspended")),
        (PER_INDEX | {"maxFailedIndexes": 1}, "0 failed", None),
        (PER_INDEX | {"maxFailedIndexes": 1}, "0 failed, 1 failed", ("Failed", "MaxFailedIndexesExceeded")),
        (PER_INDEX, "0 failed, 1 succeeded, 2 succeeded", ("Failed", "FailedIndexes")),
        (PER_INDEX, "0 succeeded, 1 succeeded, 2 succeeded", ("Complete", "CompletionsReached")),
        (INDEXED, "0 succeeded, 1 succeeded, 3 succeeded", None),
        (succeed_with(succeededIndexes="0-1"), "0 succeeded, 2 succeeded", None),
        (succeed_with(succeededIndexes="0-1"), "0 succeeded, 1 succeeded", ("Complete", "SuccessPolicy")),
        (succeed_with(succeededIndexes="0-1", succeededCount=1), "2 succeeded", None),
        (succeed_with(succeededCount=1), "2 succeeded, 0", ("SuccessCriteriaMet", "SuccessPolicy")),
    ],
)
def test_the_last_condition(spec, pods, last):
    done = sync_job(spec, pods)
    assert next(reversed(done.conditions.items()), None) == last
    assert ("completionTime" in done.status) == ("Complete" in done.conditions)


@pytest.mark.parametrize(("policy", "restarts", "fails"), [("OnFailure", 1, False), ("OnFailure", 2, True), ("Never", 2, False)])
def test_restarts_count_against_the_backoff_limit(policy, restarts, fails):
    job = edit(WEB, spec={"backoffLimit": 2, "template": {"spec": {"restartPolicy": policy}}})
    pod = make_pod(owner=WEB, status={"initContainerStatuses": [{"name": "first", "restartCount": restarts}]})
    assert ("FailureTarget" in sync(JOB, job, pod).conditions) == fails


def test_a_finished_job_is_not_synced_again_from_a_stale_cache():
    memory = sync_job(OVERDUE, "").memory
    assert sync_job({}, "", memory=memory).requests == []


def test_a_pod_is_counted_once_and_only_after_its_finalizer_is_removed():
    done = sync_job({}, "0 succeeded, 0 failed, 0 succeeded", fails={"PATCH": [400, 400, 404]})
    assert done.status["uncountedTerminatedPods"] == {"succeeded": ["a"], "failed": ["b"]}
    assert (done.status["succeeded"], done.has_failed) == (1, True)
    again = sync(JOB, edit(WEB, status=done.status), *make_workers("0 succeeded, 0 failed"))
    assert (again.status["succeeded"], again.status["failed"], again.status["active"], again.conditions) == (2, 1, 1, {})


@pytest.mark.parametrize("spec", [OVERDUE, {"parallelism": 0}])
@pytest.mark.parametrize(("code", "counts"), [(404, (0, 0, 1)), (400, (1, 0, 0))])
def test_a_pod_that_cannot_be_deleted_stays_active(spec, code, counts):
    done = sync_job(spec, "0", fails={"DELETE": code})
    assert tuple(done.status.get(name, 0) for name in ("active", "ready", "terminating")) == counts
    assert (done.has_failed, bool(done.conditions)) == (code == 400, (spec, code) == (OVERDUE, 404))


def test_a_surplus_pod_is_not_deleted_with_its_finalizer():
    assert sync_job({"parallelism": 0}, "0", fails={"PATCH": 400}).select("DELETE") == []


def test_a_deleted_job_only_removes_finalizers():
    done = sync(JOB, edit(WEB, metadata=DELETED), *make_workers("0"))
    assert done.writes == ["PUT jobs/web/status", "PATCH pods/a"]


@pytest.mark.parametrize("spec", [{}, OVERDUE])
def test_a_sync_with_open_expectations_only_counts(spec):
    controller = job_controller(expected=Expectations(True, frozenset([Key("default", "a")])))
    done = sync_job(spec, "0 failed", controller)
    assert (done.writes, done.conditions) == (["PUT jobs/web/status"], {})


@pytest.mark.parametrize(("release", "active"), [(DEFAULT_RELEASE, 1), (Release.V1_34, None)])
def test_a_replacement_backs_off_until_a_pod_succeeds(release, active):
    options = {"memory": Backoff(2, NOW - 5), "release": release}
    done = sync_job({"activeDeadlineSeconds": 200}, "0", **options)
    assert (done.select("POST"), done.after_s, done.status.get("active")) == ([], 15, active)
    assert sync_job({}, "0, 0", **options).after_s is None
    assert len(sync_job({}, "0, 0 succeeded", **options).select("POST")) == 1


@pytest.mark.parametrize(
    ("action", "since_s", "counts", "after_s"),
    [("Count", 15, [], 5), ("Count", 20, [("2", None)], None), ("Ignore", 20, [("1", "1")], None), ("FailIndex", 20, [], None)],
)
def test_an_index_has_its_own_backoff_and_passes_on_its_failures(action, since_s, counts, after_s):
    rules = [{"action": action, "onPodConditions": [{"type": "Ready", "status": "False"}]}]
    job = edit(WEB, spec=PER_INDEX | {"completions": 1, "backoffLimitPerIndex": 2, "podFailurePolicy": {"rules": rules}})
    pod = edit(*make_workers("0 failed"), metadata={"annotations": {FAILURES: "1"}}, status=holds("Ready", "False", since_s))
    done = sync(JOB, job, pod)
    created = [body["metadata"]["annotations"] for body in done.select("POST")]
    assert ([(noted[FAILURES], noted.get(IGNORED_FAILURES)) for noted in created], done.after_s) == (counts, after_s)
    assert bool(done.select("PATCH")) == (action == "FailIndex")


def test_an_indexed_pod_keeps_its_index_in_a_long_name_and_the_variable_of_its_template():
    containers = [{"name": "main", "env": [{"name": "A"}, {"name": "JOB_COMPLETION_INDEX", "value": "7"}]}]
    job = edit(WEB, metadata={"name": "a" * 60}, spec=INDEXED | {"template": {"spec": {"containers": containers}}})
    pod = sync(JOB, job, key=Key("default", "a" * 60)).bodies[0]
    assert (pod["metadata"]["generateName"], pod["spec"]["containers"]) == ("a" * 55 + "-0-", containers)


def terminate(*ends):
    return {"containerStatuses": [{"name": "main", "state": {"terminated": end}} for end in ends]}


@pytest.mark.parametrize(
    ("wanted", "code", "action"),
    [
        ({"operator": "In"}, 1, "FailJob"),
        ({"operator": "In", "containerName": "other"}, 1, "Count"),
        ({"operator": "NotIn"}, 1, "Count"),
        ({"operator": "NotIn"}, 2, "FailJob"),
        ({"operator": "NotIn"}, 0, "Count"),
    ],
)
def test_rules_for_exit_codes(wanted, code, action):
    job = edit(WEB, spec={"podFailurePolicy": {"rules": [{"action": "FailJob", "onExitCodes": wanted | {"values": [1]}}]}})
    assert consequence(job, make_pod(status=terminate({"exitCode": code}))).action == action


@pytest.mark.parametrize(
    ("pod", "age_s"),
    [
        (make_pod(status=terminate({"finishedAt": ago(9)}, {"finishedAt": ago(5)})), 5),
        (make_pod(state="unready", status=terminate({"finishedAt": ago(9)}, {})), 60),
        (make_pod(state="deleted", metadata={"deletionGracePeriodSeconds": 30}), 30),
        (make_pod(), 3600),
    ],
)
def test_when_a_pod_has_ended(pod, age_s):
    assert ended_at(pod) == NOW - age_s


FINISHED = edit(WEB, status=holds("Complete"))


@pytest.mark.parametrize(
    ("owner", "job", "is_released"),
    [
        (WEB, WEB, False),
        (None, WEB, True),
        (WEB, FINISHED, True),
        (WEB, edit(FINISHED, spec={"managedBy": "example.com/other"}), False),
        (WEB, edit(WEB, metadata={"uid": "successor"}), True),
        (make("Job", "deleted"), WEB, True),
        (make("ReplicaSet"), FINISHED, False),
        (make("Job", apiVersion="example.com/v1"), FINISHED, False),
    ],
)
def test_a_pod_that_no_job_will_count_loses_its_finalizer(owner, job, is_released):
    pod = make_pod(state="deleted", owner=owner, metadata=TRACKED)
    assert bool(sync(JOB, job, pod, key=("pod", KEY)).writes) == (("pod", KEY) in list_keys(JOB, pod, pod, job)) == is_released


@pytest.mark.parametrize(
    ("new", "keys", "batching_s"),
    [
        (WEB, [KEY], 1),
        (edit(WEB, metadata={"generation": 2}), [KEY], 0),
        (FINISHED, [KEY, ("pod", KEY)], 0),
        (None, [KEY, ("pod", KEY)], 0),
    ],
)
def test_what_the_change_of_a_job_queues(new, keys, batching_s):
    assert list_keys(JOB, WEB, new, make_pod(owner=WEB, metadata=TRACKED)) == keys
    assert JOB.batching_s(Change(JOBS, WEB, new), KEY, NOW) == batching_s


def test_an_orphan_loses_its_finalizer_before_its_job_adopts_it():
    old = make_pod(owner=WEB, metadata=TRACKED)
    new = edit(old, metadata={"ownerReferences": None})
    delays = {key: JOB.batching_s(Change(PODS, old, new), key, NOW) for key in list_keys(JOB, old, new, WEB)}
    assert delays == {KEY: 1, ("pod", KEY): 0}


def test_a_job_that_is_listed_as_finished_releases_no_pod():
    assert list_keys(JOB, None, FINISHED, make_pod(owner=WEB, metadata=TRACKED)) == [KEY]


def test_a_verdict_is_appended_to_a_false_condition_of_its_type():
    done = sync(JOB, edit(WEB, spec=OVERDUE, status=holds("FailureTarget", "False")))
    conditions = [(condition["type"], condition["status"]) for condition in done.status["conditions"]]
    assert conditions == [("FailureTarget", "False"), ("FailureTarget", "True"), ("Failed", "True")]


@pytest.mark.parametrize(("suspend", "status", "reason"), [(True, "True", "JobSuspended"), (False, "False", "JobResumed")])
def test_a_suspension_with_another_reason_is_replaced(suspend, status, reason):
    done = sync(JOB, edit(WEB, spec={"suspend": suspend}, status=holds("Suspended", status)))
    assert done.conditions == {"Suspended": reason}


@pytest.mark.parametrize("change", [{"uncountedTerminatedPods": None}, {"succeeded": 1}])
def test_some_edits_of_the_status_are_no_reason_to_write_it(change):
    job = edit(WEB, spec=INDEXED, status=sync_job(INDEXED, "0, 1").status)
    assert sync(JOB, edit(job, status=change), *make_workers("0, 1")).writes == []


@pytest.mark.parametrize(("fails", "failures"), [({"PATCH": 400}, 1), ({"PUT": 400}, 0)])
def test_a_failure_stays_in_the_backoff_once_the_status_lists_it(fails, failures):
    done = sync_job({}, "0 failed", fails=fails)
    assert (done.memory.failures, done.has_failed) == (failures, True)


def test_the_backoff_starts_when_the_last_sidecar_has_ended():
    sidecar = {"name": "side", "restartPolicy": "Always"}
    ended = {"initContainerStatuses": [{"name": "side", "state": {"terminated": {"finishedAt": ago(4)}}}]}
    pod = edit(*make_workers("0 failed"), spec={"initContainers": [sidecar]}, status=terminate({"finishedAt": ago(60)}) | ended)
    assert sync(JOB, WEB, pod).after_s == 6


def test_the_finalizers_of_the_template_keep_their_order():
    finalizers = [FINALIZER, "example.com/hold"]
    done = sync_job({"template": {"metadata": {"finalizers": finalizers}}}, "0")
    assert done.select("POST")[0]["metadata"]["finalizers"] == finalizers


@pytest.mark.parametrize(("index", "failed"), [("0", 1), ("2", 1), ("3", 0), ("x", 0)])
def test_only_failures_of_valid_indexes_count(index, failed):
    assert sync_job(INDEXED, f"{index} failed").status.get("failed", 0) == failed


def test_a_job_waits_for_the_index_whose_backoff_ends_first():
    first, second = make_workers("0 failed, 1 failed")
    pods = edit(first, status=holds("Ready", "False", 2)), edit(second, status=holds("Ready", "False", 7))
    assert sync(JOB, edit(WEB, spec=PER_INDEX | {"backoffLimitPerIndex": 2}), *pods).after_s == 3
