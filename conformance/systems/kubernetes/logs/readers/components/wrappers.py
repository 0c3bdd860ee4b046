"""Joins the two names that a journal has for a process that a script has started.

journald names its standard error after the script, and what it sends to the journal itself after its program.
"""

from __future__ import annotations

import re
from collections.abc import Sequence

from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Log

# A shared pid alone proves nothing: Docker's journald driver logs all containers with the pid of its daemon.
_WRAPPER = re.compile(r"(?:ba|da)?sh|env|.*\.sh|(?:start|run|launch)[-_].*|.*[-_](?:start|wrapper)")


def join_wrappers(logs: Sequence[Log]) -> list[Log]:
    """Return the logs, with the entries of each script in the log of the program that has its machine and its pid."""
    programs = {key: log for log in logs if not _is_wrapper(log) for key in _list_processes(log)}
    joined = []
    for log in logs:
        same = {programs[key] for key in _list_processes(log) if key in programs} if _is_wrapper(log) else set()
        if len(same) != 1:
            joined.append(log)
            continue
        program = same.pop()
        for entry in log.entries:
            entry.log = program
        program.entries = sorted([*program.entries, *log.entries], key=lambda each: each.line)
    return joined


def _is_wrapper(log: Log) -> bool:
    return _WRAPPER.fullmatch(log.origin.name.partition("/")[2]) is not None


def _list_processes(log: Log) -> set[tuple[str, str, str, str]]:
    host = log.origin.name.partition("/")[0]
    return {(log.path, log.origin.file, host, entry.pid) for entry in log.entries if entry.pid}
