"""Merges the two logs that journald shows for one process that a wrapper script has started.

journald labels the process's standard error with the script's name, such as `start.sh[812]`, and what it sends to the journal
directly with the program's, such as `etcd[812]`. reader.py would take these for two processes, so it calls `join_wrappers`
after reading.
"""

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
        matching = {programs[key] for key in _list_processes(log) if key in programs} if _is_wrapper(log) else set()
        if len(matching) != 1:
            joined.append(log)
            continue
        program = matching.pop()
        for entry in log.entries:
            entry.log = program
        program.entries = sorted([*program.entries, *log.entries], key=lambda item: item.line)
    return joined


def _is_wrapper(log: Log) -> bool:
    return _WRAPPER.fullmatch(log.origin.name.partition("/")[2]) is not None


def _list_processes(log: Log) -> set[tuple[str, str, str, str]]:
    host = log.origin.name.partition("/")[0]
    return {(log.path, log.origin.file, host, entry.pid) for entry in log.entries if entry.pid}
