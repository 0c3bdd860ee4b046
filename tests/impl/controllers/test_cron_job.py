"""CronJob: when its Jobs are created, and when they are deleted. The time of a bench begins at 08:00 UTC."""

from typing import Any
from zoneinfo import ZoneInfo

import pytest

from kubeproof.impl.controllers.cron_job import SCHEDULED, cron_job
from kubeproof.impl.controllers.fixes import NO_FIXES, Fixes
from kubeproof.impl.controllers.job import JOB
from kubeproof.impl.controllers.options import TimeZones, no_time_zones
from tests.impl.controllers.bench import MINUTE, Bench, names, template


def ticking(image: str = "app", zones: TimeZones = ZoneInfo, fixes: Fixes = NO_FIXES, **spec: Any) -> Bench:
    bench, job = Bench(cron_job(zones, fixes), JOB), {"template": template(image, restartPolicy="Never"), "backoffLimit": 0}
    bench.create("CronJob", "tick", spec={"schedule": "* * * * *", "jobTemplate": {"spec": job}} | spec)
    return bench


def times(bench: Bench) -> list[str]:
    return [each["metadata"]["annotations"][SCHEDULED][11:] for each in bench.all("Job")]


@pytest.mark.parametrize(("policy", "minutes"), [("Allow", "123"), ("Forbid", "1"), ("Replace", "3")])
def test_concurrency(policy: str, minutes: str) -> None:
    bench = ticking(concurrencyPolicy=policy)
    bench.settle(3 * MINUTE)
    assert times(bench) == [f"08:0{each}:00Z" for each in minutes]
    status = bench.get("CronJob", "tick")["status"]
    assert [each["name"] for each in status["active"]] == names(bench.all("Job")) == [f"tick-3000000{each}" for each in minutes]
    assert status["lastScheduleTime"].endswith(times(bench)[-1])


@pytest.mark.parametrize(("image", "minutes"), [("done", "345"), ("fails", "5")])
def test_history(image: str, minutes: str) -> None:
    bench = ticking(image)
    bench.settle(5 * MINUTE)
    assert times(bench) == [f"08:0{each}:00Z" for each in minutes]
    assert {*bench.get("CronJob", "tick")["status"]} == {"lastScheduleTime", *["lastSuccessfulTime"] * (image == "done")}


@pytest.mark.parametrize(("deadline", "made_up"), [(None, ["11:20:00Z"]), (60, ["11:20:00Z"]), (10, [])])
def test_only_the_last_missed_time_is_made_up_for(deadline: int | None, made_up: list[str]) -> None:
    bench = ticking(suspend=True, startingDeadlineSeconds=deadline)
    bench.settle(200 * MINUTE + 20)
    assert not times(bench)
    bench.patch("CronJob", "tick", {"spec": {"suspend": False}})
    assert times(bench) == made_up
    assert any(each.startswith("TooManyMissedTimes") for each in bench.events("CronJob")) == (deadline is None)


def test_a_deleted_job_no_longer_forbids_the_next() -> None:
    bench = ticking(concurrencyPolicy="Forbid")
    bench.settle(2 * MINUTE)
    bench.delete("Job", "tick-30000001", propagationPolicy="Background")
    assert times(bench) == ["08:02:00Z"]
    assert "MissingJob: Active job went missing: tick-30000001" in bench.events("CronJob")


@pytest.mark.parametrize(("fixes", "minutes"), [(NO_FIXES, "12"), (Fixes(adopts_existing_jobs=True), "1")])
def test_forbid_ignores_a_job_whose_status_was_lost(fixes: Fixes, minutes: str) -> None:
    """syncCronJob reads the existing Job without a namespace, which fails."""
    bench = ticking(fixes=fixes, concurrencyPolicy="Forbid")
    bench.settle(MINUTE)
    bench.patch("CronJob", "tick", {"status": None}, "/status")
    assert times(bench) == ["08:01:00Z"]
    bench.settle(MINUTE + 40)
    assert times(bench) == [f"08:0{each}:00Z" for each in minutes]


def test_time_zones() -> None:
    bench, without = (ticking(zones=each, schedule="35 13 * * *", timeZone="Asia/Kolkata") for each in (ZoneInfo, no_time_zones))
    bench.settle(6 * MINUTE)
    without.settle(6 * MINUTE)
    assert (times(bench), times(without)) == (["13:35:00+05:30"], [])
    assert without.events("CronJob")[0].startswith("UnknownTimeZone")


@pytest.mark.parametrize(
    ("status", "left"),
    [
        ({"lastScheduleTime": "9999-12-31T23:59:59Z"}, ["other"]),
        ({"lastScheduleTime": "0001-01-02T00:00:00Z"}, ["other", "tick-30000001"]),
        ({"active": [{"kind": "Job"}]}, ["other"]),
    ],
)
def test_a_strange_status_does_no_harm(status: Any, left: list[str]) -> None:
    bench = ticking(concurrencyPolicy="Replace", timeZone="America/Lima")
    bench.create("Job", "other", spec={"template": template(restartPolicy="Never")})
    bench.patch("CronJob", "tick", {"status": status}, "/status")
    bench.settle(MINUTE)
    assert names(bench.all("Job")) == left
