"""Turns the files of `kubeproof failover` into a `ClusterSpec`: a plane, its workloads, the failures to try, and the limits."""

import json
import os
import re
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from msgspec import structs

from kubeproof.conformance.manifests.model.properties import PROPERTIES
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.reading.left_out import describe, find_unaccepted
from kubeproof.conformance.manifests.reading.reading import Inputs, NoWorkload, OnlyLeftOut, read_inputs
from kubeproof.conformance.outages.inputs import service_addresses
from kubeproof.conformance.outages.inputs.clients import CLIENTS
from kubeproof.conformance.outages.inputs.description import Description
from kubeproof.conformance.outages.inputs.discovery import is_balancer_file, list_misplaced, open_texts
from kubeproof.conformance.outages.inputs.failures import KINDS, Kind, Maintenance, is_usual, read_kind, read_scripted
from kubeproof.conformance.outages.inputs.flags import ADVERTISE_ADDRESS, EVICTION_TIMEOUT
from kubeproof.conformance.outages.inputs.folders import read_files
from kubeproof.conformance.outages.inputs.layout import build_plane, list_unmodelled
from kubeproof.conformance.outages.inputs.lines import Lines, find_source
from kubeproof.conformance.outages.inputs.merging.long_form import build_long_form
from kubeproof.conformance.outages.inputs.merging.versions import find_reported_version
from kubeproof.conformance.outages.inputs.nodes import (
    describe_default_taint,
    list_unplaced_labels,
    note_unknown_zones,
    replace_nodes,
    require_valid_nodes,
)
from kubeproof.conformance.outages.inputs.parsing import open_text, parse_documents
from kubeproof.conformance.outages.inputs.plane import API_WRITES, Plane
from kubeproof.conformance.outages.inputs.procedures import read_procedure
from kubeproof.conformance.outages.inputs.readers import clients
from kubeproof.conformance.outages.inputs.readers.facts import (
    ENCRYPTED,
    ENDPOINT_TIMERS,
    LABELS,
    MACHINE_ZONES,
    MALFORMED,
    OF_PLACEMENT,
    TRACK_SCRIPT,
    ZONE_LABELS,
    Facts,
    Tree,
    strip_sources,
)
from kubeproof.conformance.outages.inputs.readers.installers import ANSIBLE, KUBESPRAY
from kubeproof.conformance.outages.inputs.readers.texts import Field, Text, reject
from kubeproof.conformance.outages.inputs.records import ELECTED, ENDPOINT, Health
from kubeproof.conformance.outages.inputs.spec import LIMITS, ClusterSpec, read_accepted, read_limits
from kubeproof.conformance.outages.inputs.unsupported import reject_unsupported
from kubeproof.conformance.outages.inputs.webhooks import assess_webhooks
from kubeproof.conformance.outages.inputs.workloads import Workloads
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import is_missing
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.configuration import InvalidKey, convert, reject_key
from kubeproof.conformance.run.settings.names import is_misspelling
from kubeproof.conformance.run.settings.releases import DEFAULT_CHOICE, GivenRelease, ReleaseChoice, choose_release, parse_release
from kubeproof.conformance.systems.kubernetes.inputs.applying.nodes import Nodes
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Location, Origin, Printed
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Loaded, Manifest, read_manifests
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import find_applications
from kubeproof.conformance.systems.kubernetes.invariants import ALWAYS, EVENTUALLY, READABLE, Invariant, read_invariants
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.apiserver.schema.strict import find_repeated_keys

KEYS = {field.encode_name for field in structs.fields(Description)}
TELLING_KEY = re.compile(r'^[{ ]?"?(zones|machines|failures|stories|procedures|require|workloads|from)"?:', re.MULTILINE)
TOP_KEY = re.compile(r'^(?:\{|\{?[ ]{1,2}(?="))?"?([\w-]+)"?:', re.MULTILINE)
OWN_KEY = re.compile(
    r'(?<![\w/.-])(control-plane"?: *\d|runs"?:)|^\W{0,3}(failures|stories|procedures|require|from)"?:', re.MULTILINE
)
OF_MACHINES = ("machine", "silent-machine", "worker", "zone", "partition")
"""The kinds of failures in which all processes of a machine fail together."""


class Files(NamedTuple):
    """A description, which may be empty, and what all other files say."""

    written: Field
    given: Description
    facts: Facts
    texts: Sequence[Text]

    @property
    def release(self) -> GivenRelease:
        """The version of Kubernetes that they name, if any."""
        reported = find_reported_version(self.facts)
        return self.given.release or (reported.content if reported else None)

    @property
    def workload_paths(self) -> list[str]:
        """The paths under the key `workloads`."""
        return [os.path.join(os.path.dirname(self.written.origin.file), path) for path in self.given.workloads]


