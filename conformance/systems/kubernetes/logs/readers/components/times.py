"""Parses the timestamps in component logs: klog, ISO 8601, syslog in several languages, and epoch numbers.

A line often has two: the process's own, which is exact but may lack year and zone, and the collector's, which is complete but
only tells when the line arrived. `combine` takes the best of both for headers.py. What is still missing then, dates.py infers
from other lines.
"""

import re
from contextlib import suppress
from datetime import UTC, datetime
from typing import NamedTuple

NO_YEAR = 2000
"""Stands for the year that klog and syslog omit. It is a leap year, so every date exists."""
LAG_S = 120.0
"""A collector that stamps a line later than this does not tell the zone of the line's own time."""
ZONES_S = (*range(-26 * 3600, 26 * 3600 + 1, 1800), *[sign * minutes * 60 for sign in (1, -1) for minutes in (345, 525, 765)])
"""The possible differences between two zones: half hours, and those of Nepal, Eucla and the Chatham Islands from UTC."""

# journalctl prints months in the reader's locale. These are their beginnings in the common ones.
_MONTHS = (
    ("jan", "jän", "ene", "gen", "sty", "oca", "янв"),
    ("feb", "fév", "fev", "lut", "şub", "фев"),
    ("mar", "mär", "mrt", "maa", "мар"),
    ("apr", "avr", "abr", "kwi", "nis", "апр"),
    ("may", "mai", "mag", "mei", "maj", "май", "мая"),
    ("jun", "juin", "giu", "cze", "haz", "июн"),
    ("jul", "juil", "lug", "lip", "tem", "июл"),
    ("aug", "aoû", "ago", "sie", "ağu", "авг"),
    ("sep", "set", "wrz", "eyl", "сен"),
    ("oct", "okt", "ott", "out", "paź", "eki", "окт"),
    ("nov", "lis", "kas", "ноя"),
    ("dec", "dez", "déc", "dic", "des", "gru", "ara", "дек"),
)
_CLOCK = r"\d\d:\d\d:\d\d(?:[.,]\d{1,9})?"
_ISO = rf"(?P<date>\d{{4}}[-/]\d\d[-/]\d\d)[T ](?P<clock>{_CLOCK})(?P<zone>Z| UTC| GMT| ?[+-]\d\d(?::?\d\d)?\b)?"
KLOG = re.compile(rf"(?<![a-z])[IWEF](?P<month>\d\d)(?P<day>\d\d) (?P<clock>{_CLOCK}) {{1,8}}(?P<pid>\d{{1,10}}) ")
"""The header of klog. A copy from a web page may have it right after the page's own time, which ends with AM or UTC."""
STAMP = re.compile(
    # journalctl -o short-full has a weekday, and the name of a zone. etcd 3.4 starts some lines with "raft".
    rf"(?:^[^\s\d:]{{1,4}} (?=\S{{10}} \S{{8,15}} [A-Z+-])|raft)?{_ISO}(?: (?:UTC|[A-Z]{{1,3}}[A-Z]T|MSK)\b)?"
    rf"|(?<![^\s:>\"])(?P<name>[^\s\d:>\"]{{2,10}}|\d\d?[月월]) {{1,4}}(?P<day>\d\d?)"
    rf"(?:, (?P<year>\d{{4}}) @)? (?P<local>{_CLOCK})"
    r"|(?P<epoch>^[12]\d{9}(?:\d{3}){0,3}(?:\.\d{1,9})?|\b1\.\d{1,18}e\+09)(?![^\s,])"
)
"""A time as in ISO 8601, as in syslog or Kibana, a number at the start of a line, or one as zap writes it."""
_IN_A_FIELD = re.compile(_ISO)


class Time(NamedTuple):
    """Seconds since the epoch. Without a zone it is taken for UTC, and without a year it is in NO_YEAR.

    `ahead_s` is how far the first local time on its line is ahead of `seconds`. Lines of one log share that clock, so those
    with a zone tell the zone of the others. It is None for a number, which shows no local time.
    """

    seconds: float
    has_zone: bool
    has_year: bool
    is_whole: bool
    ahead_s: float | None


