"""Tells which files source-controller omits from the artifact of a GitRepository, so that Flux never deploys them.

The patterns are those of git. They stand in `.sourceignore` files in any folder, and in the source's `ignore`, which comes last.
Unlike in git, the last pattern that matches decides for each file, even below a folder that is ignored.
"""

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from fnmatch import translate
from pathlib import Path

from kubeproof.conformance.run.disk.outputs import is_output, list_below
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import read_text

FILE = ".sourceignore"
OF_GIT = (".git", ".gitignore", ".gitmodules", ".gitattributes")
DEFAULTS = (
    *("*.jpg", "*.jpeg", "*.gif", "*.png", "*.wmv", "*.flv", "*.tar.gz", "*.zip"),
    *(".github", ".circleci", ".travis.yml", ".gitlab-ci.yml", "appveyor.yml", ".drone.yml", "cloudbuild.yaml"),
    *("codeship-services.yml", "codeship-steps.yml", ".goreleaser.yml", ".sops.yaml", ".flux.yaml"),
)
"""What a source omits only as long as it has no pattern of its own, in any folder (`SourceIgnoreFilter`)."""
DEFAULT_NAME = re.compile("|".join(map(translate, DEFAULTS)))


def is_ignored(file: Path, root: Path, further: str) -> bool:
    """Whether a source at `root` with these `further` patterns lacks a file. Raises InvalidInput."""
    parts = os.path.relpath(file, root).split(os.sep)  # Each file of each owner comes here, and pathlib is slow.
    is_default = any(map(DEFAULT_NAME.match, parts))
    decisions = [any(part in OF_GIT for part in parts) or (is_default and not _has_patterns(root, further))]
    for depth in range(len(parts)):
        if os.path.isfile(listing := os.path.join(root, *parts[:depth], FILE)):
            decisions += _match(_read_listing(Path(listing)), Path(*parts[depth:]))
    if further:
        decisions += _match(further, Path(*parts))
    return decisions[-1]


def _has_patterns(root: Path, further: str) -> bool:
    listings = [file for file in root.rglob(FILE) if file.is_file() and not any(map(is_output, list_below(root, file)))]
    texts = [further, *map(_read_listing, listings)]
    return any(line.strip() and not line.startswith("#") for text in texts for line in text.splitlines())


def _read_listing(file: Path) -> str:
    return read_text(str(file), Limits()).decode(errors="replace")


def _match(patterns: str, path: Path) -> Iterator[bool]:
    """Yield for each pattern that matches a file, or a folder above it, whether it ignores that."""
    from pathspec import GitIgnoreSpec  # It is slow to import, and only Flux needs it.

    for line in patterns.splitlines():
        with suppress(ValueError):  # A malformed pattern matches nothing.
            if any(map(GitIgnoreSpec.from_lines([line.removeprefix("!")]).match_file, [path, *path.parents[:-1]])):
                yield not line.startswith("!")
