"""Parses one line or record of a component's log into its message, its time and its process.

The line may be wrapped in any number of envelopes, such as etcd's JSON in a line of journald in a record of Loki. So instead of
parsing formats from the left, this module first searches for a known message (messages.py). All text before it is the "header",
in which times.py and origins.py look for a timestamp and names. Outer envelopes supply what the inner ones lack. reader.py
calls it for each candidate line.
"""

import re
from functools import reduce
from itertools import islice
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.readers.components.fields import (
    OWN_TEXTS,
    Fields,
    decode_object,
    find_layout,
    flatten,
)
from kubeproof.conformance.systems.kubernetes.logs.readers.components.joined_lines import split_records
from kubeproof.conformance.systems.kubernetes.logs.readers.components.levels import match_header
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind, MessageMatch, find_message
from kubeproof.conformance.systems.kubernetes.logs.readers.components.origins import (
    LEVELS,
    Origin,
    read_labels,
    read_words,
    split_file,
)
from kubeproof.conformance.systems.kubernetes.logs.readers.components.times import (
    KLOG,
    STAMP,
    Time,
    combine,
    read_klog,
    read_stamp,
    read_value,
)

LONGEST_HEADER = 1 << 12
"""A message that starts later in its line is quoted there, so the line's time is not its own."""
MAX_ENVELOPES = 4
"""No more envelopes than these are opened."""

_COLOUR = re.compile(r"(?:\x1b|#033|\\u001b)\[[0-9;]{0,32}[A-Za-z]")  # rsyslog writes the escape character as #033.
_OBJECT = re.compile(r'\{ {0,8}"')
_OWN_FIELDS = re.compile(r'(?:^|(?<!,)\s)(?:time|ts|t|timestamp|level|lvl|msg|message)=|\{ ?"')
_OWN_TIME = re.compile(r'\b(?:time|ts|t|timestamp)(?:=|": ?)(?:"([^"]{1,64})|([^\s,]{1,64}))')
_OWN_LEVEL = re.compile(r"(?<=\d) [CEWNID] \| |(?<=[\dZ]) \[[A-Z]{3,5}\] ")
_AFTER_TIME = re.compile(rf" \{{[^{{}}]{{0,2048}}\}}|(?! (?i:{LEVELS})\b)(?: [\w.-]{{1,255}}){{1,2}}(?:\[\d{{1,10}}\])?: ")
"""The labels of logcli, or the machine and the program in a line of syslog."""
_CUT_KLOG = re.compile(r"[IWEF](?:\d{1,4}(?: [\d :.]{0,40})?)?")
"""What is left of a record whose write was cut off within its header. It names no process."""
_ABOUT_OBJECTS = (Kind.WORKS, Kind.HINT, Kind.CRASHES, Kind.ERROR, Kind.COMPLAINS, Kind.ALIVE)
"""In these messages, the fields `pod` and `node` name what the message is about, not who has logged it."""


class Message(NamedTuple):
    """What a process has logged. `found` is None if neither its message nor its program is known."""

    found: MessageMatch | None
    time: Time | None
    origin: Origin

    def add_envelope(self, outer: Message) -> Message:
        """Return this message, completed with the time and origin of its envelope."""
        return Message(self.found, combine(self.time, outer.time), self.origin.add_envelope(outer.origin))


def read_line(line: str, depth: int = 0) -> list[Message]:
    """Return the message of a line, or those of a record in it."""
    if "[" in line:
        line = _COLOUR.sub("", line)
    json_start = _OBJECT.search(line)
    record = decode_object(line[json_start.start() : line.rfind("}") + 1]) if json_start and depth < MAX_ENVELOPES else None
    if json_start is None or record is None:
        records = split_records(line, None if json_start else range(0))
        return _read_records(records, depth) if len(records) > 1 else [_read_text(line)]
    prefix = line[: json_start.start()]
    fields = flatten(record)
    if not prefix:
        return read_record(fields, depth)
    if len(records := split_records(line, range(len(prefix), line.rfind("}")))) > 1:
        return _read_records(records, depth)
    if find_layout(tuple(fields)).texts and not KLOG.search(prefix) and find_message(prefix) is None:
        outer = _read_text(prefix, is_envelope=True)
        return [message.add_envelope(outer) for message in read_record(fields, depth)]
    return [_read_text(_append_fields(prefix.rstrip(), fields, "") + line[line.rfind("}") + 1 :])]  # zap's console


