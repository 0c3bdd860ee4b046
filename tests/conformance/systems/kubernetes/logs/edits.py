"""Edits of a recording: each kind of line is dropped, duplicated and swapped, and each of its fields altered and removed."""

import copy
import json
import re
from datetime import datetime, timedelta
from typing import Any, NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Recording
from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.systems.kubernetes.logs.decided import decide_recordings

TIME = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z")
SHIFTS = {"earlier": -45, "later": 45}
OTHERS = {
    "type": [("ADDED", "MODIFIED", "DELETED"), ("PUT", "DELETE")],
    "verb": [("create", "update", "delete")],
    "method": [("POST", "PUT", "DELETE")],
    "code": [(200, 201, 403, 404, 409)],
}
"""Values that may stand for each other, by the name of their field."""


class Edit(NamedTuple):
    """`name` is the kind of the line, what is done, and to which field. The lines replace those from `begin` to `end`."""

    name: str
    file: str
    begin: int
    end: int
    lines: list[Any]


def kind_of(line):
    """Lines of one kind mean the same to a checker."""
    if "auditID" in line:
        reference, response = line.get("objectRef", {}), line.get("responseObject") or {}
        verb = "bind" if reference.get("subresource") == "binding" else line["verb"]
        has_status = verb == "delete" and response.get("kind") == "Status" and line["responseStatus"]["code"] == 200
        selects = "labelSelector" in line["requestURI"]
        return f"audit {verb}{'-status' * has_status}{'-selector' * selects} {line.get('responseStatus', {}).get('code')}"
    if "method" in line:
        return f"client {'list' if 'items' in line else line['method'].lower()} {line.get('code')}"
    if "stream" in line:
        return f"watch {line.get('type') or line['kind']}{'-items' * bool(line.get('items'))}"
    return f"etcd {line['events'][0]['type'] if line.get('events') else line.get('kind')}" if "kind" in line else "lists LIST"


def fields(value, path=()):
    """The paths of all values that are not containers, and of the items of lists. Of each list, the last item stands for all."""
    if isinstance(value, dict):
        for key, part in value.items():
            yield from fields(part, (*path, key))
    elif isinstance(value, list) and value:
        if path[-1] == "items":
            yield (*path, -1), value[-1]
        yield from fields(value[-1], (*path, -1))
    elif not isinstance(value, list):
        yield path, value


def is_time(value):
    return isinstance(value, str) and bool(TIME.fullmatch(value))


def moved(time, seconds):
    return (datetime.fromisoformat(time) + timedelta(seconds=seconds)).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def other_values(field, value):
    """Other values of the same type, each with the name of the edit."""
    for group in OTHERS.get(field, ()):
        if value in group:
            return [(f"to-{each}", each) for each in group if each != value]
    if isinstance(value, bool):
        return [("alter", not value)]
    if isinstance(value, int) or (isinstance(value, str) and value.isdecimal()):
        return [("lower", type(value)(int(value) - 1)), ("raise", type(value)(int(value) + 1))]
    if is_time(value):
        return [(name, moved(value, by)) for name, by in SHIFTS.items()]
    return [("alter", f"{value}x")] if isinstance(value, str) and value else []


def changed(line, path, change):
    line = copy.deepcopy(line)
    part = line
    for key in path[:-1]:
        part = part[key]
    change(part, path[-1])
    return line


def edits_of(file, lines, at):
    """All edits of one line."""
    line, kind = lines[at], kind_of(lines[at])
    yield Edit(f"{kind}: drop line", file, at, at + 1, [])
    yield Edit(f"{kind}: duplicate line", file, at, at + 1, [line, line])
    following = [each for each in range(at + 1, len(lines)) if lines[each].get("stream") == line.get("stream")]
    for other in following[:1]:
        yield Edit(
            f"{kind}: swap with {kind_of(lines[other]).split()[1]}",
            file,
            at,
            other + 1,
            [lines[other], *lines[at + 1 : other], line],
        )
    for name, by in SHIFTS.items():
        shifted = {key: moved(value, by) for key, value in line.items() if is_time(value)}
        if shifted:
            yield Edit(f"{kind}: {name} line", file, at, at + 1, [line | shifted])
    for path, value in fields(line):
        field = ".".join(each for each in path if isinstance(each, str))
        edited = [("remove", lambda part, key: part.pop(key))]
        if isinstance(value, dict):
            edited.append(("duplicate", lambda part, key: part.append(part[key])))
        for name, new in other_values(path[-1], value):
            edited.append((name, lambda part, key, new=new: part.__setitem__(key, new)))
        for name, change in edited:
            yield Edit(f"{kind}: {name} {field}", file, at, at + 1, [changed(line, path, change)])


def edits(files, random, lines_of_a_kind=1, is_wanted=lambda _: True):
    """The edits of some lines of each kind."""
    kinds = {}
    for file, lines in files.items():
        for at, line in enumerate(lines):
            if is_wanted(line):
                kinds.setdefault(kind_of(line), []).append((file, at))
    for places in kinds.values():
        for file, at in random.sample(places, min(lines_of_a_kind, len(places))):
            yield from edits_of(file, files[file], at)


def encoded(lines):
    return [json.dumps(line, separators=(",", ":")).encode() + b"\n" for line in lines]


def checked(texts):
    """The result of checking files, which are given as encoded lines."""
    return decide_recordings([Recording(name, iter([b"".join(lines)])) for name, lines in texts.items()], Limits())


def is_detected(texts, edit):
    """Whether the edited recording is violated or invalid."""
    lines = texts[edit.file]
    try:
        return bool(checked(texts | {edit.file: lines[: edit.begin] + encoded(edit.lines) + lines[edit.end :]}).violations)
    except InvalidInput:
        return True
