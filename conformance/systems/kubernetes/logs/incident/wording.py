"""Formats durations and the names of Leases for the sentences of the incident timeline, so that all lanes word them alike."""


def shorten_lease_name(lease: str) -> str:
    """Return a Lease's name without the usual namespace, kube-system."""
    return lease.removeprefix("kube-system/")


def format_time_span(seconds: float) -> str:
    """Format a duration with a precision that suits its size, such as "0.25 s", "12.5 s" or "15 min"."""
    if seconds < 1:
        return f"{seconds:.2f} s"
    if seconds < 600:
        return f"{seconds:.1f} s"
    return f"{seconds / 60:,.0f} min"