def _read_records(records: list[str], depth: int) -> list[Message]:
    if depth >= MAX_ENVELOPES:
        return [_read_text(record) for record in records]
    return [message for record in records for message in read_line(record, depth + 1)]


def read_record(fields: Fields, depth: int = 0) -> list[Message]:
    """Return the messages in the first field that has any. One that is known for messages is preferred."""
    layout = find_layout(tuple(fields))
    time = None
    for path in layout.times:
        time = time or read_value(fields[path])
    for path in layout.texts or fields:
        text = fields[path]
        if not isinstance(text, str):
            continue
        if path in OWN_TEXTS and not (text.startswith("{") or KLOG.match(text)):
            return [_read_own(fields, path, time)]
        messages = [message for line in text.splitlines() for message in read_line(line, depth + 1)]
        if len(messages) == 1 and messages[0].time is None and path.lower().endswith(("message", "msg", "body")):
            own = _read_own(fields, path, time)
            if own.found and own.found.pattern.kind is not Kind.CRASHES:  # The reason of a crash would include the fields.
                return [own]
        if any(message.found for message in messages):
            outer = Message(None, time, read_labels(fields))
            return [message.add_envelope(outer) for message in messages]
    return [Message(None, time, read_labels(fields))]


def _read_own(fields: Fields, path: str, time: Time | None) -> Message:
    """Read a record that a process has written itself, so that the other fields belong to its message."""
    others = fields.copy()
    text = others.pop(path)
    parent = path[: path.rfind(".") + 1]
    logger = others.get(f"{parent}@module")
    found = _recognize(_append_fields(f"{logger}: {text}" if logger else text, others, parent))
    origin = read_labels(fields)
    if origin.name and found and found.pattern.kind in _ABOUT_OBJECTS:
        subjects = (f"{parent}pod", f"{parent}node")
        origin = read_labels({name: value for name, value in fields.items() if not name.startswith(subjects)})
    return Message(found, time, origin)


def _recognize(text: str) -> MessageMatch | None:
    return find_message(text) or match_header(text)


def _append_fields(text: str, fields: Fields, parent: str) -> str:
    """Append fields to a text as name=value, as in the lines of klog and hclog, so that the same patterns match."""
    return " ".join([text, *[f"{name.removeprefix(parent)}={value}" for name, value in fields.items()]])


def _read_text(line: str, *, is_envelope: bool = False) -> Message:
    """Read a line of text. All before the message is its header, whose last part the process may have written itself."""
    file, line = split_file(line.replace("\\/", "/"))  # Azure escapes slashes.
    found = None if is_envelope else _recognize(line)
    at = found.at if found else len(line)
    if found and at > LONGEST_HEADER:
        return Message(found, None, Origin())
    at = min(at, LONGEST_HEADER)
    if klog := KLOG.search(line, 0, at + len("F0102 03:04:05.000000 1234567 ")):
        own = Message(found, read_klog(klog), Origin(file=file, pid=klog["pid"]))
        end = 0 if _CUT_KLOG.fullmatch(line, 0, klog.start()) else klog.start()
    # After a level in plain text, such a field belongs to the message, as "backoff time=10ms" of Vault does.
    elif (structured := _OWN_FIELDS.search(line, 0, at)) and not _OWN_LEVEL.search(line, 0, structured.start() + 1):
        time = _OWN_TIME.search(line, structured.start())
        own = Message(found, read_value(time[1] or time[2]) if time else None, Origin(file=file))
        end = structured.start()
    else:
        own = Message(found, None, Origin(file=file))
        end = at if is_envelope else _find_end_of_header(line[:at])
    return own.add_envelope(_read_header(line[:end])) if end else own


def _find_end_of_header(text: str) -> int:
    """Return where a header ends: after its last time and that time's labels. The rest, such as a level, is the process's own."""
    level = _OWN_LEVEL.search(text)
    stamps = [*islice(STAMP.finditer(text, 0, level.start() if level else len(text)), MAX_ENVELOPES)]
    if not stamps:
        return 0
    labels = _AFTER_TIME.match(text, stamps[-1].end())
    return (labels or stamps[-1]).end()


def _read_header(header: str) -> Message:
    times = [read_stamp(stamp) for stamp in STAMP.finditer(header)]
    return Message(None, reduce(combine, reversed(times), None), read_words(STAMP.sub(" ", header)))
