"""Which changes reach a controller, and for which of its own writes it waits."""

import pytest

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.apiserver.watch import Event
from kubeproof.impl.client.bugs import Bugs
from kubeproof.impl.client.controller import Controller, Enqueue, Next, Remember, Watched, no_keys
from kubeproof.impl.client.informer import News
from kubeproof.impl.client.process import answered
from kubeproof.impl.client.reports import Report
from kubeproof.impl.client.requests import NODES, PODS, create, delete, get
from kubeproof.impl.client.view import Key
from kubeproof.impl.client.workers import Workers
from kubeproof.impl.release import Release

pytestmark = pytest.mark.fast

KEY = Key("default", "a")
CREATION = create(PODS.path("default"), {})


def make_pod(name="a", **metadata):
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"namespace": "default", "name": name, "uid": "1"} | metadata}


CREATED = Response(201, make_pod(resourceVersion="7"))


def declare(*yielded, result=None, name="tester", **fields):
    """Return a controller whose steps all yield the same."""

    def reconcile(*_):
        for item in yielded:  # noqa: UP028 (A tuple cannot be sent the responses.)
            yield item
        return result

    return Controller(name, (Watched(PODS, no_keys),), reconcile)._replace(**fields)


def step(workers, response=CREATED, now=100, number=0):
    """Run a step, and return the number of its requests."""
    return len([*answered(workers.work_on(number, KEY, now, "manager"), lambda _: response)])


@pytest.mark.parametrize(
    ("controller", "response", "waits"),
    [
        (declare(CREATION), CREATED, True),
        (declare(CREATION, expects=(PODS,)), CREATED, True),
        (declare(CREATION, expects=(), consistent_in=(PODS,)), CREATED, True),
        (declare(CREATION, expects=(NODES,)), CREATED, False),
        (declare(CREATION, watches=(Watched(PODS, selector="labelSelector=a"),)), CREATED, False),
        (declare(CREATION, watches=()), CREATED, False),
        (declare(get(PODS.path(*KEY))), CREATED, False),
        (declare(CREATION), Response(300), False),
        (declare(CREATION), Response(201, make_pod()), False),
        (declare(CREATION), Response(200, {"kind": "PodList", "metadata": {"resourceVersion": "7"}}), False),
    ],
)
def test_a_controller_waits_only_for_writes_that_it_expects_and_can_observe(controller, response, waits):
    workers = Workers([controller])
    step(workers, response)
    assert (step(workers, response) == 0) == waits
    assert (workers.next_time() is not None) == waits


def test_earlier_releases_have_no_consistency_store():
    assert declare(expects=(NODES,), consistent_in=(PODS,)).find_awaited(Release.V1_34) == (NODES,)


OWNED = {"ownerReferences": [{"controller": True, "uid": "owner"}]}


@pytest.mark.parametrize(
    ("release", "metadata", "observed", "waits"),
    [
        (Release.V1_34, OWNED, (4, 5), False),
        (Release.V1_34, OWNED, (5, 6), False),
        (Release.V1_34, OWNED, (5, 5), True),
        (Release.V1_34, OWNED, (6,), True),
        (Release.V1_34, {}, (4, 5), True),
        (Release.V1_34, OWNED | {"deletionTimestamp": "2024-01-01T00:00:00Z"}, (4, 5), True),
        (Release.V1_36, OWNED, (4, 5), True),
    ],
)
def test_any_two_new_pods_stand_in_for_two_creations(release, metadata, observed, waits):
    watches = (Watched(PODS, lambda *_: (KEY,)),)
    workers = Workers([declare(CREATION, CREATION, watches=watches, expects=(PODS,), consistent_in=(NODES,))], release=release)
    responses = [Response(201, make_pod(version, resourceVersion=version)) for version in "76"]
    assert len([*answered(workers.work_on(0, KEY, 0, "manager"), lambda _: responses.pop())]) == 2
    for version in observed:
        workers.observe(PODS, News([Event("ADDED", make_pod(str(version), **metadata))], version=version), 0)
    assert (step(workers) == 0) == waits


