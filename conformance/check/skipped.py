"""Lists the files of a folder that `kubeproof check` did not recognise.

A folder of logs often has files in no known format. The result names them, so that `holds` is not taken for a verdict on the
whole folder.
"""

import os
from collections.abc import Sequence
from pathlib import Path

from kubeproof.conformance.run.reading.folders import find_paths, is_folder


def list_skipped_files(folder: Path, recognised: Sequence[str]) -> list[str]:
    """Return the other files, relative to the folder. A subfolder without any recognised file is one entry."""
    known = {os.path.realpath(each) for each in recognised}
    entered = {parent for each in recognised for parent in Path(each).parents}
    # A file may be a link, as those of /var/log/containers are: both its own folder and that of its target count.
    parents = {*map(os.path.realpath, {parent for each in (*recognised, *known) for parent in Path(each).parents})}
    skipped = []
    waiting = [folder]
    while waiting:
        for path in find_paths(waiting.pop(), "*"):
            real = os.path.realpath(path)
            if real not in known and real not in parents:
                slash = "/" if is_folder(path) else ""
                skipped.append(f"{path.relative_to(folder)}{slash}")
            elif real in parents and (path in entered or not os.path.islink(path)):  # Jepsen's `latest` repeats a folder
                waiting.append(path)
    return sorted(skipped)
