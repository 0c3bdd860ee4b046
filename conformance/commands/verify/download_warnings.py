"""Tells what concerns the downloads of a whole run, and not one application: the cache, and the list of hosts."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from kubeproof.conformance.run.results.details.manifests import BaseDetails, ManifestsDetails, ManifestWarning
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict

if TYPE_CHECKING:
    from kubeproof.conformance.systems.kubernetes.inputs.remote.downloads import Downloads


def warn_of_downloads(results: Sequence[Result], downloads: Downloads, tell: Callable[[str], object]) -> None:
    """Add the warnings to the last result that can have some, or else `tell` them."""
    texts = downloads.list_warnings()
    hosts = downloads.hosts
    # Each application names the hosts that it lacks, which is all that a pull request needs to know.
    # Those who list no host on purpose are not reminded in every run.
    if len(hosts.unlisted) > 1 and not hosts.is_of_base and any(result.verdict is Verdict.UNKNOWN for result in results):
        texts.insert(0, f"several hosts are not listed; to download from all of them, {hosts.advise(hosts.unlisted)}")
    for details in (result.details for result in reversed(results)):
        if isinstance(details, ManifestsDetails):
            details.notes = [*details.notes, *texts]
        if isinstance(details, ManifestsDetails | BaseDetails):
            details.warnings = [*details.warnings, *[ManifestWarning(text, "", None) for text in texts]]
            if hosts.enforcements:
                details.hosts_enforced_by = sorted(hosts.enforcements)
            return
    for text in texts:
        tell(text)
