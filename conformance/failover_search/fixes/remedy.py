"""A change of a user's files that may remove a hazard."""

from typing import NamedTuple

from kubeproof.conformance.failover_search.reading import ClusterFiles
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.systems.kubernetes.objects.references import Json


class Remedy(NamedTuple):
    """A change in a few words that start with a verb, and the files after it."""

    change: str
    cluster: ClusterFiles
    place: Place | None = None
    patch: Json | None = None
    """What to merge into the manifest or the description."""
    drawback: str = ""
    """What the change costs, as a sentence."""
    unaffected: str = ""
    """A kind of fault that causes the hazard by definition, whatever the cluster is."""
