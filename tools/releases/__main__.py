"""The command line of `python -m tools.releases OLD NEW`."""

import sys
from collections.abc import Sequence

from tools.api_types.generate import INVALID_INPUT
from tools.api_types.structs import SourceError
from tools.releases.changes import compare_releases
from tools.releases.sources import download_sources


def main(versions: Sequence[str]) -> int:
    """Print the changes, and return the exit code."""
    if len(versions) != 2:
        print("expected two versions, as in: python -m tools.releases 1.36 1.37.2", file=sys.stderr)
        return INVALID_INPUT
    try:
        changes = compare_releases(*map(download_sources, versions))
    except (SourceError, OSError) as error:
        print(error, file=sys.stderr)
        return INVALID_INPUT
    for heading, lines in changes.items():
        print(f"{heading}: {len(lines)}", *lines, sep="\n  ")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
