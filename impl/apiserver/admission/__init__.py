"""Admission plugins that a new server has, in the order in which they are called.

The order is that of kubernetes, pkg/kubeapiserver/options/plugins.go.
"""

from collections.abc import Callable
from typing import NamedTuple

from kubeproof.impl.apiserver.admission.certificates import Certificates
from kubeproof.impl.apiserver.admission.default_ingress_class import DefaultIngressClass
from kubeproof.impl.apiserver.admission.default_storage_class import DefaultStorageClass
from kubeproof.impl.apiserver.admission.default_toleration_seconds import DefaultTolerationSeconds
from kubeproof.impl.apiserver.admission.dynamic.param_access import ParamAccess
from kubeproof.impl.apiserver.admission.dynamic.plugins import CONFIGURED_BY, MutatingAdmission, ValidatingAdmission
from kubeproof.impl.apiserver.admission.dynamic.review import Kinds
from kubeproof.impl.apiserver.admission.limit_ranger import LimitRanger
from kubeproof.impl.apiserver.admission.namespace_lifecycle import NamespaceLifecycle
from kubeproof.impl.apiserver.admission.node_declared_features import NodeDeclaredFeatureValidator
from kubeproof.impl.apiserver.admission.owner_references import OwnerReferencesPermissionEnforcement
from kubeproof.impl.apiserver.admission.persistent_volume_claim_resize import PersistentVolumeClaimResize
from kubeproof.impl.apiserver.admission.pod_resize_validator import PodResizeValidator
from kubeproof.impl.apiserver.admission.pod_security import PodSecurity
from kubeproof.impl.apiserver.admission.pod_topology_labels import PodTopologyLabels
from kubeproof.impl.apiserver.admission.priority import Priority
from kubeproof.impl.apiserver.admission.privileged_containers import NoPrivilegedContainers
from kubeproof.impl.apiserver.admission.resource_quota import ResourceQuota
from kubeproof.impl.apiserver.admission.runtime_class import RuntimeClass
from kubeproof.impl.apiserver.admission.service_account import ServiceAccount
from kubeproof.impl.apiserver.admission.service_addresses import ServiceAddresses
from kubeproof.impl.apiserver.admission.storage_object_in_use_protection import StorageObjectInUseProtection
from kubeproof.impl.apiserver.admission.taint_nodes_by_condition import TaintNodesByCondition
from kubeproof.impl.apiserver.authorization.writes import CreateOnUpdate, Escalation
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.custom.lifecycle import DefinitionLifecycle
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.apiserver.storage import Operation, WatchCaches
from kubeproof.impl.apiserver.unimplemented import Unimplemented
from kubeproof.impl.release import Behaviour

DEFAULT_PLUGINS = frozenset(
    """NamespaceLifecycle LimitRanger ServiceAccount TaintNodesByCondition PodSecurity Priority DefaultTolerationSeconds
    DefaultStorageClass StorageObjectInUseProtection PersistentVolumeClaimResize RuntimeClass CertificateApproval
    CertificateSigning DefaultIngressClass PodTopologyLabels NodeDeclaredFeatureValidator PodResizeValidator
    MutatingAdmissionPolicy MutatingAdmissionWebhook ValidatingAdmissionPolicy ValidatingAdmissionWebhook ResourceQuota""".split()  # noqa: SIM905
)
OPTIONAL_PLUGINS = frozenset({OwnerReferencesPermissionEnforcement.__name__})
"""The plugins that settings can disable, and those that they can enable."""

_Step = Callable[[Write, Context], Operation[None]]


class _Steps(NamedTuple):
    admit: list[_Step]
    validate: list[_Step]
    finish: list[_Step]


class AllPlugins(Admission):
    """The plugins of a server, which has these caches. Each step calls only those that take part in it."""

    def __init__(self, caches: WatchCaches, kinds: Kinds, settings: Settings) -> None:
        first = _select(
            settings,
            CreateOnUpdate(),
            NamespaceLifecycle(caches),
            LimitRanger(caches),
            ServiceAccount(caches),
            TaintNodesByCondition(),
            NoPrivilegedContainers(),
            PodSecurity(caches),
            Priority(caches),
            DefaultTolerationSeconds(),
            DefaultStorageClass(caches),
            StorageObjectInUseProtection(),
            OwnerReferencesPermissionEnforcement(kinds),
            PersistentVolumeClaimResize(),
            RuntimeClass(caches),
            Certificates(),
            DefaultIngressClass(caches),
            PodTopologyLabels(caches),
            NodeDeclaredFeatureValidator(caches),
            PodResizeValidator(caches),
        )
        mutating = MutatingAdmission(caches, kinds, settings.disabled_plugins, first)
        validating = ValidatingAdmission(caches, kinds, settings.disabled_plugins)
        self._dynamic = mutating, validating
        self._configurations = [caches.of(each).present for each in CONFIGURED_BY]
        self._plugins = first + _select(
            settings,
            mutating,
            ServiceAddresses(),
            ParamAccess(caches, kinds),
            validating,
            ResourceQuota(caches),
            DefinitionLifecycle(),
            Escalation(caches),
            Unimplemented(),
        )
        self._concerned: dict[tuple[str, bool], _Steps] = {}

    def admit(self, write: Write, context: Context) -> Operation[None]:
        for admit in self._steps(write).admit:
            yield from admit(write, context)

    def validate(self, write: Write, context: Context) -> Operation[None]:
        for validate in self._steps(write).validate:
            yield from validate(write, context)

    def finish(self, write: Write, context: Context) -> Operation[None]:
        for finish in self._steps(write).finish:
            yield from finish(write, context)

    def _steps(self, write: Write) -> _Steps:
        """The steps of the plugins that are called for a resource. Most clusters have neither webhooks nor policies."""
        key = resource, is_configured = write.target.kind.resource, any(self._configurations)
        if key not in self._concerned:
            plugins = [each for each in self._plugins if is_configured or each not in self._dynamic]
            plugins = [each for each in plugins if not each.resources or resource in each.resources]
            self._concerned[key] = _Steps(
                [each.admit for each in plugins if type(each).admit is not Admission.admit],
                [each.validate for each in plugins if type(each).validate is not Admission.validate],
                [each.finish for each in plugins if type(each).finish is not Admission.finish],
            )
        return self._concerned[key]


def _select(settings: Settings, *plugins: Admission) -> tuple[Admission, ...]:
    """Return the plugins that are enabled. A class has the name that its plugin has in Kubernetes."""
    disabled = {*settings.disabled_plugins, *(OPTIONAL_PLUGINS - settings.enabled_plugins)}
    if not settings.release.has(Behaviour.POD_CHANGES_CHECKED_WITH_NODE):
        disabled |= {NodeDeclaredFeatureValidator.__name__, PodResizeValidator.__name__}
    if settings.allows_privileged:
        disabled.add(NoPrivilegedContainers.__name__)
    return tuple(plugin for plugin in plugins if type(plugin).__name__ not in disabled)
