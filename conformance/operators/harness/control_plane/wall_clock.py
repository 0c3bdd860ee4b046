"""The wall clock of one operator test, which the tested command, the API server and the harness share.

For a real process it must be real time. But when the reference's components are tested inside the harness's own process
(in_process.py), the event loop skips waits and adds them to this clock, so that timers cost no real time.
"""

import time


class WallClock:
    """Real time, plus the waits that were skipped."""

    def __init__(self) -> None:
        self.skipped_s = 0.0

    def read(self) -> float:
        """Return the seconds since 1970."""
        return time.time() + self.skipped_s
