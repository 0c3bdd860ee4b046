"""The job of `kubeproof conform elector`. The tests are in conform/elector/."""

from __future__ import annotations

import re
import shlex
from pathlib import Path

from kubeproof.conformance.commands.conform.elector.presenter import format_elector_result
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.operators.options import split_command
from kubeproof.conformance.run.configuration import read_pattern
from kubeproof.conformance.run.extras import require_extra
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.names import require_known
from kubeproof.conformance.run.progress import show_progress
from kubeproof.conformance.run.verdict import InvalidInput, Result
from kubeproof.conformance.scenarios.entries import ElectorEntry

DEFAULTS = ElectorEntry(command=[])


def make_elector_job(entry: ElectorEntry, out: Path | None, jobs: int | None) -> Job:
    """Return the job that tests a driver, and saves all Runs in the existing folder `out`. Raises InvalidInput."""
    require_extra("server", "kubeproof conform elector")
    from kubeproof.conformance.conform.elector.campaign import Plan
    from kubeproof.conformance.conform.elector.driver import Markers
    from kubeproof.conformance.conform.elector.process import EXISTING
    from kubeproof.conformance.conform.elector.result import KIND, check_elector
    from kubeproof.conformance.record.interruption import interrupt_on_signals
    from kubeproof.conformance.systems.election.trace.events import SECONDS_MAX, Timers
    from kubeproof.conformance.systems.election.trace.hazards import HAZARDS

    command = split_command(entry.command)
    if not command:
        raise InvalidInput("COMMAND", None, "expected the command of a driver after --; `kubeproof init --examples` has some")
    require_known("--forbid", entry.forbid, HAZARDS)
    if entry.lease > SECONDS_MAX:
        raise InvalidInput("--lease", None, f"expected at most {SECONDS_MAX} seconds, got {entry.lease}")
    timers = Timers(entry.lease, entry.renew, entry.retry)
    try:
        timers.compute_takeover_s()
    except ValueError:
        expected = "expected lease > renew > 1.2 * retry, as client-go does, even if the driver uses only some of them"
        raise InvalidInput("--lease, --renew and --retry", None, expected) from None
    markers = Markers(_read_marker(entry.leading, "--leading"), _read_marker(entry.stopped, "--stopped"))
    only = read_pattern(entry.only, "--only")
    existing = EXISTING if entry.existing_lease else None
    plan = Plan(command, timers, markers, only, entry.forbid, existing, jobs, _list_options(entry))

    def check(subject: str, limits: Limits) -> Result:
        with interrupt_on_signals():
            return check_elector(subject, plan, out, limits, show_progress)

    return Job(KIND, shlex.join(command), check, format_elector_result)


def _read_marker(text: str, option: str) -> re.Pattern[str]:
    pattern = read_pattern(text, option)
    if pattern is None or pattern.search(""):
        raise InvalidInput(option, None, f"expected a pattern that does not match every line, got {text!r}")
    return pattern


def _list_options(entry: ElectorEntry) -> list[str]:
    """Return the options that differ from their defaults, for the command that repeats a test."""
    options = []
    for key in ("lease", "renew", "retry", "leading", "stopped"):
        if getattr(entry, key) != getattr(DEFAULTS, key):
            options.append(f"--{key}={getattr(entry, key)}")
    if entry.existing_lease:
        options.append("--existing-lease")
    return options + [f"--forbid={hazard}" for hazard in entry.forbid]
