"""The schedules of CronJobs, such as `*/5 8-17 * * mon-fri` or `@hourly` (github.com/robfig/cron). Times are in seconds."""

import re
from datetime import datetime, tzinfo
from fractions import Fraction
from functools import lru_cache
from typing import NamedTuple

MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
DAYS = ("sun", "mon", "tue", "wed", "thu", "fri", "sat")
FIELDS: tuple[tuple[int, int, dict[str, int]], ...] = (
    (0, 59, {}),
    (0, 23, {}),
    (1, 31, {}),
    (1, 12, {name: number for number, name in enumerate(MONTHS, 1)}),
    (0, 6, {name: number for number, name in enumerate(DAYS)}),
)
"""Minute, hour, day, month and day of the week: their bounds and names."""
DESCRIPTORS = {
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
    "@monthly": "0 0 1 * *",
    "@weekly": "0 0 * * 0",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@hourly": "0 * * * *",
}
NANOS = {"ns": 1, "us": 10**3, "\u00b5s": 10**3, "\u03bcs": 10**3, "ms": 10**6, "s": 10**9, "m": 60 * 10**9, "h": 3600 * 10**9}
AMOUNT = rf"(\d{{1,99}}(?:\.\d{{0,99}})?|\.\d{{1,99}})({'|'.join(NANOS)})"
EVERY = re.compile(rf"@every ([-+]?)(0|(?:{AMOUNT})+)", re.ASCII)
NUMBER = re.compile(r"\+?[0-9]{1,18}")
HOUR = 3600
HORIZON_S = 5 * 366 * 24 * HOUR
"""A schedule without a time for so long has none, such as that of February 30."""
END_OF_TIME = 253_402_000_000
"""Some days before the year 10000, which Python does not have."""
EVENING = 21
"""A leap to this hour stays within its day, even if the clocks are put forward."""


class InvalidSchedule(ValueError):
    """The text is no schedule."""


class Every(NamedTuple):
    """A schedule with a fixed period."""

    period: int

    def after(self, time: float, _zone: tzinfo) -> int | None:
        """The first time after another one."""
        return int(time) + self.period

    def latest(self, since: float, now: float, _zone: tzinfo) -> int | None:
        """The last time after `since` that has come by now, or None."""
        periods = (int(now) - int(since)) // self.period
        return int(since) + periods * self.period if periods > 0 else None


class Calendar(NamedTuple):
    """A schedule by the clocks of a zone. A time that they skip does not come, and one that they repeat comes twice."""

    minutes: frozenset[int]
    hours: frozenset[int]
    days: frozenset[int]
    months: frozenset[int]
    weekdays: frozenset[int]
    needs_both: bool
    """Whether both day and weekday must match. If neither is a star, one of them is enough."""

    def after(self, time: float, zone: tzinfo) -> int | None:
        """The first time after another one, or None."""
        at = (max(0, int(time)) // 60 + 1) * 60
        while at < min(time + HORIZON_S, END_OF_TIME):
            local = datetime.fromtimestamp(at, zone)
            if not self._has_day(local):
                at += max(1, EVENING - local.hour) * HOUR - local.minute * 60
            elif local.hour not in self.hours:
                at += HOUR - local.minute * 60
            elif local.minute not in self.minutes:
                at += 60
            else:
                return at
        return None

    def latest(self, since: float, now: float, zone: tzinfo) -> int | None:
        """The last time after `since` that has come by now, or None. It is found by bisection, as years may have been missed."""
        since = max(since, now - HORIZON_S)
        found, probe, end = None, since, now
        while since < end:
            time = self.after(probe, zone)
            if time is not None and time <= now:
                found = since = time
            else:
                end = probe
            probe = max(since, (since + end) // 2)
        return found

    def _has_day(self, local: datetime) -> bool:
        matches = local.day in self.days, local.isoweekday() % 7 in self.weekdays
        return local.month in self.months and (all(matches) if self.needs_both else any(matches))


@lru_cache(maxsize=256)
def parse(text: str) -> Every | Calendar:
    """Read a schedule. Raises InvalidSchedule."""
    if "TZ" in text:
        raise InvalidSchedule("cannot use TZ or CRON_TZ in schedule, use timeZone field instead")
    if every := EVERY.fullmatch(text):
        nanos = sum(Fraction(number) * NANOS[unit] for number, unit in re.findall(AMOUNT, every[2]))
        if nanos >= 2**63:
            raise InvalidSchedule(f"failed to parse duration {text}")
        return Every(1 if every[1] == "-" else max(1, int(nanos // 10**9)))
    if text.startswith("@") and text not in DESCRIPTORS:
        raise InvalidSchedule(f"unrecognized descriptor: {text}")
    fields = DESCRIPTORS.get(text, text).split()
    if len(fields) != len(FIELDS):
        raise InvalidSchedule(f"expected exactly {len(FIELDS)} fields, found {len(fields)}: [{' '.join(fields)}]")
    minutes, hours, days, months, weekdays = [
        frozenset(value for term in field.split(",") if term for value in _range(term, *bounds))
        for field, bounds in zip(fields, FIELDS, strict=True)
    ]
    has_star = any(re.fullmatch(r"[*?](-[^/]*)?(/\+?0*1)?", term) for term in f"{fields[2]},{fields[4]}".split(","))
    return Calendar(minutes, hours, days, months, weekdays, has_star)


def _range(term: str, least: int, most: int, names: dict[str, int]) -> range:
    """The values of a term: 5, 1-5, */2, 1-20/3, or 5/10, which goes on to the end."""
    values, slash, stride = term.partition("/")
    bounds, step = [names.get(each.lower(), _number(each)) for each in values.split("-")], _number(stride) if slash else 1
    if values.partition("-")[0] in ("*", "?"):  # Kubernetes ignores the end of such a range
        bounds = [least, most]
    elif slash and len(bounds) == 1:
        bounds.append(most)
    if len(bounds) == 2 and least <= bounds[1] < bounds[0] <= most:
        raise InvalidSchedule(f"beginning of range ({bounds[0]}) beyond end of range ({bounds[1]}): {term}")
    if step < 1 or len(bounds) > 2 or not least <= bounds[0] <= bounds[-1] <= most:
        raise InvalidSchedule(f"expected numbers between {least} and {most}, with , - * or /, got {term!r}")
    return range(bounds[0], bounds[-1] + 1, step)


def _number(text: str) -> int:
    return int(text) if NUMBER.fullmatch(text) else -1
