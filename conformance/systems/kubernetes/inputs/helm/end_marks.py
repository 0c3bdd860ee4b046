"""Makes Helm end its output with a mark, which proves that nothing was lost: YAML that is cut after a line is still valid.

The mark is a hook, since Helm prints these last, with unknown kinds at the end and in the order of their names.
"""

import gzip
import tarfile
from pathlib import Path

TEMPLATE = "templates/kubeproof-end.yaml"
MARK = b"{apiVersion: v1, kind: zzz, metadata: {name: end, annotations: {helm.sh/hook: post-delete}}}\n"


def add_end_mark(chart: Path, copy: Path) -> Path:
    """Return a copy of a chart or archive that has the mark. Raises OSError."""
    if chart.is_file():
        member = tarfile.TarInfo(f"chart/{TEMPLATE}")
        member.size = len(MARK)
        # Streams of gzip can be concatenated, so the archive need not be unpacked.
        copy.write_bytes(gzip.compress(member.tobuf() + MARK.ljust(tarfile.BLOCKSIZE, b"\0")) + chart.read_bytes())
        return copy
    templates = [*(chart / "templates").iterdir()] if (chart / "templates").is_dir() else []
    if not chart.is_dir() or chart / TEMPLATE in templates:
        return chart
    (copy / "templates").mkdir(parents=True)
    (copy / TEMPLATE).write_bytes(MARK)
    for path in (*chart.iterdir(), *templates):
        if path != chart / "templates":
            (copy / path.relative_to(chart)).symlink_to(path.absolute())
    return copy


def remove_end_mark(output: bytes) -> bytes | None:
    """Return what Helm would have printed without the mark, or None if the output does not end with that."""
    before, _, last = output.rpartition(b"---\n# Source: ")
    return before if last.partition(b"\n")[2].strip() == MARK.strip() else None
