"""Runs a program that reads the repository, and returns its output."""

import os
import subprocess
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.children import start_command
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.programs.isolation import (
    NO_WAY_OUT,
    make_proxy_variables,
    make_settings_variables,
    probe_program,
)
from kubeproof.conformance.systems.kubernetes.objects.confidential import conceal

POLL_S = 0.2
ERROR_MAX = 400
"""A message quotes at most this many characters of a command's error output."""
ISOLATED = {"HELM_NO_PLUGINS": "1", "KUBECONFIG": os.devnull, "GIT_ALLOW_PROTOCOL": "none"}
LAZY_GC = {"GOGC": "400"}
"""Helm and kustomize exit soon, so most of the work of Go's garbage collector would be wasted."""


class FailedRun(InvalidInput):
    """A program has failed, because of its input or of this machine."""

    code: int | None = None
    """Its exit code, or the negative number of a signal. It is None if the program has not started."""
    complaint = ""
    """Its error output, which may be confidential."""


def run_program(arguments: Sequence[str], limits: Limits, variables: Mapping[str, str], launcher: Sequence[str] = ()) -> bytes:
    """Return the output of a program that gets further variables, and a `launcher`. Raises FailedRun and LimitReached."""
    command = [*launcher, *arguments]
    pipe = subprocess.PIPE
    try:
        with start_command(command, stdin=pipe, stdout=pipe, stderr=pipe, env={**os.environ, **variables}) as process:
            output, errors = _communicate(process, limits)
    except OSError as error:
        raise FailedRun(arguments[0], None, f"cannot run the command: {error.strerror}") from None
    if not process.returncode:
        return output
    complaint = " ".join(errors.decode(errors="replace").split())
    complaint = complaint[max(0, complaint.find("Error: ")) :]  # Warnings come first.
    message = conceal(complaint)
    if message != complaint:
        message += " (what may be confidential is hidden: run the command yourself to read all of it)"
    failure = FailedRun(arguments[0], None, f"the command exits with {process.returncode}: {message or 'it gives no reason'}")
    failure.code = process.returncode
    failure.complaint = complaint
    raise failure


def run_offline(arguments: Sequence[str], scratch: Path, limits: Limits, **variables: str) -> bytes:
    """Like `run_program`, for one that reaches no host, and has its settings in a temporary folder."""
    variables |= ISOLATED | LAZY_GC | make_proxy_variables(NO_WAY_OUT) | make_settings_variables(scratch)
    return run_program(arguments, limits, variables, probe_program(arguments[0]).launcher)


def _communicate(process: subprocess.Popen[bytes], limits: Limits) -> tuple[bytes, bytes]:
    while True:
        limits.check()
        with suppress(subprocess.TimeoutExpired):
            return process.communicate(timeout=POLL_S)


def shorten_complaint(problem: str) -> str:
    """Omit the middle of a long complaint. Go programs wrap their errors, so the cause is at the end."""
    if len(problem) <= ERROR_MAX:
        return problem
    half = ERROR_MAX // 2
    return f"{problem[:half]} ... {problem[-half:]}"
