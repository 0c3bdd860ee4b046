"""The registry of the systems that kubeproof can explore, check and simulate, such as Raft, etcd or a control plane.

Commands, scenario files and help texts take their choices from this table, so adding a system means adding a row. Code is named
as `module:name`, below `kubeproof`, and imported when it is needed, so that `kubeproof check` loads no model and `--help` loads
nothing.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import cache
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from kubeproof.conformance.explore.system import Model
    from kubeproof.conformance.refinement.maps import RefinementMap
    from kubeproof.conformance.run.reading.format import AnyFormat
    from kubeproof.conformance.validation.several import JointCheck
    from kubeproof.conformance.validation.translation import CheckTranslated
    from kubeproof.impl.bugs import Bug


class Subject(NamedTuple):
    """A system, and what can be done with it.

    - `model`: makes what `kubeproof explore` explores. Its keyword arguments are the sizes (integers) and options (booleans) of
      scenarios.
    - `maps`: the refinement mapping from the model to each specification (`--refines`).
    - `bugs`: modules that declare documented bugs, which scenarios inject.
    - `formats`: the formats of traces that `kubeproof check` reads (run/reading/format.py).
    - `translations`: by specification, the function that checks these formats against it (`check --spec`).
    - `joint_check`: what replaces these where one reading of a trace serves many specifications.
    - `simulation`: the package whose `simulate` makes random Runs, and whose `remake` repeats one.
    """

    name: str
    model: str | None = None
    maps: Mapping[str, str] = {}
    bugs: tuple[str, ...] = ()
    formats: str | None = None
    simulation: str | None = None
    translations: Mapping[str, str] = {}
    joint_check: str | None = None


_OF_ETCD = {
    "mvcc": "conformance.systems.etcd.translation.checking:check_store",
    "watch": "conformance.systems.etcd.translation.checking:check_watches",
    "lease": "conformance.systems.etcd.translation.checking:check_leases",
}

SUBJECTS = (
    Subject(
        "raft",
        model="conformance.systems.raft.model:model",
        maps={
            "raft": "conformance.systems.raft.refinement.raft:RAFT",
            "membership": "conformance.systems.raft.refinement.membership:MEMBERSHIP",
            "reads": "conformance.systems.raft.refinement.reads:READS",
        },
        bugs=("impl.raft.bugs", "impl.cluster.bugs"),
        formats="conformance.systems.raft.formats:FORMATS",
        simulation="conformance.systems.raft.simulation",
        translations={"raft": "conformance.systems.raft.translation.reading:check_traces"},
    ),
    Subject(
        "election",
        model="conformance.systems.election.model:model",
        maps={"election": "conformance.systems.election.refinement:ELECTION"},
        bugs=("impl.election.bugs",),
        formats="conformance.systems.election.formats:FORMATS",
        translations={"election": "conformance.systems.election.trace.checking:check_against_specification"},
    ),
    Subject(
        "coordinated-election",
        model="conformance.systems.coordinated_election.model:model",
        maps={"coordinated_election": "conformance.systems.coordinated_election.refinement:COORDINATED_ELECTION"},
    ),
    Subject("operator-lease", model="conformance.systems.election.takeover:model"),
    Subject(
        "store",
        model="conformance.systems.store.model:model",
        maps={"mvcc": "conformance.systems.store.refinement:MVCC"},
        bugs=("impl.store.bugs",),
        formats="conformance.systems.store.formats:FORMATS",
        translations=_OF_ETCD,
    ),
    Subject(
        "watch",
        model="conformance.systems.watch.model:model",
        maps={"watch": "conformance.systems.watch.refinement.watch:WATCH"},
    ),
    Subject(
        "backup",
        model="conformance.systems.backup.model:model",
        maps={"backup": "conformance.systems.backup.refinement:BACKUP"},
    ),
    Subject(
        "lease",
        model="conformance.systems.lease.model:model",
        maps={"lease": "conformance.systems.lease.refinement.lease:LEASE"},
    ),
    Subject(
        "etcd",
        model="conformance.systems.etcd.model:model",
        maps={"mvcc": "conformance.systems.etcd.refinement.mvcc:MVCC", "raft": "conformance.systems.etcd.refinement.raft:RAFT"},
        bugs=("impl.etcd.bugs",),
        formats="conformance.systems.etcd.formats:FORMATS",
        simulation="conformance.systems.etcd.simulation",
        translations={**_OF_ETCD, "backup": "conformance.systems.etcd.translation.checking:check_backups"},
    ),
    Subject("monitored", model="conformance.systems.white_box.model:model"),
    Subject(
        "apiserver",
        bugs=("impl.apiserver.bugs", "impl.client.bugs"),
        formats="conformance.systems.kubernetes.recorded_responses.apiserver.formats:FORMATS",
    ),
    Subject(
        "scheduler",
        bugs=("impl.scheduler.bugs", "impl.scheduler.framework.bugs"),
        formats="conformance.systems.kubernetes.recorded_responses.scheduler.formats:FORMATS",
    ),
    Subject(
        "controllers",
        bugs=("impl.controllers.bugs", "impl.cloud.bugs", "impl.node.bugs"),
        formats="conformance.systems.kubernetes.recorded_responses.controllers.formats:FORMATS",
    ),
    Subject("corpus", formats="conformance.systems.kubernetes.corpus.formats:FORMATS"),
    Subject("jepsen", formats="conformance.systems.jepsen.formats:FORMATS"),
    Subject(
        "kubernetes",
        formats="conformance.systems.kubernetes.logs.formats:FORMATS",
        joint_check="conformance.systems.kubernetes.logs.specifications.checking:JOINT_CHECK",
    ),
    Subject("manifests", formats="conformance.manifests.explanations.formats:FORMATS"),
    Subject(
        "control-plane",
        model="conformance.systems.kubernetes.model.model:model",
        maps={
            "api": "conformance.systems.kubernetes.refinement.api:API_SERVERS",
            "end_to_end": "conformance.systems.kubernetes.refinement.end_to_end:WRITE_PATH",
            "admission": "conformance.systems.kubernetes.refinement.admission:ADMISSION",
            "availability": "conformance.systems.kubernetes.refinement.availability:AVAILABILITY",
            "cloud": "conformance.systems.kubernetes.refinement.cloud:CLOUD",
            "kubelets": "conformance.systems.kubernetes.refinement.kubelets:KUBELETS",
            "nodes": "conformance.systems.kubernetes.refinement.nodes:NODE_LIFECYCLE",
            "ownership": "conformance.systems.kubernetes.refinement.ownership:OWNERSHIP",
            "replica_set": "conformance.systems.kubernetes.refinement.replica_set:REPLICA_SET",
            "scheduling": "conformance.systems.kubernetes.refinement.scheduling:SCHEDULING",
            "stateful_set": "conformance.systems.kubernetes.refinement.stateful_set:STATEFUL_SET",
        },
    ),
    Subject(
        "scripted",
        model="conformance.systems.kubernetes.scripted.model:model",
        maps={
            "accounts": "conformance.systems.kubernetes.refinement.scripted.accounts:TOKENS",
            "cloud": "conformance.systems.kubernetes.refinement.scripted.cloud:BALANCERS",
            "claim_protection": "conformance.systems.kubernetes.refinement.scripted.claim_protection:CLAIM_PROTECTION",
            "conditional_binding": "conformance.systems.kubernetes.refinement.scripted.conditional_binding:CONDITIONAL_BINDING",
            "control_plane": "conformance.systems.kubernetes.refinement.scripted.control_plane:CONTROL_PLANE",
            "daemon_set": "conformance.systems.kubernetes.refinement.scripted.daemon_set:DAEMON_SET",
            "disruption": "conformance.systems.kubernetes.refinement.scripted.disruption:DISRUPTION",
            "endpoints": "conformance.systems.kubernetes.refinement.scripted.endpoints:ENDPOINTS",
            "filters": "conformance.systems.kubernetes.refinement.scripted.filters:FILTERS",
            "job": "conformance.systems.kubernetes.refinement.job:OF_SCRIPTS",
            "load_balancers": "conformance.systems.kubernetes.refinement.scripted.load_balancers:LOAD_BALANCERS",
            "nodes": "conformance.systems.kubernetes.refinement.scripted.nodes:NODES",
            "rolling_update": "conformance.systems.kubernetes.refinement.scripted.rolling_update:ROLLING_UPDATE",
            "routes": "conformance.systems.kubernetes.refinement.scripted.routes:ROUTES",
            "stateful_set": "conformance.systems.kubernetes.refinement.stateful_set:OF_SCRIPTS",
            "surge": "conformance.systems.kubernetes.refinement.scripted.surge:SURGE",
            "taint_eviction": "conformance.systems.kubernetes.refinement.scripted.taint_eviction:TAINT_EVICTION",
            "volume_binding": "conformance.systems.kubernetes.refinement.scripted.volume_binding:VOLUME_BINDING",
        },
    ),
    Subject(
        "failover",
        model="conformance.systems.kubernetes.failover_model:model",
        maps={
            "api": "conformance.systems.kubernetes.refinement.failover_model.api:API",
            "control_plane": "conformance.systems.kubernetes.refinement.failover_model.control_plane:CONTROL_PLANE",
            "election": "conformance.systems.kubernetes.refinement.failover_model.election:ELECTION",
            "endpoints": "conformance.systems.kubernetes.refinement.failover_model.endpoints:ENDPOINTS",
            "job": "conformance.systems.kubernetes.refinement.failover_model.jobs:JOB",
            "kubelets": "conformance.systems.kubernetes.refinement.failover_model.pods:KUBELETS",
            "ownership": "conformance.systems.kubernetes.refinement.failover_model.ownership:OWNERSHIP",
            "replica_set": "conformance.systems.kubernetes.refinement.failover_model.replica_set:REPLICA_SET",
            "scheduling": "conformance.systems.kubernetes.refinement.failover_model.scheduling:SCHEDULING",
            "stateful_set": "conformance.systems.kubernetes.refinement.failover_model.stateful_set:STATEFUL_SET",
            "surge": "conformance.systems.kubernetes.refinement.failover_model.surge:SURGE",
            "taint_eviction": "conformance.systems.kubernetes.refinement.failover_model.taint_eviction:TAINT_EVICTION",
        },
    ),
    Subject(
        "worlds",
        model="conformance.systems.kubernetes.scripted.worlds.model:model",
        maps={
            name: f"conformance.systems.kubernetes.refinement.real_writes.worlds:{name.upper()}"
            for name in (
                *("filters", "conditional_binding", "volume_binding", "claim_protection"),
                *("replica_set", "surge", "availability", "rolling_update", "stateful_set", "daemon_set", "job"),
                *("disruption", "endpoints", "ownership", "accounts", "nodes", "taint_eviction"),
                *("cloud", "load_balancers", "routes"),
            )
        },
    ),
    Subject("cluster", simulation="conformance.systems.kubernetes.simulation"),
    # Third-party Raft nodes. Scenario files call them `cluster`, too.
    Subject("cluster", model="conformance.nodes.models.cluster:model"),
    Subject("raft-nodes", model="conformance.nodes.models.raft_nodes:model"),
    Subject("follower", model="conformance.systems.raft.follower:model"),
    Subject("slow-follower", model="conformance.systems.raft.slow_follower:model"),
    Subject(
        "raft-clocks",
        model="conformance.systems.raft.clocks:model",
        maps={"lease_reads": "conformance.systems.raft.refinement.lease_reads:LEASE_READS"},
    ),
    Subject("register", model="conformance.systems.examples.register:model"),
    Subject("two-phase-commit", model="conformance.systems.examples.two_phase_commit:model"),
)

MODELS = {subject.name: subject.model for subject in SUBJECTS if subject.model is not None}
MAPS = tuple(dict.fromkeys(name for subject in SUBJECTS for name in subject.maps))
"""The specifications that have a refinement mapping."""
SWEEP = "sweep"
"""The system of the scenarios that have no model: they try each single fault in one run of a simulated cluster."""
OF_KUBERNETES = (*(name for name, model in MODELS.items() if model.startswith("conformance.systems.kubernetes.")), SWEEP)
"""The systems in which the reference stands in for Kubernetes. Their models take a `release`."""
SIMULATIONS = {subject.name: subject.simulation for subject in SUBJECTS if subject.simulation is not None}
FORMAT_NAMES = (
    *("run", "etcd-raft", "raft-facts", "etcd-answers", "etcd-report", "etcdctl", "kubernetes-answers"),
    *("porcupine-etcd", "porcupine-kv", "jepsen-edn", "jepsen-json", "jepsen-store", "kubernetes"),
)
"""The names of `load_formats`, for which `--help` need not load them."""


def load_model_factory(name: str) -> Callable[..., Model]:
    """Return the function that builds the model of a system in MODELS."""
    model: Callable[..., Model] = _import_object(MODELS[name])
    return model


def load_mappings(specification: str) -> Iterator[RefinementMap]:
    """Yield the refinement mappings of a specification, one for each subject that has one."""
    return (_import_object(subject.maps[specification]) for subject in SUBJECTS if specification in subject.maps)


@cache
def load_formats() -> tuple[AnyFormat, ...]:
    """Return the trace formats of all systems."""
    return tuple([row for subject in SUBJECTS if subject.formats is not None for row in _import_object(subject.formats)])


def load_translations(row: AnyFormat) -> dict[str, CheckTranslated]:
    """Return the specifications against which a format can be checked, each with the function that does so."""
    for subject in SUBJECTS:
        if subject.translations and subject.formats and any(row is own for own in _import_object(subject.formats)):
            return {specification: _import_object(code) for specification, code in subject.translations.items()}
    return {}


def load_joint_check(row: AnyFormat) -> JointCheck | None:
    """Return the check of a format against many specifications at once, if it has one."""
    for subject in SUBJECTS:
        if subject.joint_check and subject.formats and any(row is own for own in _import_object(subject.formats)):
            check: JointCheck = _import_object(subject.joint_check)
            return check
    return None


def load_simulation(name: str) -> Any:
    """Return the package that simulates a system in SIMULATIONS."""
    return import_module(f"kubeproof.{SIMULATIONS[name]}")


@cache
def load_known_bugs() -> dict[str, Bug]:
    """Return every documented bug that can be injected, by its name, which is unique across systems."""
    modules = [module for subject in SUBJECTS for module in subject.bugs]
    return {name: bug for module in modules for name, bug in _import_object(f"{module}:KNOWN_BUGS").items()}


def find_system_of_bug(name: str) -> str | None:
    """Return the name of the system that declares this bug, if one does."""
    return next((each.name for each in SUBJECTS for module in each.bugs if name in _import_object(f"{module}:KNOWN_BUGS")), None)


def locate_model_file(name: str) -> Path:
    """Return the file that defines the model of a system."""
    module = import_module(f"kubeproof.{MODELS[name].partition(':')[0]}")
    assert module.__file__ is not None
    return Path(module.__file__)


def _import_object(code: str) -> Any:
    module, _, name = code.partition(":")
    return getattr(import_module(f"kubeproof.{module}"), name)
