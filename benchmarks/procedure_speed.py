"""Measures the procedures of `kubeproof failover` in three zones, as processor time: `procedure_speed.py [PYTHON] [NAME...]`.

A shipped procedure is checked alone and paired with each kind of failure, with the default simulations and the search for fixes.
With the interpreter of another installation, the whole default command is compared with that, at the same time.
"""

from __future__ import annotations

import json
import os
import sys
import time
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory

from benchmarks.against_baseline import measure_both
from kubeproof.conformance.failover.inputs.reading import read_spec
from kubeproof.conformance.failover.result import SEEDS, Checker
from kubeproof.conformance.run.collector import throttle_collector
from kubeproof.conformance.run.limits import Limits

CLUSTER = {"release": "1.34", "zones": {zone: {"control-plane": 1, "workers": 2} for zone in "abc"}}
NAMES = ("kubeadm", "cluster-api", "cluster-api-surge-0", "k3s", "rke2", "talos")


@throttle_collector()
def measure_procedure(name: str, path: Path) -> str:
    """Return the verdicts and the cost of the rows that have a procedure."""
    path.write_text(json.dumps(CLUSTER | {"replacement": name}))
    start = time.process_time()
    spec = read_spec([str(path)], Limits())
    checker = Checker(spec, SEEDS, Limits())
    rows = [failure for failure in spec.list_failures(2) if "member-replacement" in failure.kinds]
    verdicts = Counter(str(checker.check(name, failure).verdict) for failure in rows)
    return f"{name}: {len(rows)} rows, {dict(verdicts)}, {time.process_time() - start:.1f} s"


def compare_default(baseline: str, path: Path) -> str:
    """Return the cost of all single failures, here and in another installation."""
    path.write_text(json.dumps(CLUSTER))
    own, other = measure_both(os.path.abspath(baseline), f"failover {path}")
    return f"default: {own:.1f} s against {other:.1f} s, ratio {own / other:.2f}"


if __name__ == "__main__":
    with TemporaryDirectory() as folder:
        for argument in sys.argv[1:] or NAMES:
            measure = measure_procedure if argument in NAMES else compare_default
            print(measure(argument, Path(folder, "cluster.json")), flush=True)
