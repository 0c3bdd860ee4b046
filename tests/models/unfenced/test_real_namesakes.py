"""The real CronJob controller of 1.34 takes the Jobs of any owner that has the name of a CronJob for its own."""

from datetime import UTC, datetime

import pytest

from kubeproof.impl.client.requests import CRON_JOBS, JOBS
from kubeproof.impl.release import Behaviour, Release
from tests.models.unfenced.user import POD_SPEC

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("processes")]

JOB_SPEC = {"template": {"spec": POD_SPEC | {"restartPolicy": "Never"}}}


def test_a_cron_job_deletes_the_finished_job_of_another_kind_of_owner(cluster):
    release = Release.parse(cluster.client.require("GET", "/version")["gitVersion"])
    owner = {"apiVersion": "example.com/v1", "kind": "Backup", "name": "web", "uid": "backup", "controller": True}
    cluster.create(JOBS, "foreign", {"ownerReferences": [owner]}, spec=JOB_SPEC)
    conditions = [{"type": type_, "status": "True"} for type_ in ("FailureTarget", "Failed")]
    cluster.patch(JOBS, "foreign/status", status={"startTime": f"{datetime.now(UTC):%FT%TZ}", "conditions": conditions})
    spec = {"schedule": "* * * * *", "suspend": True, "failedJobsHistoryLimit": 0, "jobTemplate": {"spec": JOB_SPEC}}
    cluster.create(CRON_JOBS, "web", spec=spec)
    cluster.elect("cronjob")
    assert bool(cluster.get(JOBS, "foreign")) == release.has(Behaviour.JOB_OWNERS_VERIFIED)
