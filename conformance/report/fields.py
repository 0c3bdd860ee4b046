"""Reads the fields that several kinds of result have, for the reports that take a result of any kind.

Each function returns nothing, or an empty value, if the kind lacks the field or the result has not set it.
"""

from collections.abc import Sequence

from msgspec import UNSET

from kubeproof.conformance.run.results.details.evidence import Evidence, EvidenceDetails, RejectionDetails
from kubeproof.conformance.run.results.result import Result


def get_line(result: Result) -> int | None:
    """Return the line of the violation or of the invalid input."""
    if isinstance(result.details, EvidenceDetails) and result.details.line is not UNSET:
        return result.details.line
    return None


def get_evidence(result: Result) -> Sequence[Evidence]:
    """Return what has led to the first violation."""
    if isinstance(result.details, EvidenceDetails):
        return result.details.evidence or ()
    return ()


def get_kept_time(result: Result) -> str:
    """Return the time of the search, if the result comes from the cache."""
    return getattr(result.details, "kept", "") or ""


def get_rejection(result: Result) -> RejectionDetails:
    """Return what is known about the event that a checker of traces has rejected."""
    if isinstance(result.details, RejectionDetails):
        return result.details
    return RejectionDetails()
