"""Reads all that an exploration starts from, and says what it has assumed and omitted."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs import admission, dumps, environment
from kubeproof.conformance.systems.kubernetes.inputs.applications import Application
from kubeproof.conformance.systems.kubernetes.inputs.custom import LeftOut, StandIn, expand
from kubeproof.conformance.systems.kubernetes.inputs.decoding import DECISIVE, WEBHOOKS, Decoder, Found, template_of
from kubeproof.conformance.systems.kubernetes.inputs.descriptions import Description
from kubeproof.conformance.systems.kubernetes.inputs.documents import Origin, Printed
from kubeproof.conformance.systems.kubernetes.inputs.files import read_manifests
from kubeproof.conformance.systems.kubernetes.inputs.jobs import revive_finished_jobs, take_selected_hooks
from kubeproof.conformance.systems.kubernetes.inputs.nodes import Nodes, completed, invented
from kubeproof.conformance.systems.kubernetes.inputs.replicas import replicas_of, scaled
from kubeproof.conformance.systems.kubernetes.manifests.accepted import Acceptance, annotated, read_annotations
from kubeproof.conformance.systems.kubernetes.manifests.changing import (
    Release,
    derive_change,
    describe_change,
    find_demanding,
    is_pruned,
    keeps_replicas,
    merge_workloads,
    note_server_side_apply,
    require_updates,
)
from kubeproof.conformance.systems.kubernetes.manifests.cluster.needs import validate_needs
from kubeproof.conformance.systems.kubernetes.manifests.left_out import describe, explain, find_unaccepted
from kubeproof.conformance.systems.kubernetes.manifests.problem import Change
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.conformance.systems.kubernetes.objects.sentences import counted, listed
from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.release import MIXED
from kubeproof.impl.release import Release as KubernetesRelease

NAMED_MAX = 5
OF_NODES = ("Pod", "ReplicaSet", "ControllerRevision", "PersistentVolume", "CSINode", "VolumeAttachment")
"""The saved objects that tell where pods run."""
ABOUT_PODS = ("PodDisruptionBudget", "HorizontalPodAutoscaler", "ResourceQuota", "LimitRange")


class NoWorkload(InvalidInput):
    """The manifests have nothing to explore."""


class OnlyPolicies(NoWorkload):
    """The manifests have no workload, but budgets, autoscalers or quotas, which may change the verdict of other manifests."""


class OnlyLeftOut(NoWorkload):
    """All pods of the manifests belong to objects that cannot be explored."""


@dataclass(frozen=True, slots=True)
class Inputs:
    """The objects of a Problem, and what a report says about them."""

    objects: tuple[Json, ...]
    old: tuple[Json, ...] | None = None
    origins: Mapping[Ref, Origin] = field(default_factory=dict)
    assumptions: tuple[str, ...] = ()
    not_modelled: tuple[str, ...] = ()
    accepted: tuple[Acceptance, ...] = ()
    application: Application | None = None
    """What the objects were read or rendered from."""
    change: Change = field(default_factory=Change)
    former_change: Change = field(default_factory=Change)
    """What applying the deployed version once more would do."""
    stand_ins: tuple[StandIn, ...] = ()
    left_out: tuple[LeftOut, ...] = ()
    notes: tuple[str, ...] = ()

    def reason_to_accept(self, property_: str, event: str, refs: Iterable[Ref]) -> str | None:
        """The user's reason to accept a violation that concerns these objects; None if it is not accepted."""
        concerned = [*refs]
        concerned += [each.owner for each in self.stand_ins if each.ref in concerned]
        return next((each.reason for each in self.accepted if each.covers(property_, event, concerned)), None)


