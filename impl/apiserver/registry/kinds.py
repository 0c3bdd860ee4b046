"""All kinds that the API server serves. The files of this folder have their rules, one for a few kinds that belong together."""

from kubeproof.impl.apiserver.custom.definition import CUSTOM_RESOURCE_DEFINITION
from kubeproof.impl.apiserver.registry.admission_policy import POLICIES
from kubeproof.impl.apiserver.registry.api_service import API_SERVICE
from kubeproof.impl.apiserver.registry.certificate_signing_request import CERTIFICATE_SIGNING_REQUEST
from kubeproof.impl.apiserver.registry.config_map import CONFIG_MAP
from kubeproof.impl.apiserver.registry.controller_revision import CONTROLLER_REVISION
from kubeproof.impl.apiserver.registry.cron_job import CRON_JOB
from kubeproof.impl.apiserver.registry.csi import CSI
from kubeproof.impl.apiserver.registry.csi_driver import CSI_DRIVER
from kubeproof.impl.apiserver.registry.daemon_set import DAEMON_SET
from kubeproof.impl.apiserver.registry.deployment import DEPLOYMENT
from kubeproof.impl.apiserver.registry.devices import DEVICES
from kubeproof.impl.apiserver.registry.endpoint_slice import ENDPOINT_SLICE
from kubeproof.impl.apiserver.registry.endpoints import ENDPOINTS
from kubeproof.impl.apiserver.registry.event import EVENTS
from kubeproof.impl.apiserver.registry.flow_control import FLOW_CONTROL
from kubeproof.impl.apiserver.registry.horizontal_pod_autoscaler import HORIZONTAL_POD_AUTOSCALER
from kubeproof.impl.apiserver.registry.horizontal_pod_autoscaler_v1 import OLD_HORIZONTAL_POD_AUTOSCALER
from kubeproof.impl.apiserver.registry.ingress import INGRESS, INGRESS_CLASS
from kubeproof.impl.apiserver.registry.job import JOB
from kubeproof.impl.apiserver.registry.lease import LEASE
from kubeproof.impl.apiserver.registry.limit_range import LIMIT_RANGE
from kubeproof.impl.apiserver.registry.namespace import NAMESPACE
from kubeproof.impl.apiserver.registry.network_policy import NETWORK_POLICY
from kubeproof.impl.apiserver.registry.node import NODE
from kubeproof.impl.apiserver.registry.persistent_volume import PERSISTENT_VOLUME
from kubeproof.impl.apiserver.registry.persistent_volume_claim import PERSISTENT_VOLUME_CLAIM
from kubeproof.impl.apiserver.registry.pod import POD
from kubeproof.impl.apiserver.registry.pod_binding import BINDING
from kubeproof.impl.apiserver.registry.pod_disruption_budget import POD_DISRUPTION_BUDGET
from kubeproof.impl.apiserver.registry.pod_template import POD_TEMPLATE
from kubeproof.impl.apiserver.registry.priority_class import PRIORITY_CLASS
from kubeproof.impl.apiserver.registry.replica_set import REPLICA_SET
from kubeproof.impl.apiserver.registry.replication_controller import REPLICATION_CONTROLLER
from kubeproof.impl.apiserver.registry.resource_quota import RESOURCE_QUOTA
from kubeproof.impl.apiserver.registry.reviews import REVIEWS
from kubeproof.impl.apiserver.registry.role import ROLES
from kubeproof.impl.apiserver.registry.runtime_class import RUNTIME_CLASS
from kubeproof.impl.apiserver.registry.secret import SECRET
from kubeproof.impl.apiserver.registry.service import SERVICE
from kubeproof.impl.apiserver.registry.service_account import SERVICE_ACCOUNT
from kubeproof.impl.apiserver.registry.service_cidr import IP_ADDRESS, SERVICE_CIDR
from kubeproof.impl.apiserver.registry.stateful_set import STATEFUL_SET
from kubeproof.impl.apiserver.registry.storage_class import STORAGE_CLASS
from kubeproof.impl.apiserver.registry.webhook_configuration import MUTATING_WEBHOOKS, VALIDATING_WEBHOOKS
from kubeproof.impl.apiserver.strategy import Kind

KINDS: tuple[Kind, ...] = (
    *POLICIES,
    MUTATING_WEBHOOKS,
    VALIDATING_WEBHOOKS,
    *REVIEWS,
    *EVENTS,
    *ROLES,
    *CSI,
    *DEVICES,
    *FLOW_CONTROL,
    API_SERVICE,
    BINDING,
    CERTIFICATE_SIGNING_REQUEST,
    CONFIG_MAP,
    CONTROLLER_REVISION,
    CRON_JOB,
    CUSTOM_RESOURCE_DEFINITION,
    CSI_DRIVER,
    DAEMON_SET,
    DEPLOYMENT,
    ENDPOINTS,
    ENDPOINT_SLICE,
    HORIZONTAL_POD_AUTOSCALER,
    INGRESS,
    INGRESS_CLASS,
    IP_ADDRESS,
    JOB,
    LEASE,
    LIMIT_RANGE,
    NAMESPACE,
    NETWORK_POLICY,
    NODE,
    OLD_HORIZONTAL_POD_AUTOSCALER,
    PERSISTENT_VOLUME,
    PERSISTENT_VOLUME_CLAIM,
    POD,
    POD_DISRUPTION_BUDGET,
    POD_TEMPLATE,
    PRIORITY_CLASS,
    REPLICA_SET,
    REPLICATION_CONTROLLER,
    RESOURCE_QUOTA,
    RUNTIME_CLASS,
    SECRET,
    SERVICE,
    SERVICE_ACCOUNT,
    SERVICE_CIDR,
    STATEFUL_SET,
    STORAGE_CLASS,
)
"""A later row replaces an earlier one of the same address."""
