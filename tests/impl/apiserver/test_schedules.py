"""The times of schedules, against examples and against a look at every minute."""

from datetime import UTC, datetime
from random import Random
from zoneinfo import ZoneInfo

import pytest

from kubeproof.impl.apiserver.schedules import InvalidSchedule, parse
from kubeproof.impl.client.times import seconds, timestamp


@pytest.mark.parametrize(
    ("text", "zone", "start", "times"),
    [
        ("5/30 * * * *", "UTC", "2026-01-01T00:05", ["2026-01-01T00:35", "2026-01-01T01:05"]),
        ("0 0 13 * fri", "UTC", "2026-01-08T00:00", ["2026-01-09T00:00", "2026-01-13T00:00"]),
        ("0 0 */1 * fri", "UTC", "2026-01-08T00:00", ["2026-01-09T00:00", "2026-01-16T00:00"]),
        ("0 0 */10 * fri", "UTC", "2026-01-08T00:00", ["2026-01-09T00:00", "2026-01-11T00:00"]),
        ("0 0 29 FEB ?", "UTC", "2026-01-01T00:00", ["2028-02-29T00:00", "2032-02-29T00:00"]),
        ("@weekly", "Asia/Kathmandu", "2026-01-01T00:00", ["2026-01-03T18:15", "2026-01-10T18:15"]),
        ("30 2 * * *", "Europe/Berlin", "2026-03-28T00:00", ["2026-03-28T01:30", "2026-03-30T00:30"]),
        ("30 2 * * *", "Europe/Berlin", "2026-10-25T00:00", ["2026-10-25T00:30", "2026-10-25T01:30"]),
        ("@every 1.5h30m", "UTC", "2026-01-01T00:07", ["2026-01-01T02:07", "2026-01-01T04:07"]),
    ],
)
def test_times(text: str, zone: str, start: str, times: list[str]) -> None:
    time: float | None = seconds(f"{start}:00Z")
    for expected in times:
        time = parse(text).after(time or 0, ZoneInfo(zone))
        assert timestamp(time or 0) == f"{expected}:00Z"


def test_a_day_that_never_comes() -> None:
    assert parse("0 0 30 2 *").after(0, UTC) is parse("0 0 30 2 *").latest(0, 2e9, UTC) is None


@pytest.mark.parametrize("zone", ["America/Havana", "Australia/Lord_Howe", "America/Nuuk"])
def test_no_time_is_missed_when_clocks_change(zone: str) -> None:
    random, place = Random(1), ZoneInfo(zone)
    start = int(seconds("2026-03-01T00:00:00Z"))
    clocks = {time: datetime.fromtimestamp(time, place) for time in range(start, start + 40 * 86400, 900)}
    for _ in range(30):
        minute, hour, day = random.choice((0, 15, 30)), random.choice((0, 1, 2, 23)), random.choice((0, 1, 6))
        times = [time for time, each in clocks.items() if (each.minute, each.hour, int(f"{each:%w}")) == (minute, hour, day)]
        schedule, now = parse(f"{minute} {hour} * * {day}"), random.uniform(start, times[-1])
        assert [schedule.after(each, place) for each in times[:-1]] == times[1:]
        assert schedule.latest(start - 1, now, place) == max((each for each in times if each <= now), default=None)


@pytest.mark.parametrize(
    "text",
    ["* * * *", "*/0 * * * *", "0 0 * * 7", "5-1 * * * *", "@every 1d", "@every 9999999h", "9" * 5000 + " * * * *"],
    ids=lambda text: text[:20],
)
def test_what_is_no_schedule(text: str) -> None:
    with pytest.raises(InvalidSchedule):
        parse(text)
