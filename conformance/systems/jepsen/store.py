"""The folders in which Jepsen and Maelstrom store their tests: `store/NAME/TIME/history.edn`."""

from __future__ import annotations

from pathlib import Path

NAMES = ("history.edn", "history.edn.gz", "history.json", "history.json.gz")


def histories_in(folder: Path) -> list[Path]:
    """The history of a test, or those of all tests in a store. Links such as `latest` add none that is there already.

    A test's own subfolders, such as `independent`, only repeat parts of its history.
    """
    if own := _history_of(folder):
        return [own]
    if any(each.is_file() for each in folder.glob("[!.]*")):  # a store has only folders, so these are other recordings
        return []
    found: dict[Path, Path] = {}
    for child in sorted(folder.glob("[!.]*"), key=_links_last):
        for test in [child] if _history_of(child) else sorted(child.glob("[!.]*"), key=_links_last):
            if history := _history_of(test):
                found.setdefault(history.resolve(), history)
    return [*found.values()]


def _links_last(path: Path) -> tuple[bool, Path]:
    return path.is_symlink(), path


def _history_of(test: Path) -> Path | None:
    return next((each for name in NAMES for each in test.glob(name) if each.is_file()), None)
