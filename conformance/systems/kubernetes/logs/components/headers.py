"""Separates a message from what loggers, journald, kubectl and container runtimes put around it."""

from __future__ import annotations

import re
from contextlib import suppress
from datetime import UTC, datetime
from typing import Any, NamedTuple

import msgspec

NO_YEAR = 2000
"""Stands for the year that klog and syslog omit. It is a leap year, so every date exists."""
MONTHS = ("Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec")

_CLOCK = r"\d\d:\d\d:\d\d(?:[.,]\d+)?"
_TIME = re.compile(
    rf"(?P<date>\d{{4}}[-/]\d\d[-/]\d\d)[T ](?P<clock>{_CLOCK})(?P<zone>Z| UTC| ?[+-]\d\d:?\d\d)?"
    rf"|\b[IWEF](?P<month>\d\d)(?P<day>\d\d) (?P<klog>{_CLOCK}) +(?P<pid>\d+)"
    rf"|\b(?P<name>{'|'.join(MONTHS)}) +(?P<number>\d\d?) (?P<syslog>{_CLOCK})"
)
_KUBECTL = re.compile(r"\[pod/([^\s\]]+)\] ")
_JOURNAL = re.compile(r" (\S+) ([^\s\[]+)\[(\d+)\]: ")
_COLOUR = re.compile(r"\x1b\[[0-9;]*[A-Za-z]")
_OWN_TEXT = ("msg", "@message")
_WRAPPED_TEXT = ("MESSAGE", "log", "message", "textPayload", "line")
_TIMES = ("ts", "@timestamp", "time", "timestamp", "__REALTIME_TIMESTAMP")
_ORIGINS = ("_HOSTNAME", "SYSLOG_IDENTIFIER", "logStreamName", "pod", "host", "hostname")


class Time(NamedTuple):
    """Seconds since the epoch. Without a zone it is taken for UTC, and without a year it is in NO_YEAR."""

    seconds: float
    has_zone: bool
    has_year: bool
    is_whole: bool


class Message(NamedTuple):
    """What a process has logged. Fields of JSON follow the `text` as name=value, as in hclog's lines.

    `origin` tells the processes of one file apart, and `pid` their restarts, as far as the line does.
    """

    text: str
    time: Time | None
    origin: str = ""
    pid: str = ""


def message_in(line: str) -> Message:
    """The message of a line, with the most telling of its times."""
    line = _COLOUR.sub("", line) if "\x1b" in line else line
    begin = line.find('{"')
    inner = _of_json(line[begin:]) if begin >= 0 else None
    if inner is None:
        return _of_text(line)
    return _within(inner, _of_text(line[:begin], is_prefix=True)) if begin else inner


def _of_text(line: str, *, is_prefix: bool = False) -> Message:
    # Later times belong to the message: a logger's header ends with its level, or with the source line.
    stamps = [*_TIME.finditer(line, 0, line.find('"') if '"' in line else len(line))][:3]
    times = [time for each in stamps if (time := _time_of(each))]
    time = max(reversed(times), key=lambda each: (each.has_zone, not each.is_whole, each.has_year), default=None)
    pid = next((each["pid"] for each in stamps if each["pid"]), "")
    if found := _KUBECTL.match(line):
        return Message(line, time, found[1], pid)
    if stamps and (found := _JOURNAL.match(line, stamps[0].end())):
        return Message(line, time, f"{found[1]}/{found[2]}", found[3])
    head = line[: stamps[0].start()] if stamps else line * is_prefix
    return Message(line, time, head.removesuffix("raft").strip(" \t|:"), pid)


def _time_of(found: re.Match[str]) -> Time | None:
    if found["date"]:
        date, clock = found["date"].replace("/", "-"), found["clock"]
    elif found["klog"]:
        date, clock = f"{NO_YEAR}-{found['month']}-{found['day']}", found["klog"]
    else:
        date, clock = f"{NO_YEAR}-{MONTHS.index(found['name']) + 1:02}-{found['number']:0>2}", found["syslog"]
    zone = (found["zone"] or "").strip().replace("UTC", "Z")
    with suppress(ValueError, OverflowError):
        time = datetime.fromisoformat(f"{date}T{clock}{zone or 'Z'}")
        return Time(time.timestamp(), bool(zone), bool(found["date"]), len(clock) == len("00:00:00"))
    return None


def _of_json(text: str) -> Message | None:
    try:
        fields: dict[str, Any] = msgspec.json.decode(text)
    except (ValueError, RecursionError):
        return None
    if isinstance(properties := fields.get("properties"), dict):  # Azure
        fields |= properties
    time = next((found for name in _TIMES if name in fields and (found := _time_in(fields[name]))), None)
    for name in _OWN_TEXT:
        if isinstance(own := fields.pop(name, None), str):
            logger = f"{fields['@module']}: " if "@module" in fields else ""
            return Message(" ".join([logger + own, *[f"{key}={value}" for key, value in fields.items()]]), time)
    for name in _WRAPPED_TEXT:
        if isinstance(wrapped := fields.get(name), str):
            origin = "/".join([str(fields[each]) for each in _ORIGINS if each in fields])
            return _within(message_in(wrapped.rstrip()), Message("", time, origin, str(fields.get("_PID", ""))))
    return None


def _time_in(value: object) -> Time | None:
    """zap counts seconds, Kubernetes milliseconds, and journald microseconds."""
    if isinstance(value, str) and (found := _TIME.match(value)):
        return _time_of(found)
    with suppress(ValueError, TypeError, OverflowError):
        number = float(value)  # type: ignore[arg-type]
        seconds = number / (1e6 if number > 1e14 else 1e3 if number > 1e11 else 1)
        return Time(datetime.fromtimestamp(seconds, UTC).timestamp(), True, True, False)
    return None


def _within(inner: Message, outer: Message) -> Message:
    is_better = inner.time is not None and (inner.time.has_zone or outer.time is None or not outer.time.has_zone)
    return Message(inner.text, inner.time if is_better else outer.time, outer.origin or inner.origin, outer.pid or inner.pid)
