"""The components of the control plane, each with its specifications and its other evidence.

`kubeproof verify --shipped` runs their designs, and names those without a specification. The manual has the whole table.
tests/test_parts.py checks the evidence, and that no controller is missing.
"""

from collections.abc import Sequence
from typing import NamedTuple

from kubeproof.conformance.commands.verify.parts import Part, find_part_of_component


class Missing(NamedTuple):
    """Why a cell is empty."""

    reason: str


NO_CRASH = Missing(
    "No shipped scenario crashes it while it writes. `--set crashes=true` adds crashes to any scenario `scripted-...`."
)
NO_CONTAINERS = Missing("A real kubelet needs a container runtime, so no test runs one, and `check` does not explain its writes.")


class Component(NamedTuple):
    """A row of the table. What is proven follows from the specifications."""

    name: str
    source: str
    """Its file or folder in impl/."""
    failover: str | Missing
    """A scenario in which it crashes, or for the API server the leader of its etcd."""
    comparison: str | Missing
    """A pattern for the recordings, plans or tests that compare it with the real program."""
    specifications: str = ""
    """Their names, separated by spaces."""
    design: str = ""
    """The name of its file in models/designs. Without that and without a specification, its `comparison` is the corpus."""
    controllers: str = ""
    """The names under which `check` explains its writes in audit logs."""
    traces: str | Missing = "kubernetes"
    """The subject of the catalogue that reads its traces."""


