"""Modules that have moved are still imported by their old names: MOVED says where they are, and an import hook loads them."""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from pathlib import Path
from types import CodeType, ModuleType
from typing import TYPE_CHECKING, cast

if TYPE_CHECKING:
    from importlib.abc import InspectLoader  # With importlib.resources, it would slow down the start of every command.

_LOGS = "conformance.systems.kubernetes.logs"
_FOLDERS_OF_LOGS = {
    "facts": "objects reduction selectors streams clocks processes order content bodies effects reading silence tenures "
    "coverage properties",
    "readers": "audit clients etcd exports gke heartbeats lines runs watches servers parallel pieces sources components",
    "history": "notices decoding gaps writes tallies sequence",
}
_FAILOVER = "conformance.failover"
_FOLDERS_OF_FAILOVER = {
    "inputs": "reading description discovery readers merging flags versions layout expansion records plane spec failures faults "
    "steps procedures growth membership revisions periods workloads spare_nodes",
    "bounds": "servers routing coordinated slowness replacement reconfiguration outcomes outages",
    "simulation": "addresses idling",
    "advice": "fixes changes walkthrough caveats overlaps hazards election_hazards",
}

MOVED = {
    **{
        f"{_FAILOVER}.{name}": f"{_FAILOVER}.{folder}.{name}"
        for folder, names in _FOLDERS_OF_FAILOVER.items()
        for name in names.split()
    },
    **{f"{_FAILOVER}.simulated_{name}": f"{_FAILOVER}.simulation.{name}" for name in ("plane", "steps", "members")},
    **{f"{_LOGS}.{name}": f"{_LOGS}.{folder}.{name}" for folder, names in _FOLDERS_OF_LOGS.items() for name in names.split()},
    **{
        f"conformance.conform.specifications.{name}": f"conformance.systems.kubernetes.oracles.{name}"
        for name in ("cluster", "excerpt", "workloads")
    },
    "conformance.conform.generated.known_bugs": "conformance.conform.excuses.bugs",
    "conformance.conform.generated.openings": "conformance.conform.excuses.bugs.openings",
    "conformance.systems.kubernetes.manifests": "conformance.manifests",
    "conformance.systems.kubernetes.manifests.gaps": "conformance.manifests.risks",
    "conformance.failover.measures": "conformance.failover.bounds.outages",
    "conformance.failover.stories": "conformance.failover.inputs.faults",
    "conformance.schedule.table": "conformance.commands.schedule.presenter",
    "testing": "conformance.library.testing",
    "conformance.scenarios.own_file": "conformance.explore.own_file",
    "impl.mistakes": "impl.bugs",
    "impl.cluster.faults": "impl.cluster.bugs",
    "impl.election.faults": "impl.election.bugs",
    "impl.etcd.faults": "impl.etcd.bugs",
    "impl.raft.faults": "impl.raft.bugs",
    "impl.store.faults": "impl.store.bugs",
    "conformance.cli.comparison": "conformance.commands.compare.cli",
    "conformance.cli.exploration": "conformance.commands.explore.cli",
    "conformance.cli.proofs": "conformance.commands.prove.cli",
    "conformance.limits": "conformance.run.limits",
    "conformance.ndjson": "conformance.run.ndjson",
    "conformance.verdict": "conformance.run.verdict",
    "conformance.trace": "conformance.check",
    "conformance.trace.run": "conformance.run.run",
    "conformance.trace.raft": "conformance.systems.raft.trace",
    "conformance.trace.raft_events": "conformance.systems.raft.trace.raft_events",
    "conformance.trace.etcd_raft": "conformance.systems.raft.trace.etcd_raft",
    "conformance.answers": "conformance.systems.store.answers",
    "conformance.interaction": "conformance.systems.raft.interaction",
    "conformance.simulation": "conformance.systems.raft.simulation",
    "conformance.simulation.scenarios": "conformance.systems.raft.simulation.schedules",
    "conformance.bindings": "conformance.systems",
    "conformance.bindings.backup": "conformance.systems.backup.model",
    "conformance.bindings.election": "conformance.systems.election.model",
    "conformance.bindings.etcd": "conformance.systems.etcd.model",
    "conformance.bindings.lease": "conformance.systems.lease.model",
    "conformance.bindings.raft": "conformance.systems.raft.model",
    "conformance.bindings.store": "conformance.systems.store.model",
    "conformance.bindings.watch": "conformance.systems.watch.model",
    "conformance.refinement.backup": "conformance.systems.backup.refinement",
    "conformance.refinement.election": "conformance.systems.election.refinement",
    "conformance.refinement.mvcc": "conformance.systems.store.refinement",
    "conformance.refinement.lease": "conformance.systems.lease.refinement.lease",
    "conformance.refinement.lease_steps": "conformance.systems.lease.refinement.steps",
    "conformance.refinement.lease_views": "conformance.systems.lease.refinement.views",
    "conformance.refinement.watch": "conformance.systems.watch.refinement.watch",
    "conformance.refinement.watch_steps": "conformance.systems.watch.refinement.steps",
    "conformance.refinement.watch_views": "conformance.systems.watch.refinement.views",
    "conformance.refinement.raft": "conformance.systems.raft.refinement.raft",
    "conformance.refinement.membership": "conformance.systems.raft.refinement.membership",
    "conformance.refinement.reads": "conformance.systems.raft.refinement.reads",
    "conformance.refinement.binding": "conformance.refinement.maps",
    "conformance.refinement.refine": "conformance.scenarios.refine",
    "conformance.replay": "conformance.scenarios.replay",
    "conformance.verify": "conformance.commands.verify.shipped",
    "conformance.bugs": "conformance.scenarios.track_record",
    "conformance.nodes.compare": "conformance.scenarios.compare",
    "conformance.adapters": "conformance.nodes",
    "conformance.adapters.nodes": "conformance.nodes.catalogue",
    "conformance.adapters.etcd": "conformance.record.etcd",
    "conformance.adapters.etcd.answers": "conformance.record.etcd.client",
    "conformance.adapters.etcd.gateway": "conformance.record.etcd.client",
    "conformance.adapters.etcd.websocket": "conformance.record.etcd.client",
    "conformance.adapters.pysyncobj.over_tcp": "conformance.cli.over_tcp",
    "conformance.scenarios.systems": "conformance.catalogue",
    "conformance.scenarios.systems.cluster": "conformance.nodes.models.cluster",
    "conformance.scenarios.systems.raft_nodes": "conformance.nodes.models.raft_nodes",
    "conformance.scenarios.systems.register": "conformance.systems.examples.register",
    "conformance.scenarios.systems.two_phase_commit": "conformance.systems.examples.two_phase_commit",
    "conformance.systems.control_plane": "conformance.systems.kubernetes.model",
    "conformance.systems.control_plane.refinement": "conformance.systems.kubernetes.refinement",
    "conformance.systems.cluster": "conformance.systems.kubernetes.simulation",
    "conformance.systems.kubernetes": "conformance.systems.kubernetes.logs",
    "conformance.systems.apiserver": "conformance.systems.kubernetes.answers.apiserver",
    "conformance.systems.scheduler": "conformance.systems.kubernetes.answers.scheduler",
    "conformance.systems.controllers": "conformance.systems.kubernetes.answers.controllers",
    "conformance.systems.kubernetes.manifests.inputs.reading": "conformance.manifests.reading",
    "conformance.systems.kubernetes.manifests.inputs.accepted": "conformance.manifests.accepted",
    "conformance.systems.kubernetes.manifests.inputs": "conformance.systems.kubernetes.inputs",
    "conformance.systems.kubernetes.answers.apiserver.yaml_bodies": "conformance.systems.kubernetes.inputs.yaml_bodies",
    "conformance.systems.kubernetes.scripted.rules": "conformance.systems.kubernetes.rules",
    "conformance.systems.kubernetes.scripted.fields": "conformance.systems.kubernetes.objects.fields",
    "conformance.systems.kubernetes.scripted.history": "conformance.systems.kubernetes.objects.history",
    "conformance.systems.kubernetes.sentences": "conformance.systems.kubernetes.objects.sentences",
    "conformance.systems.kubernetes.driver": "conformance.systems.kubernetes.host.driver",
    "conformance.systems.kubernetes.libraries": "conformance.systems.kubernetes.host.libraries",
    "conformance.systems.kubernetes.answers.controllers.cluster": "conformance.systems.kubernetes.host.cluster",
    "conformance.systems.apiserver.yaml_bodies": "conformance.systems.kubernetes.inputs.yaml_bodies",
    "conformance.systems.controllers.cluster": "conformance.systems.kubernetes.host.cluster",
    "conformance.systems.kubernetes.amounts": "conformance.systems.kubernetes.objects.amounts",
    "conformance.systems.kubernetes.logs.amounts": "conformance.systems.kubernetes.objects.amounts",
    "conformance.systems.kubernetes.refinement.scripted.abstraction": "conformance.systems.kubernetes.refinement.abstraction",
    "conformance.systems.kubernetes.refinement.scripted.job": "conformance.systems.kubernetes.refinement.job",
    "conformance.systems.kubernetes.refinement.failover.job": "conformance.systems.kubernetes.refinement.job",
    "impl.cluster.control_plane": "impl.control_plane",
    "impl.apiserver.registry.strategy": "impl.apiserver.strategy",
    "impl.apiserver.registry.pod_eviction": "impl.apiserver.actions.eviction",
    "impl.apiserver.registry.pod_streams": "impl.apiserver.actions.streams",
    "impl.apiserver.registry.scale": "impl.apiserver.actions.scale",
    "impl.apiserver.registry.service_account_token": "impl.apiserver.actions.token_request",
    "impl.apiserver.registry.subresources": "impl.apiserver.actions.subresources",
    "conformance.run.records": "conformance.systems.etcd.histories.records",
    "models.logic.parallel": "conformance.workers.processes",
    "conformance.nodes.ways": "conformance.nodes.random_walks",
    "conformance.nodes.words": "conformance.nodes.encoding",
    "conformance.adapters.etcd.beside": "conformance.record.etcd.differential",
    "conformance.operators.harness.guard": "conformance.run.orphans",
    "conformance.record.etcd.watches": "conformance.record.etcd.differential",
    "conformance.refinement.inductive": "conformance.refinement.judge",
    "conformance.refinement.locality": "conformance.refinement.judge",
    "conformance.record.etcd.beside": "conformance.record.etcd.differential",
    "conformance.systems.control_plane.flat": "conformance.systems.kubernetes.model.normalization",
    "conformance.systems.control_plane.unhurried": "conformance.systems.kubernetes.model.lazy_delivery",
    "conformance.jobs.job": "conformance.commands.job",
    "conformance.jobs.requirements": "conformance.commands.requirements",
    "conformance.cli.conform_elector": "conformance.commands.conform.elector.cli",
    "conformance.jobs.elector": "conformance.commands.conform.elector.job",
    "conformance.report.elector": "conformance.commands.conform.elector.presenter",
    "conformance.cli.conform_store": "conformance.commands.conform.store.cli",
    "conformance.jobs.store": "conformance.commands.conform.store.job",
    "conformance.report.store": "conformance.commands.conform.store.presenter",
    "conformance.cli.conform_apiserver": "conformance.commands.conform.apiserver.cli",
    "conformance.jobs.apiserver": "conformance.commands.conform.apiserver.job",
    "conformance.report.apiserver": "conformance.commands.conform.apiserver.presenter",
    "conformance.cli.conform": "conformance.commands.conform.cli",
    "conformance.jobs.components": "conformance.commands.conform.component.job",
    "conformance.report.components": "conformance.commands.conform.component.presenter",
    "conformance.cli.operator": "conformance.commands.operator.cli",
    "conformance.jobs.operators": "conformance.commands.operator.job",
    "conformance.report.operators": "conformance.commands.operator.presenter",
    "conformance.cli.failover_time": "conformance.commands.failover_time.cli",
    "conformance.jobs.timing": "conformance.commands.failover_time.job",
    "conformance.report.timing": "conformance.commands.failover_time.presenter",
    "conformance.cli.failover": "conformance.commands.failover.cli",
    "conformance.jobs.failover": "conformance.commands.failover.job",
    "conformance.report.outages": "conformance.commands.failover.outages",
    "conformance.report.outage_charts": "conformance.commands.failover.outage_charts",
    "conformance.report.plane_drawing": "conformance.commands.failover.plane_drawing",
    "conformance.cli.schedule": "conformance.commands.schedule.cli",
    "conformance.report.placement": "conformance.commands.schedule.presenter",
    "conformance.cli.prove": "conformance.commands.prove.cli",
    "conformance.report.proofs": "conformance.commands.prove.text",
    "conformance.cli.simulate": "conformance.commands.simulate.cli",
    "conformance.cli.interaction": "conformance.commands.interaction.cli",
    "conformance.cli.compare": "conformance.commands.compare.cli",
    "conformance.jobs.compare": "conformance.commands.compare.job",
    "conformance.report.comparison": "conformance.commands.compare.presenter",
    "conformance.cli.bugs": "conformance.commands.bugs.cli",
    "conformance.cli.replay": "conformance.commands.replay.cli",
    "conformance.cli.explore": "conformance.commands.explore.cli",
    "conformance.jobs.explore": "conformance.commands.explore.inputs",
    "conformance.cli.explore_all": "conformance.commands.explore.overview",
    "conformance.report.exploration": "conformance.commands.explore.presenter",
    "conformance.report.searches": "conformance.commands.explore.searches",
    "conformance.report.failover_table": "conformance.commands.explore.failover_table",
    "conformance.cli.check": "conformance.commands.check.cli",
    "conformance.cli.history_model": "conformance.commands.check.history_model",
    "conformance.report.time_axis": "conformance.commands.check.time_axis",
    "conformance.cli.manifests": "conformance.commands.manifests.cli",
    "conformance.jobs.manifests": "conformance.commands.manifests.job",
    "conformance.report.manifests": "conformance.commands.manifests.text",
    "conformance.report.causes": "conformance.commands.manifests.causes",
    "conformance.cli.places": "conformance.commands.manifests.places",
    "conformance.cli.verify": "conformance.commands.verify.cli",
    "conformance.jobs.repository": "conformance.commands.verify.job",
    "conformance.cli.groups": "conformance.commands.verify.summary",
    "conformance.scenarios.project": "conformance.commands.verify.project",
    "conformance.scenarios.project_errors": "conformance.commands.verify.project_errors",
    "conformance.scenarios.toml_lines": "conformance.commands.toml_lines",
    "conformance.scenarios.verify": "conformance.commands.verify.shipped",
    "conformance.jobs": "conformance.commands.job",
    "conformance.scenarios.entries": "conformance.commands.verify.project",
    # These generators of the repository's own files are in tools/, which no wheel has. Their names lead to what they describe.
    "conformance.proofs.pages": "conformance.proofs.describe",
    "conformance.cli.record_traces": "conformance.systems.raft.simulation.demonstrate",
    "conformance.simulation.record_traces": "conformance.systems.raft.simulation.demonstrate",
    "conformance.simulation.tables": "conformance.systems.raft.simulation.options",
    "conformance.systems.raft.simulation.tables": "conformance.systems.raft.simulation.options",
    "conformance.trace.schema": "conformance.systems.raft.trace.raft_events",
    "conformance.systems.raft.trace.schema": "conformance.systems.raft.trace.raft_events",
}
"""Old names and new ones, below `kubeproof`. What is inside of a package has moved with it, unless it has a line of its own."""