def test_the_wait_ends_with_the_version_of_the_last_write():
    workers = Workers([declare(CREATION, CREATION)])
    responses = [CREATED, Response(201, make_pod(resourceVersion="6"))]
    assert len([*answered(workers.work_on(0, KEY, 0, "manager"), lambda _: responses.pop())]) == 2
    workers.observe(PODS, News([], version=6), 0)
    assert step(workers, now=10_000) == 0
    workers.observe(PODS, News([], version=7), 0)
    workers.observe(PODS, News([]), 0)
    assert step(workers, Response(409)) == 2
    assert [state.written for _, state in workers.states(0)] == [frozenset()]


@pytest.mark.parametrize("event", [Event("DELETED", make_pod()), Event("ADDED", make_pod(uid="2"))])
def test_the_wait_for_a_deletion_ends_when_its_uid_has_left_the_cache(event):
    workers = Workers([declare(delete(PODS.path(*KEY), "1"))])
    workers.view.put(PODS, KEY, make_pod())
    step(workers, Response(200, {"kind": "Status", "details": {"name": "a", "uid": "1"}}))
    assert step(workers) == 0
    workers.observe(PODS, News([event]), 0)
    assert step(workers) == 1


def test_expectations_expire_with_a_bug():
    workers = Workers([declare(CREATION)], Bugs(own_writes_awaited_briefly=True))
    assert [step(workers, now=now) for now in (100, 400, 401)] == [1, 0, 1]


def test_a_new_list_reports_what_is_missing_as_deleted():
    changes = []
    workers = Workers([declare(watches=(Watched(PODS, lambda _, change: changes.append((change.old, change.new)) or ()),))])
    a, b = make_pod("a"), make_pod("b")
    workers.observe(PODS, News([Event("ADDED", a)]), 0)
    workers.observe(PODS, News([Event("ADDED", make_pod("b", managedFields=[]))]), 0)
    workers.observe(PODS, News([Event("ADDED", b)], is_new_beginning=True), 0)
    assert changes == [(None, a), (None, b), (a, None), (b, b)]


def test_only_the_objects_of_the_first_list_are_initial():
    changes = []
    workers = Workers([declare(watches=(Watched(PODS, lambda _, change: changes.append(change.is_initial) or ()),))])
    for name in ("a", "b"):
        workers.observe(PODS, News([Event("ADDED", make_pod(name))])._replace(version=1), 0)
    assert changes == [True, False]


def test_the_keys_of_a_change_may_wait_for_a_batch():
    prompt = declare(watches=(Watched(PODS),))
    slow, slower = prompt._replace(name="slow", batching_s=lambda *_: 1), prompt._replace(name="slower", batching_s=lambda *_: 2)
    workers = Workers([prompt, slow, slower])
    workers.observe(PODS, News([Event("ADDED", make_pod())]), 10)
    assert [*workers.tasks()] == [(0, KEY, None), (1, KEY, 11), (2, KEY, 12)]
    assert (workers.has_due(10), workers.next_time(), dict(workers.timers())) == (True, 11, {"slow": 11, "slower": 12})
    step(workers)
    assert not workers.has_due(10)


def test_a_step_informs_other_workers_and_people():
    workers = Workers([declare(), declare(Remember(NODES, KEY, {}), Enqueue("next"), Report(make_pod(), "Tested", ""))])
    assert step(workers, number=1) == 1
    assert (workers.view.get(NODES, KEY), [*workers.tasks()]) == ({}, [(0, "next", None)])


def test_a_success_resets_the_backoff_and_the_memory():
    results = [None, Next("memory", has_failed=True)]

    def reconcile(*_):
        yield from ()
        return results.pop()

    workers = Workers([declare(reconcile=reconcile)])
    initial = workers.export(0)
    step(workers)
    assert workers.next_time() == 100.005
    step(workers)
    assert workers.export(0) == initial


def test_only_the_others_work_while_one_worker_is_blocked():
    workers = Workers([declare(get("/version"), name=name, starts=(KEY,)) for name in ("first", "second")])

    def find_next_sender():
        return next(workers.work(0, "manager")).headers["user-agent"]

    assert find_next_sender() == "manager/first"
    workers.enqueue("first", KEY)
    with workers.block():
        assert find_next_sender() == "manager/second"
    assert find_next_sender() == "manager/first"


def test_a_serial_controller_is_due_again_for_its_next_key():
    workers = Workers([declare(starts=("a", "b"), is_serial=True)])
    assert [*workers.work(5, "manager")] == []
    assert workers.next_time() == 5
    assert [*workers.work(5, "manager")] == []
    assert workers.next_time() is None
