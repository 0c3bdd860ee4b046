"""A finished Job is deleted after its time to live."""

import pytest

from kubeproof.impl.controllers.job import JOB
from kubeproof.impl.controllers.ttl_after_finished import TTL_AFTER_FINISHED
from tests.impl.controllers.bench import Bench
from tests.impl.syncs import (
    DELETED,
    edit,
    holds,
    make,
    sync,
)


def test_time_to_live() -> None:
    bench = Bench(JOB, TTL_AFTER_FINISHED)
    template = {"spec": {"containers": [{"name": "main", "image": "done:1"}], "restartPolicy": "Never"}}
    bench.create("Job", "work", spec={"template": template, "ttlSecondsAfterFinished": 60})
    bench.settle(40)
    assert "deletionTimestamp" not in bench.get("Job", "work")["metadata"]
    bench.settle(40)
    assert bench.get("Job", "work")["metadata"]["finalizers"] == ["foregroundDeletion"]


def test_a_job_whose_end_has_no_time_never_expires() -> None:
    bench = Bench(TTL_AFTER_FINISHED)
    template = {"spec": {"containers": [{"name": "main", "image": "done:1"}], "restartPolicy": "Never"}}
    bench.create("Job", "work", spec={"template": template, "ttlSecondsAfterFinished": 0})
    ends = [{"type": type_, "status": "True"} for type_ in ("FailureTarget", "Failed")]
    bench.patch("Job", "work", {"status": {"startTime": "2020-01-01T00:00:00Z", "conditions": ends}}, "/status")
    assert "deletionTimestamp" not in bench.get("Job", "work")["metadata"]


@pytest.mark.parametrize(
    ("change", "writes", "after_s"),
    [
        ({}, ["DELETE jobs/web"], None),
        ({"spec": {"ttlSecondsAfterFinished": 70}}, [], 10),
        ({"spec": {"ttlSecondsAfterFinished": None}}, [], None),
        ({"status": holds("Failed", "False")}, [], None),
        ({"metadata": DELETED}, [], None),
    ],
)
def test_both_the_cached_and_the_stored_job_must_have_expired(change, writes, after_s):
    expired = make("Job", spec={"ttlSecondsAfterFinished": 60}, status=holds("Failed"))
    for cached, stored in ((expired, edit(expired, **change)), (edit(expired, **change), expired)):
        done = sync(TTL_AFTER_FINISHED, cached, stored=[stored])
        assert (done.writes, done.after_s) == (writes, after_s)
