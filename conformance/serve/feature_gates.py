"""Reads `--feature-gates` of `kubeproof serve`. All gates but one have the defaults of the release."""

from kubeproof.conformance.run.results.result import InvalidInput

GATE = "CoordinatedLeaderElection"


def has_coordinated_election(feature_gates: str, where: str) -> bool:
    """Return whether a list of gates turns coordinated leader election on. Raises InvalidInput."""
    entries = [entry.strip() for entry in feature_gates.split(",") if entry.strip()]
    for entry in entries:
        if entry not in (f"{GATE}=true", f"{GATE}=false"):
            raise InvalidInput(where, None, f"expected {GATE}=true or {GATE}=false, got {entry!r}")
    return entries[-1:] == [f"{GATE}=true"]
