"""Finds out which process has written a log line, from the labels or the prefix that a collector has added.

One file may interleave many processes, as the output of `kubectl logs --prefix`, journalctl or `grep -r` does, and the checks
must keep them apart. headers.py passes the fields of a record to `read_labels`, and a text prefix to `read_words`. Lines with
the same name and file in their `Origin` form one log.
"""

import re
from collections.abc import Iterable
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.readers.components.fields import Fields, find_layout

LEVELS = "trace|debug|debu|info|notice|warn|warning|error|erro|fatal|fata|panic|critical|unknown"

_LABEL = re.compile(r"""(?<![\w.@/-])"?([\w.@/-]{1,128})(?:=|": ?|"=>)(?:"([^"]{0,512})"|([^\s,;"}]{0,512}))""")
_DATES = "mon|tue|wed|thu|fri|sat|sun|jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec|[ap]m|utc"
_NUMBERS = r"[+-]?[\d.hm]{1,32}[nµm]?s|(?-i:L)\d+"
_NOT_A_NAME = re.compile(rf"(?i)(?:{LEVELS}|{_DATES}|{_NUMBERS}|stdout|stderr|[a-z]|events|data|line|message)")
_NAME = re.compile(r"[^\W\d_]|^\d{1,3}(?:\.\d{1,3}){3}$")
_WORD = re.compile(r"""[^\s|,;:"'`\[\](){}<>]+""")
_PID = re.compile(r"(?<=\w)\[(\d{1,10})\]:")
_HOST = re.compile(r"(?<!\S)(\d{1,63}[a-z-][\w.-]{0,253}) [\w.-]{1,255}\[\d{1,10}\]:")
"""The name of a machine may start with a digit. In a line of syslog it precedes the program."""
_FILE = re.compile(
    r"""([^\s:\[{"]{1,1024}?\.(?:log|txt|json|gz)(?:\.\d{1,3})?)-\d{1,12}-"""
    r"""|((?=[^\s:]{0,1024}?(?:/|\.log|\.txt|\.json))[^\s:\[{"]{1,1024}):(?:\d{1,12}:)?"""
)
"""What `grep -r` puts before a line of context, and before a line that matches."""


class Origin(NamedTuple):
    """`name` tells the processes of one file apart, and `pid` their restarts. `file` is the one from which a line was copied."""

    name: str = ""
    file: str = ""
    pid: str = ""

    def add_envelope(self, outer: Origin) -> Origin:
        """Return this origin, completed with that of its envelope."""
        name = _join([*outer.name.split("/"), *self.name.split("/")]) if outer.name and self.name else outer.name or self.name
        return Origin(name, self.file or outer.file, self.pid or outer.pid)


def split_file(line: str) -> tuple[str, str]:
    """Return the path with which a line starts, if it does, and the rest of the line."""
    found = _FILE.match(line)
    return (found[1] or found[2], line[found.end() :]) if found else ("", line)


def read_labels(fields: Fields) -> Origin:
    """Return the origin in a record's fields: its pod and container, or without a pod its machine and program."""
    layout = find_layout(tuple(fields))
    if not any(layout[2:]):
        return Origin()
    pod, container, host, program, file, pid = (_find_first(fields, paths) for paths in layout[2:])
    if pod:
        return Origin(_join([pod, container]), pid=pid)
    is_path = file.startswith("/") and ".go:" not in file  # Loggers call their place in the code `source`, too.
    return Origin(_join([host, container or program]), file if is_path else "", pid)


def read_words(header: str) -> Origin:
    """Read a header without its times. A word names the process unless it changes from line to line, as numbers and levels do."""
    labels = {name: quoted or plain for name, quoted, plain in _LABEL.findall(header)}
    labelled = read_labels(labels)
    # logcli prints only the labels in which its streams differ, whatever their names are.
    words = [] if labelled.name or labelled.file else [*labels.values()]
    words += _WORD.findall(_LABEL.sub(" ", header.replace("[pod/", "[")))
    hosts = _HOST.findall(header)
    names = [word for word in words if (_NAME.search(word) or word in hosts) and not _NOT_A_NAME.fullmatch(word)]
    pid = _PID.search(header)
    return labelled.add_envelope(Origin(_join(part for name in names for part in name.split("/")), pid=pid[1] if pid else ""))


def _find_first(fields: Fields, paths: Iterable[str]) -> str:
    values = (str(fields[path]) for path in paths if fields[path])
    return next((value for value in values if " " not in value), "")


def _join(parts: Iterable[str]) -> str:
    """Join the parts of a name with slashes. Omit one that another contains, such as a container's name within its pod's."""
    distinct = [*dict.fromkeys(filter(None, parts))]
    return "/".join(part for part in distinct if not any(f"-{part}-" in f"-{other}-" for other in distinct if other != part))
