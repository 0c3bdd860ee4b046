"""The time of `make verify` in a fresh clone of HEAD, with the installation.

The clone has empty caches, also for pip. The machine must be idle. `--edits` also times an unchanged run, and runs after edits
in impl/.
"""

import argparse
import os
import subprocess
import sys
import time
from pathlib import Path
from tempfile import TemporaryDirectory

ROOT = Path(__file__).parents[1]
EDITED = ("impl/controllers/replica_set.py", "impl/raft/raft.py")


def measure_verify(title: str, clone: Path) -> None:
    """Run `make verify` in a clone, and print its times. Exits if it fails."""
    cache = clone.with_name("cache")
    variables = os.environ | {"KUBEPROOF_NO_CACHE": "0", "XDG_CACHE_HOME": str(cache), "PIP_CACHE_DIR": str(cache / "pip")}
    started = time.perf_counter()
    before = sum(os.times()[2:4])
    done = subprocess.run(["make", "verify"], cwd=clone, env=variables, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"make verify has failed:\n{done.stdout}{done.stderr}")
    processor_s = sum(os.times()[2:4]) - before
    print(f"{title}: {time.perf_counter() - started:.0f} s by the clock, {processor_s:.0f} s of processor time", flush=True)


def main() -> None:
    """Print a line for each run."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--edits", action="store_true")
    arguments = parser.parse_args()
    with TemporaryDirectory() as folder:
        clone = Path(folder, "clone")
        subprocess.run(["git", "clone", "-q", ROOT, clone], check=True)
        measure_verify("fresh clone", clone)
        if not arguments.edits:
            return
        measure_verify("unchanged", clone)
        for name in EDITED:
            with open(clone / name, "a") as file:
                file.write("IS_EDITED = True\n")
            measure_verify(f"after an edit of {name}", clone)


if __name__ == "__main__":
    main()