REAL = "traces/real/"
RECORDED = "traces/real/controllers/"
PLANS = "conformance/conform/plans/controller-manager/"
COMPONENTS = (
    Component(
        name="Raft",
        source="raft",
        specifications="raft membership reads lease_reads",
        failover="raft-crash",
        comparison=f"{REAL}raft/*",
        traces="raft",
    ),
    Component(
        name="etcd's store",
        source="store",
        specifications="mvcc lease backup",
        failover="store-crash",
        comparison=f"{REAL}etcd/a*",
        traces="etcd",
    ),
    Component(
        name="etcd's watches",
        source="store",
        specifications="watch",
        failover="watch-restart",
        comparison=f"{REAL}etcd/w*",
        traces="etcd",
    ),
    Component(
        name="API server, with its watch cache",
        source="apiserver",
        specifications="api admission end_to_end",
        failover="failover-job",
        comparison=f"{REAL}apiserver/*",
    ),
    Component(
        name="leader election",
        source="election",
        specifications="election control_plane",
        failover="election-failover",
        comparison="tests/conformance/outages/test_real_times.py",
    ),
    Component(
        name="coordinated election",
        source="election/coordinator.py",
        specifications="coordinated_election",
        failover="coordinated-election-upgrade",
        comparison="tests/conformance/conform/real_replay/test_coordinated.py",
    ),
    Component(
        name="scheduler",
        source="scheduler",
        specifications="scheduling filters conditional_binding",
        failover="failover-scaling",
        comparison=f"{REAL}scheduler/*",
        controllers="kube-scheduler",
    ),
    Component(
        name="ReplicaSets",
        source="controllers/replica_set.py",
        specifications="replica_set",
        failover="failover-scaling",
        comparison=f"{RECORDED}replicaset-*",
        controllers="replicaset-controller replication-controller",
    ),
    Component(
        name="Deployments",
        source="controllers/deployment.py",
        specifications="surge rolling_update availability",
        failover="failover-deployment",
        comparison=f"{RECORDED}deployment-*",
        controllers="deployment-controller",
    ),
    Component(
        name="StatefulSets",
        source="controllers/stateful_set.py",
        specifications="stateful_set",
        failover="scripted-stateful-set",
        comparison=f"{RECORDED}statefulset-*",
        controllers="statefulset-controller",
    ),
    Component(
        name="DaemonSets",
        source="controllers/daemon_set.py",
        specifications="daemon_set",
        failover="scripted-daemon-set",
        comparison=f"{RECORDED}daemonset-*",
        controllers="daemon-set-controller",
    ),
    Component(
        name="Jobs",
        source="controllers/job.py",
        specifications="job",
        failover="failover-job-crash",
        comparison=f"{RECORDED}job-*",
        controllers="job-controller",
    ),
    Component(
        name="expiry of Jobs",
        source="controllers/ttl_after_finished.py",
        design="job_expiry",
        failover=NO_CRASH,
        comparison=f"{PLANS}job-expiry.yaml",
        controllers="ttl-after-finished-controller",
    ),
    Component(
        name="CronJobs",
        source="controllers/cron_job.py",
        design="cron_jobs",
        failover="scripted-cron-job",
        comparison=f"{PLANS}cronjob.yaml",
        controllers="cronjob-controller",
    ),
    Component(
        name="autoscaler",
        source="controllers/autoscaler.py",
        design="autoscaler",
        failover=NO_CRASH,
        comparison=f"{PLANS}autoscaler.yaml",
        controllers="horizontal-pod-autoscaler",
    ),
    Component(
        name="disruption budgets",
        source="controllers/disruption.py",
        specifications="disruption",
        failover="scripted-budget",
        comparison=f"{RECORDED}pdb-*",
        controllers="disruption-controller",
    ),
    Component(
        name="garbage collector",
        source="controllers/garbage_collector.py",
        specifications="ownership",
        failover="scripted-propagation",
        comparison=f"{REAL}corpus/collector.*",
        controllers="generic-garbage-collector",
    ),
    Component(
        name="pod garbage collector",
        source="controllers/pod_garbage_collector.py",
        design="pod_collection",
        failover=NO_CRASH,
        comparison=f"{PLANS}pod-collection.yaml",
        controllers="pod-garbage-collector",
    ),
    Component(
        name="namespaces",
        source="controllers/namespace.py",
        specifications="admission",
        failover=NO_CRASH,
        comparison=f"{RECORDED}namespace-*",
        controllers="namespace-controller",
    ),
    Component(
        name="quotas",
        source="controllers/resource_quota.py",
        specifications="admission",
        failover=NO_CRASH,
        comparison=f"{RECORDED}quota-*",
        controllers="resourcequota-controller",
    ),
    Component(
        name="accounts, tokens",
        source="controllers/tokens.py",
        specifications="accounts",
        failover="scripted-default-account",
        comparison=f"{REAL}corpus/accounts.*",
        controllers="service-account-controller tokens-controller",
    ),
    Component(
        name="cleaner of legacy tokens",
        source="controllers/legacy_tokens.py",
        failover=NO_CRASH,
        comparison=f"{REAL}corpus/legacy-tokens.*",
        controllers="legacy-service-account-token-cleaner",
    ),
    Component(
        name="root certificates",
        source="controllers/root_certificates.py",
        failover=NO_CRASH,
        comparison=f"{REAL}corpus/accounts.*",
        controllers="root-ca-cert-publisher",
    ),
    Component(
        name="aggregated roles",
        source="controllers/role_aggregation.py",
        design="role_aggregation",
        failover=NO_CRASH,
        comparison=f"{REAL}corpus/roles.*",
        controllers="clusterrole-aggregation-controller",
    ),
    Component(
        name="EndpointSlices",
        source="controllers/endpoint_slice.py",
        specifications="endpoints",
        failover="scripted-unready-endpoints",
        comparison=f"{RECORDED}endpoints-*",
        controllers="endpointslice-controller",
    ),
    Component(
        name="Endpoints",
        source="controllers/endpoints.py",
        failover="scripted-unready-endpoints",
        comparison=f"{REAL}corpus/endpoints.*",
        controllers="endpoint-controller",
    ),
    Component(
        name="mirrored slices",
        source="controllers/endpoint_slice_mirroring.py",
        failover=NO_CRASH,
        comparison=f"{REAL}corpus/endpoints.*",
        controllers="endpointslicemirroring-controller",
    ),
    Component(
        name="volume binding",
        source="controllers/volume_binder.py",
        specifications="volume_binding",
        failover="scripted-two-claims",
        comparison=f"{RECORDED}pv*",
        controllers="persistent-volume-binder",
    ),
    Component(
        name="PVC protection",
        source="controllers/volume_protection.py",
        specifications="claim_protection",
        failover="scripted-shared-pod-list",
        comparison=f"{PLANS}volume-protection.yaml",
        controllers="pvc-protection-controller",
    ),
    Component(
        name="PV protection",
        source="controllers/volume_protection.py",
        design="volume_protection",
        failover=NO_CRASH,
        comparison=f"{PLANS}volume-protection.yaml",
        controllers="pv-protection-controller",
    ),
    Component(
        name="ephemeral volumes",
        source="controllers/ephemeral_volume.py",
        failover=NO_CRASH,
        comparison=f"{REAL}corpus/volumes.*",
        controllers="ephemeral-volume-controller",
    ),
    Component(
        name="volume attachment",
        source="cloud/attach_detach.py",
        design="attachments",
        failover="scripted-disks",
        comparison=f"{PLANS}attachments.yaml",
        controllers="attachdetach-controller",
    ),
    Component(
        name="node lifecycle, eviction",
        source="controllers/node_lifecycle.py",
        specifications="nodes taint_eviction",
        failover="scripted-lost-nodes",
        comparison=f"{RECORDED}node-*",
        controllers="node-lifecycle-controller taint-eviction-controller",
    ),
    Component(
        name="pod ranges",
        source="controllers/node_ipam.py",
        specifications="cloud",
        failover="scripted-ranges",
        comparison=f"{PLANS}node-ranges.yaml",
        controllers="node-ipam-controller",
    ),
    Component(
        name="cloud nodes",
        source="cloud/node_lifecycle.py",
        specifications="cloud",
        failover=NO_CRASH,
        comparison=f"{RECORDED}cloud*",
        controllers="cloud-node-controller",
    ),
    Component(
        name="load balancers",
        source="cloud/services.py",
        specifications="cloud load_balancers",
        failover="scripted-converging-balancers",
        comparison=f"{RECORDED}service-*",
        controllers="service-controller",
    ),
    Component(
        name="routes",
        source="cloud/routes.py",
        specifications="routes",
        failover="scripted-routes",
        comparison=f"{RECORDED}route-*",
        controllers="route-controller",
    ),
    Component(
        name="kubelet",
        source="node",
        specifications="kubelets",
        failover="scripted-kubelet",
        comparison=NO_CONTAINERS,
        traces=NO_CONTAINERS,
    ),
)
DESIGNS = tuple(component.design for component in COMPONENTS if component.design)


def list_designs(parts: Sequence[Part]) -> list[str]:
    """Return the names of the designs of some parts."""
    return [component.design for component in _select(parts) if component.design]


def list_specifications(part: Part) -> list[str]:
    """Return the names of all specifications of a part, including its designs."""
    return [*part.specifications, *list_designs([part])]


def list_unspecified(parts: Sequence[Part]) -> list[str]:
    """Return the names of the components of some parts that have no specification."""
    return [component.name for component in _select(parts) if not (component.specifications or component.design)]


def _select(parts: Sequence[Part]) -> list[Component]:
    controllers = [component for component in COMPONENTS if component.controllers]
    return [each for each in controllers if find_part_of_component(each.controllers.partition(" ")[0]) in parts]
