"""The job of `kubeproof conform elector`. The tests are in conform/elector/."""

import re
import shlex
from pathlib import Path

from kubeproof.conformance.commands.accepted import add_acceptance
from kubeproof.conformance.commands.conform.elector.options import DEFAULTS, ElectorOptions
from kubeproof.conformance.commands.execution import Execution, create_out_folder
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.operators.options import split_command
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.extras import require_extra
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.settings.configuration import read_pattern
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.run.text.progress import show_progress

NO_DRIVER = (
    "expected the command of a driver after --: a program that runs your elector, and prints LEADING and STOPPED; "
    "`kubeproof init --examples` writes some"
)


def make_jobs(options: ElectorOptions, _execution: Execution) -> list[Job]:
    """Return the job that tests a driver. Raises InvalidInput."""
    require_extra("server", "kubeproof conform elector")
    from kubeproof.conformance.conform.elector.campaign import Plan
    from kubeproof.conformance.conform.elector.driver import Markers
    from kubeproof.conformance.conform.elector.process import EXISTING
    from kubeproof.conformance.conform.elector.result import KIND, check_elector
    from kubeproof.conformance.run.process.interruption import interrupt_on_signals
    from kubeproof.conformance.systems.election.trace.events import SECONDS_MAX, Timers
    from kubeproof.conformance.systems.election.trace.hazards import HAZARDS

    command = split_command(options.command)
    if not command:
        raise InvalidInput("COMMAND", None, NO_DRIVER)
    require_known("--forbid", options.forbid, HAZARDS)
    if options.lease > SECONDS_MAX:
        raise InvalidInput("--lease", None, f"expected at most {SECONDS_MAX} seconds, got {options.lease}")
    timers = Timers(options.lease, options.renew, options.retry)
    try:
        timers.compute_takeover_s()
    except ValueError:
        given = f"--lease {options.lease}s, --renew {options.renew}s and --retry {options.retry}s"
        expected = "expected lease > renew > 1.2 * retry, as client-go does, even if your elector uses only some of them"
        raise InvalidInput(given, None, expected) from None
    markers = Markers(_read_marker(options.leading, "--leading"), _read_marker(options.stopped, "--stopped"))
    only = read_pattern(options.only, "--only")
    existing = EXISTING if options.existing_lease else None
    names_stop = options.stopped != DEFAULTS.stopped
    plan = Plan(command, timers, markers, only, options.forbid, existing, options.jobs, _list_flags(options), names_stop)
    out = Path(options.out) if options.out else None
    create_out_folder(out)

    def check(subject: str, limits: Limits) -> Result:
        with interrupt_on_signals():
            return check_elector(subject, plan, out, limits, show_progress)

    return add_acceptance([Job(KIND, shlex.join(command), check)], options.accepted, updates=options.update_accepted)


def _read_marker(text: str, option: str) -> re.Pattern[str]:
    pattern = read_pattern(text, option)
    if pattern is None or pattern.search(""):
        raise InvalidInput(option, None, f"expected a pattern that does not match every line, got {text!r}")
    return pattern


def _list_flags(options: ElectorOptions) -> list[str]:
    """Return the options that differ from their defaults, for the command that repeats a test."""
    flags = []
    for key in ("lease", "renew", "retry", "leading", "stopped"):
        if getattr(options, key) != getattr(DEFAULTS, key):
            flags.append(f"--{key}={getattr(options, key)}")
    if options.existing_lease:
        flags.append("--existing-lease")
    return flags
