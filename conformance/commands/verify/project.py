"""The keys of kubeproof.toml. An entry has the options of its command, or is a text that names only its input."""

from typing import Annotated, Any

import msgspec

from kubeproof.conformance.commands.bugs.options import BugOptions
from kubeproof.conformance.commands.check.options import CheckOptions
from kubeproof.conformance.commands.compare.options import CompareOptions
from kubeproof.conformance.commands.conform.apiserver.options import ApiServerOptions
from kubeproof.conformance.commands.conform.cluster.options import ClusterOptions
from kubeproof.conformance.commands.conform.component.options import ComponentOptions
from kubeproof.conformance.commands.conform.elector.options import ElectorOptions
from kubeproof.conformance.commands.conform.store.options import StoreOptions
from kubeproof.conformance.commands.designs.options import DesignOptions
from kubeproof.conformance.commands.election_timers.options import TimingOptions
from kubeproof.conformance.commands.explore.options import ExploreOptions
from kubeproof.conformance.commands.failover.options import FailoverOptions
from kubeproof.conformance.commands.interaction.options import InteractionOptions
from kubeproof.conformance.commands.manifests.options import ManifestsOptions
from kubeproof.conformance.commands.operator.options import OperatorOptions
from kubeproof.conformance.commands.options import Positive, Seconds
from kubeproof.conformance.commands.prove.options import ProveOptions
from kubeproof.conformance.commands.replay.options import ReplayOptions
from kubeproof.conformance.commands.schedule.options import ScheduleOptions
from kubeproof.conformance.commands.simulate.options import SimulateOptions
from kubeproof.conformance.manifests.settings import Accept
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.configuration import reject_key
from kubeproof.conformance.run.settings.releases import GivenRelease, check_release
from kubeproof.conformance.systems.kubernetes.inputs.custom_kinds.descriptions import Description

Host = Annotated[
    str, msgspec.Meta(pattern=r"^((\*\.)?\w[\w.-]*|\[[0-9a-f:]+\])(:\d{1,5})?$", description="HOST, HOST:PORT or *.DOMAIN")
]


class Node(msgspec.Struct, forbid_unknown_fields=True):
    """An implementation of Raft, and the scenarios in which it is explored."""

    command: str
    scenarios: list[str]


class Refining(msgspec.Struct, forbid_unknown_fields=True):
    """A model, and the files with its mappings to specifications."""

    model: str
    refines: list[str]


class ConformTable(msgspec.Struct, forbid_unknown_fields=True):
    """The entries for each subcommand of `conform`."""

    controller_manager: list[ComponentOptions] = msgspec.field(default=[], name="controller-manager")
    scheduler: list[ComponentOptions] = []
    apiserver: list[ApiServerOptions] = []
    cluster: list[ClusterOptions] = []
    store: list[StoreOptions] = []
    elector: list[ElectorOptions] = []


class Project(msgspec.Struct, forbid_unknown_fields=True):
    """The table. Recordings and scenarios are files or patterns such as traces/*.ndjson; scenarios may be names that ship.

    Models, mappings, specifications, nodes and operators are programs, which run as tests do. `require` names properties that
    must be checked. Each entry of `manifests` is explored by itself, with all `invariants` and all that the user does `accept`.
    """

    check: list[str | CheckOptions] = []
    replay: list[str | ReplayOptions] = []
    explore: list[str | ExploreOptions] = []
    models: list[str | Refining] = []
    prove: list[str | ProveOptions] = []
    designs: list[str | DesignOptions] = []
    """Designs of built-in controllers. Each is proven, explored on the reference, and checked on its `logs`."""
    nodes: list[Node] = []
    require: list[str] = []
    manifests: list[str | ManifestsOptions] = []
    download_from: list[Host] = []
    """The hosts from which remote charts and bases are downloaded. With `--base`, the list of the base counts."""
    invariants: dict[str, Any] = {}
    accept: list[Accept] = []
    kinds: list[Description] = []
    operators: list[OperatorOptions] = []
    release: GivenRelease = None
    """The release of Kubernetes for all checks that name none themselves, except those of real components and their traces."""
    custom_controllers: list[str] = []
    """The controllers in the audit logs of `check` that are not compared with the reference."""
    failover: list[str | FailoverOptions] = []
    conform: ConformTable = msgspec.field(default_factory=ConformTable)
    failover_time: list[TimingOptions] = []
    schedule: list[ScheduleOptions] = []
    simulate: list[SimulateOptions] = []
    compare: list[CompareOptions] = []
    interaction: list[str | InteractionOptions] = []
    bugs: list[str | BugOptions] = []

    # These are defaults for the options of `verify` itself.
    time_limit: Seconds | None = None
    memory_limit: Positive | None = None
    jobs: Positive | None = None
    ray: str | None = None
    out: str | None = None
    keep_steps: bool = False


SHARED_KEYS = ("download_from", "invariants", "accept", "kinds", "release", "time_limit", "memory_limit", "jobs", "ray", "out")
"""The keys that also apply to the manifests which `verify` gets on its command line."""


def check_releases(project: Project) -> None:
    """Raise InvalidKey for a release that is no version, before any entry has run."""
    given: dict[tuple[str | int, ...], GivenRelease] = {(): project.release}
    given |= {("manifests", index): entry.release for index, entry in enumerate(project.manifests) if not isinstance(entry, str)}
    given |= {("designs", index): entry.release for index, entry in enumerate(project.designs) if not isinstance(entry, str)}
    given |= {("operators", index): entry.release for index, entry in enumerate(project.operators)}
    for keys, release in given.items():
        try:
            check_release(release)
        except InvalidInput as error:
            raise reject_key((*keys, "release"), error.args[-1]) from None
