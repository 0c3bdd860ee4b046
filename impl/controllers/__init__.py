"""The controllers of kube-controller-manager: each brings some objects closer to what is specified."""

from kubeproof.impl.client.controller import Controller
from kubeproof.impl.controllers.autoscaler import autoscaler
from kubeproof.impl.controllers.bugs import AS_RELEASED, Bugs
from kubeproof.impl.controllers.cron_job import cron_job
from kubeproof.impl.controllers.daemon_set import DAEMON_SET
from kubeproof.impl.controllers.deployment import DEPLOYMENT
from kubeproof.impl.controllers.disruption import DISRUPTION
from kubeproof.impl.controllers.endpoint_slice import endpoint_slices
from kubeproof.impl.controllers.endpoint_slice_mirroring import ENDPOINT_SLICE_MIRRORING
from kubeproof.impl.controllers.endpoints import ENDPOINTS_OF_SERVICES
from kubeproof.impl.controllers.ephemeral_volume import EPHEMERAL_VOLUME
from kubeproof.impl.controllers.events import with_events
from kubeproof.impl.controllers.garbage_collector import garbage_collector
from kubeproof.impl.controllers.job import JOB
from kubeproof.impl.controllers.namespace import namespace
from kubeproof.impl.controllers.node_conditions import NODE_CONDITIONS
from kubeproof.impl.controllers.node_ipam import node_ipam
from kubeproof.impl.controllers.node_lifecycle import node_lifecycle
from kubeproof.impl.controllers.options import DEFAULT, Options
from kubeproof.impl.controllers.pod_garbage_collector import pod_garbage_collector
from kubeproof.impl.controllers.replica_set import replica_set, replication_controller
from kubeproof.impl.controllers.resource_quota import resource_quota
from kubeproof.impl.controllers.root_certificates import root_certificates
from kubeproof.impl.controllers.service_account import SERVICE_ACCOUNT
from kubeproof.impl.controllers.stateful_set import stateful_set
from kubeproof.impl.controllers.taint_eviction import taint_eviction
from kubeproof.impl.controllers.tokens import tokens
from kubeproof.impl.controllers.ttl_after_finished import TTL_AFTER_FINISHED
from kubeproof.impl.controllers.volume_binder import volume_binder
from kubeproof.impl.controllers.volume_protection import CLAIM_PROTECTION, VOLUME_PROTECTION


def controllers(options: Options = DEFAULT, bugs: Bugs = AS_RELEASED) -> tuple[Controller, ...]:
    """Those that every cluster has, also a simulated one, to run in a ControllerManager."""
    return (
        SERVICE_ACCOUNT,
        root_certificates(options),
        tokens(options, bugs),
        DAEMON_SET,
        DEPLOYMENT,
        DISRUPTION,
        JOB,
        replica_set(bugs),
        stateful_set(bugs),
        TTL_AFTER_FINISHED,
        endpoint_slices(options),
        ENDPOINTS_OF_SERVICES,
        ENDPOINT_SLICE_MIRRORING,
        NODE_CONDITIONS,
        node_lifecycle(options, bugs),
        *([node_ipam(options, bugs)] if options.allocate_node_cidrs else []),
        taint_eviction(bugs),
        pod_garbage_collector(options),
        volume_binder(options),
        CLAIM_PROTECTION,
        VOLUME_PROTECTION,
        resource_quota(options),
        garbage_collector(bugs),
        namespace(bugs),
    )


def all_controllers(options: Options = DEFAULT, bugs: Bugs = AS_RELEASED) -> tuple[Controller, ...]:
    """All of them, with their Events."""
    further = (replication_controller(bugs), cron_job(options.time_zones), autoscaler(options), EPHEMERAL_VOLUME)
    return tuple(map(with_events, (*controllers(options, bugs), *further)))


__all__ = ["DEFAULT", "Options", "all_controllers", "controllers"]
