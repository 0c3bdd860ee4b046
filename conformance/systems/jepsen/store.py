"""Finds the histories in the folders where Jepsen and Maelstrom store their tests: `store/NAME/TIME/history.edn`.

`kubeproof check` can therefore be given one test, all runs of a test, or the whole store.
"""

import os
from collections.abc import Iterator
from itertools import chain
from pathlib import Path

from kubeproof.conformance.run.reading.folders import find_paths, is_folder
from kubeproof.conformance.run.reading.ndjson import is_regular_file

NAMES = ("history.edn", "history.edn.gz", "history.json", "history.json.gz")
LOG = "jepsen.log"
"""Jepsen writes it from the start of a test on, and the history only at the end."""
RESULTS = "results.edn"
COPIES = ("history.txt", LOG, RESULTS, "test.fressian", "test.jepsen", "*.html", "*.svg")
"""What repeats the operations of a test's history."""


def find_histories(folder: Path) -> list[Path]:
    """Return the histories of a test, or those of all tests in a store."""
    found: dict[Path, Path] = {}
    for history in chain.from_iterable(map(_list_histories, _list_tests(folder))):
        found.setdefault(history.resolve(), history)
    return [*found.values()]


def find_unfinished_tests(folder: Path) -> list[Path]:
    """Return the folders of the tests that have started, but have left no history."""
    return [test for test in _list_tests(folder) if not _list_histories(test) and any(find_paths(test, LOG))]


def list_by_products(folder: Path) -> Iterator[Path]:
    """Yield what Jepsen has written beside a history: its copies, its parts, and the logs of nodes under its faults."""
    for test in _list_tests(folder):
        if find_paths(test, LOG) or find_paths(test, RESULTS):
            yield from (path for pattern in COPIES for path in find_paths(test, pattern))
            yield from filter(is_folder, find_paths(test, "*"))


def _list_tests(folder: Path) -> list[Path]:
    """Return the folders that may be those of tests. Links such as `latest` add no duplicates.

    A test's own subfolders, such as `independent`, only repeat parts of its history, and are skipped.
    """
    if _list_histories(folder):
        return [folder]
    children = sorted(find_paths(folder, "[!.]*"), key=_rank_links_last)
    if any(map(is_regular_file, children)):  # A store has only folders, so these are other recordings.
        return []
    found: dict[str, Path] = {}
    for child in children:
        inner = [] if _list_histories(child) else sorted(find_paths(child, "[!.]*"), key=_rank_links_last)
        for test in (child, *inner):
            found.setdefault(os.path.realpath(test), test)
    return [*found.values()]


def _rank_links_last(path: Path) -> tuple[bool, Path]:
    return path.is_symlink(), path


def _list_histories(test: Path) -> list[Path]:
    return [path for name in NAMES for path in find_paths(test, name) if is_regular_file(path)]
