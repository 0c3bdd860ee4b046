"""Reads from the log of an operator on kopf how each run of a handler has ended, for handlers.py.

kopf logs each failure, and each success unless it is `--quiet` (kopf/_core/actions/execution.py). The formats `plain` and `full`
put the object before the message, and `json` has it in a field. Webhooks are omitted, since they deny a request by failing.
"""

import re
from math import inf

from kubeproof.conformance.operators.harness.record import HandlerRun
from kubeproof.conformance.operators.harness.timeline.log_fields import read_fields

RUN = re.compile(
    r"(?:\[(?:(?P<namespace>[\w-]+)/)?(?P<name>[\w.:-]+)\] )?(?P<kind>Handler|Timer|Daemon|Indexer|Activity) '(?P<id>[^']+)' "
    r"(?:succeeded\.|(?P<failure>(?:failed (?:temporarily|permanently|with an exception)|has timed out|has exceeded).*))"
)
FINAL = re.compile(r"failed permanently|has |failed temporarily but|failed with an exception( and w|\. W)ill (stop|ignore)")
DELAY = re.compile(r"failed with an exception and will try again in (\d+(\.\d+)?) seconds")


def read_handler_run(line: str, step: int, position: int, time_s: float) -> HandlerRun | None:
    """Return the run that a line reports, if any. The line was printed after so many writes."""
    if not RUN.search(line):
        return None
    fields = read_fields(line) if line.startswith("{") else {}
    found = RUN.search(fields.get("message", line))
    if not found:
        return None
    failure = found["failure"] or ""
    delay = DELAY.match(failure)
    return HandlerRun(
        step,
        position,
        time_s,
        found["kind"].lower(),
        found["id"],
        found["namespace"] or fields.get("namespace", "").removesuffix("null"),
        found["name"] or fields.get("name", ""),
        failure,
        inf if FINAL.match(failure) else delay and float(delay[1]),
    )