def read_inputs(
    paths: Sequence[str | Printed],
    limits: Limits,
    *,
    deployed: Sequence[str | Printed] = (),
    nodes: Nodes = Nodes(),  # noqa: B008 (it is immutable)
    namespace: str | None = None,
    accepted: Iterable[Acceptance] = (),
    resources: Collection[str] = (),
    is_strict: bool = True,
    kinds: Sequence[Description] = (),
    release: KubernetesRelease = MIXED,
) -> Inputs:
    """Read manifests or a dump, and the `deployed` version if there is one. Raises InvalidInput and LimitReached.

    `resources` are read in addition to those that decide where pods run.
    """
    if [*paths, *deployed].count("-") > 1:
        raise InvalidInput("-", None, "expected standard input only once")
    decoder = Decoder((*DECISIVE, *WEBHOOKS.values(), *resources), is_strict, release)
    old_decoder = Decoder(decoder.resources, is_strict=False, release=release)
    old = _version(expand(old_decoder.decoded(read_manifests(deployed, limits), namespace), old_decoder, kinds).objects)
    expansion = expand(decoder.decoded(read_manifests(paths, limits), namespace), decoder, kinds)
    given = expansion.objects + take_selected_hooks(decoder, expansion.objects, namespace)
    new = _version(merge_workloads(old, given), filter(keeps_replicas, old))
    accepted = [*accepted]
    for ref, manifest in decoder.custom:
        accepted += read_annotations(ref, manifest.origin, manifest.metadata.get("annotations"))
    if not any(template_of(each.value) for each in new):
        if unaccepted := find_unaccepted(expansion.left_out, accepted, ""):
            raise OnlyLeftOut(str(paths[0]), None, explain(unaccepted))
        if expansion.left_out:
            raise NoWorkload(str(paths[0]), None, "all its owners of pods are accepted as left_out: omit it from the check")
        problem = f"expected a Deployment, StatefulSet or DaemonSet, got {_contents(new, decoder)}"
        if any(each.kind.name in ABOUT_PODS for each in new):
            raise OnlyPolicies(str(paths[0]), None, problem)
        raise NoWorkload(str(paths[0]), None, problem)
    said = [*decoder.remarks.values(), *[f"{each.owner} is explored as {each.ref}" for each in expansion.stand_ins]]
    has_nodes = any(each.kind.name == "Node" for each in (*new, *old))
    if has_nodes and any(nodes):
        option = "--nodes" if nodes.number else "--zones" if nodes.zones else "--node-size"
        raise InvalidInput(option, None, "expected either this option or Nodes in the input, got both")
    if not has_nodes:
        said += ["the input has no Nodes, so its pods are placed anew"] * any(map(_is_placed, (*new, *old)))
        new = _unplaced(new)
        old = _unplaced(old)
    _require_predecessors(old, new)
    refs = {each.ref for each in new}
    # What a cluster has stays when new manifests are applied to it. Its pods are only where the exploration starts.
    kept = [each for each in old if each.ref not in refs and not is_pruned(each)]
    validate_needs(old, new)
    validate_needs(new, kept)
    added = environment.assumed([*old, *new])
    shared = [each for each, _ in added]
    releases = Release(old, old_decoder.unread), Release(new, decoder.unread)
    admission.validate([*shared, *old])
    require_updates(*releases, shared, limits)
    admission.validate([*shared, *kept, *new])
    limits.check()
    change = derive_change(*releases) if deployed else Change()
    if deployed:
        said += describe_change(change, *releases)
    if not has_nodes:
        machines, sentences = invented(nodes, [*find_demanding(old, new)])
        shared = [*machines, *shared]
        said = [*sentences, *said]
    objects = [
        *shared,
        *[each for each in kept if not (each.kind.name in OF_NODES[:3] and dumps.controller_of(each.value))],
        *new,
    ]
    return Inputs(
        tuple(admission.without_addresses(each.value) for each in objects),
        tuple(admission.without_addresses(each.value) for each in (*shared, *old)) if deployed else None,
        {each.ref: each.origin for each in (*old, *new) if each.origin},
        (*said, *_shortened(added), *_lacking([*old, *new]), *_selecting_nothing(objects)),
        (*_omitted(decoder), *map(describe, expansion.left_out)),
        (*accepted, *[acceptance for each in objects for acceptance in annotated(each)]),
        change=change,
        former_change=derive_change(releases[0], releases[0]),
        stand_ins=tuple(expansion.stand_ins),
        left_out=tuple(expansion.left_out),
        notes=tuple(note_server_side_apply(*releases)),
    )


def _version(objects: Iterable[Found], before: Iterable[Found] = ()) -> list[Found]:
    """The objects of one version, each once, as they are soon after they were applied."""
    found: dict[Ref, Found] = {}
    for each in objects:
        earlier = found.setdefault(each.ref, each)
        if earlier.value != each.value and not (earlier.is_saved and each.is_saved):
            hint = ": to change a cluster, give its dump with --from" * (earlier.is_saved or each.is_saved)
            raise admission.invalid(each, f"expected this object once, but {earlier.origin} has another version of it{hint}")
    found |= {each.ref: each for each in revive_finished_jobs([*found.values()])}
    running = [completed(each) if each.kind.name == "Node" else each for each in found.values() if not dumps.is_finished(each)]
    running = [*scaled(running, replicas_of(before))]
    return [*running, *dumps.missing_replica_sets(running)]


