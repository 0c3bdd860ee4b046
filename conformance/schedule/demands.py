"""Finds the files and plugins of `kubeproof schedule` that have had no part in its decisions."""

from collections.abc import Collection, Iterable, Mapping, Sequence

from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.schedule.installation import Installed
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Found, find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.scheduler.configuration import POINTS
from kubeproof.impl.scheduler.framework import Profile


def account_for_pod(wanted: str, installed: Installed) -> Account:
    """Return the demand that a workload has pods. One that already runs as it is written needs no new one."""
    problem = f"{wanted} creates no pod, so nothing was scheduled"
    fix = "give it replicas, resume it, or correct the nodes that its DaemonSet selects"
    demand = Demand(DemandKind.FILE, wanted, problem, fix)
    return Account(demands=[demand], used={demand} if installed.attempts or installed.kept else set())


def account_for_dumps(dumps: Mapping[str, Sequence[Manifest]], cluster: Sequence[Found], placed: Collection[Ref]) -> Account:
    """Return the demand that each file is part of a cluster. A further file after `--pod` arrives as one, too."""
    by_origin = {id(found.origin): found for found in cluster}
    account = Account()
    for file, manifests in dumps.items():
        decoded = [by_origin[id(each.origin)] for each in manifests if id(each.origin) in by_origin]
        unplaced = [found.ref for found in decoded if find_pod_template(found.value) and found.ref not in placed]
        if unplaced:
            problem = f"{file} is read as a part of the cluster, so the pods of {unplaced[0]} were not scheduled"
            fix = "give it with --pod, or give a folder with all manifests"
        else:
            problem = f"{file} has no object that the scheduler reads"
            fix = "remove it from --cluster, or give a KubeSchedulerConfiguration with --scheduler-config"
        account.demands.append(demand := Demand(DemandKind.FILE, file, problem, fix))
        # A dump may have any kind, or be an empty list.
        is_dump = not manifests or any(each.metadata.keys() & {"uid", "resourceVersion"} for each in manifests)
        if is_dump or any(map(_is_running, decoded)) or (decoded and not unplaced):
            account.used.add(demand)
    return account


def account_for_plugins(names: Iterable[str], profiles: Iterable[Profile]) -> Account:
    """Return the demand that each custom plugin is at an extension point of one of these profiles."""
    fix = "give it a method such as `filter`, and enable it in the pod's profile if there is a --scheduler-config"
    demands = [Demand(DemandKind.VALUE, name, f"the plugin {name} runs at no extension point", fix) for name in names]
    running = {plugin.name for profile in profiles for point in POINTS.values() for plugin in getattr(profile, point)}
    return Account(demands=demands, used={demand for demand in demands if demand.name in running})


def _is_running(found: Found) -> bool:
    return found.is_saved or found.kind.name == "Node" or (found.kind.name == "Pod" and "nodeName" in found.value["spec"])