def read_klog(header: re.Match[str]) -> Time | None:
    """Return the time of a match of KLOG."""
    return _parse(f"{NO_YEAR}-{header['month']}-{header['day']}", header["clock"], has_year=False)


def read_stamp(stamp: re.Match[str]) -> Time | None:
    """Return the time of a match of STAMP, unless its date is none or its language is unknown."""
    if stamp["date"]:
        return _parse(stamp["date"], stamp["clock"], stamp["zone"])
    if stamp["epoch"]:
        return _read_number(stamp["epoch"])
    name = stamp["name"].lower()
    month = next((number for number, names in enumerate(_MONTHS, 1) if name.startswith(names)), name[:-1])
    date = f"{stamp['year'] or NO_YEAR}-{month:0>2}-{stamp['day']:0>2}"
    return _parse(date, stamp["local"], has_year=bool(stamp["year"]))


def read_value(value: object) -> Time | None:
    """Return the time that a field has, as text or as a number."""
    if not isinstance(value, str):
        return _read_number(value) if isinstance(value, int | float) else None
    if found := _IN_A_FIELD.match(value):
        return _parse(*found.groups())
    stamp = STAMP.match(value)
    return read_stamp(stamp) if stamp else _read_number(value)


def _parse(date: str, clock: str, zone: str | None = None, *, has_year: bool = True) -> Time | None:
    offset = "Z" if zone in (None, " UTC", " GMT") else zone.strip()
    try:
        time = datetime.fromisoformat(f"{date.replace('/', '-')}T{clock}{offset}")
        ahead = time.utcoffset()
        return Time(time.timestamp(), bool(zone), has_year, len(clock) == len("00:00:00"), ahead.total_seconds() if ahead else 0)
    except ValueError, OverflowError:
        return None


def _read_number(value: str | float) -> Time | None:
    """Return the time in an epoch number, whose size tells its unit.

    zap counts seconds, Kubernetes milliseconds, journald microseconds, and Loki nanoseconds.
    """
    with suppress(ValueError, OverflowError):
        for unit in (1, 1e3, 1e6, 1e9):
            if 1e8 <= (seconds := float(value) / unit) < 1e11:
                return Time(round(seconds, 6), True, True, False, None)
    return None


def combine(inner: Time | None, outer: Time | None) -> Time | None:
    """Return the time that a process has written, with the year and the zone of the time that a collector has put around it.

    The collector's own time is only that of the line's arrival.
    """
    if inner is None or outer is None or not (is_plausible(inner.seconds) and is_plausible(outer.seconds)):
        return inner or outer
    own = inner.seconds if inner.has_year else move_to_nearest_year(inner.seconds, outer.seconds)
    around = outer.seconds if outer.has_year else move_to_nearest_year(outer.seconds, own)
    inner = inner._replace(seconds=own, has_year=inner.has_year or outer.has_year)
    # The two times differ by the offset between their zones, plus the collector's lag.
    zone = 0 if abs(around - own) <= LAG_S else min(ZONES_S, key=lambda offset: abs(around - own - offset))
    lag = around - own - zone
    if abs(lag) > LAG_S:
        return inner
    if inner.is_whole and not outer.is_whole and 0 <= lag < 1:
        inner = inner._replace(seconds=own + lag, is_whole=False)
    if not outer.has_zone:
        return inner._replace(ahead_s=zone)
    return inner if inner.has_zone else inner._replace(seconds=inner.seconds + zone, has_zone=True, ahead_s=-zone)


def is_plausible(time: float) -> bool:
    """Whether a time is between the years 1970 and 9000. Dates at the ends of the calendar cannot be computed with."""
    return 0 <= time < 222e9


def move_to_nearest_year(time: float, near: float) -> float:
    """Return the same date and time in the year that puts it closest to another time."""
    date = datetime.fromtimestamp(time, UTC)
    year = datetime.fromtimestamp(near, UTC).year
    times = []
    for candidate_year in (year - 1, year, year + 1):
        with suppress(ValueError):  # 29 February
            times.append(date.replace(year=candidate_year).timestamp())
    return min(times, key=lambda candidate: abs(candidate - near), default=time)
