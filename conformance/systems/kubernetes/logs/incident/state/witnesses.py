"""Tells which logs are those of witnesses: the processes that a pass is about, and whose failures therefore prevent it.

The witnesses are the processes of the control plane, the programs that bundle these, and the kubelets. The members of etcd are
witnesses too, but stores.py finds those. Any other program fails for reasons of its own, and its success shows nothing either.
"""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.levels import KUBERNETES
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import (
    API_SERVER,
    BUNDLE,
    KUBELET,
    LOSES_EVENTS,
    MINIKUBE,
    Kind,
)
from kubeproof.conformance.systems.kubernetes.logs.readers.components.names import has_vague_name, is_anonymous, is_named_by_tool
from kubeproof.conformance.systems.kubernetes.logs.readers.components.roles import OF_KUBERNETES, find_roles, is_named_after
from kubeproof.conformance.systems.kubernetes.logs.readers.components.times import is_plausible

_PROGRAM = r"(?<![a-z])(?:kubelet|kubelite|hyperkube|k3s|rke2|k0s)"
_IN_FILE_NAME = re.compile(rf"{_PROGRAM}(?![a-z])[^/]*$")
_IN_LABEL = re.compile(rf"{_PROGRAM}(?:-server|-agent|controller|worker)?(?:\.service)?$")
"""A label is exact. The pods of add-ons have names such as rke2-coredns."""
_OWN_ERROR = re.compile(r'User "system:(?:node:|kube-scheduler|kube-controller-manager)|failed to \w+ [Kk]ubelet')


class Witness(NamedTuple):
    """A process with the lines of all its files. Its `roles` are the components that it runs, and a kubelet has none."""

    name: str
    roles: frozenset[str]
    lines: Sequence[Entry]
    may_be_extension: bool
    """An extension API server has the same libraries as kube-apiserver, but stands in for none."""


def find_witnesses(components: Mapping[str, Sequence[Entry]]) -> Iterator[Witness]:
    """Yield the witnesses among some processes, other than those that only run etcd."""
    for name, logged in components.items():
        lines = [line for line in logged if is_plausible(line.time)]
        if not lines or name.endswith(MINIKUBE):  # It quotes the lines of components.
            continue
        found = find_roles(name, lines) | find_roles(name, ())  # An API server may hold a Lease, too.
        roles = frozenset(program for program in OF_KUBERNETES if any(is_named_after(role, program) for role in found))
        serves_an_api = not found and (_stores_objects(lines) or any(line.hint == LOSES_EVENTS for line in lines))
        if serves_an_api:
            roles = frozenset([API_SERVER])
        # A log that tells neither by its name nor by its lines whose it is may be that of a component.
        is_unknown = not found and (is_anonymous(lines[0].log) or has_vague_name(lines[0].log))
        if roles or is_unknown or _runs_kubelet(name, lines):
            yield Witness(name, roles, lines, may_be_extension=serves_an_api and not is_unknown)


def _stores_objects(lines: Sequence[Entry]) -> bool:
    """Whether a log has lines of the libraries of both Kubernetes and etcd's client, as a rotated one of an API server has."""
    return any(line.kind is Kind.STORE_ERROR for line in lines) and any(line.hint == KUBERNETES for line in lines)


def _runs_kubelet(name: str, lines: Sequence[Entry]) -> bool:
    if (_IN_LABEL if is_named_by_tool(lines[0].log) else _IN_FILE_NAME).search(name):
        return True
    return any(map(_is_of_kubelet, lines))


def _is_of_kubelet(line: Entry) -> bool:
    """Whether only a kubelet or a bundle logs a line. A rotated log of a component may have no other sign either."""
    if line.kind is Kind.HEARTBEAT or line.hint in (KUBELET, BUNDLE):
        return True
    if line.kind in (Kind.COMPLAINS, Kind.ALIVE):
        return line.other.startswith(("kubelet.go:", "kubelet_"))
    return _OWN_ERROR.search(line.error) is not None


def describe_bystanders(names: Collection[str]) -> str:
    """Return what the scope says about the processes that are no witnesses."""
    return f"not checked: whether {join_names(sorted(names))} can run, since only the control plane and kubelets count"
