"""Checks the trace of a whole cluster. Its checker is that of `conform cluster`, and so no format of check/."""

from functools import partial

from kubeproof.conformance.catalogue import load_formats
from kubeproof.conformance.commands.check.options import CheckOptions
from kubeproof.conformance.conform.cluster.trace import SYSTEM
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CheckedTrace, FolderFormat, LogOptions
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.run import peek_header
from kubeproof.conformance.run.settings.releases import choose_release

INAPPLICABLE = ("--always", "--eventually", "--clock-skew", "--model", "--initial-value", "--rules", "--spec")


def is_whole_cluster(options: CheckOptions) -> bool:
    """Whether the user or the file itself says that a trace is of a whole cluster."""
    return options.whole_cluster or _is_run(options)


def _is_run(options: CheckOptions) -> bool:
    header = peek_header(options.files[0]) if len(options.files) == 1 else None
    return header is not None and header.system == SYSTEM


def check_whole_cluster(options: CheckOptions, limits: Limits) -> Result:
    """Check all files of the options as one cluster."""
    from kubeproof.conformance.check.check import check_input

    format_ = "run" if _is_run(options) else "kubernetes"
    check = partial(_check, options, limits)
    result = check_input(" ".join(options.files), format_, lambda: (format_, check), limits)
    return choose_release(options.release).mark(result)


def _check(options: CheckOptions, limits: Limits) -> CheckedTrace:
    from kubeproof.conformance.check.check import account_for_rest
    from kubeproof.conformance.conform.cluster.checker.reading import check_recording, check_run

    for word in options.list_flags():
        if (flag := word.partition("=")[0]) in INAPPLICABLE:
            raise InvalidInput(options.files[0], None, f"expected no {flag} with the trace of a whole cluster")
    release = None if options.release is None else choose_release(options.release).controllers
    given = LogOptions((), options.cache_lag, options.scheduler_profiles, options.custom_controllers)
    if _is_run(options):
        return check_run(options.files[0], release, given, limits)
    trace = check_recording(options.files, release, given, limits)
    [logs] = [row for row in load_formats() if isinstance(row, FolderFormat) and row.merge_logs]
    # Only watches and requests were read. So the other logs of the cluster count as another format, and are checked apart.
    return account_for_rest(trace, logs._replace(merge_logs=None), options.files, options.format, limits)
