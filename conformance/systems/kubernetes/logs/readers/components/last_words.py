"""Finds the errors that a component prints without its logger, which it does only when it exits.

Flags are parsed before the logger starts, and older releases print any fatal error so. No list has all these messages, so they
are recognized by their position: a log ends with "Error: ...", or a container has printed nothing but plain text. Other programs
print such text while they work, so reader.py keeps it aside until it knows whose log that is.

Without timestamps, only the usual forms and a file with nothing but one error are recognized, and the verdict is unknown unless
another replica runs. It is also unknown if the file is not named after a component, unless it seems to be an application's. That
takes an error without flags or paths of Kubernetes, in a file like `shop.log` that continues after it or has over ten lines, or
in a log whose label or path names another pod.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Ending, Entry, Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import (
    classify_error,
    quote_known_error,
    shorten_error,
)
from kubeproof.conformance.systems.kubernetes.logs.readers.components.headers import Message, read_line
from kubeproof.conformance.systems.kubernetes.logs.readers.components.levels import OF_FAILURE
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import (
    ETCD,
    FAILS_TO_START,
    PRINTED,
    Kind,
    MessageMatch,
    Pattern,
)
from kubeproof.conformance.systems.kubernetes.logs.readers.components.names import (
    has_vague_name,
    is_anonymous,
    is_named_by_tool,
    name_log,
)
from kubeproof.conformance.systems.kubernetes.logs.readers.components.replicas import compare_names, find_exit
from kubeproof.conformance.systems.kubernetes.logs.readers.components.roles import OF_KUBERNETES, find_roles
from kubeproof.conformance.systems.kubernetes.logs.readers.components.times import Time

LONGEST_USAGE = 1 << 18
"""A failed start prints fewer bytes, even with the help for all flags."""
FIRST_LINES = 10
"""Only a few notes precede the error of a failed start."""
LONGEST_START_S = 60.0
"""A process that crashes later than this has started."""
_PRINTED = re.compile(PRINTED)
_OF_A_CONTAINER = re.compile(r"((?:\[pod/\S{1,512}\] )?\d{4}-\d\d-\d\dT[\d:.]{12,18}(?:Z|[+-][\d:]{5}))(?: std\w{3} [FP])? ?(.*)")
_LOGGED = re.compile(r"\S{0,12} ?(?:\S{10}[T ])?\d\d:\d\d:\d\d|[{\t]|time=|AUDIT: id=|Trace\[")
"""The start of a logger's line, or of one that continues a long message."""
_DATED = re.compile(r"^.{0,64}?\d\d:\d\d:\d\d[.,Z ]")
_NO_ERROR = re.compile(r"\s|$|Flag --\S+ has been deprecated|.*:$")
_OF_GO = re.compile(r"[a-z]+ [^{}\n]{1,1000}: [^{}\n]{1,1000}")
"""Go's errors start in lower case, and end with their cause. Those of kubectl and of a shell start otherwise."""
_OF_AN_EXIT = re.compile(r"```|exit (?:status|code) |stream closed|.* for usage\.$")
"""What tools and people add to the output of a process that has ended."""
_OF_FLAGS = re.compile(r"\bflags?\b|(?<![\w-])--[a-z]")
"""A program parses its flags only while it starts."""
_OF_CONTROL_PLANES = re.compile(r"/(?:etc|run)/kubernetes\b|/var/lib/etcd\b|\blisten tcp \S{0,64}:(?:6443|1025[79]|2379|2380)\b")
"""The folders and the ports of the control plane."""
_USAGE = re.compile(rf"Usage:\s(?s:.{{0,1200}}?)  ({'|'.join([ETCD, *sorted(OF_KUBERNETES)])}) \[flags\]".encode())


