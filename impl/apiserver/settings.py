"""What the flags of kube-apiserver change in the behaviour of a server."""

from collections.abc import Mapping
from ipaddress import IPv4Network
from typing import NamedTuple

from kubeproof.impl.apiserver.users import User
from kubeproof.impl.release import DEFAULT_RELEASE, Release

ISSUER = "https://kubernetes.default.svc"


class Settings(NamedTuple):
    """The defaults are those of every cluster but that of `kubeproof envtest`."""

    disabled_plugins: frozenset[str] = frozenset()
    enabled_plugins: frozenset[str] = frozenset()
    """The admission plugins that run besides the default ones, by their names in Kubernetes."""
    disabled_versions: frozenset[str] = frozenset()
    """The built-in versions that are not served, such as batch/v1."""
    service_network: IPv4Network = IPv4Network("10.96.0.0/16")
    node_ports: range = range(30000, 32768)
    allows_privileged: bool = True
    issuer: str = ISSUER
    audiences: tuple[str, ...] = (ISSUER,)
    """The audiences of the API server itself, of which a token needs one."""
    static_tokens: Mapping[str, User] = {}
    """The users of --token-auth-file, by their tokens."""
    release: Release = DEFAULT_RELEASE
    minor: int | None = None
    """The minor version of a real component that it serves, or of a user's cluster. `Older` and Pod Security follow it."""
    coordinates_elections: bool = False
    """Whether it has the feature gate CoordinatedLeaderElection, and serves coordination.k8s.io/v1beta1."""
    notes_managers: bool = True
    """Whether writes other than `apply` are noted in `managedFields`, which takes a third of a write's time."""
    exact_definitions: bool = True
    """False only to replay the Run of an earlier kubeproof. There, the deletion of a CustomResourceDefinition raised its
    generation, and the short names and categories that it had dropped stayed accepted."""
    exact_grace_periods: bool = True
    """If False, a shortened grace period may end in the past in every release. That is for the Run of an earlier kubeproof, for
    a trace without times, and for simulated clusters, whose seeds must keep their Runs."""


DEFAULT_SETTINGS = Settings()
