"""Hints: the hypotheses that earlier proofs used, which make the next proofs fast.

A hint only omits hypotheses, so it need not be trusted. `kubeproof prove --update-hints` writes one file for each
specification. A stale hint or a damaged file costs only time: an obligation that is not proven with the hint is tried without
it.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from kubeproof.models.logic.obligations import Obligation

FOLDER = Path(__file__).parents[1] / "hints"
FORMAT = "kubeproof hints v1"


@dataclass(frozen=True, slots=True)
class Hints:
    """The hints of a specification.

    `proofs` maps the name of an obligation to its fingerprint and to the hypotheses that its proof used. `breaks` maps a guard
    to a property that fails without it.
    """

    proofs: Mapping[str, tuple[str, tuple[str, ...]]] = field(default_factory=dict)
    breaks: Mapping[str, str] = field(default_factory=dict)

    def used_by(self, obligation: Obligation) -> tuple[str, ...] | None:
        """Return the hypotheses that an earlier proof used, if they still exist; None without a hint for this formula."""
        fingerprint, used = self.proofs.get(obligation.name, ("", ()))
        if not fingerprint or fingerprint != obligation.fingerprint():
            return None
        return tuple(name for name in used if name in obligation.hypotheses)


def load(spec: str, folder: Path = FOLDER) -> Hints:
    """Load the hints for a specification; there are none if the file is missing or invalid."""
    try:
        content = json.loads((folder / f"{spec}.json").read_text())
        if content["format"] != FORMAT:
            return Hints()
        names: list[str] = list(map(str, content["hypotheses"]))
        proofs = {
            str(name): (str(print_), tuple(names[each] for each in used)) for name, (print_, used) in content["proofs"].items()
        }
        return Hints(proofs, {str(guard): str(name) for guard, name in content["breaks"].items()})
    except OSError, ValueError, KeyError, TypeError, IndexError, AttributeError:
        return Hints()


def save(spec: str, hints: Hints, folder: Path = FOLDER) -> None:
    """Write the hints. The same hints always give the same file."""
    names = sorted({name for _, used in hints.proofs.values() for name in used})
    number = {name: place for place, name in enumerate(names)}
    proofs = {
        name: [fingerprint, sorted(number[each] for each in used)] for name, (fingerprint, used) in sorted(hints.proofs.items())
    }
    content: dict[str, Any] = {
        "format": FORMAT,
        "hypotheses": names,
        "breaks": dict(sorted(hints.breaks.items())),
        "proofs": proofs,
    }
    folder.mkdir(exist_ok=True)
    path = folder / f"{spec}.json"
    new = path.with_suffix(".new")
    new.write_text(_lines(content) + "\n")
    new.replace(path)  # at once: a program that is killed leaves the old hints


def _lines(content: Mapping[str, Any]) -> str:
    """Format as JSON with one line for each entry, so that diffs are readable."""
    parts = []
    for key, value in content.items():
        rows = (
            ",\n".join(f"  {json.dumps(name)}: {json.dumps(each)}" for name, each in value.items())
            if isinstance(value, dict)
            else ""
        )
        parts.append(f"{json.dumps(key)}: {{\n{rows}\n}}" if rows else f"{json.dumps(key)}: {json.dumps(value)}")
    return "{\n" + ",\n".join(parts) + "\n}"
