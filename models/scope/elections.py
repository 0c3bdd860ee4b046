"""The fields of Leases and their candidates (rows.py)."""

from kubeproof.models import coordinated_election
from kubeproof.models.hypotheses import UNIQUE_IDENTITIES
from kubeproof.models.links.election_on_api import ONLY_CANDIDATES
from kubeproof.models.scope.rows import MODELLED, OTHERS_DELETE, REPORT, UNREAD, Table

LEASE = "coordination.v1.Lease"
LIFETIME = "metadata: ownerReferences finalizers deletionTimestamp"

TABLES: dict[str, Table] = {
    "election": {
        LEASE: {
            MODELLED: "metadata: resourceVersion spec: holderIdentity leaseDurationSeconds renewTime",
            UNIQUE_IDENTITIES: "spec: holderIdentity",
            ONLY_CANDIDATES: f"{LIFETIME} spec: strategy preferredHolder",
            REPORT: "spec: acquireTime leaseTransitions",
            UNREAD: "metadata: labels annotations",
        },
    },
    "coordinated_election": {
        LEASE: {
            MODELLED: "spec: holderIdentity leaseDurationSeconds renewTime preferredHolder",
            UNIQUE_IDENTITIES: "spec: holderIdentity",
            coordinated_election.CLOCKS: "spec: renewTime",
            coordinated_election.GRANTS_ONLY: f"{LIFETIME} spec: strategy",
            REPORT: "spec: acquireTime leaseTransitions",
            UNREAD: "metadata: labels annotations",
        },
        "coordination.v1beta1.LeaseCandidate": {
            MODELLED: "metadata: name creationTimestamp spec: leaseName pingTime renewTime binaryVersion emulationVersion",
            coordinated_election.GRANTS_ONLY: "spec: strategy",
            OTHERS_DELETE: LIFETIME,
            UNREAD: "metadata: labels annotations",
        },
    },
}