def _require_predecessors(old: Sequence[Found], new: Sequence[Found]) -> None:
    """A workload whose pods run is rolled out, not installed. That needs its deployed version, which a dump may lack."""
    deployed = {each.ref for each in old}
    owners = {dumps.controller_of(each.value) for each in (*old, *dumps.missing_replica_sets([*old, *new]))}
    for each in new:
        if each.ref in owners and each.ref not in deployed:
            raise admission.invalid(
                each, f"the dump of --from has its pods, but not its deployed version: add {each.kind.plural}"
            )


def _is_placed(found: Found) -> bool:
    return found.is_saved and found.kind.name == "Pod"


def _unplaced(objects: Iterable[Found]) -> list[Found]:
    """The objects without all that ties them to the nodes of their cluster."""
    found = []
    for each in objects:
        is_own_set = each.kind.name == "ReplicaSet" and not dumps.controller_of(each.value)
        if each.is_saved and each.kind.name == "PersistentVolumeClaim":
            spec = {name: value for name, value in each.value["spec"].items() if name != "volumeName"}
            metadata = {"name": each.ref.name, "namespace": each.ref.namespace}
            found.append(each._replace(value=each.value | {"metadata": metadata, "spec": spec, "status": {}}, is_saved=False))
        elif not each.is_saved or each.kind.name not in OF_NODES or is_own_set:
            found.append(each)
    return found


def _shortened(added: Sequence[environment.Assumed]) -> Iterator[str]:
    """The sentences about the first objects of each kind. A dump without claims may lack hundreds."""
    for kind, count in Counter(each.kind.name for each, _ in added).items():
        yield from [sentence for each, sentence in added if each.kind.name == kind][:NAMED_MAX]
        if count > NAMED_MAX:
            yield f"the same is assumed of {count - NAMED_MAX} more objects of the kind {kind}"


def _lacking(objects: Sequence[Found]) -> Iterator[str]:
    """A dump does not tell whether its cluster has no object of a kind, or its command has not asked for them."""
    if any(each.is_saved and each.kind.name == "Node" for each in objects):
        present = {each.kind.plural for each in objects}
        if missing := [each for each in ("pods", "services", "poddisruptionbudgets") if each not in present]:
            yield f"the cluster has no {' and no '.join(missing)}, since the dump has none"


def _selecting_nothing(objects: Sequence[Found]) -> Iterator[str]:
    """A Service or a budget with a misspelt selector guarantees nothing, so nothing can violate it."""
    labels: dict[str, list[Mapping[str, str]]] = {}
    for each in objects:
        if template := template_of(each.value):
            labels.setdefault(each.ref.namespace, []).append(template.get("metadata", {}).get("labels", {}))
    for each in objects:
        selector = each.value.get("spec", {}).get("selector")
        if each.is_saved or not (each.kind.name == "PodDisruptionBudget" or (each.kind.name == "Service" and selector)):
            continue
        if each.kind.name == "Service":  # Controllers add labels to pods, such as the name of a pod of a StatefulSet.
            selector = {"matchLabels": {key: value for key, value in selector.items() if "statefulset.kubernetes.io/" not in key}}
        if not any(map(selector_of(selector).matches, labels.get(each.ref.namespace, ()))):
            yield f"{each.origin}: {each.ref} selects no pod in the namespace {each.ref.namespace} of these manifests"


def _omitted(decoder: Decoder) -> Iterator[str]:
    yield from (f"{count} {kind}" for kind, count in sorted(decoder.ignored.items()))
    if hooks := [
        str(each) for each in decoder.hooks if each.value["kind"] in ("Pod", "Job", "Deployment", "StatefulSet", "DaemonSet")
    ]:
        more = [counted(len(hooks) - NAMED_MAX, "other")] * (len(hooks) > NAMED_MAX)
        yield f"hooks and tests of Helm: {listed([*hooks[:NAMED_MAX], *more])}"


def _contents(objects: Iterable[Found], decoder: Decoder) -> str:
    kinds = Counter(each.kind.name for each in objects) + decoder.ignored
    return f"only {listed(sorted(kinds)[:NAMED_MAX])}" if kinds else "none"
