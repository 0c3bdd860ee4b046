"""Makes the repository of a user."""

import subprocess

from tests.conformance.cli.test_repositories import SINGLE
from tests.conformance.manifests.reading.test_reading import BOTH

DRAINABLE = BOTH
BLOCKS_DRAINS = SINGLE
CONFIGURATION = 'manifests = [{ files = ".", nodes = 2, events = ["drain"] }]\n'
GIT = ["git", "-c", "user.name=Test", "-c", "user.email=test@example.invalid", "-c", "commit.gpgsign=false"]


def git(folder, *arguments):
    done = subprocess.run([*GIT, *arguments], cwd=folder, check=True, capture_output=True, text=True)
    return done.stdout.strip()


def commit(folder, files):
    """Commit files to a repository, which is created if necessary. Return the commit."""
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    git(folder, "init", "--initial-branch=main")
    git(folder, "add", ".")
    git(folder, "commit", "--allow-empty", "-m", "Change")
    return git(folder, "rev-parse", "HEAD")
