"""Reads the files of `kubeproof explore failover` with the readers of `kubeproof failover` and `kubeproof manifests`."""

import os
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

from msgspec import structs

from kubeproof.conformance.manifests.explanations.accounts import list_open_risks
from kubeproof.conformance.manifests.reading.accepted import Acceptance
from kubeproof.conformance.manifests.reading.left_out import find_unaccepted
from kubeproof.conformance.manifests.reading.reading import Inputs, NoWorkload, OnlyLeftOut
from kubeproof.conformance.manifests.review.risks import Effect
from kubeproof.conformance.outages.inputs.description import Description
from kubeproof.conformance.outages.inputs.folders import RENDERED
from kubeproof.conformance.outages.inputs.layout import build_plane, list_unmodelled
from kubeproof.conformance.outages.inputs.lines import Lines
from kubeproof.conformance.outages.inputs.nodes import list_unplaced_labels, note_unknown_zones, replace_nodes
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.readers.facts import LABELS, Facts, Tree, strip_sources
from kubeproof.conformance.outages.inputs.reading import (
    Files,
    build_spec,
    load_workloads,
    merge_files,
    open_files,
    read_described_invariants,
    read_workloads,
)
from kubeproof.conformance.outages.inputs.records import SERVING, Setting
from kubeproof.conformance.outages.inputs.spec import ClusterSpec
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.configuration import convert
from kubeproof.conformance.run.settings.releases import GivenRelease, ReleaseChoice, check_release, choose_release
from kubeproof.conformance.systems.kubernetes.inputs.applying.nodes import Nodes
from kubeproof.conformance.systems.kubernetes.inputs.custom_kinds.custom import LeftOut, StandIn
from kubeproof.conformance.systems.kubernetes.inputs.decoding.reported_versions import list_reported_versions
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Origin
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.conformance.systems.kubernetes.workload_reduction.owners import KINDS
from kubeproof.impl.release import Release


@dataclass
class ClusterFiles:
    """All that the files say."""

    choice: ReleaseChoice
    invariants: Sequence[Invariant]
    plane: Plane | None = None
    gates: Sequence[tuple[str, Setting]] = ()
    """The flag `feature-gates` of each component that has one."""
    gaps: Sequence[tuple[str, str]] = ()
    """What was not understood of the control plane, with the names under which the description could ignore it."""
    objects: Sequence[Json] = ()
    """The nodes, the workloads and all that belongs to them. Without a workload there are none."""
    written: Mapping[Ref, Origin] = field(default_factory=dict)
    """The objects that are in the files, and not merely assumed."""
    left_out: Sequence[LeftOut] = ()
    """The owners of pods whose controllers are not modelled, unless the user accepts that."""
    accepted: tuple[Acceptance, ...] = ()
    """What the user accepts, in annotations and in the configuration."""
    has_invented_nodes: bool = False
    has_ample_nodes: bool = False
    """Whether the files give no capacity, so that each node is taken to have room for all pods."""
    assumptions: list[str] = field(default_factory=list)
    operators: dict[str, Place] = field(default_factory=dict)
    """Where the timers of each operator are written."""
    fences_nodes: bool = False
    """Whether something gives a dead node the taint `out-of-service`."""
    lines: Lines | None = None
    """Where the settings of the control plane are written."""
    description: Description = field(default_factory=Description)
    """It has the failures and limits of the table of outages, which a fix must not make worse."""
    named: Sequence[Invariant] = ()
    """The invariants that are meant for this check. Those of the configuration may be about other applications."""
    read_spec: Callable[[], ClusterSpec] | None = None
    """Returns the input of the table of outages, without opening a pipe again."""

    @property
    def release(self) -> Release:
        """The release that is searched."""
        return self.choice.model


def read_cluster(
    paths: Sequence[str], invariants: Sequence[Invariant], accepted: Sequence[Acceptance], release: GivenRelease, limits: Limits
) -> ClusterFiles:
    """Read the files of a cluster. A `release` overrides theirs. Raises InvalidInput and LimitReached."""
    if not paths:
        return ClusterFiles(choose_release(release), invariants)
    if paths.count("-") > 1:
        raise InvalidInput("-", None, "expected standard input only once")
    charts = [*filter(_needs_rendering, paths)]
    others = [path for path in paths if path not in charts]
    files = open_files(others, limits, name=paths[0])
    if not _describes_plane(files):
        if files.facts.unrecognised:
            source = files.facts.unrecognised[0]
            raise InvalidInput(source.file, source.line, "expected manifests, or the files of a control plane")
        cluster = ClusterFiles(choose_release(release, list_reported_versions(files.facts.objects)), invariants)
        _add_workloads(cluster, Description(), files.facts, charts, accepted, release, limits)
        return cluster

    def build(tree: Tree) -> ClusterFiles:
        given = convert(strip_sources(tree), Description)
        plane = build_plane(given, tree)
        origin = files.written.origin
        for gap in list_unmodelled(plane, tree):
            files.facts.add_gap(*gap)
        if not files.given.machines:
            note_unknown_zones(files.facts, plane, has_workloads=False)
        gaps = [(name, text) for name, texts in files.facts.gaps.items() for text in texts]
        gaps = [(name, text) for name, text in gaps if name not in given.ignore]
        cluster = ClusterFiles(
            plane.version.choice, [*read_described_invariants(given, origin), *invariants], plane, files.facts.gates, gaps
        )
        lines = Lines(files.written, tree, {text.file: text for text in files.texts})
        cluster.lines = lines
        cluster.description = given
        cluster.fences_nodes = plane.fencing is not None
        for name in plane.operators:
            cluster.operators[name] = structs.replace(lines.locate_key("operators", name, "election"), what=f"operator {name}")
        cluster.assumptions += [f"{name} makes no difference" for name in given.ignore]
        cluster.assumptions += files.facts.scope
        named = [os.path.join(os.path.dirname(origin.file), path) for path in given.workloads]
        # A file that is named twice would define each of its objects twice.
        known = {*map(os.path.realpath, paths)}
        named = [path for path in named if os.path.realpath(path) not in known]
        _add_workloads(cluster, given, files.facts, [*named, *charts], accepted, plane.version.label, limits)
        cluster.read_spec = partial(build_spec, files, [*named, *charts], limits, check_release(release))
        return cluster

    return merge_files(files, check_release(release), build)


