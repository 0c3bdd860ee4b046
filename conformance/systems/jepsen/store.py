"""Finds the histories in the folders where Jepsen and Maelstrom store their tests: `store/NAME/TIME/history.edn`.

`kubeproof check` can therefore be given one test, all runs of a test, or the whole store.
"""

from pathlib import Path

from kubeproof.conformance.run.reading.folders import find_paths
from kubeproof.conformance.run.reading.ndjson import is_regular_file

NAMES = ("history.edn", "history.edn.gz", "history.json", "history.json.gz")


def find_histories(folder: Path) -> list[Path]:
    """Return the history of a test, or those of all tests in a store. Links such as `latest` add no duplicates.

    A test's own subfolders, such as `independent`, only repeat parts of its history, and are skipped.
    """
    if own := _find_history(folder):
        return [own]
    if any(
        is_regular_file(path) for path in find_paths(folder, "[!.]*")
    ):  # a store has only folders, so these are other recordings
        return []
    found: dict[Path, Path] = {}
    for child in sorted(find_paths(folder, "[!.]*"), key=_rank_links_last):
        tests = [child]
        if not _find_history(child):
            tests = sorted(find_paths(child, "[!.]*"), key=_rank_links_last)
        for test in tests:
            if history := _find_history(test):
                found.setdefault(history.resolve(), history)
    return [*found.values()]


def _rank_links_last(path: Path) -> tuple[bool, Path]:
    return path.is_symlink(), path


def _find_history(test: Path) -> Path | None:
    return next((path for name in NAMES for path in find_paths(test, name) if is_regular_file(path)), None)