def read_spec(paths: Sequence[str], limits: Limits, release: str | None = None) -> ClusterSpec:
    """Read a description, the files of a cluster, or both. Raises InvalidInput and LimitReached."""
    files = open_files(paths, limits, name=paths[0])
    facts = files.facts
    if facts.unrecognised and not (files.written.value or facts.recognised or facts.nodes):
        expected = (
            "a description of your cluster (YAML with the key `zones`), the output of `kubectl get -o yaml`, "
            "or the configuration of an installer or a load balancer"
        )
        raise reject(facts.unrecognised[0], f"expected {expected} (`kubeproof help failover.md`)")
    return build_spec(files, files.workload_paths, limits, release)


def build_spec(files: Files, workload_paths: Sequence[str], limits: Limits, release: str | None) -> ClusterSpec:
    """Read the workloads, and merge them with the open files of a cluster. Raises InvalidInput and LimitReached."""
    facts = files.facts
    workloads = load_workloads(workload_paths, parse_release(release or files.release) or DEFAULT_CHOICE, limits)
    clients.read_workloads(facts, [*facts.objects, *[manifest for file in workloads for manifest in file.manifests]])
    service_addresses.read_all(facts, files.texts, [manifest for file in workloads for manifest in file.manifests], limits)
    return merge_files(files, release, lambda tree: _read(tree, files, workloads, limits))


def open_files(paths: Sequence[str], limits: Limits, *, name: str) -> Files:
    """Read each file by itself. Without a description, errors about its keys get this `name`. Raises InvalidInput."""
    description = None
    texts = []
    for text in (text for path in paths for text in open_texts(path, limits)):
        if (document := _find_description(text, limits)) is None:
            texts.append(text)
        elif description is None:
            description = document
        else:
            problem = f"expected one description with these files, but {description.origin.file} is one too"
            raise InvalidInput(text.file, None, problem)
    written = description or Field({}, Origin(name), Text(name, ""))
    try:
        reject_unsupported(written)
        given = convert(written.value, Description)
        _require_files(written)
        require_valid_nodes(given)
        for path in given.sources:
            texts += open_texts(os.path.join(os.path.dirname(written.origin.file), path), limits)
        texts = _drop_repeated(texts, written.within)
        facts = read_files(texts, limits, has_description=description is not None)
        if MALFORMED in given.ignore:  # Stored descriptions ignore encrypted values under that name.
            facts.gaps.pop(ENCRYPTED, None)
        if KUBESPRAY in given.ignore:  # They also ignore any playbook under this one.
            facts.gaps.pop(ANSIBLE, None)
        return Files(written, given, facts, [written.within, *texts, *facts.included])
    except InvalidKey as error:
        raise written.origin.make_error(error.describe(), *error.keys) from None


def _drop_repeated(texts: Sequence[Text], description: Text) -> list[Text]:
    """A folder may have the description that names it, or a file that is also named by itself."""
    seen = {os.path.realpath(text.file) for text in (description, *texts) if text is description or not text.folder}
    kept = []
    for text in texts:
        path = os.path.realpath(text.file)
        if not text.folder or path not in seen:
            kept.append(text)
        seen.add(path)
    return kept


def _require_files(description: Field) -> None:
    """Raise InvalidInput for a missing file. Its reader would not know which line names it."""
    for key in ("from", "workloads"):
        for item in description.get(key).list_items():
            path = os.path.join(os.path.dirname(description.origin.file), str(item.value))
            if item.value == "":
                raise reject(item.source, reject_key(item.keys, "expected a path, got an empty text").describe())
            if is_missing(path):
                error = reject_key(item.keys, f"{path}: cannot be read: No such file or directory")
                raise reject(item.source, error.describe())


def merge_files[Built](files: Files, release: str | None, build: Callable[[Tree], Built]) -> Built:
    """Build something of the long form of some files. An InvalidKey becomes an InvalidInput at the line of its value."""
    written, given, facts, _ = files
    tree: Tree = {}
    try:
        tree = build_long_form(given, written, facts, release)
        return build(tree)
    except InvalidKey as error:
        source = find_source(tree, error.keys)
        if source and source.file != written.origin.file:
            raise reject(source, error.describe()) from None
        raise written.origin.make_error(error.describe(), *error.keys) from None


def group_paths(paths: Sequence[str]) -> list[Sequence[str]]:
    """Return the files of each cluster. Several descriptions are several clusters; any other files belong together."""
    if len(paths) > 1 and all(map(_may_be_description, paths)):
        return [[path] for path in paths]
    return [paths]


