"""Tells which files source-controller omits from the artifact of a GitRepository, so that Flux never deploys them.

The patterns are those of git. They stand in `.sourceignore` files in any folder, and in the source's `ignore`, which comes last.
Unlike in git, the last pattern that matches decides for each file, even below a folder that is ignored.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from pathspec import GitIgnoreSpec

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.ndjson import read_text

FILE = ".sourceignore"
DEFAULTS = (
    *(".github/", ".circleci/", ".travis.yml", ".gitlab-ci.yml", "appveyor.yml", ".drone.yml", "cloudbuild.yaml"),
    *("codeship-services.yml", "codeship-steps.yml", ".goreleaser.yml", ".sops.yaml", ".flux.yaml"),
)
"""The YAML that a source omits by default (sourceignore.go)."""


def is_ignored(file: Path, root: Path, further: str) -> bool:
    """Whether a source at `root` with these `further` patterns lacks a file. Raises InvalidInput."""
    path = Path(os.path.relpath(file, root))
    decisions = [any(name.rstrip("/") in path.parts for name in DEFAULTS)]
    for folder in reversed(path.parents):
        if os.path.isfile(listing := root / folder / FILE):
            decisions += _match(read_text(str(listing), Limits()).decode(errors="replace"), path.relative_to(folder))
    decisions += _match(further, path)
    return decisions[-1]


def _match(patterns: str, path: Path) -> Iterator[bool]:
    """Yield for each pattern that matches a file, or a folder above it, whether it ignores that."""
    for line in patterns.splitlines():
        with suppress(ValueError):  # A malformed pattern matches nothing.
            if any(map(GitIgnoreSpec.from_lines([line.removeprefix("!")]).match_file, [path, *path.parents[:-1]])):
                yield not line.startswith("!")
