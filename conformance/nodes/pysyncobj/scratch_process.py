"""The child process in which scratch.py replays paths of PySyncObj, so that nothing left over from exploration can affect them.

It reads pickled schedules from standard input, runs each on a new cluster, and writes the pickled results to standard output.
"""

import pickle
import sys
import tempfile
from pathlib import Path

from kubeproof.conformance.nodes.pysyncobj.over_tcp_members import ConnectedMembers
from kubeproof.conformance.nodes.pysyncobj.process import Settings
from kubeproof.conformance.nodes.pysyncobj.scratch import ReplayedStep, ScheduledStep
from kubeproof.conformance.nodes.pysyncobj.scratch_members import Members


def run_schedule(settings: Settings, schedule: list[ScheduledStep], *, over_tcp: bool) -> list[ReplayedStep]:
    """Run a schedule with members that have just started."""
    kind = ConnectedMembers if over_tcp else Members
    with tempfile.TemporaryDirectory() as folder, kind(settings, Path(folder)) as members:
        return [members.take(scheduled) for scheduled in schedule]


if __name__ == "__main__":
    settings, schedules, over_tcp = pickle.load(sys.stdin.buffer)
    sys.stdout.buffer.write(pickle.dumps([run_schedule(settings, schedule, over_tcp=over_tcp) for schedule in schedules]))
