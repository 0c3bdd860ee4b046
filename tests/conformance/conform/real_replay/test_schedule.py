"""A real CronJob gets the scheduled times of a Run."""

import time

from kubeproof.conformance.conform.real_replay.schedule import Schedule


def test_the_first_time_is_due_and_the_next_one_is_over_a_minute_away(monkeypatch):
    monkeypatch.setattr(time, "time", lambda: 59 * 60 + 50.0)
    cron_job = Schedule(later=1).apply({"spec": {"schedule": "* * * * *"}})
    assert cron_job["spec"]["schedule"] == "59,1 * * * *"
    assert cron_job["status"] == {"lastScheduleTime": "1970-01-01T00:58:00Z"}