def lacks_only_plane(paths: Sequence[str], limits: Limits) -> bool:
    """Return whether some files have workloads, and nothing about a control plane. Raises InvalidInput and LimitReached."""
    others = [path for path in paths if not _needs_rendering(path)]
    files = open_files(others, limits, name="FILE")
    has_workloads = len(others) < len(paths) or any(manifest.value["kind"] in KINDS for manifest in files.facts.objects)
    return has_workloads and not _describes_plane(files)


def has_own_release(paths: Sequence[str], limits: Limits) -> bool:
    """Return whether some files describe a control plane with its version. A pipe is skipped: it cannot be read twice."""
    stored = [path for path in paths if os.path.isfile(path) or os.path.isdir(path)]
    with suppress(InvalidInput, LimitReached):  # The check itself reports that.
        files = open_files([path for path in stored if not _needs_rendering(path)], limits, name="FILE")
        return _describes_plane(files) and files.release is not None
    return False


def _needs_rendering(path: str) -> bool:
    return Path(path).name in RENDERED or path.endswith(".tgz") or any(Path(path, name).is_file() for name in RENDERED)


def _describes_plane(files: Files) -> bool:
    """Whether the files have a control plane. The dump of a managed cluster has only workers."""
    facts = files.facts
    has_servers = any(machine.runs.intersection(SERVING) for machine in facts.running.values())
    return bool(files.written.value or facts.recognised or has_servers)


def _add_workloads(
    cluster: ClusterFiles,
    given: Description,
    facts: Facts,
    paths: Sequence[str],
    accepted: Sequence[Acceptance],
    release: GivenRelease,
    limits: Limits,
) -> None:
    plane = cluster.plane
    # Without known workers, the nodes are those that `kubeproof manifests` would invent.
    uses_machines = plane is not None and not facts.nodes and "zones" not in facts.gaps
    nodes = Nodes(1, 1, given.node_size) if uses_machines else Nodes(size=given.node_size)
    try:
        workloads = load_workloads(paths, cluster.choice, limits)
        inputs = read_workloads(given, facts, workloads, cluster.invariants, release, limits, nodes)
    except OnlyLeftOut as error:
        cluster.gaps = [*cluster.gaps, ("workloads", error.args[2])]
        return
    except NoWorkload as error:
        kinds = {own.value["kind"] for own in facts.objects if own.origin.file not in facts.untimed_files}
        if plane is None or paths or kinds - {"Node", "Pod"}:
            raise InvalidInput(_name_source(facts, paths), None, error.args[2]) from None
        return
    cluster.objects = replace_nodes(inputs.objects, given, plane) if plane and uses_machines else inputs.objects
    if not facts.nodes and LABELS not in given.ignore:
        cluster.gaps = [*cluster.gaps, *[(LABELS, text) for text in list_unplaced_labels(facts, inputs.objects)]]
    cluster.accepted = (*inputs.accepted, *accepted)
    for risk in list_open_risks(replace(inputs, accepted=cluster.accepted), "", ()):
        if risk.effect is Effect.FACT:
            text = f"the search assumes that all objects are accepted and their pods start, but see `kubeproof manifests`: {risk}"
            cluster.gaps = [*cluster.gaps, ("workloads", text)]
    cluster.written = inputs.origins
    cluster.left_out = find_unaccepted(_list_left_out(inputs), cluster.accepted, "failover")
    stand_ins = {stand_in.ref for stand_in in _list_operated(inputs)}
    cluster.objects = [value for value in cluster.objects if make_ref(value) not in stand_ins]
    cluster.has_ample_nodes = (uses_machines or inputs.has_invented_nodes) and not given.node_size
    if inputs.has_invented_nodes and not uses_machines:
        cluster.has_invented_nodes = True
        cluster.assumptions.append(inputs.assumptions[0])
    elif uses_machines and not given.node_size:
        cluster.assumptions.append("each node has capacity for all pods")


def _name_source(facts: Facts, paths: Sequence[str]) -> str:
    return next(iter([*paths, *[manifest.origin.file for manifest in facts.objects]]), "FILE")


def _list_operated(inputs: Inputs) -> list[StandIn]:
    """Return the stand-ins that have pods. Others, such as the autoscaler of KEDA, are objects that the operator creates."""
    return [stand_in for stand_in in inputs.stand_ins if stand_in.ref.kind in KINDS]


def _list_left_out(inputs: Inputs) -> list[LeftOut]:
    """Return the owners whose pods depend on an operator. In a failover, no built-in workload can stand in for that."""
    reason = "the failover of its operator is not modelled; `kubeproof operator` tests that"
    return [*inputs.left_out, *[LeftOut(stand_in.owner, stand_in.manifest.origin, reason) for stand_in in _list_operated(inputs)]]
