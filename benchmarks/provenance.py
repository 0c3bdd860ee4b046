"""The first line of a measurement, which names the commit and the release that are measured."""

import subprocess
from pathlib import Path

import kubeproof


def print_provenance(release: str | None) -> None:
    """Print the commit of the kubeproof that Python imports, and the release of Kubernetes if the figure depends on one."""
    line = f"Measuring kubeproof at {describe_commit(Path(kubeproof.__file__).parent)}"
    if release is not None:
        line += f", on Kubernetes {release}"
    print(line, flush=True)


def describe_commit(checkout: Path) -> str:
    """Return the commit of a checkout, and whether its files differ from that commit."""
    # Without this test, git would name a repository that merely contains an installation.
    if not (checkout / ".git").exists():
        return "an unknown commit"
    commit = _run_git(checkout, "rev-parse", "--short=9", "HEAD")
    if _run_git(checkout, "--no-optional-locks", "status", "--porcelain"):
        return f"commit {commit} with uncommitted changes"
    return f"commit {commit}"


def _run_git(checkout: Path, *arguments: str) -> str:
    return subprocess.run(["git", *arguments], cwd=checkout, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()