def _may_be_description(path: str) -> bool:
    if path == "-" or (os.path.exists(path) and not os.path.isfile(path)):
        return False
    try:
        return _find_description(open_text(path, Limits()), Limits()) is not None
    except InvalidInput:  # It gets a result of its own.
        return True


def _find_description(text: Text, limits: Limits) -> Field | None:
    """Return the content of a file if it is a description, even with mistakes. Raises InvalidInput."""
    if text.folder and not _may_be_ours(text):
        return None
    is_telling = bool(TELLING_KEY.search(text.content))
    if not is_telling and "apiVersion" in text.content:
        return None
    try:
        documents = parse_documents(text, limits)
    except InvalidInput:
        if is_telling:
            raise
        return None
    if not documents:
        return None
    first = Field(*documents[0], text)
    keys = {*first.list_keys()}
    # The files of other tools share a few keys with ours, such as `endpoint`.
    if not keys or keys & {"kind", "apiVersion", "items"} or not (is_telling or 2 * len(keys & KEYS) >= len(keys)):
        return None
    if len(documents) > 1:
        raise documents[1].origin.make_error("expected one document: name the files of other objects in `workloads` or `from`")
    for line, key in find_repeated_keys(first.origin.text):
        raise InvalidInput(first.origin.file, first.origin.first_line + line - 1, f"expected the key {key} only once")
    return first


def _may_be_ours(text: Text) -> bool:
    """Whether a file of a folder may be a description. Vagrant or a chart may have `machines` or `zones`, too."""
    written = {*TOP_KEY.findall(text.content)}
    if written.isdisjoint(KEYS):
        return False
    keys = {next((known for known in sorted(KEYS) if key == known or is_misspelling(key, known)), key) for key in written}
    if 2 * len(keys & KEYS) < len(keys):
        return False
    is_on_top = os.path.samefile(os.path.dirname(text.file), text.folder)
    return bool(OWN_KEY.search(text.content)) or (is_on_top and keys <= KEYS - {"zones", "machines"})


def _has_balanced_candidates(plane: Plane) -> bool:
    return any(process.endpoint == plane.endpoint for component in ELECTED for process in plane.list_processes(component))


def _list_harmless(given: Description, plane: Plane) -> Iterator[str]:
    """Yield the names of the gaps that cannot change a verdict on these failures and limits."""
    if API_WRITES not in given.require and not (given.require and _has_balanced_candidates(plane)):
        yield ENDPOINT_TIMERS
    endpoints = [*plane.writers.values(), *map(plane.get_endpoint, plane.processes)]
    if not any(endpoint.kind == "service" or endpoint.learns for endpoint in endpoints):
        yield ADVERTISE_ADDRESS
    is_healthy = all(process.health is Health.UP for process in plane.processes)
    if (
        is_healthy
        and not (given.stories or given.procedures)
        and all(kind.name in OF_MACHINES for kind in read_kinds(given, plane))
    ):
        yield TRACK_SCRIPT


def _detach(tree: Tree, facts: Facts, workloads: Sequence[str], *, needs_objects: bool) -> Tree:
    """Return a long form that can be stored anywhere. It has the gaps, and refers only to the files of the workloads."""
    files = [*dict.fromkeys(manifest.origin.file for manifest in facts.objects)] if needs_objects else []
    gaps = {name: [*texts] for name, texts in facts.gaps.items()}
    if not all(map(os.path.isfile, files)):
        gaps["workloads"] = ["the objects that came from a pipe (store them in a file, and name it in `from`)"]
    replaced = {
        "from": [os.path.abspath(file) for file in files if os.path.isfile(file)],
        "workloads": [*map(os.path.abspath, workloads)],
        "unread": gaps,
    }
    return {key: inner for key, inner in (tree | replaced).items() if inner}


