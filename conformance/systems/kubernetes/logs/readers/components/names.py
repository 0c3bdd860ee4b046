"""Derives a short name for the process behind each log, from the labels in its lines or from its path.

The name appears in messages and on the timeline, and files with one name are of one replica. So etcd.log and its rotated
etcd.log.1 both become "etcd", while cp-1/etcd.log and cp-2/etcd.log become "cp-1/etcd" and "cp-2/etcd". A file with a
meaningless name, such as 0.log in /var/log/pods, is named after its folder.
"""

import re
from collections import defaultdict
from collections.abc import Sequence
from itertools import pairwise
from pathlib import PurePath

from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Log

_SUFFIX = re.compile(r"(?:\.(?:log|txt|json|jsonl|ndjson|csv|gz|zst|xz|bz2|insecure|\d[\d-]{0,16})|-\d{8,10}){1,8}$")
_ADDRESS = re.compile(r"\d{1,3}(?:\.\d{1,3}){3}")
_SAYS_NOTHING = re.compile(r"\d{0,6}|current|previous|logs?|rotated|stdout|stderr")
_ANONYMOUS = re.compile(r"(?=.*\d)[0-9a-f]{6,64}(?:-json)?|-|container|crash|errors?|out(?:put)?")
"""Container runtimes name a log after the id of its container."""
_VAGUE = re.compile(
    rf"(?:k8s-|kube-)?(?:cp|master|control-?plane|node|pod|api-?server|scheduler|controller-manager|kcm)(?:[-_.]?\d+|-[a-z])?"
    rf"|{_ADDRESS.pattern}"
)
_POD = re.compile(r"[a-z0-9-]{1,63}_([a-z0-9.-]{1,253})_[0-9a-f-]{1,36}")
"""A folder of /var/log/pods: the namespace, the name and the uid."""
_OF_A_POD = re.compile(
    rf"(?:^|/)(?:{_POD.pattern}/[^/]+/[^/]+|[^/_]+_[^/_]+_[^/_]+-[0-9a-f]{{64}}\.log[^/]*"
    r"|namespaces/[^/]+/pods/.+|(?:podlogs|pods/logs)/[^/]+/[^/]+/.+)$"
)
"""The paths in /var/log/pods and /var/log/containers, and in the bundles of must-gather, sonobuoy and Troubleshoot."""


def name_logs(logs: Sequence[Log]) -> None:
    """Name the logs. Those that would share a name are told apart by the nearest folders in which their paths differ."""
    by_name: dict[str, list[Log]] = defaultdict(list)
    for log in logs:
        log.name = name_log(log)
        by_name[log.name].append(log)
    for namesakes in by_name.values():
        # An export may spread the lines of one pod over a folder for each hour.
        if not (all(log.origin.name for log in namesakes) and are_successive(namesakes)):
            _tell_apart([(log, _find_naming_path(log, is_whole=True)) for log in namesakes])


def name_log(log: Log) -> str:
    """Return the name that a log has by itself."""
    file = _find_naming_path(log)[-1]
    return "/".join(filter(None, (log.origin.name, file))) if log.origin.file else log.origin.name or file


def is_anonymous(log: Log) -> bool:
    """Whether nothing in the name of a log tells its program."""
    name = name_log(log)
    return bool(name and (_ANONYMOUS.fullmatch(name) or _SAYS_NOTHING.fullmatch(name)))


def has_vague_name(log: Log) -> bool:
    """Whether a log is named only after a machine, or by a short form that may mean a component."""
    return _VAGUE.fullmatch(name_log(log)) is not None


def is_named_by_tool(log: Log) -> bool:
    """Whether a log has the name of its pod or program. A person may give a file any name."""
    return bool(log.origin.name or log.origin.file or _OF_A_POD.search(log.path))


def are_successive(logs: Sequence[Log]) -> bool:
    """Whether each log ends before the next one starts, as rotated files do."""
    periods = sorted((log.entries[0].time, log.entries[-1].time) for log in logs)
    return all(earlier[1] <= later[0] for earlier, later in pairwise(periods))


def _find_naming_path(log: Log, *, is_whole: bool = False) -> list[str]:
    """Return a log's path up to the part that names it. The kubelet and must-gather name the folder of a pod, not the file."""
    path = PurePath(log.origin.file or log.path)
    folders = [*PurePath(log.path).parent.parts] if is_whole and log.origin.file else []
    address = _ADDRESS.search(path.name)
    kept = address.end() if address else 0
    stem = path.name[:kept] + _SUFFIX.sub("", path.name[kept:])
    parts = [*path.parent.parts]
    if not _SAYS_NOTHING.fullmatch(stem):
        return [*folders, *parts, stem]
    while parts and _SAYS_NOTHING.fullmatch(parts[-1]):
        parts.pop()
    while len(parts) > 1 and parts[-1] in parts[-2]:  # a container whose pod has its name
        parts.pop()
    if len(parts) > 1 and (pod := _POD.fullmatch(parts[-2])):
        parts[-2:] = [f"{pod[1]}/{parts[-1]}"]
    elif parts and (pod := _POD.fullmatch(parts[-1])):
        parts[-1] = pod[1]
    if stem.isdecimal() and not any(map(_POD.fullmatch, path.parts)):
        parts = []  # 1.log and 2.log are two processes, unless the kubelet has numbered them.
    return [*folders, *(parts or [*path.parent.parts, stem or path.name])]


def _tell_apart(paths: Sequence[tuple[Log, list[str]]]) -> None:
    """Prefix the names of logs with the parts in which their paths differ, from the last part upwards."""
    by_part: dict[str, list[tuple[Log, list[str]]]] = defaultdict(list)
    for log, path in paths:
        by_part[path[-1] if path else ""].append((log, path[:-1]))
    for part, group in by_part.items():
        if len(by_part) > 1 and part:
            for log, _ in group:
                log.name = f"{part}/{log.name}"
        if part and len(group) > 1:
            _tell_apart(group)