RENAMED = {
    "conformance.commands.verify.project": {
        **{f"{name}Entry": f"{name}Options" for name in ("ApiServer", "Component", "Elector", "Failover", "Store")},
        **{name: f"conformance.commands.configuration:{name}" for name in ("FILE", "OWN_FILE", "TABLE", "read_project")},
    },
    "conformance.failover.inputs.faults": {"Story": "Schedule"},
    "conformance.failover.bounds.outages": {
        "Measure": "OutageBound",
        "bound_story": "bound_schedule",
        "list_blinded": "list_bimodal",
        **{name: f"{_FAILOVER}.observing:{name}" for name in ("choose_goal", "observe")},
    },
    "conformance.nodes.random_walks": {
        "Ways": "RandomWalks",
        "Wandering": "WalkingCluster",
        "UNDER_WAY": "IN_FLIGHT_MAX",
        "begun": "start_members",
        "beyond": "remove_bounds",
    },
    "conformance.record.etcd.differential": {"Beside": "Differential"},
    "conformance.systems.kubernetes.model.lazy_delivery": {"Unhurried": "LazyDelivery"},
    "conformance.systems.kubernetes.model.programs": {"Busy": "Suspended", "Informed": "Notification"},
}
"""Old names and new ones inside of modules that have moved. A module gets the old ones when it is imported by its old name.

Where a module was split, a new name is MODULE:NAME.
"""


