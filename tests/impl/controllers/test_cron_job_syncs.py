"""Single syncs of a CronJob (pkg/controller/cronjob)."""

import pytest

from kubeproof.impl.client.controller import Change
from kubeproof.impl.client.requests import CRON_JOBS
from kubeproof.impl.controllers.cron_job import cron_job
from kubeproof.impl.controllers.options import no_time_zones
from kubeproof.impl.release import Release
from tests.impl.syncs import (
    DELETED,
    KEY,
    NOW,
    TERMINATING_NAMESPACE,
    ago,
    edit,
    holds,
    list_keys,
    make,
    owned_by,
    sync,
)

CONTROLLER = cron_job(no_time_zones)
LIMITS = {"successfulJobsHistoryLimit": 1, "failedJobsHistoryLimit": 1}
SPEC = {"schedule": "59 * * * *", "suspend": False, "concurrencyPolicy": "Allow", "jobTemplate": {"spec": {}}}
WEB = make("CronJob", spec=SPEC | LIMITS)
EARLIER = make("Job", "earlier", metadata=owned_by(WEB))
DUE = make("Job", f"web-{int(NOW) // 60 - 1}", metadata=owned_by(WEB))


def activate(job, **spec):
    return edit(WEB, spec=spec, status={"active": [{name: job["metadata"][name] for name in ("namespace", "name", "uid")}]})


@pytest.mark.parametrize(
    ("cached", "fails", "reasons", "has_failed"),
    [
        ([WEB], {}, ["SuccessfulCreate"], False),
        ([WEB], {"POST": 400}, ["FailedCreate"], True),
        ([WEB], {"POST": 409}, [], True),
        ([WEB], {"POST": TERMINATING_NAMESPACE}, [], True),
        ([edit(WEB, metadata=DELETED)], {}, [], False),
        ([edit(WEB, spec={"startingDeadlineSeconds": 59})], {}, [], False),
        ([edit(WEB, status={"lastScheduleTime": ago(100 * 3600)})], {}, ["SuccessfulCreate"], False),
        ([edit(WEB, status={"lastScheduleTime": ago(101 * 3600)})], {}, ["TooManyMissedTimes", "SuccessfulCreate"], False),
        ([WEB, EARLIER], {}, ["UnexpectedJob", "SuccessfulCreate"], False),
        ([activate(DUE), DUE], {}, [], False),
        ([activate(EARLIER, concurrencyPolicy="Forbid")], {}, ["MissingJob", "SuccessfulCreate"], False),
        ([activate(EARLIER, concurrencyPolicy="Forbid")], {"GET": 200}, ["JobAlreadyActive"], False),
        ([activate(EARLIER, concurrencyPolicy="Replace"), EARLIER], {}, ["SuccessfulDelete", "SuccessfulCreate"], False),
        ([activate(EARLIER, concurrencyPolicy="Replace"), EARLIER], {"DELETE": 400}, ["FailedDelete"], True),
        ([activate(EARLIER, concurrencyPolicy="Replace"), EARLIER], {"GET": 404}, ["FailedGet"], True),
        ([activate(EARLIER, suspend=True), edit(EARLIER, status=holds("Failed"))], {}, ["SawCompletedJob"], False),
    ],
)
def test_the_events_of_a_sync(cached, fails, reasons, has_failed):
    done = sync(CONTROLLER, *cached, fails=fails)
    assert (done.reasons, done.has_failed) == (reasons, has_failed)


@pytest.mark.parametrize("reference", [{}, {"name": "a/b"}, {"name": ".."}, {"name": "a", "namespace": "%"}])
def test_a_reference_that_cannot_be_read_stays_and_stops_the_cron_job(reference):
    done = sync(CONTROLLER, edit(WEB, status={"active": [{"namespace": "other", "name": "lost", "uid": "lost"}, reference]}))
    assert done.requests == ["GET namespaces/other/jobs/lost", "PUT cronjobs/web/status"]
    assert (done.status, done.has_failed) == ({"active": [reference]}, True)


def test_a_replaced_job_is_forgotten_even_if_its_successor_is_rejected():
    assert sync(CONTROLLER, activate(EARLIER, concurrencyPolicy="Replace"), EARLIER, fails={"POST": 400}).status == {}


@pytest.mark.parametrize(("spec", "delay_s"), [({"schedule": "58 * * * *"}, 3480.1), ({"startingDeadlineSeconds": 9}, 0)])
def test_a_new_schedule_waits_for_its_next_time(spec, delay_s):
    assert CONTROLLER.batching_s(Change(CRON_JOBS, WEB, edit(WEB, spec=spec)), KEY, NOW) == delay_s


@pytest.mark.parametrize(("uid", "keys"), [("web", [KEY]), ("successor", [])])
def test_a_job_does_not_queue_a_namesake_of_its_owner(uid, keys):
    assert list_keys(CONTROLLER, None, EARLIER, edit(WEB, metadata={"uid": uid})) == keys


def test_an_unexpected_job_may_be_active_in_the_stored_status():
    done = sync(CONTROLLER, WEB, EARLIER, stored=[activate(EARLIER)])
    assert (done.reasons, len(done.status["active"]), done.after_s) == (["SuccessfulCreate"], 2, 3540.1)


@pytest.mark.parametrize(("owner", "is_active"), [(WEB, True), (make("CronJob", "other"), False)])
def test_a_later_release_takes_over_its_own_existing_job(owner, is_active):
    done = sync(CONTROLLER, WEB, stored=[edit(DUE, metadata=owned_by(owner))], fails={"POST": 409}, release=Release.V1_37)
    assert (done.status is not None, done.has_failed) == (is_active, False)
