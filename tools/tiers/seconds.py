"""The measured seconds of the cases of a run, and their files."""

import csv
from collections import defaultdict
from collections.abc import Iterable
from enum import StrEnum, auto
from pathlib import Path
from typing import NamedTuple


class Tier(StrEnum):
    """Why a case runs in `make test`, or does not."""

    QUICK = auto()
    ESSENTIAL = auto()
    LONG = auto()


class Case(NamedTuple):
    """A case that has passed. Its times include its fixtures, and the programs that it uses."""

    id: str
    tier: Tier
    processor_s: float
    clock_s: float


def name_function(case_id: str) -> str:
    """Return the file and the function or class of a case, such as `tests/test_manual.py::test_links`."""
    path, name, *_ = case_id.partition("[")[0].split("::")
    return f"{path}::{name}"


def group_by_function(cases: Iterable[Case]) -> dict[str, list[Case]]:
    """Return the cases of each function."""
    functions = defaultdict(list)
    for case in cases:
        functions[name_function(case.id)].append(case)
    return functions


def write_seconds(path: Path, cases: Iterable[Case]) -> None:
    """Write the file of a run."""
    path.parent.mkdir(parents=True, exist_ok=True)
    with path.open("w", encoding="utf-8", newline="") as file:
        rows = ((case.id, case.tier, f"{case.processor_s:.3f}", f"{case.clock_s:.3f}") for case in cases)
        csv.writer(file, "excel-tab").writerows((Case._fields, *rows))


def read_seconds(path: Path) -> list[Case]:
    """Return the cases in the file of a run."""
    with path.open(encoding="utf-8", newline="") as file:
        _, *rows = csv.reader(file, "excel-tab")
    return [Case(case_id, Tier(tier), float(processor_s), float(clock_s)) for case_id, tier, processor_s, clock_s in rows]