def moved_to(name: str) -> str | None:
    """Where the module of this name is today; None if it has not moved."""
    package, _, old = name.partition(".")
    inside = ""
    while package == "kubeproof" and old:
        if old in MOVED:
            if _exists(old + inside):
                return None  # A folder that has moved into a subfolder of its own is still there, with other modules.
            new = MOVED[old] + inside
            if _exists(new):
                return f"{package}.{new}"
            if any(f"{new}.".startswith(f"{other}.") for other in MOVED if other.startswith(f"{MOVED[old]}.")):
                return moved_to(f"{package}.{new}")  # It has moved again, within its new package.
            return None
        old, _, last = old.rpartition(".")
        inside = f".{last}{inside}"
    return None


def forward_names(module: str) -> Callable[[str], object]:
    """Return the `__getattr__` of a package that has taken the import path of one of its modules, and offers its names."""
    package = module.rpartition(".")[0].removeprefix("kubeproof.")

    def get_attribute(name: str) -> object:
        if name.startswith("__") or _exists(f"{package}.{name}"):
            raise AttributeError(name)  # `from package import submodule` then imports it.
        return getattr(import_module(module), name)

    return get_attribute


def _exists(module: str) -> bool:
    path = Path(__file__).parent.joinpath(*module.split("."))
    return (path / "__init__.py").exists() or path.with_suffix(".py").exists()


