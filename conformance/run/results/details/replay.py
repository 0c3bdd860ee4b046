"""The fields of a result of `kubeproof replay`, which reproduces a Run on the reference or on real components."""

from msgspec import UNSET, UnsetType

from kubeproof.conformance.run.results.details.evidence import EvidenceDetails, PropertyViolation
from kubeproof.conformance.run.results.details.manifests import ManifestViolation


class ReplayDetails(EvidenceDetails):
    """The result of `kubeproof replay` for one Run. Its evidence has the steps of a counterexample."""

    version: str | UnsetType | None = UNSET
    """With `--real`, the version of Kubernetes; null if it was not started."""
    attempts: int | UnsetType = UNSET
    """With `--real`, how often the replay was tried."""
    events: int | UnsetType = UNSET
    """The number of events that were reproduced."""
    steps: int | UnsetType | None = UNSET
    """The length of the counterexample; null for any other Run."""
    sentences: list[str] | UnsetType = UNSET
    """The steps of a counterexample, without their numbers."""
    reproduced: PropertyViolation | UnsetType = UNSET
    """For a Run of `explore`, `simulate` or `prove`, the violation that has occurred again."""
    also_reproduced: list[PropertyViolation] | UnsetType = UNSET
    """For a path that was saved by hand, its further violations and hazards."""
    violations: list[ManifestViolation] | UnsetType = UNSET
    """For a Run of `manifests`, the reproduced violation."""
    field: str | UnsetType = UNSET
    """The first field that differs, in the event at `line`."""
    expected: str | UnsetType = UNSET
    """Its value in the Run."""
    seen: str | UnsetType = UNSET
    """Its value in the replay."""
    reason: str | UnsetType = UNSET
    """Why the replay differs, if that is known."""
    release: str | UnsetType = UNSET
    """The release of Kubernetes that the reference has stood in for."""
