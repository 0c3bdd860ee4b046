"""Defines a variant of a recording, and reads and writes its lines."""

import json
from pathlib import Path
from typing import Any, NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import read_blocks

Record = dict[str, Any]


class Variant(NamedTuple):
    """The lines of one or more files, and the kind of change that has made them."""

    kind: str
    files: list[list[Record]]

    def save(self, folder: Path) -> list[str]:
        """Write the files, and return their paths."""
        paths = []
        for number, records in enumerate(self.files, 1):
            path = folder / f"{number}.ndjson"
            path.write_text("".join(json.dumps(record) + "\n" for record in records))
            paths.append(str(path))
        return paths


def read_records(path: Path) -> list[Record]:
    """Return the lines of a file, which may be compressed."""
    return [json.loads(line) for line in b"".join(read_blocks(str(path), Limits())).splitlines()]
