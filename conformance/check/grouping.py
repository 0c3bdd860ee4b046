"""Decides which paths of a command line are checked together.

Two leaders of one term appear only in two logs, while unrelated recordings contradict each other if they are merged. So each
format says which of its inputs are of one cluster, and which may be. A snapshot says little alone, and belongs to the audit logs
that are given with it.
"""

import os
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import pairwise
from typing import NamedTuple

from kubeproof.conformance.catalogue import load_formats
from kubeproof.conformance.check.check import find_history_format, read_later, recognise_merged
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Link, Recording, Relate, WholeFormat
from kubeproof.conformance.run.reading.ndjson import is_regular_file, read_chunks
from kubeproof.conformance.run.reading.skipped_lines import SkippedLines
from kubeproof.conformance.run.reading.unread import UnreadKeys
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.workers.interruptions import INTERRUPTIONS

ARCHIVE = re.compile(r"\.(zip|tgz|tar(\.\w+)?)$")
START_BYTES = 1 << 16


class Group(NamedTuple):
    """The paths of one input, and those of other inputs that may be of the same cluster. One input of such a set has them."""

    paths: list[str]
    candidates: Sequence[str] = ()
    telltale: str = ""
    """As in a Link, if all that lead to the candidates agree."""


def group_paths(paths: Sequence[str], limits: Limits) -> list[Group]:
    """Return the inputs, in the order of their first paths."""
    if len(paths) < 2:
        return [Group([*paths])]
    with UnreadKeys().collect(), SkippedLines().collect():  # The checks report these.
        links = [*_link_snapshots(paths)]
        settled = {position for link in links for position in link[:2]}
        pipes = [position for position, path in enumerate(paths) if is_pipe(path) and position not in settled]
        readable = _sort_by_format(paths, {*range(len(paths))} - settled - {*pipes}, limits)
        for relate, recordings in readable.items():
            links += _link(relate, recordings, limits)
    groups = _connect(len(paths), [link for link in links if link.is_certain])
    candidates = {group[-1]: group for group in _connect(len(paths), links)}
    mergeable = sorted([*pipes, *[position for recordings in readable.values() for position in recordings]])
    candidates |= dict.fromkeys(pipes, mergeable)
    telltales: dict[int, set[str]] = defaultdict(set)
    for link in links:
        if not link.is_certain:
            telltales[link.first].add(link.telltale)

    def make_group(own: list[int]) -> Group:
        related = candidates.get(own[-1], ())
        named = {telltale for position in related for telltale in telltales[position]}
        others = [paths[position] for position in related if position not in own]
        return Group([paths[position] for position in own], others, named.pop() if len(named) == 1 else "")

    return [*map(make_group, groups)]


def is_pipe(path: str) -> bool:
    """Whether an input can be read only once."""
    return path == "-" or (os.path.exists(path) and not os.path.isdir(path) and not is_regular_file(path))


def _link_snapshots(paths: Sequence[str]) -> Iterator[Link]:
    starts = [*map(_read_start, paths)]
    selections = (row.select_parts(starts) for row in load_formats() if isinstance(row, WholeFormat))
    parts = [position for position in max(selections, key=len) if not find_history_format(paths[position], Limits())]
    return (Link(*pair, is_certain=True) for pair in pairwise(parts))


def _read_start(path: str) -> bytes | None:
    # `kubectl cluster-info dump --output-directory` always writes one of these files.
    candidates = [path, os.path.join(path, "nodes.json"), os.path.join(path, "nodes.yaml")]
    file = next(filter(os.path.isfile, candidates), None)
    if file is None or ARCHIVE.search(file):  # A pipe can be read only once, and an archive would be unpacked twice.
        return None
    try:
        return next(read_chunks(file, Limits()), b"")[:START_BYTES]
    except InvalidInput:
        return b""


def _sort_by_format(paths: Sequence[str], positions: Iterable[int], limits: Limits) -> dict[Relate, dict[int, Recording]]:
    """Return the inputs of each format that can relate them. The check of any other input reports what is wrong with it."""
    found: dict[Relate, dict[int, Recording]] = defaultdict(dict)
    for position in sorted(positions):
        path = paths[position]
        with suppress(InvalidInput):
            row, _, _ = recognise_merged(path, None, Limits())
            if row.relate and not find_history_format(path, Limits()):
                found[row.relate][position] = Recording(path, read_later(path, limits))
    return found


def _link(relate: Relate, recordings: dict[int, Recording], limits: Limits) -> list[Link]:
    positions = [*recordings]
    if len(positions) < 2:
        return []
    try:
        links = relate([*recordings.values()], limits)
        return [link._replace(first=positions[link.first], second=positions[link.second]) for link in links]
    except (InvalidInput, *INTERRUPTIONS):  # Then nothing shows that they are unrelated.
        return [Link(*pair, is_certain=False) for pair in pairwise(positions)]


def _connect(count: int, links: Iterable[Link]) -> list[list[int]]:
    """Return the connected components of the positions, in order."""
    components = {position: {position} for position in range(count)}
    for first, second, *_ in links:
        if components[first] is not components[second]:
            joined = components[first] | components[second]
            components |= dict.fromkeys(joined, joined)
    return [sorted(component) for position, component in components.items() if position == min(component)]
