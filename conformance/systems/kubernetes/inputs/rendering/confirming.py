"""Decides whether the error or the output of a program is due to its input, or to this machine.

A program that cannot run fails alike on both sides of a pull request, and one that prints nothing makes them equal. Both would
pass. So an output is trusted immediately only if it proves that it is complete. Any other output, and an error, counts only if
it recurs, and if the program can process a trivial input afterwards. A healthy run without errors thus starts no further program.
"""

import re
from collections.abc import Callable, Sequence

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.machine import MachineFault, record_fault
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import Incomplete
from kubeproof.conformance.systems.kubernetes.inputs.programs.health import explain_abort, explain_signal, try_program
from kubeproof.conformance.systems.kubernetes.inputs.programs.running import FailedRun, shorten_complaint
from kubeproof.conformance.systems.kubernetes.inputs.rendering.build_errors import name_versions

REJECTION = re.compile(r'\b(?:[Ee]rror|fatal|panic): |stack overflow|"command failed" err=')
"""How Helm, kustomize and git start to complain of an input, or crash on one. The last is from the kubectl of Google Cloud."""
ABORTED_HELM = re.compile(r"helm (exits with (\d+), without a result or an error)")
"""What `rendering.OFFLINE_HELM` says of the Helm that kustomize has started."""
TOO_OLD = re.compile(r"^[Ee]rror: unknown (?:flag|option)")
"""What a program says if it lacks an option that kubeproof passes."""


class BrokenMachine(Incomplete):
    """An input cannot be read because of a fault of this machine. No entry of `accept` covers that."""

    fault: MachineFault


def report_fault(fault: MachineFault, file: str, line: int | None = None) -> BrokenMachine:
    """Record a fault, and return the error of the input that has met it."""
    record_fault(fault)
    error = BrokenMachine(file, line, fault.problem, advice=fault.fix)
    error.fault = fault
    return error


def confirm_run(run: Callable[[], bytes], programs: Sequence[str], limits: Limits, file: str, line: int | None = None) -> bytes:
    """Repeat a doubtful run of some programs, of which the first starts the others, and return its output.

    Raises FailedRun if the input in `file` is at fault, BrokenMachine if this machine is, and LimitReached.
    """
    first = _attempt(run)
    second = _attempt(run)
    for program in programs:
        if fault := try_program(program, limits):
            raise report_fault(fault, file, line)
    if fault := _explain_outcomes(programs[0], first, second):
        raise report_fault(fault, file, line)
    if isinstance(second, FailedRun):
        raise second
    return second


def blame_program(name: str, symptom: str) -> MachineFault:
    """Return the fault of a program that misbehaves for an unknown reason."""
    return MachineFault(f"{name} {symptom}", f"run the job again; if this recurs, reinstall {name}, without a wrapper")


def _attempt(run: Callable[[], bytes]) -> bytes | FailedRun:
    try:
        return run()
    except FailedRun as error:
        return error


def _explain_outcomes(name: str, first: bytes | FailedRun, second: bytes | FailedRun) -> MachineFault | None:
    if isinstance(first, FailedRun) and isinstance(second, FailedRun):
        return _explain_error(name, first) or _explain_error(name, second)
    # Only the lines are counted, since a chart may generate random values.
    if isinstance(first, FailedRun) or isinstance(second, FailedRun) or first.count(b"\n") != second.count(b"\n"):
        return blame_program(name, "gives different results for the same input")
    # Helm prints a line break even for a chart without objects.
    if (second or name == "helm") and not second.endswith((b"\n", b"\0")):
        return blame_program(name, "exits with 0, but its output is incomplete")
    return None


def _explain_error(name: str, error: FailedRun) -> MachineFault | None:
    if fault := explain_abort(name, error):
        return fault
    if aborted := ABORTED_HELM.search(error.complaint):
        return explain_signal("helm", int(aborted[2])) or blame_program("helm", aborted[1])
    quoted = shorten_complaint(error.gist)
    if TOO_OLD.search(error.complaint):
        return MachineFault(f"{name_versions([name])} is too old: {quoted}", f"install the latest version of {name} on the PATH")
    if not REJECTION.search(error.complaint):
        return blame_program(name, f"fails without naming an error of its input: {quoted}")
    return None