def _read(tree: Tree, opened: Files, files: Sequence[Loaded], limits: Limits) -> ClusterSpec:
    origin = opened.written.origin
    facts = opened.facts
    lines = Lines(opened.written, tree, {text.file: text for text in opened.texts})
    given = convert(strip_sources(tree), Description)
    paths = opened.workload_paths
    plane = build_plane(given, tree)
    located = [(name, text, source) for name, texts in facts.gaps.items() for text, source in texts.items()]
    located = [gap for gap in located if gap[0] not in (*OF_PLACEMENT, MACHINE_ZONES)]
    located += list_unmodelled(plane, tree)
    gaps = [(name, text) for name, text, _ in located]
    manifests = [manifest for file in files for manifest in file.manifests]
    gaps += [("workloads", text) for text in list_misplaced(paths, manifests, facts, limits)]
    webhooks = assess_webhooks([] if "webhooks" in given.ignore else [*facts.objects, *manifests], plane, given.require)
    gaps += [("webhooks", text) for text in (*webhooks.with_all, *webhooks.with_times)]
    harmless = [*_list_harmless(given, plane)]
    gaps = [(name, text) for name, text in gaps if name not in given.ignore]
    unresolved = [text for name, text in gaps if name == ENDPOINT and not _has_balanced_candidates(plane)]
    aggravations = [*[text for name, text in gaps if name in (CLIENTS, ZONE_LABELS)], *webhooks.with_times]
    unmodelled = [text for name, text in gaps if name not in harmless and text not in (*unresolved, *aggravations)]
    ignorable = [name for name, text in gaps if name not in harmless]
    invariants = tuple(read_described_invariants(given, origin))
    workloads = None
    omitted = []
    stand_ins: list[Ref] = []
    assumptions = [f"{name} makes no difference" for name in given.ignore]
    assumptions += dict.fromkeys(facts.assumptions)
    assumptions += [f"without effect on these failures and limits: {text}" for name, text in gaps if name in harmless]
    assumptions += [f"without effect on these failures and limits: {text}" for text in webhooks.harmless]
    if any(EVICTION_TIMEOUT in process.flags for process in plane.processes):
        assumptions.append("pod-eviction-timeout has no effect, since tolerations decide; current releases reject the flag")
    try:
        inputs = read_workloads(given, facts, files, invariants, plane.version.label, limits, Nodes(1, 1, given.node_size))
    except OnlyLeftOut as error:
        omitted.append(error.args[2])
    except NoWorkload:
        if given.workloads:
            raise
    except InvalidInput as error:
        if given.workloads or not facts.has_stray_workloads:
            raise
        facts.scope.append(f"the workloads beside the control plane were not checked, because of {error}")
    else:
        objects = inputs.objects if facts.nodes else replace_nodes(inputs.objects, given, plane)
        minor = plane.version.choice.unmodelled_minor
        workloads = Workloads(Problem(objects, None, invariants, strict=True, release=plane.release, minor=minor), limits)
        lines = replace(lines, origins=inputs.origins)
        stand_ins += [stand_in.ref for stand_in in inputs.stand_ins]
        omitted += [*workloads.omitted, *map(describe, find_unaccepted(inputs.left_out, inputs.accepted, "node_loss"))]
        for text in [] if facts.nodes else list_unplaced_labels(facts, objects):
            facts.add_gap(LABELS, text)
        assumptions += workloads.assumptions
        assumptions += (
            inputs.assumptions if facts.nodes else [*_restate_nodes(inputs, given), *describe_default_taint(given, plane)]
        )
    if invariants and not workloads:
        raise invariants[0].make_error("expected `workloads` for an invariant to be about")
    profiles = workloads.profiles if workloads else ()
    if not opened.given.machines:
        note_unknown_zones(facts, plane, has_workloads=bool(profiles))
    unread = {name: [*texts] for name, texts in facts.gaps.items() if name not in given.ignore}
    unread_pods = [*[text for name in OF_PLACEMENT for text in unread.get(name, ())], *webhooks.with_pods]
    spec = ClusterSpec(
        plane,
        read_kinds(given, plane),
        tuple(read_scripted(plane, name, steps) for name, steps in given.stories.items()),
        read_limits(given, plane, has_workloads=bool(profiles or omitted)),
        workloads,
        profiles,
        invariants,
        tuple(unmodelled),
        tuple(omitted),
        tuple(assumptions),
        unresolved=tuple(unresolved),
        aggravations=tuple(aggravations),
        unread_pods=tuple(unread_pods if profiles else ()),
        unread_zones=tuple(unread.get(MACHINE_ZONES, ())),
        ignorable=tuple(dict.fromkeys(ignorable)),
        are_members_known=_are_members_known(opened, dict(gaps)),
        stand_ins=frozenset(stand_ins),
        long_form=_detach(tree, facts, paths, needs_objects=bool(profiles or omitted or invariants or any(webhooks))),
        maintenance=_read_maintenance(given, tree, plane),
        unread_sources=tuple(source for name, _, source in located if source and name in ignorable),
        facts=facts,
        scope=tuple(facts.scope),
        lines=lines,
    )
    return replace(spec, accepted=read_accepted(given, spec))


