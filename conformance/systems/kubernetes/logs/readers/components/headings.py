"""Recognizes the headings in a file into which someone has pasted the logs of several processes.

In a bug report, each excerpt often follows a title such as `### node-1`, or a shell prompt such as `$ kubectl logs etcd-0`.
That is the only sign of which process has written the next lines, and mixing up processes would give wrong verdicts. This
module turns such a line into the file name that the excerpt would have had.
"""

import re
from collections.abc import Iterable, Iterator
from itertools import pairwise
from typing import NamedTuple

MAX_HEADING_LENGTH = 400
"""A longer line is no heading."""

_SHORT_LINE = re.compile(rb"^(?![IWEF]?\d{4}|\{)[^\n]{1,%d}$" % MAX_HEADING_LENGTH, re.MULTILINE)
"""Most lines that were logged start with a date or a brace, and need no closer look."""
_LOGGED = re.compile(r'\d\d:\d\d:\d\d|\{ ?"')
_TITLE = re.compile(r"(?i)(?:(?:the )?logs? (?:of|from|on|for) )?(?:(?:pod|node|host)[: /] ?)?([\w./-]{1,253})(?: logs?)?")
_DECORATION = "#*=-/[]`: \t"
# Words such as "before" or "error" may divide the log of one process. Pods and machines have a number or a hyphen.
_NAME = re.compile(r"(?!v\d)(?=.*[\d-])[a-zA-Z].*|\d{1,3}(?:\.\d{1,3}){3}")
_PROMPT = re.compile(r"(?:\[?[\w.-]{1,64}@(?P<host>[\w.-]{1,253})(?:[: ][^$#%]{0,128})?)?[$#%>❯] {1,4}(?:sudo )?(?P<command>.+)")
_CLIENTS = frozenset({"kubectl", "k", "oc", "k3s", "docker", "podman", "crictl"})
_READERS = frozenset({"journalctl", "cat", "tail", "head", "grep", "less"})
_WITH_VALUE = re.compile(r"-[ncl]|--(?:namespace|container|selector|context|kubeconfig|tail|since|since-time|until|limit-bytes)")


class Heading(NamedTuple):
    """The lines that follow are of the process that this `file` would be named after, or of an unknown one."""

    file: str


def begins_with_heading(lines: Iterable[bytes]) -> bool:
    """Whether a heading precedes all that was logged. Elsewhere, such a line may be part of a long message."""
    for line in lines:
        text = line.decode(errors="replace")
        if _read_heading(text):
            return True
        if _LOGGED.search(text):
            break
    return False


def find_headings(block: bytes) -> Iterator[tuple[int, Heading]]:
    """Yield the headings in a block of whole lines, with their offsets."""
    for line in _SHORT_LINE.finditer(block):
        if heading := _read_heading(line[0].decode(errors="replace")):
            yield line.start(), heading


def _read_heading(line: str) -> Heading | None:
    line = line.rstrip()
    if len(line) > MAX_HEADING_LENGTH:
        return None
    prompt = _PROMPT.fullmatch(line)
    if prompt and (heading := _read_command(prompt["command"].partition("|")[0].split(), prompt["host"] or "")):
        return heading
    if not (line.startswith(("#", "**", "--", "==", "//", "[")) or (line.endswith(":") and not line[0].isspace())):
        return None
    title = _TITLE.fullmatch(line.strip(_DECORATION))
    return Heading(title[1]) if title and _NAME.fullmatch(title[1]) else None


def _read_command(words: list[str], host: str) -> Heading | None:
    """Return the heading that a command is, if it prints a log."""
    if len(words) > 2 and words[0] == "ssh" and not words[1].startswith("-"):
        host = words[1].rpartition("@")[2]
        words = [word.strip("'\"") for word in words[2:] if word != "sudo"]
    if not words:
        return None
    if words[0] in _CLIENTS and "logs" in words:
        return Heading(_name_container(words, host))
    if words[0] not in _READERS:
        return None
    units = [value for option, value in pairwise(words) if option in ("-u", "--unit") and words[0] == "journalctl"]
    files = [word for word in words[1:] if word.endswith((".log", ".txt"))]
    if len(files) == 1:
        return Heading("/".join(filter(None, (host, files[0].lstrip("/")))))
    return Heading("/".join([host, *units[:1]]) if host else "")


def _name_container(words: list[str], host: str) -> str:
    """Return the pod or container that a `logs` command names, or "". With --previous it is named like a rotated file."""
    arguments = pairwise(words[words.index("logs") :])
    names = [word for before, word in arguments if not word.startswith("-") and not _WITH_VALUE.fullmatch(before)]
    name = names[0].removeprefix("pod/").removeprefix("pods/") if names else ""
    if not re.fullmatch(r"\w[\w.-]*", name):  # A selector, a workload or a variable stands for any pod.
        return ""
    if host and words[0] in ("docker", "podman"):
        return f"{host}/{name}"
    return f"{name}.1" if {"-p", "--previous"} & {*words} else name
