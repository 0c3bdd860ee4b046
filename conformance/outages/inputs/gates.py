"""Tells the feature gates that could change a failover from the many that concern only a pod, a volume or a credential.

A gate that no release has may be a misspelling of one that matters, so it stays a gap.
"""

import re

from kubeproof.impl.feature_gates import RELEASES, load_gates

DECISIVE = {
    "elections and heartbeats": "Lease|LeaderElection|APIServerIdentity|NodeLifecycle|KubeletRegistration",
    "how fresh a cache is, and how soon it is filled": "Watch|Cache|Informer|FIFO|Consistency|Etcd",
    "what a write waits for": "Webhook|ManifestBased|StorageVersionAPI|InteroperabilityProxy|RetryGenerateName",
    "how processes and pods stop and restart": "Shutdown|BackOff|KubeletRestart|Taint|Evict|PodDisruption",
    "the controllers of workloads": "StatefulSet|Job|Deployment|Workload|PodDeletionCost|ScaleDown",
    "where a pod is placed": "Schedul|Nominat|Preempt|Affinity|TopologySpread|Batching|PodGroup|VolumeLimit|NodeDeclared",
}
"""The words in the names of the gates that could change a failover, by what they are about."""
UNLISTED = re.compile(
    r"InitialCorruptCheck|AppArmor(Fields)?|CSIMigration\w*|CronJobTimeZone|EphemeralContainers|ExpandedDNSConfig"
    r"|GRPCContainerProbe|IPv6DualStack|KubeletCredentialProviders|MixedProtocolLBService|PodSecurity|ReadWriteOncePod"
    r"|RemoveSelfLink|SeccompDefault|ServerSideApply|ServiceLBNodePortControl|TTLAfterFinished|ValidatingAdmissionPolicy"
    r"|UserNamespacesStatelessPodsSupport|VolumeSnapshotDataSource"
)
"""The harmless gates that the table lacks: one of etcd, and those that earlier releases have removed."""


def is_decisive_gate(entry: str) -> bool:
    """Whether an entry of `--feature-gates`, such as `ImageVolume=true`, could change a failover."""
    name, _, value = entry.strip().removeprefix("kube:").partition("=")
    gate = load_gates().get(name)
    if gate is None:
        return not UNLISTED.fullmatch(name)
    if {str(gate.is_on(release)).lower() for release in RELEASES} == {value.lower()}:
        return False  # It only repeats the default.
    return any(re.search(words, name) for words in DECISIVE.values())
