"""What `check` says about a result."""

from kubeproof.conformance.commands.table import present
from kubeproof.conformance.report.together import diagnose_all, format_plain_text


def diagnose(result):
    return diagnose_all([present(result)])


def format_result(result, *, is_verbose=False):
    return format_plain_text([present(result)], is_verbose=is_verbose)
