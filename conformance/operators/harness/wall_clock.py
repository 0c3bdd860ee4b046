"""The time by which the tested command goes, and with it the API server and the harness."""

from __future__ import annotations

import time


class WallClock:
    """It is real time, but for the waits that were skipped. They can be only if the command runs in the harness's process."""

    def __init__(self) -> None:
        self.skipped_s = 0.0

    def read(self) -> float:
        """Return the seconds since 1970."""
        return time.time() + self.skipped_s
