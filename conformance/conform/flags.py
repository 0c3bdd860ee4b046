"""Says which flags of a user's controller manager or scheduler may explain a difference, for `kubeproof conform`.

The reference and the corpus stand for a release with its default configuration. A flag is harmless only if it is listed here, and
one that configures a single controller concerns only that. Any other flag may concern every component, as do feature gates, the
scheduler's `--config`, and the flags of a fork. A difference under a flag that concerns it is a gap, and no violation.

The lists follow `--help` of Kubernetes 1.34.
"""

import re
from collections.abc import Iterable, Sequence

from kubeproof.conformance.operators.harness.control_plane.replacement import (
    ATTACHER,
    AUTOSCALER,
    BINDER,
    NODE_LIFECYCLE,
    NODE_RANGES,
    read_flags,
)
from kubeproof.conformance.operators.properties import CONVERGES, NO_EXIT
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.impl.control_plane.names import SCHEDULER, find_flag_names, get_alias

HARMLESS = {
    "logs and metrics": r"v|vmodule|logging-format|log-(flush-frequency|(json|text)-(info-buffer-size|split-stream))"
    r"|(contention-)?profiling|allow-metric-labels(-manifest)?|disabled-metrics|show-hidden-metrics-for-version",
    "the listener, which is turned off": r"bind-address|secure-port|cert-dir|disable-http2-serving"
    r"|http2-max-streams-per-connection|permit-(address|port)-sharing|client-ca-file"
    r"|(tls|authentication|authorization|requestheader)-.*",
    "the client and the workers": r"kubeconfig|leader-elect(-.*)?|kube-api-(qps|burst|content-type)"
    r"|(mirroring-)?concurrent-.*-syncs",
    "the cloud, whose controllers have a manager of their own": r"cloud-(provider|config)|cluster-name|configure-cloud-routes",
}
"""The names of the flags that change no write, by what they are about."""
OF_CONTROLLER = {
    ATTACHER: r"attach-detach-reconcile-sync-period|disable-(attach-detach-reconcile-sync|force-detach-on-timeout)",
    AUTOSCALER: r"horizontal-pod-autoscaler-.*",
    BINDER: r"pvclaimbinder-sync-period|pv-recycler-.*|enable-(dynamic-provisioning|hostpath-provisioner)|flex-volume-plugin-dir",
    NODE_LIFECYCLE: r"node-(monitor|monitor-grace|startup-grace)-period|(secondary-)?node-eviction-rate"
    r"|large-cluster-size-threshold|unhealthy-zone-threshold",
    NODE_RANGES: r"allocate-node-cidrs|cidr-allocator-type|cluster-cidr|node-cidr-mask-size(-ipv[46])?|service-cluster-ip-range",
    SCHEDULER: r"pod-max-in-unschedulable-pods-duration",
    "certificatesigningrequest-signing-controller": r"cluster-signing-.*",
    "endpoints-controller": r"endpoint-updates-batch-period",
    "endpointslice-controller": r"endpointslice-updates-batch-period|max-endpoints-per-slice",
    "endpointslice-mirroring-controller": r"mirroring-(endpointslice-updates-batch-period|max-endpoints-per-subset)",
    "garbage-collector-controller": r"enable-garbage-collector",
    "legacy-serviceaccount-token-cleaner-controller": r"legacy-service-account-token-clean-up-period",
    "namespace-controller": r"namespace-sync-period",
    "pod-garbage-collector-controller": r"terminated-pod-gc-threshold",
    "resourcequota-controller": r"resource-quota-sync-period",
    "root-ca-certificate-publisher-controller": r"root-ca-file",
    "serviceaccount-token-controller": r"root-ca-file|service-account-private-key-file",
}
"""The names of the flags that configure a controller, by its name in `--controllers`."""
OF_EACH = r"controller-start-interval|use-service-account-credentials"
"""The same for all controllers. The cluster of a plan grants their service accounts no rights."""
CONTROLLERS = "--controllers"
_LISTED = "|".join((*HARMLESS.values(), *OF_CONTROLLER.values(), OF_EACH))


def find_concerning_flags(command: Sequence[str], components: Iterable[str]) -> list[str]:
    """Return the flags that may change what some components write. These are named as in a plan's `replaces`."""
    unlisted = [flag for flag in read_flags(command) if not _matches(_LISTED, flag) and flag not in (CONTROLLERS, "--")]
    return sorted({*unlisted, *_find_own_flags(command, components)})


def explain_by_flags(command: Sequence[str], components: Iterable[str], violated: str) -> str:
    """Return why a property may fail in a plan without faults although the components are correct, or else "".

    Rules and plans that ship count on the defaults of the controllers. A fork or a feature gate must keep them, too.
    """
    flags = _find_own_flags(command, components)
    if not flags or violated in (NO_EXIT, CONVERGES):
        return ""
    return f"{violated} has failed, but this plan counts on the defaults: run it without {join_with_and(flags)}"


def _find_own_flags(command: Sequence[str], components: Iterable[str]) -> list[str]:
    """Return the flags that configure one of these components, or turn it off."""
    names = {name for component in components for name in find_flag_names(component) or [component]}
    patterns = [OF_EACH, *(OF_CONTROLLER[name] for name in names & OF_CONTROLLER.keys())]
    flags = read_flags(command)
    own = [flag for flag in flags if any(_matches(pattern, flag) for pattern in patterns)]
    if CONTROLLERS in flags and not all(_is_enabled(name, flags[CONTROLLERS].split(",")) for name in names):
        own.append(CONTROLLERS)
    return own


def _is_enabled(controller: str, selection: Sequence[str]) -> bool:
    """Whether `--controllers` turns a controller on. The first entry with its name decides, and otherwise `*` does."""
    entries = [entry for entry in selection if entry.removeprefix("-") in (controller, get_alias(controller))]
    return not entries[0].startswith("-") if entries else "*" in selection


def _matches(pattern: str, flag: str) -> bool:
    return re.fullmatch(pattern, flag.removeprefix("--")) is not None
