"""Runs a campaign, and exits with 1 if it finds a fault: python -m tests.damage FIRST COUNT [ORIGINAL...]

originals.py has the valid inputs, mutations.py damages one place of them, and trial.py runs and judges a seed.
With a COUNT of 1, it also prints the damaged file and the whole output. Run `make compiled` first: compiling a search exceeds
the budget of a seed.
"""

import argparse
import gc
import sys
import time
from collections import Counter, defaultdict

from tests.damage.originals import list_originals
from tests.damage.trial import Fault, try_seeds


def main() -> int:
    """Print each fault, and then a row for each original."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("first", type=int, help="the first seed")
    parser.add_argument("count", type=int, help="the number of seeds")
    parser.add_argument("originals", nargs="*", help=f"some of {', '.join(list_originals())}")
    options = parser.parse_args()
    if unknown := {*options.originals} - {*list_originals()}:
        parser.error(f"there is no original {min(unknown)}")
    gc.freeze()
    rows: dict[str, Counter[str]] = defaultdict(Counter)
    start = time.process_time()
    for trial in try_seeds(range(options.first, options.first + options.count), options.originals):
        now = time.process_time()
        for row in (rows[trial.name], rows["all"]):
            row.update({"runs": 1, "ms": round(1000 * (now - start)), trial.fault or f"exit {trial.outcome.exit_code}": 1})
        start = now
        if options.count == 1:
            print(trial.mutation.text.encode(errors="backslashreplace").decode(), trial.outcome.output, sep="\n")
        if trial.fault:
            print(trial.describe(), flush=True)
    columns = ["runs", "ms", *(f"exit {code}" for code in range(4)), *Fault]
    print("original", *columns, sep="\t")
    for name in sorted(rows, key=lambda name: (name == "all", name)):
        print(name, *(rows[name][column] for column in columns), sep="\t")
    return any(rows["all"][fault] for fault in Fault)


if __name__ == "__main__":
    sys.exit(main())
