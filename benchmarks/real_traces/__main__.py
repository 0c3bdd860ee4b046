"""The command line of this benchmark."""

from __future__ import annotations

import argparse

from benchmarks.real_traces.comparison import compare_recordings
from benchmarks.real_traces.scores import score_variants
from tests.recorded import MISSING, TESTDATA

parser = argparse.ArgumentParser(prog="python -m benchmarks.real_traces")
parser.add_argument("what", choices=("compare", "plant"))
parser.add_argument("count", type=int, nargs="?", default=200)
parser.add_argument("seed", type=int, nargs="?", default=1)
parser.add_argument("--spec", choices=("raft", "election"), action="append", help="only this specification")
arguments = parser.parse_args()
if not TESTDATA.is_dir():
    raise SystemExit(MISSING)
for specification in arguments.spec or ("raft", "election"):
    if arguments.what == "compare":
        compare_recordings(specification, TESTDATA)
    else:
        score_variants(specification, TESTDATA, arguments.count, arguments.seed)
