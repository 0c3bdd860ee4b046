"""Plants random mistakes of claims.tsv in a clone of HEAD, and compares the results of the main job with and without its cache.

Each run starts with the cache of the unchanged clone. It checks the part of the control plane that has the mistake's property,
or with `--whole` all parts. The exit code is 1 if any result differs.
"""

import argparse
import json
import re
import shutil
import sys
from collections.abc import Sequence
from pathlib import Path
from random import Random
from typing import Any

from benchmarks.verify_speed import clone_commit, run_in_clone
from kubeproof.conformance.commands.verify.claims import Row, read_claims, select_rows
from kubeproof.conformance.commands.verify.parts import PARTS

COMPARED = "subject", "verdict", "property", "message", "properties", "distinct", "generated", "events", "proved"
EVIDENCE = re.compile(r"kubeproof-\w{8}")
"""The random name of a folder."""


def verify(clone: Path, options: Sequence[str], *, has_cache: bool = True) -> list[dict[str, Any]]:
    """Return the results of the main job."""
    command = ".venv/bin/kubeproof", "verify", "--shipped", "--quick", "--json", *options
    done = run_in_clone(clone, *command, has_cache=has_cache)
    if not done.stdout:
        sys.exit(f"the main job has printed no result:\n{done.stderr}")
    return [json.loads(line) for line in done.stdout.splitlines()]


def compare(clone: Path, row: Row, options: Sequence[str]) -> bool:
    """Print what a mistake does, and return whether it is reported in the same way with the cache."""
    verify(clone, options)
    if not all("kept" in result for result in verify(clone, options)):
        sys.exit("the main job does not reuse its passes")
    passes = clone.with_name("cache") / "kubeproof/passes"
    unchanged = shutil.copytree(passes, clone.with_name("unchanged"), dirs_exist_ok=True)
    file = clone / row.file
    source = file.read_text()
    file.write_text(source.replace(row.old, row.new))
    runs = cached, fresh = verify(clone, options), verify(clone, options, has_cache=False)
    file.write_text(source)
    shutil.copytree(unchanged, passes, dirs_exist_ok=True)
    first, second = ([EVIDENCE.sub("", repr([*map(result.get, COMPARED)])) for result in run] for run in runs)
    reused = sum("kept" in result for result in cached)
    failed = sum(result["verdict"] != "holds" for result in fresh)
    outcome = "DIFFERENT" if first != second else "equal" if failed else "NOT REPORTED"
    print(f"{outcome}: line {row.line}, {row.file}: {reused} of {len(cached)} results are reused, and {failed} fail", flush=True)
    for result in sorted({*first} ^ {*second}):
        print(f"    only {'with' if result in first else 'without'} the cache: {result}")
    return first == second and failed > 0


def main() -> None:
    """Print a line for each mistake."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--count", type=int, default=50)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--whole", action="store_true")
    arguments = parser.parse_args()
    mistakes = {(row.file, row.old, row.new): row for row in read_claims() if row.file}
    equal = 0
    with clone_commit("HEAD") as clone:
        run_in_clone(clone, "make", "verify").check_returncode()
        for row in Random(arguments.seed).sample([*mistakes.values()], arguments.count):
            part = next(part for part in PARTS if select_rows([row], [part]))
            equal += compare(clone, row, [] if arguments.whole else ["--part", part.id])
    print(f"{equal} of {arguments.count} mistakes have equal results with and without the cache")
    sys.exit(equal < arguments.count)


if __name__ == "__main__":
    main()
