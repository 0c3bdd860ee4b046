"""The times of `make verify` in a fresh clone of HEAD, with the installation, and then after some edits.

The clone has empty caches. The machine must be idle. With a COMMIT, a fresh clone of that one is timed first.
"""

import argparse
import ast
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from random import Random
from statistics import median
from tempfile import TemporaryDirectory

ROOT = Path(__file__).parents[1]
REPLICA_SETS = "impl/controllers/replica_set.py"


@contextmanager
def clone_commit(commit: str) -> Iterator[Path]:
    """Yield a fresh clone."""
    with TemporaryDirectory() as folder:
        clone = Path(folder, "clone")
        subprocess.run(["git", "clone", "-q", ROOT, clone], check=True)
        subprocess.run(["git", "checkout", "-q", commit], cwd=clone, check=True)
        yield clone


def run_in_clone(clone: Path, *command: str, has_cache: bool = True) -> subprocess.CompletedProcess[str]:
    """Run a command with a cache folder beside the clone."""
    variables = os.environ | {"KUBEPROOF_NO_CACHE": str(int(not has_cache)), "XDG_CACHE_HOME": str(clone.with_name("cache"))}
    variables.pop("PYTHONDONTWRITEBYTECODE", None)
    return subprocess.run(command, cwd=clone, env=variables, capture_output=True, text=True, check=False)


def measure_verify(title: str, clone: Path) -> float:
    """Run `make verify`, print its times, and return its processor time. Exits if it fails."""
    started = time.perf_counter()
    before = sum(os.times()[2:4])
    done = run_in_clone(clone, "make", "verify")
    if done.returncode != 0:
        sys.exit(f"make verify has failed:\n{done.stdout}{done.stderr}")
    processor_s = sum(os.times()[2:4]) - before
    print(f"{title}: {time.perf_counter() - started:.0f} s by the clock, {processor_s:.0f} s of processor time", flush=True)
    return processor_s


def list_functions(file: Path) -> Iterator[ast.FunctionDef]:
    """Yield the functions and methods of a module."""
    for node in ast.parse(file.read_bytes()).body:
        members = node.body if isinstance(node, ast.ClassDef) else [node]
        yield from (member for member in members if isinstance(member, ast.FunctionDef))


def measure_edit(clone: Path, file: Path, number: int) -> float:
    """Add `pass` to the function at some position in a file, and time the next run."""
    function = [*list_functions(file)][number]
    lines = file.read_text().splitlines(keepends=True)
    lines.insert(function.end_lineno or 0, f"{' ' * (function.col_offset + 4)}pass\n")
    file.write_text("".join(lines))
    return measure_verify(f"after an edit in {function.name} of {file.relative_to(clone)}", clone)


def main() -> None:
    """Print a line for each run."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit", metavar="COMMIT", nargs="?")
    parser.add_argument("--functions", type=int, default=15, help="edit so many random functions of impl/controllers")
    arguments = parser.parse_args()
    if arguments.commit:
        with clone_commit(arguments.commit) as clone:
            measure_verify(f"fresh clone of {arguments.commit}", clone)
    with clone_commit("HEAD") as clone:
        measure_verify("fresh clone", clone)
        file = clone / REPLICA_SETS
        file.write_text(f"# A comment moves each line.\n{file.read_text()}")
        measure_verify("after a changed comment", clone)
        measure_edit(clone, file, [function.name for function in list_functions(file)].index("_scale"))
        files = sorted(clone.glob("impl/controllers/**/*.py"))
        functions = [(file, number) for file in files for number, _ in enumerate(list_functions(file))]
        if seconds := [measure_edit(clone, *function) for function in Random(1).sample(functions, arguments.functions)]:
            print(f"the median of these functions: {median(seconds):.0f} s of processor time")


if __name__ == "__main__":
    main()