class LastWords(NamedTuple):
    """A line with which a process may have exited."""

    log: Log
    line: int
    text: str
    time: Time | None
    pid: str
    is_final: bool
    """Whether its file has only a few lines, and none of the later ones shows a process that runs on."""

    @property
    def is_certain(self) -> bool:
        """Whether the process has printed it. Other text without a time may be an error of the tool that has saved the log."""
        return self.time is not None or _PRINTED.match(self.text) is not None

    @property
    def is_unnamed_start(self) -> bool:
        """Whether it may be the failed start of a component that its file does not name. An application prints "Error:", too."""
        if self.line > FIRST_LINES or not self.is_unattributed:
            return False
        is_suspect = is_anonymous(self.log) or has_vague_name(self.log) or bool(_OF_CONTROL_PLANES.search(self.text))
        if self.is_final and not is_named_by_tool(self.log):
            is_suspect |= bool(_PRINTED.match(self.text) or _OF_GO.fullmatch(self.text))
        if _PRINTED.match(self.text):
            return is_suspect or bool(_OF_FLAGS.search(self.text))
        return is_suspect and bool(OF_FAILURE.search(self.text) or classify_error(self.text))

    @property
    def is_unattributed(self) -> bool:
        """Whether it is all that is known of its log, whose name is that of no component."""
        return all(entry.line == self.line for entry in self.log.entries) and not find_roles(name_log(self.log), ())

    @property
    def is_whole_output(self) -> bool:
        """Whether an unknown program has started with this error."""
        return self.line == 1 and self.is_unattributed and _PRINTED.match(self.text) is not None

    def is_exit(self, roles: Collection[str]) -> bool:
        """Whether a component has printed it, and has logged nothing afterwards. "Error:" is from etcdctl, and not from etcd."""
        if OF_KUBERNETES.isdisjoint(roles) and (ETCD not in roles or self.text.startswith("Error: ")):
            return False
        last = self.log.entries[-1] if self.log.entries else None
        return last is None or last.line <= self.line or self.pid not in ("", last.pid)


class UndatedCrash(NamedTuple):
    """A crash that no timeline can have. `what` is a verb phrase."""

    log: Log
    line: int
    what: str
    is_certain: bool = True
    is_start: bool = False

    def describe(self) -> str:
        """Return its sentence."""
        return f"{self.log.path}:{self.line}: at an unknown time, a process {self.what}"


def quote_printed(found: MessageMatch) -> str:
    """Return the text of a message that no logger has written, or ""."""
    if found.pattern.kind is Kind.PRINTS:
        return found.groups["other"] or ""
    printed = _PRINTED.search(found.text) if found.pattern.kind is Kind.ERROR and "Error: " in found.text else None
    return printed["other"] if printed else ""


def find_plain_output(text: bytes) -> tuple[int, Message] | None:
    """Return the error and its line number, if this whole output of a container has no line of a logger."""
    output = text.decode(errors="replace").rstrip()
    if _OF_GO.fullmatch(output) and not _LOGGED.match(output):
        return 1, _make_message("", output)
    errors = []
    for number, line in enumerate(output.split("\n"), 1):
        stamped = _OF_A_CONTAINER.match(line.rstrip())
        if stamped is None or _LOGGED.match(stamped[2]):
            return None
        if not _NO_ERROR.match(stamped[2]):
            errors.append((number, stamped[1], stamped[2]))
    if not errors:
        return None
    # Go's parser of flags prints its error before the usage.
    number, stamp, error = errors[0] if errors[0][0] == 1 and b"Usage" in text else errors[-1]
    return number, _make_message(stamp, error)


def find_final_lines(text: bytes) -> range:
    """Return the numbers of the lines after which a short text shows no further work. A long text has none."""
    if text.count(b"\n") > FIRST_LINES:
        return range(0)
    output = text.decode(errors="replace")
    lines = output.split("\n")
    last_work = 1
    for number, line in enumerate(lines, 1):
        stamped = _OF_A_CONTAINER.match(line)
        said = (stamped[2] if stamped else line).rstrip()
        is_echo = f"Error: {said}" in output  # Both cobra and the program may print an error.
        if not (is_echo or _NO_ERROR.match(said) or _OF_AN_EXIT.match(said) or OF_FAILURE.search(said)):
            last_work = number
    return range(last_work, len(lines) + 1)