def _add_old_names(module: ModuleType) -> None:
    for old, new in RENAMED.get(module.__name__.removeprefix("kubeproof."), {}).items():
        other, _, name = new.rpartition(":")
        source = import_module(f"kubeproof.{other}") if other else module
        setattr(module, old, getattr(source, name))


class _MovedFinder:
    def find_spec(self, name: str, _path: Sequence[str] | None, _target: ModuleType | None = None) -> ModuleSpec | None:
        today = moved_to(name)
        found = None if today is None else find_spec(today)
        if found is None:
            return None
        loader = cast("InspectLoader", _MovedLoader(found))
        return ModuleSpec(name, loader, origin=found.origin, is_package=found.submodule_search_locations is not None)


class _MovedLoader:
    """Loads the module itself, not a copy: what is changed or compared under one name is so under the other."""

    def __init__(self, found: ModuleSpec) -> None:
        self._found = found

    def create_module(self, _spec: ModuleSpec) -> ModuleType:
        return import_module(self._found.name)

    def exec_module(self, module: ModuleType) -> None:
        assert module.__spec__ is not None
        old, new = module.__spec__.name, self._found.name
        module.__spec__ = self._found  # the import system has replaced it
        _add_old_names(module)
        if not hasattr(module, "__path__"):
            module.__path__ = []  # a package that is a file today: its modules have moved elsewhere
        # The import system binds a module that it loads to its package. To do so again, under the old name, would hide what the
        # package itself binds to that name: bindings.raft.model is a module, and a function of bindings.raft.
        for name, loaded in list(sys.modules.items()):
            if name.startswith(f"{new}.") and moved_to(inside := old + name.removeprefix(new)) == name:
                sys.modules.setdefault(inside, loaded)
                _add_old_names(loaded)

    def get_code(self, _fullname: str) -> CodeType | None:
        """The code, for `python -m`."""
        return cast("InspectLoader", self._found.loader).get_code(self._found.name)

    def get_source(self, _fullname: str) -> str | None:
        """The text, for tracebacks."""
        return cast("InspectLoader", self._found.loader).get_source(self._found.name)


def install_finder() -> None:
    """Let imports find the modules by their old names."""
    sys.meta_path.insert(0, _MovedFinder())
