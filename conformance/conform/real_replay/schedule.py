"""Gives a CronJob a real schedule that fits the steps of a counterexample, for `kubeproof replay --real`.

In the model, "the next scheduled time arrives" is just a step, but the real CronJob controller reads the clock. So the CronJob
is rewritten to be due now, and again every two minutes for each such step. The replay takes that step by waiting.
"""

import time

from kubeproof.conformance.conform.real_replay.waiting import wait_for
from kubeproof.conformance.run.limits import Limits
from kubeproof.impl.client.requests import Object
from kubeproof.impl.client.times import timestamp

MINUTE_S = 60


class Schedule:
    """The current minute, and so many `later` ones. Each of those leaves at least a minute for the steps before it."""

    def __init__(self, later: int) -> None:
        self._first = int(time.time()) // MINUTE_S * MINUTE_S
        self._later = [self._first + 2 * MINUTE_S * number for number in range(1, later + 1)]

    def apply(self, cron_job: Object) -> Object:
        """Return a CronJob with these times, of which the first is due."""
        minutes = ",".join(str(time.gmtime(due).tm_min) for due in (self._first, *self._later))
        spec = cron_job["spec"] | {"schedule": f"{minutes} * * * *", "timeZone": "UTC"}
        # Without a last time, the controller ignores the times before the creation of the CronJob.
        return cron_job | {"spec": spec, "status": {"lastScheduleTime": timestamp(self._first - MINUTE_S)}}

    def wait_for_next(self, limits: Limits) -> None:
        """Wait until the next time has come."""
        due = self._later.pop(0)
        wait_for(lambda: time.time() >= due, "the next scheduled time", limits)