def find_ending(text: bytes) -> Ending | None:
    """Return the error without a header with which a text ends, if any. It may also be the last line of a long message."""
    *earlier, last = text.decode(errors="replace").rstrip().removesuffix("```").rstrip().split("\n")
    if _LOGGED.match(last) or _DATED.search(last):
        return None
    # Any other line may be the rest of a printed object, whose confidential fields nothing marks any more.
    error = shorten_error(last) if _OF_GO.fullmatch(last) else quote_known_error(last)
    return Ending(len(earlier) + 1, error) if error else None


def _make_message(stamp: str, error: str) -> Message:
    found = MessageMatch(Pattern(Kind.PRINTS, "", ""), {"other": error}, error, 0, len(error))
    return read_line(stamp)[0]._replace(found=found)


def find_usage(text: bytes) -> str:
    """Return the component whose usage a text has, or ""."""
    usage = _USAGE.search(text)
    return usage[1].decode() if usage else ""


def select_exits(printed: Iterable[LastWords], logs: Iterable[Log]) -> list[LastWords]:
    """Return the words with which components exit. The log of a former process may tell the component of a failed start."""
    by_name: dict[str, list[Entry]] = defaultdict(list)
    for log in logs:
        by_name[name_log(log)] += log.entries
    roles = {name: found for name, lines in by_name.items() if (found := find_roles(name, lines))}
    exits = []
    for words in printed:
        name = name_log(words.log)
        # The name of a machine also starts those of other logs, but these have several roles.
        formers = (other for other in roles if other.startswith(name) and "/" not in other.removeprefix(name))
        has_logged = any(entry.line != words.line for entry in words.log.entries)
        inherited = set() if has_logged else {role for other in formers for role in roles[other]}
        if words.is_exit(roles.get(name) or (inherited if len(inherited) == 1 else {words.log.program})):
            exits.append(words)
    return exits


def list_unattributed(printed: Iterable[LastWords]) -> list[LastWords]:
    """Return the errors that are all which their logs have, and would be failed starts if those were of components."""
    return [words for words in printed if _PRINTED.match(words.text) and words.is_unattributed]


def describe_unattributed(errors: Sequence[LastWords]) -> str:
    """Return one remark for all of them. Applications print such errors, too, so they raise no alarm."""
    first, *others = errors
    also = f" (likewise in {join_names(name_log(words.log) for words in others)})" if others else ""
    what = f'{first.log.path}:{first.line}: an unknown program prints "{shorten_error(first.text)}"{also}'
    return f"{what}; if that is a component, name the file after it, so that this counts as a failed start"


def list_unnamed_starts(crashes: Iterable[UndatedCrash], logs: Sequence[Log]) -> Iterator[UndatedCrash]:
    """Yield the failed starts that no later process makes up for, and of which nothing tells the component."""
    starts = [crash for crash in crashes if crash.is_start and not any(line.line > crash.line for line in crash.log.lines)]
    for log in logs:
        last = log.lines[-1]
        has_started = bool(log.successes) or last.time - log.lines[0].time > LONGEST_START_S
        if last.kind is Kind.CRASHES and (last.hint == FAILS_TO_START or (is_anonymous(log) and not has_started)):
            starts.append(UndatedCrash(log, last.line, f'{last.hint}: "{last.error}"'))
    for crash in starts:
        log = crash.log
        namesakes = [other for other in logs if other is not log and not any(compare_names(log.name, other.name))]
        if not (find_roles(log.name, log.lines) or log.program in OF_KUBERNETES | {ETCD}) and all(map(find_exit, namesakes)):
            yield crash


def list_unrecovered(crashes: Collection[UndatedCrash], logs: Sequence[Log]) -> Iterator[tuple[UndatedCrash, str]]:
    """Yield the crashes after which a component may be down, with that component. Its own other logs may be older."""
    for crash in crashes:
        name = crash.log.name
        roles = find_roles(name, (line for log in logs if log.name == name for line in log.lines)) | {crash.log.program}
        for role in sorted(roles & {ETCD, *OF_KUBERNETES})[:1]:
            running = (log for log in logs if not find_exit(log))
            others = (log for log in running if not crash.is_certain or all(compare_names(name, log.name)))
            if not any(role in find_roles(log.name, log.lines) for log in others):
                yield crash, role