def _are_members_known(opened: Files, gaps: Collection[str]) -> bool:
    """Whether the members of etcd are certain. A list that was set aside may still be right if nothing else counts them."""
    facts, given = opened.facts, opened.given
    if facts.members:
        return True
    is_counted = given.zones or given.machines or facts.counts or facts.running or facts.has_local_etcd
    return "zones" not in gaps and bool(is_counted or not facts.member_lists)


def _read_maintenance(given: Description, tree: Tree, plane: Plane) -> Maintenance:
    for name, steps in given.procedures.items():
        if name in given.stories:
            raise reject_key(("procedures", name), "expected a name that no story has")
        read_procedure(plane, name, steps, ("procedures", name))
    origin = "assumed"
    if given.replacement:
        origin = f"from {tree['replacement'].source}"
    elif given.distribution:
        origin = f"from {tree['distribution'].source}"
    return Maintenance(given.replacement or plane.version.distribution, origin, given.self_hosted, given.procedures)


def read_kinds(given: Description, plane: Plane) -> tuple[Kind, ...]:
    """Return the kinds of failure that a description selects, or else the usual ones. Raises InvalidKey."""
    if given.failures is None:
        return tuple(Kind(name, is_requested=False) for name in KINDS if is_usual(plane, name))
    if not (given.failures or given.stories or given.procedures):
        raise reject_key(("failures",), "expected a failure or a story")
    return tuple(dict.fromkeys(read_kind(text, ("failures", number)) for number, text in enumerate(given.failures)))


def read_described_invariants(given: Description, origin: Origin) -> Iterator[Invariant]:
    """Yield the invariants of a description. Raises InvalidInput."""
    for when, expressions, others in ((ALWAYS, given.always, {}), (EVENTUALLY, given.eventually, given.always)):
        taken = (*LIMITS, *given.operators, *given.clients, *PROPERTIES, *others)
        for invariant in read_invariants(expressions, origin.file, partial(origin.find_line, when), field=when, taken=taken):
            yield replace(invariant, is_eventual=when == EVENTUALLY).resolve(READABLE)


def load_workloads(paths: Sequence[str], choice: ReleaseChoice, limits: Limits) -> list[Loaded]:
    """Read manifests, and render charts and kustomizations. Raises InvalidInput and LimitReached."""
    for path in filter(os.path.isfile, paths):
        # The usual error would quote the start of the file, which may have a password.
        if not path.endswith(".tgz") and is_balancer_file(open_text(path, limits)):
            raise InvalidInput(path, None, "expected workloads, got the file of a balancer: name it in `from`")
    applications = find_applications(paths, limits) if paths else []
    files = [file for application in applications for file in application.aim_at(choice, limits).render(limits, None, None)]
    return [Loaded(str(file), tuple(read_manifests([file], limits))) for file in files]


def read_workloads(
    given: Description,
    facts: Facts,
    files: Sequence[Loaded],
    invariants: Sequence[Invariant],
    release: GivenRelease,
    limits: Limits,
    nodes: Nodes,
) -> Inputs:
    """Read the workloads and the objects of a dump. Without Nodes, they get `nodes` that suit them. Raises NoWorkload."""
    for key, value in (("node-size", given.node_size), ("schedulable-control-plane", given.schedulable_control_plane)):
        if facts.nodes and value is not None:
            raise reject_key((key,), "expected either this key or the Nodes of a dump, got both")
    if "release" in given.ignore:
        release = choose_release(release).model
    try:
        return read_inputs(
            [*files, _print([own for own in facts.objects if own.origin.file not in facts.untimed_files])],
            limits,
            nodes=Nodes() if facts.nodes else nodes,
            resources=[kind.plural for invariant in invariants for kind in invariant.kinds],
            release=release,
        )
    except InvalidInput as error:
        if error.args[0] == "--nodes":
            raise reject_key(("workloads",), "expected no Nodes here: name their files in `from`") from None
        raise


def _print(manifests: Sequence[Manifest]) -> Printed:
    """Return some objects as one file, in which each keeps the location of its name."""
    locations = {
        (found.value["kind"], found.name): Location(found.origin.file, found.origin.find_line("metadata", "name"))
        for found in manifests
    }
    text = json.dumps([manifest.value for manifest in manifests])
    return Printed("from", text.encode(), lambda kind, name, *_: locations[kind, name])


def _restate_nodes(inputs: Inputs, given: Description) -> list[str]:
    """Return the assumptions, with one about all nodes in place of those about the generated one."""
    others = [text for text in inputs.assumptions[1:] if text not in inputs.label_assumptions]
    return [f"each node has {given.node_size or 'capacity for all pods'}, and the labels that they select", *others]
