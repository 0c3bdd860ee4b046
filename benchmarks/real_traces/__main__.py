"""The command line of this benchmark."""

import argparse
from pathlib import Path

from benchmarks.real_traces.comparison import compare_recordings
from benchmarks.real_traces.scores import score_variants

parser = argparse.ArgumentParser(prog="python -m benchmarks.real_traces")
parser.add_argument("what", choices=("compare", "plant"))
parser.add_argument("recordings", type=Path, help="the folder of recordings (tests/recordings/README.md)")
parser.add_argument("count", type=int, nargs="?", default=200)
parser.add_argument("seed", type=int, nargs="?", default=1)
parser.add_argument("--spec", choices=("raft", "election"), action="append", help="only this specification")
arguments = parser.parse_args()
for specification in arguments.spec or ("raft", "election"):
    if arguments.what == "compare":
        compare_recordings(specification, arguments.recordings)
    else:
        score_variants(specification, arguments.recordings, arguments.count, arguments.seed)
