"""Names the accepted keys of stored files that stood for several kinds of violation, each of which has its own key now."""

from collections.abc import Callable, Iterable

from kubeproof.conformance.run.results.findings import AnyFinding
from kubeproof.conformance.run.settings.acceptance import is_accepting, make_key, reject_wide_key
from kubeproof.conformance.systems.etcd.histories.watches import ANY_KIND

_WITH_SEVERAL_KINDS = (
    "error_justified",
    "lease_kept",
    "lease_terms",
    "leases_end",
    "no_revision_reuse",
    "watch_alive",
    "watch_filter",
    "watch_is_create",
)


def reject_wide_keys(findings: Iterable[AnyFinding], identify: Callable[[AnyFinding], str] = make_key) -> None:
    """Note each such key that would have accepted one of these findings. `identify` returns the key of a finding."""
    if not is_accepting():
        return
    for finding in findings:
        if finding.excuse is None and (wide_kind := _find_wide_kind(finding)):
            reject_wide_key(identify(finding._replace(code=wide_kind)), identify(finding))


def _find_wide_kind(finding: AnyFinding) -> str | None:
    if finding.property in _WITH_SEVERAL_KINDS:
        return ANY_KIND
    if finding.property == "watch_reliable" and finding.code.startswith("wrong"):
        return "fields of a put"
    return None
