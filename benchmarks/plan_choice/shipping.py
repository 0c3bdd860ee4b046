"""Writes the chosen plans into the package."""

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from math import inf
from pathlib import Path
from typing import Any

import yaml

from benchmarks.plan_choice.coverage import Candidate, Goal

HEADER = "plan\tcost\tgoals that it was the first to cover\n"
WIDTH = 130
AMBIGUOUS = re.compile(r"[yYnN]|\d+e\d+")
"""Kubernetes reads these words as switches and numbers, and PyYAML as texts."""


class _Dumper(yaml.SafeDumper):
    def ignore_aliases(self, _data: object) -> bool:
        return True

    def represent_text(self, text: str) -> yaml.ScalarNode:
        return self.represent_scalar("tag:yaml.org,2002:str", text, "'" if AMBIGUOUS.fullmatch(text) else None)


_Dumper.add_representer(str, _Dumper.represent_text)


def ship(chosen: Sequence[Candidate], folder: Path) -> None:
    """Replace the generated plans in a folder of plans, and the table of the choice."""
    generated = folder / "generated"
    generated.mkdir(parents=True, exist_ok=True)
    for path in generated.glob("*.yaml"):
        path.unlink()
    numbers = Counter[str]()
    covered: set[Goal] = set()
    rows = []
    for candidate in chosen:
        name = candidate.name
        if candidate.document:
            numbers[name] += 1
            name = f"{name}-{numbers[name]}"
            (generated / f"{name}.yaml").write_text(format_plan(candidate))
        rows.append(f"{name}\t{candidate.cost:.0f}\t{len(candidate.goals - covered)}\n")
        covered |= candidate.goals
    (folder / "chosen.tsv").write_text("".join([HEADER, *rows]))


def format_plan(candidate: Candidate) -> str:
    """Return the file of a generated plan, with the steps of its periods."""
    assert candidate.document
    steps = candidate.document["steps"][: sum(period.steps for period in candidate.periods)]
    head = {key: candidate.document[key] for key in ("replaces", "nodes")}
    lines = [f"# {candidate.title}", *_format_mapping(head, WIDTH), "steps:"]
    for step in steps:
        first, *others = _format_mapping(step, WIDTH - 2)
        lines += [f"- {first}", *(f"  {line}" for line in others)]
    return "\n".join(lines) + "\n"


def _format_mapping(value: Mapping[str, Any], width: int) -> Iterator[str]:
    """Yield a line for each field, or several for a mapping that is too wide."""
    for key, child in value.items():
        line = yaml.dump({key: child}, Dumper=_Dumper, default_flow_style=True, sort_keys=False, width=inf).strip()[1:-1]
        if len(line) <= width or not isinstance(child, dict):
            yield line
        else:
            yield f"{key}:"
            yield from (f"  {inner}" for inner in _format_mapping(child, width - 2))
