"""What the first screen offers: the documented hazards with a shortest path to each, the workloads and the faults."""

from kubeproof.conformance.interactive.screen import DocumentedHazard
from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import HAZARDS

WORKLOADS = {
    "replicaset": "A ReplicaSet is created.",
    "deployment": "The image of a Deployment is updated.",
    "statefulset": "The image of a StatefulSet is updated.",
    "job": "A Job is created.",
    "statefulset-claims": "A StatefulSet with a claim for each pod is scaled.",
    "cronjob": "Two scheduled times come for a CronJob that forbids concurrent Jobs.",
    "disruption-budget": "Pods are evicted under a PodDisruptionBudget.",
    "orphan-deletion": "A ReplicaSet is deleted, and its pods are to be orphaned.",
    "foreground-deletion": "A ReplicaSet is deleted in the foreground.",
    "service": "A ReplicaSet and its Service are created.",
}
FAULTS = {
    "crash": "A leader exits, and another replica takes over.",
    "pause": "A leader is paused until its Lease expires, and then resumes.",
    "partition": "A leader is cut off and exits; one of its writes may arrive late.",
    "apiserver": "An API server is lost, and a write gets no response.",
    "etcd-leader": "etcd elects a new leader, and a write gets no response.",
    "machine": "A control-plane node is lost, with all that runs on it.",
    "restore": "etcd loses its quorum, and a backup is restored.",
    "node": "A kubelet loses its connection, while its containers run on.",
    "none": "Only caches lag, and requests are delayed.",
}
# A test searches for each path again, and prints the new address if the model has changed.
_PATHS = (
    ("two_leaders", "Two leaders at once", "workload=replicaset fault=pause", "13-678a"),
    ("more_pods", "A pod is created twice", "workload=replicaset fault=pause", "13.1.8-8fb3"),
    ("overcommitted_node", "Two schedulers fill one node", "workload=deployment fault=pause", "0.0.3.10.0.0.27.3.11-7286"),
    ("miscounted_job", "A Job counts a success twice", "workload=job fault=pause", "0.8.14.7.7.7.2.3-c1bc"),
    ("outage", "etcd loses its quorum", "workload=replicaset fault=machine faults=2", "31.31-d36d"),
    ("lost_write", "A restore loses a write", "workload=replicaset fault=restore", "1.50-4ebd"),
    ("duplicate_pod", "A pod runs twice after a restore", "workload=statefulset fault=restore", "2.0.0.3.0.22.0-f934"),
    ("deleted_replacement", "A late deletion hits the next pod", "workload=statefulset fault=partition", "3.4.2.0.12.0.8-a161"),
    ("deleted_claim", "A claim in use is deleted", "workload=statefulset-claims fault=pause", "7.9.0.4.0-5bf1"),
    ("missing_pod", "A StatefulSet stays a pod short", "workload=statefulset-claims fault=none", "3.0.0.0.4.1-c6cb"),
    ("unexpected_job", "A CronJob forgets its Job", "workload=cronjob fault=none", "0.0.0.0.0.0.1.1.0-90fb"),
    ("concurrent_jobs", "Two Jobs run despite Forbid", "workload=cronjob fault=crash", "10.3.0-f52e"),
    ("exceeded_budget", "Evictions exceed a budget", "workload=disruption-budget fault=pause", "2.14.5.10.16-c292"),
    ("deleted_orphan", "A pod to be orphaned is deleted", "workload=orphan-deletion fault=none", "1.12.8.0-f6f2"),
    ("remaining_dependent", "A pod outlives a foreground deletion", "workload=foreground-deletion fault=none", "1.12.8-c34b"),
    ("repeated_work", "A late request reruns a finished Job", "workload=job fault=partition", "2.8.0.0.0.0.0.0-abf1"),
)


def list_hazards() -> list[DocumentedHazard]:
    """Return the documented hazards. This builds no model."""
    return [
        DocumentedHazard(
            id=id_,
            title=title,
            sentence=HAZARDS[id_].sentence,
            prevention=HAZARDS[id_].prevention,
            scenario="failover",
            settings=settings.split(),
            address=address,
        )
        for id_, title, settings, address in _PATHS
    ]
