"""How the processor time of `kubeproof check` grows with the length of an audit log.

The log repeats rollouts of the reference, each time in another namespace, and lacks their creation as a rotated log does. The
longer one does not fit into one segment of the engine. The exit code is 1 if ten times the events take over eleven times as long.
"""

import argparse
import json
import re
import sys
import tempfile
import time
from pathlib import Path
from statistics import mean

from kubeproof.conformance.check import check_merged
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.impl.client.times import seconds, timestamp
from tests.conformance.systems.kubernetes.logs.audited import NAMESPACE, AuditedCluster

ROLLOUTS = 10
PERIOD_S = 60
REVISIONS = 10_000
"""Each repetition has PERIOD_S and so many revisions for itself."""
SHORT = 4
"""The repetitions in the shorter log."""
LIMIT = 11


def shift_events(text: str, number: int) -> str:
    """Return events as those of a later repetition, with other names, uids and addresses."""
    text = re.sub(r"\d{4}-\d\d-\d\dT[\d:]{8}", lambda found: timestamp(seconds(f"{found[0]}Z") + number * PERIOD_S)[:-1], text)
    text = re.sub(r'(?<="resourceVersion": ")\d+', lambda revision: str(int(revision[0]) + number * REVISIONS), text)
    text = re.sub(r'"uid": "(?=\w)', f'"uid": "{number}-', text)
    return re.sub(r'"10\.\d+\.', f'"10.{number}.', text).replace(NAMESPACE, f"{NAMESPACE}-{number}")


def write_logs(folder: str) -> tuple[Path, Path, int]:
    """Write a log, and one that is ten times as long. Return their paths, and the number of events in the first."""
    cluster = AuditedCluster()
    cluster.events.clear()
    for number in range(ROLLOUTS):
        cluster.roll_out(f"web-{number}")
    text = "".join(json.dumps(event) + "\n" for event in cluster.events)
    parts = [shift_events(text, number) for number in range(10 * SHORT)]
    short = Path(folder, "short.log")
    short.write_text("".join(parts[:SHORT]))
    long = Path(folder, "long.log")
    long.write_text("".join(parts))
    return short, long, SHORT * len(cluster.events)


def measure(log: Path) -> tuple[float, int]:
    """Return the processor time of a check, and the number of explained writes."""
    start = time.process_time()
    writes = check_merged([str(log)], None, Limits()).get_details(CheckDetails).writes or {}
    return time.process_time() - start, sum(counts.explained for counts in writes.values())


def main() -> None:
    """Measure the shorter log before and after the longer one, since the speed of a machine drifts."""
    argparse.ArgumentParser(description=__doc__).parse_args()
    with tempfile.TemporaryDirectory() as folder:
        short, long, events = write_logs(folder)
        measure(short)  # This loads the modules.
        before_s, few = measure(short)
        long_s, many = measure(long)
        after_s, _ = measure(short)
    short_s = mean([before_s, after_s])
    print(f"{events:,} events: {short_s:.1f} s, {few:,} writes explained")
    print(f"{10 * events:,} events: {long_s:.1f} s, {many:,} writes explained; {long_s / short_s:.1f} times as long")
    if long_s > LIMIT * short_s:
        sys.exit(f"expected at most {LIMIT} times as long")


if __name__ == "__main__":
    main()
