"""Works out whether the deadline of a CronJob's Jobs ends each before the next is due.

A deadline counts from the start of a Job, and only a working controller enforces it. So it must leave some time to spare, and
the search assumes that no outage lasts as long.
"""

from collections.abc import Sequence
from datetime import UTC
from functools import cache
from itertools import pairwise
from math import ceil

from kubeproof.conformance.systems.election.failover_time import DEAD_CONNECTION_S, Timing, compute_takeover_time
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import DEADLINE
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.apiserver import schedules

WATCH_LAG_S = 120
"""The model assumes that no watch lags for longer."""
DEADLINE_MIN_S = 60
TIMES = 400
"""So many times of a schedule include its shortest interval, unless that is only some minutes anyway."""
HOUR_S = 3600


def _compute_least_slack(timings: Sequence[Timing]) -> int:
    """Return the seconds for which a failover of controller managers with these timers can delay a Job, in whole minutes."""
    takeover = max(compute_takeover_time(timing).last for timing in timings or [Timing()])
    return 60 * ceil((DEAD_CONNECTION_S + takeover + WATCH_LAG_S) / 60)


def measure_slack(cron_job: Json, timings: Sequence[Timing]) -> int | None:
    """Return the seconds from the end of a Job to the next scheduled time, if it has a deadline that leaves enough."""
    deadline = cron_job["spec"]["jobTemplate"]["spec"].get(DEADLINE)
    if deadline is None:
        return None
    slack = _measure_window(cron_job) - int(deadline)
    return slack if slack >= _compute_least_slack(timings) else None


def choose_deadline(cron_job: Json, timings: Sequence[Timing]) -> int | None:
    """Return a deadline in seconds that leaves about half of the interval, unless the schedule is too dense for one."""
    deadline = min(
        _measure_interval(cron_job["spec"]["schedule"]) // 2, _measure_window(cron_job) - _compute_least_slack(timings)
    )
    return deadline if deadline >= DEADLINE_MIN_S else None


def _measure_window(cron_job: Json) -> int:
    """Return how long a Job may run so that its pods have terminated when the next one is due."""
    spec = cron_job["spec"]
    interval = _measure_interval(spec["schedule"])
    if spec.get("timeZone", "UTC") not in ("UTC", "Etc/UTC") and interval > HOUR_S:
        interval -= HOUR_S  # Daylight saving time may start.
    return interval - int(spec["jobTemplate"]["spec"]["template"]["spec"].get("terminationGracePeriodSeconds", 30))


@cache
def _measure_interval(text: str) -> int:
    """Return the shortest time between two Jobs of a schedule, or 0 if it has no two."""
    schedule = schedules.parse(text)
    times = [0]
    while len(times) < TIMES and (time := schedule.after(times[-1], UTC)):
        times.append(time)
    return min((later - earlier for earlier, later in pairwise(times[1:])), default=0)
