"""Finds the objects of a run, also of one that was killed, and hands them to the cleanup of record/kubernetes."""

from collections.abc import Callable, Collection, Iterable
from functools import partial

from kubeproof.conformance.conform.cluster.api import KINDS, Api, get_path, get_resource
from kubeproof.conformance.conform.cluster.foreign import is_stranded, make_ownership
from kubeproof.conformance.conform.cluster.isolation import RUN
from kubeproof.conformance.conform.cluster.lease import NAMESPACE
from kubeproof.conformance.record.kubernetes.cleanup import CONTROLLER_S, Cleanup, Found
from kubeproof.conformance.record.kubernetes.leftovers import Leftover, make_commands, make_release
from kubeproof.conformance.record.kubernetes.ownership import Ownership
from kubeproof.conformance.record.kubernetes.retries import RETRY_S
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, name, namespace, node_of
from kubeproof.impl.client.requests import LEASES
from kubeproof.impl.node.heartbeats import LEASE_NAMESPACE


def remove_objects(api: Api, ownership: Ownership, objects: Iterable[Object]) -> None:
    """Delete those of some objects that belong to the run, the owners first. `remove_all` makes up for a failure."""
    ordered = sorted(objects, key=lambda value: [*KINDS].index(value["kind"]))
    own = [value for value in ordered if ownership.claims(KINDS[value["kind"]].plural, value)]
    nodes = [name(value) for value in own if value["kind"] == "Node"]
    leases = [Found(LEASES.path(LEASE_NAMESPACE, node), {}) for node in nodes]
    Cleanup([api], ownership, RETRY_S).start([*(Found(get_path(value), value) for value in own), *leases])


def remove_all(
    api: Api,
    prefix: str,
    kinds: Collection[str],
    patience_s: float,
    has_ended: Callable[[], bool] = lambda: True,
    ownership: Ownership | None = None,
    *,
    has_lease: bool = True,
) -> list[Leftover]:
    """Remove all that a run has left, for as long as that makes progress. Return what remains.

    Another run may only have been cut off. Once it no longer `has_ended`, its objects are left to it, and none is returned.
    """
    known = ownership or make_ownership(prefix)
    cleanup = Cleanup([api], known, CONTROLLER_S + patience_s)
    wide = ",".join(KINDS[kind].plural for kind in kinds if not KINDS[kind].namespaced)
    labelled = ["--all-namespaces", "-l", f"{RUN}={prefix}"]
    commands = [
        ["delete", f"{wide},leases", *labelled, "--wait=false"],
        make_release(",".join(KINDS[kind].plural for kind in kinds if kind != "Namespace"), *labelled),
    ]
    if_unread = Leftover(f"{prefix}-*", "the objects cannot be listed", commands)

    def is_own(plural: str, value: Object) -> bool:
        return (namespace(value) or name(value)).startswith(f"{prefix}-") and known.claims(plural, value)

    def find() -> list[Found | Leftover]:
        found: list[Found | Leftover] = []
        for resource in map(get_resource, kinds):
            found += cleanup.search(resource.everywhere, partial(is_own, resource.plural), if_unread)
        found += cleanup.search(LEASES.path(LEASE_NAMESPACE), lambda lease: name(lease).startswith(f"{prefix}-"), if_unread)
        found += cleanup.find_events(f"{prefix}-")
        return found if has_ended() else []

    left = cleanup.finish(find)
    if not has_ended():
        return []
    if not has_lease:
        return left
    lease = LEASES.path(NAMESPACE, prefix)
    if all(leftover.is_minor for leftover in left):
        return left + cleanup.finish(partial(cleanup.read, {lease: {}}))
    return [*left, Leftover(lease, "once it has expired, a later run tries again", make_commands(lease, has_finalizers=False))]


def list_stranded_pods(api: Api, prefix: str) -> list[Leftover]:
    """Return the pods of others that are still bound to the nodes of a run. They are left to the pod garbage collector."""
    left = []
    for pod in api.list_objects("Pod", retry_s=0)[1]:
        if node_of(pod).startswith(f"{prefix}-") and is_stranded(pod):
            # The selector spares a replacement of the same name, as a StatefulSet makes it.
            selector = f"--field-selector=metadata.name={name(pod)},spec.nodeName={node_of(pod)}"
            command = ["delete", "pods", "-n", namespace(pod), selector, "--force", "--wait=false"]
            reason = "this pod of others is bound to a simulated node, until Kubernetes deletes it in about a minute"
            left.append(Leftover(get_path(pod), reason, [command], is_minor=True))
    return left
