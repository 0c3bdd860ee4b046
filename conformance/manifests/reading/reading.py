"""Turns the files given to `kubeproof manifests` into a complete, validated set of objects to explore.

Manifests rarely describe a whole cluster. `read_inputs` drives the modules of `inputs/` to fill the gaps: it decodes the
objects, replaces known custom resources by built-in stand-ins, adds the objects that they refer to but lack, and generates
nodes if there are none. With `--from` it does the same for the deployed version, and compares the two (`changing`).

Everything that it assumes or omits on the way becomes a sentence in `Inputs`, so that the report can say what a verdict rests
on. A *saved* object is one from a dump of a live cluster.
"""

from collections import Counter
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property

from kubeproof.conformance.manifests.applications.ledger import record, record_values
from kubeproof.conformance.manifests.model.cluster.needs import validate_needs
from kubeproof.conformance.manifests.problem import Change
from kubeproof.conformance.manifests.reading.accepted import (
    EXTERNAL,
    LEFT_OUT,
    WITHDRAWN,
    Acceptance,
    parse_annotated,
    read_annotations,
)
from kubeproof.conformance.manifests.reading.app_version import AppVersion
from kubeproof.conformance.manifests.reading.changing import (
    find_demanding,
    find_rejected_updates,
    find_strategy_conflicts,
    is_pruned,
    keeps_replicas,
    merge_workloads,
)
from kubeproof.conformance.manifests.reading.left_out import describe, find_unaccepted, report_left_out
from kubeproof.conformance.manifests.reading.replacements import replace_by_hand, require_accepted
from kubeproof.conformance.manifests.review.citing import WrittenField
from kubeproof.conformance.manifests.review.releases import find_unmodelled, validate_unread
from kubeproof.conformance.manifests.review.review import Review, review
from kubeproof.conformance.manifests.review.risks import Effect, Risk
from kubeproof.conformance.manifests.review.slips import find_slips
from kubeproof.conformance.manifests.settings import Settings
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.gaps import Gap
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.releases import DEFAULT_CHOICE, GivenRelease, ReleaseChoice, choose_release
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.applying import admission, dumps, environment
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import guess_deployer, is_applied, is_hook
from kubeproof.conformance.systems.kubernetes.inputs.applying.jobs import add_hooks, revive_finished_jobs
from kubeproof.conformance.systems.kubernetes.inputs.applying.merging import read_written
from kubeproof.conformance.systems.kubernetes.inputs.applying.nodes import Nodes, complete_node, generate_nodes
from kubeproof.conformance.systems.kubernetes.inputs.applying.replicas import collect_replicas, resolve_replicas
from kubeproof.conformance.systems.kubernetes.inputs.custom_kinds.custom import Expansion, LeftOut, StandIn, expand
from kubeproof.conformance.systems.kubernetes.inputs.custom_kinds.descriptions import Description
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import (
    DECISIVE,
    WEBHOOKS,
    Decoder,
    Found,
    find_pod_template,
)
from kubeproof.conformance.systems.kubernetes.inputs.decoding.reported_versions import choose_releases, list_reported_versions
from kubeproof.conformance.systems.kubernetes.inputs.decoding.versions import get_api_group
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Origin
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest, Readable, get_mapping, read_manifests
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.demands import account_for_objects, make_demand
from kubeproof.conformance.systems.kubernetes.invariants.kinds import is_modelled
from kubeproof.conformance.systems.kubernetes.invariants.presence import collect_kinds
from kubeproof.conformance.systems.kubernetes.invariants.static import (
    Assessment,
    assess,
    list_handed_over,
    list_resources,
    read_as_written,
)
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref

NAMED_MAX = 5
DUMP_AS_DEPLOYED = ": to change a cluster, give its dump with --from, or as `from` in kubeproof.toml"
PLACEMENT_KINDS = ("Pod", "ReplicaSet", "ControllerRevision", "PersistentVolume", "CSINode", "VolumeAttachment")
"""The kinds whose objects in a dump record where pods run."""
POLICY_KINDS = ("PodDisruptionBudget", "HorizontalPodAutoscaler", "ResourceQuota", "LimitRange")


class NoWorkload(InvalidInput):
    """The manifests have nothing to explore."""


class OnlyPolicies(NoWorkload):
    """The manifests have no workload, but budgets, autoscalers or quotas, which may change the verdict of other manifests."""


class OnlyLeftOut(NoWorkload):
    """All pods of the manifests belong to objects that cannot be explored."""

    def __init__(self, where: str, gap: Gap) -> None:
        super().__init__(where, None, gap.reason)
        self.gap = gap

    def __reduce__(self) -> tuple[type[OnlyLeftOut], tuple[str, Gap]]:
        return OnlyLeftOut, (self.args[0], self.gap)


@dataclass(frozen=True)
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
    deployer: Deployer | None = None
    risks: tuple[Risk, ...] = ()
    inherited: Collection[Hashable] = ()
    """The keys of the risks, and the owners that are left out, which the deployed version has equally."""
    has_invented_nodes: bool = False
    cluster_assumption: str = ""
    """The one of `assumptions` that counts the invented nodes."""
    label_assumptions: tuple[str, ...] = ()
    """Those that tell the labels of the invented nodes."""
    node_size: str | None = None
    has_workloads: bool = True
    changed: Collection[Ref] = ()
    """The objects that are written otherwise than in the deployed version."""
    lost: Collection[Ref] = ()
    """The owners that are left out, although their pods are explored in the deployed version."""
    guessed: Mapping[Ref, str] = field(default_factory=dict)
    """The objects that are explored with a guess, each with the field that has no usable value."""
    base_error: str = ""
    """Why the deployed version, which exists, cannot be read. No violation is then known to be new."""
    gaps: tuple[Gap, ...] = ()
    """The gaps that all events have."""
    forbidden: Collection[str] = (LEFT_OUT,)
    """The pseudo properties whose risks and omissions are gaps."""
    assessment: Assessment = field(default_factory=Assessment)
    blind_invariants: Mapping[str, str] = field(default_factory=dict)
    """The invariants that cannot hold, since what they ask about may be in another application, each with that reason."""
    given: Sequence[tuple[Ref, Manifest]] = ()
    """All objects as they are written, of any kind."""
    formerly_given: Sequence[tuple[Ref, Manifest]] = ()
    choice: ReleaseChoice = DEFAULT_CHOICE
    former_choice: ReleaseChoice | None = None
    """The release of the deployed version, if it differs."""
    computed: Collection[str] = field(default=(), repr=False)
    """The words that charts have computed from the values of `--set`, and that no output may show."""
    causes: Mapping[tuple[str, str, Ref | None], Collection[str]] = field(default_factory=dict)
    """The names of the causes that the search has found, by the event, the property and the object that violates it."""

    @cached_property
    def by_ref(self) -> Mapping[Ref, Json]:
        """The objects by their references. A dump has thousands of them, and each violation looks up a few."""
        return {make_ref(value): value for value in self.objects}

    def add_deployed(self, deployed: Inputs) -> Inputs:
        """Return the inputs with the objects of another version as the deployed ones."""
        return replace(self, old=deployed.objects, formerly_given=deployed.given, origins={**deployed.origins, **self.origins})

    def list_written(self, invariants: Sequence[Invariant]) -> list[Json]:
        """Return the objects that some invariants may read, and that are written and not merely assumed. Raises InvalidInput."""
        return self._select_written(self.objects, self.given, invariants)

    def _select_written(
        self, objects: Iterable[Json], given: Sequence[tuple[Ref, Manifest]], invariants: Sequence[Invariant]
    ) -> list[Json]:
        modelled = [value for value in filter(is_modelled, objects) if make_ref(value) in self.origins]
        return [*modelled, *[manifest.value for manifest in read_as_written(given, invariants)]]

    def assess(
        self, invariants: Sequence[Invariant], former: Sequence[Invariant], events: Sequence[str], *, knows_deployed: bool
    ) -> Inputs:
        """Add what the invariants say of the objects that are written. Raises InvalidInput."""
        new = self.list_written(invariants)
        old = self._select_written(self.old or (), self.formerly_given, [*invariants, *former])
        origins = dict(self.origins)
        accepted = [*self.accepted]
        for manifest in read_as_written(self.given, invariants):
            origins.setdefault(make_ref(manifest.value), manifest.origin)
            accepted += read_annotations(make_ref(manifest.value), manifest.origin, manifest.metadata.get("annotations"))
        assessment = assess(invariants, former, new, old, events, knows_deployed=knows_deployed)
        record(account_for_objects(invariants, new, [ref.namespace for ref, _ in self.given]))
        record_values("objects", collect_kinds(filter(is_modelled, new)))  # A pull request may read no more than this.
        # What needs no search is the same in every event.
        record(Account(used={make_demand(each, f"event {event}") for each in assessment.evaluated for event in each.events}))
        return replace(self, origins=origins, accepted=tuple(accepted), assessment=assessment)

    def find_acceptance_reason(
        self, property_: str, event: str, refs: Iterable[Ref], *, needs_delay: bool = False, cause: str = "", is_sole: bool = True
    ) -> str | None:
        """Return the user's reason for accepting a violation that concerns these objects, or None if it is not accepted."""
        concerned = self.add_owners(refs)
        for entry in self.accepted:
            if entry.covers(property_, event, concerned, needs_delay=needs_delay, cause=cause, is_sole=is_sole):
                return entry.reason
        return None

    def add_owners(self, refs: Iterable[Ref]) -> list[Ref]:
        """Return some objects, and the custom ones for which they stand."""
        concerned = [*refs]
        return concerned + [stand_in.owner for stand_in in self.stand_ins if stand_in.ref in concerned]


def read_inputs(
    paths: Sequence[Readable],
    limits: Limits,
    *,
    deployed: Sequence[Readable] = (),
    nodes: Nodes = Nodes(),  # noqa: B008 (it is immutable)
    namespace: str | None = None,
    accepted: Iterable[Acceptance] = (),
    resources: Collection[str] = (),
    is_strict: bool = True,
    kinds: Sequence[Description] = (),
    release: GivenRelease | ReleaseChoice = None,
    former_release: ReleaseChoice | None = None,
    deployer: Deployer | None = None,
    unscaled: Collection[Ref] = (),
    formerly_unscaled: Collection[Ref] = (),
    needs_workload: bool = True,
    is_release_guessed: bool = False,
    helm: int | None = None,
) -> Inputs:
    """Read manifests or a dump, and the `deployed` version if there is one. Raises InvalidInput and LimitReached.

    `resources` are read in addition to those that decide where pods run. Without a `deployer`, the annotations suggest one.
    It leaves the replicas of `unscaled` workloads to their autoscalers. `helm` is its major version, if that is known.
    The deployed version is judged in its `former_release`, so that it does not excuse what an upgrade of Kubernetes breaks.
    """
    if [*paths, *deployed].count("-") > 1:
        raise InvalidInput("-", None, "expected standard input only once")
    old_manifests = [*read_manifests(deployed, limits)]
    manifests = [*read_manifests(paths, limits)]
    former_choice, choice = choose_releases(former_release, old_manifests, release, manifests)
    decoder = Decoder((*DECISIVE, *WEBHOOKS.values(), *resources), is_strict, choice)
    old_decoder = Decoder(decoder.resources, is_strict=False, choice=former_choice)
    before = expand(old_decoder.decode_all(old_manifests, namespace), old_decoder, kinds)
    expansion = expand(decoder.decode_all(manifests, namespace), decoder, kinds)
    _record_reading(decoder, expansion)
    deployer = deployer or _assume_deployer(decoder)
    if helm and deployer.tool == "helm" and deployer.applies_on_server is None:
        deployer = deployer._replace(applies_on_server=helm >= 4)
    old = _assemble_version(add_hooks(before.objects, old_decoder, deployer, namespace))
    given = add_hooks(expansion.objects, decoder, deployer, namespace)
    new = _assemble_version(merge_workloads(old, given), filter(keeps_replicas, old))
    accepted = [*accepted]
    for ref, manifest in (*decoder.custom, *decoder.unread.items()):
        accepted += read_annotations(ref, manifest.origin, manifest.metadata.get("annotations"))
    has_workloads = any(find_pod_template(found.value) for found in new)
    if needs_workload and not has_workloads:
        raise _explain_no_workload(str(paths[0]), new, decoder, expansion.left_out, accepted)
    warned = {key for key, slip in decoder.slips.items() for found in new if found.origin == slip.origin and not found.is_saved}
    assumptions = [text for key, text in decoder.remarks.items() if key not in warned]
    assumptions += [f"{found.owner} is explored as {found.ref}" for found in expansion.stand_ins]
    if former_choice != choice:
        assumptions.append(f"the change moves the cluster from Kubernetes {former_choice.label} to {choice.label}")
    if choice.is_reported:
        assumptions.append(f"the control plane runs Kubernetes {choice.label}, the latest version in the dump (--release)")
    has_nodes = any(found.kind.name == "Node" for found in (*new, *old))
    if has_nodes and any(nodes):
        if nodes.number:
            option = "--nodes"
        elif nodes.zones:
            option = "--zones"
        else:
            option = "--node-size"
        raise InvalidInput(option, None, "expected either this option or Nodes in the input, got both")
    if not has_nodes:
        if any(map(_is_placed, (*new, *old))):
            assumptions.append("the input has no Nodes, so its pods are placed anew")
        new = _strip_placement(new)
        old = _strip_placement(old)
    _require_predecessors(old, new)
    refs = {found.ref for found in new}
    # What a cluster has stays when new manifests are applied to it. Its pods are only where the exploration starts.
    kept = [found for found in old if found.ref not in refs and not is_pruned(found)]
    validate_needs(old, new)
    validate_needs(new, kept)
    added = environment.assume_missing([*old, *new])
    shared = [found for found, _ in added]
    versions = (
        AppVersion(old, old_decoder.unread, old_decoder.given, is_release_guessed),
        AppVersion(new, decoder.unread, decoder.given, is_release_guessed),
    )
    for each in dict.fromkeys([former_choice, choice]):  # The rollout starts from the deployed version in the new release.
        admission.validate([*shared, *old], each)
    accepted += [acceptance for found in (*kept, *new) for acceptance in parse_annotated(found)]
    replaced = [
        require_accepted(ref, error, accepted)
        for ref, error in find_rejected_updates(*versions, shared, limits, choice.model, deployer)
    ]
    old = replace_by_hand(*versions, [fact.ref for fact in replaced])
    admission.validate([*shared, *kept, *new], choice)
    left_out = [*expansion.left_out]
    if not has_workloads:
        policies = [found for found in new if found.kind.name in POLICY_KINDS]
        left_out += [LeftOut(found.ref, found.origin, "its workloads are not in this application") for found in policies]
    if choice.is_known:
        validate_unread(decoder, limits)
    left_out += find_unmodelled(decoder)
    left_out += find_unmodelled(replace(old_decoder, choice=choice))
    limits.check()
    sentences: list[str] = []
    about_labels: list[str] = []
    if has_workloads and not has_nodes:
        machines, sentences, about_labels = generate_nodes(nodes, [*find_demanding(old, new)])
        shared = [*machines, *shared]
        assumptions = [*sentences, *assumptions]
    objects = [
        *shared,
        # Pods, ReplicaSets and ControllerRevisions that a controller has made belong only to the deployed version.
        *[found for found in kept if not (found.kind.name in PLACEMENT_KINDS[:3] and dumps.find_controller_ref(found.value))],
        *new,
    ]
    owners = {stand_in.ref: stand_in.owner for stand_in in expansion.stand_ins}

    def is_external(target: Ref, user: Ref) -> bool:
        return any(entry.covers(EXTERNAL, "", [target, owners.get(user, user)]) for entry in accepted)

    current = review(versions[0] if deployed else None, versions[1], deployer, decoder, is_external, unscaled)
    former = review(versions[0], versions[0], deployer, replace(decoder, choice=former_choice), is_external, formerly_unscaled)
    assumptions += current.assumptions
    slips = [*_select_slips(find_slips(versions[1], objects, decoder), current, is_external)]
    if left_out or not has_workloads:  # A selector may be meant for the pods that are not explored.
        slips = [slip._replace(effect=Effect.REMARK) for slip in slips]
    written = {ref: manifest.value for ref, manifest in decoder.given}
    deployed_as = {ref: manifest.value for ref, manifest in old_decoder.given}
    changed = {ref for ref in written | deployed_as if written.get(ref) != deployed_as.get(ref)}
    if former_choice != choice:
        changed |= {owner.ref for owner in find_unmodelled(decoder)} - {owner.ref for owner in find_unmodelled(old_decoder)}
    return Inputs(
        tuple(admission.strip_addresses(found.value) for found in objects),
        tuple(admission.strip_addresses(found.value) for found in (*shared, *old)) if deployed else None,
        {found.ref: found.origin for found in (*old, *new) if found.origin},
        (*assumptions, *_summarize_assumed(added), *_note_missing_kinds([*old, *new])),
        (*_list_omitted(decoder), *map(describe, left_out)),
        tuple(accepted),
        change=current.change,
        former_change=former.change,
        stand_ins=tuple(expansion.stand_ins),
        left_out=tuple(left_out),
        notes=tuple(f"{found.ref} {text}" for found, text in find_strategy_conflicts(*versions)),
        deployer=deployer,
        risks=(*current.risks, *replaced, *slips),
        inherited={
            *[risk.key for risk in (*former.risks, *find_slips(versions[0], old, old_decoder))],
            *(written.keys() - changed),
        },
        has_invented_nodes=not has_nodes,
        cluster_assumption=sentences[0] if sentences else "",
        label_assumptions=tuple(about_labels),
        node_size=nodes.size,
        has_workloads=has_workloads,
        changed=changed,
        given=decoder.given,
        formerly_given=old_decoder.given,
        choice=choice,
        former_choice=None if former_choice == choice else former_choice,
        lost=_find_lost(before, old_decoder, left_out, refs),
    )


def _record_reading(decoder: Decoder, expansion: Expansion) -> None:
    """Record the kinds of some objects, and the settings that they have used."""
    record_values("namespace", {ref.namespace for ref, _ in decoder.given})
    record_values("objects", collect_kinds(found.value for found in expansion.objects))  # Also if it has no invariant.
    record_values("kinds", {f"{ref.kind}.{get_api_group(manifest)}" for ref, manifest in decoder.custom})
    if any(found.kind.name == "HorizontalPodAutoscaler" for found in expansion.objects):  # A release may override it.
        record(Account(used={Demand(DemandKind.HAZARD, WITHDRAWN)}))


def _explain_no_workload(
    where: str, objects: Sequence[Found], decoder: Decoder, left_out: Sequence[LeftOut], accepted: Sequence[Acceptance]
) -> NoWorkload:
    if unaccepted := find_unaccepted(left_out, accepted, ""):
        return OnlyLeftOut(where, report_left_out(unaccepted))
    if left_out:
        return NoWorkload(where, None, "all its owners of pods are accepted as left_out: omit it from the check")
    problem = f"expected a Deployment, StatefulSet or DaemonSet, got {_describe_contents(objects, decoder)}"
    if any(found.kind.name in POLICY_KINDS for found in objects):
        return OnlyPolicies(where, None, problem)
    return NoWorkload(where, None, f"{problem}; to check pods, add the manifests of your workloads")


def _find_lost(before: Expansion, old_decoder: Decoder, left_out: Sequence[LeftOut], present: Collection[Ref]) -> set[Ref]:
    """Return the owners that a change leaves out, and that were explored, or replace a workload of their name."""
    known = {(owner.ref, owner.events) for owner in (*before.left_out, *find_unmodelled(old_decoder))}
    workloads = {found.ref for found in before.objects if find_pod_template(found.value)}
    explored = workloads | {stand_in.owner for stand_in in before.stand_ins}
    replaced = {(ref.namespace, ref.name) for ref in workloads if ref not in present}
    added = [owner.ref for owner in left_out if (owner.ref, owner.events) not in known and owner.ref.kind not in POLICY_KINDS]
    return {ref for ref in added if ref in explored or (ref.namespace, ref.name) in replaced}


def decode_rendered(application: Application, settings: Settings, invariants: Sequence[Invariant]) -> Inputs:
    """Return the objects of a rendered application without validating them, which is far cheaper. Raises InvalidInput."""
    if application.error:
        raise application.error
    namespace = application.namespace or settings.namespace
    choice = choose_release(application.choice or settings.release, list_reported_versions(application.manifests or ()))
    decoder = Decoder((*DECISIVE, *list_resources(invariants)), is_strict=False, choice=choice)
    manifests = [*(application.manifests or ()), *list_handed_over(application, invariants)]
    expansion = expand(decoder.decode_all(manifests, namespace), decoder, settings.kinds)
    objects = _assemble_version(
        add_hooks(expansion.objects, decoder, application.deployer or _assume_deployer(decoder), namespace)
    )
    accepted = [acceptance for found in objects for acceptance in parse_annotated(found)]
    for ref, manifest in decoder.custom:
        accepted += read_annotations(ref, manifest.origin, manifest.metadata.get("annotations"))
    origins = {found.ref: found.origin for found in objects if found.origin}
    return Inputs(
        tuple(found.value for found in objects),
        None,
        origins,
        accepted=tuple(accepted),
        stand_ins=tuple(expansion.stand_ins),
        given=decoder.given,
        choice=choice,
    )


def _assume_deployer(decoder: Decoder) -> Deployer:
    """Return the deployer that the annotations suggest, and remark on it if it orders anything."""
    values = [manifest.value for _, manifest in decoder.given]
    deployer = guess_deployer(values)
    if deployer.tool == "argocd":
        decoder.remarks["deployer"] = "Argo CD applies the manifests, and waits for each phase and sync wave"
    elif any(is_hook(value, deployer) and is_applied(value, deployer) for value in values):
        decoder.remarks["deployer"] = "Helm applies the manifests and runs their hooks, without --wait"
    return deployer


def _strip_default_metric(found: Found) -> Found:
    """Remove the metric of an autoscaler that names none, so that nothing is required for it. A stand-in has other metrics."""
    if found.kind.name != "HorizontalPodAutoscaler":
        return found
    written = get_mapping(read_written(found), "spec")
    if written.get("metrics") or written.get("targetCPUUtilizationPercentage"):
        return found
    spec = {name: part for name, part in found.value["spec"].items() if name != "metrics"}
    return found._replace(value=found.value | {"spec": spec})


def _assemble_version(objects: Iterable[Found], before: Iterable[Found] = ()) -> list[Found]:
    """Return the objects of one version without duplicates, as they are shortly after being applied."""
    by_ref: dict[Ref, Found] = {}
    for entry in objects:
        earlier = by_ref.setdefault(entry.ref, entry)
        if earlier.value != entry.value and not (earlier.is_saved and entry.is_saved):
            hint = DUMP_AS_DEPLOYED if earlier.is_saved or entry.is_saved else ""
            raise admission.make_object_error(
                entry, f"expected this object once, but {earlier.origin} has another version of it{hint}"
            )
    by_ref |= {entry.ref: entry for entry in revive_finished_jobs([*by_ref.values()])}
    running = [
        complete_node(entry) if entry.kind.name == "Node" else entry for entry in by_ref.values() if not dumps.is_finished(entry)
    ]
    running = [*resolve_replicas([*map(_strip_default_metric, running)], collect_replicas(before))]
    return [*running, *dumps.infer_replica_sets(running)]


def _require_predecessors(old: Sequence[Found], new: Sequence[Found]) -> None:
    """Raise InvalidInput if a dump has the pods of a workload, but not the deployed version from which its rollout starts."""
    deployed = {found.ref for found in old}
    owners = {dumps.find_controller_ref(found.value) for found in (*old, *dumps.infer_replica_sets([*old, *new]))}
    for found in new:
        if found.ref in owners and found.ref not in deployed:
            raise admission.make_object_error(
                found, f"the dump of the deployed version has its pods, but not the object itself: add {found.kind.plural}"
            )


def _is_placed(found: Found) -> bool:
    return found.is_saved and found.kind.name == "Pod"


def _strip_placement(objects: Iterable[Found]) -> list[Found]:
    """Remove everything that ties the objects of a dump to the nodes of their cluster."""
    kept = []
    for entry in objects:
        is_bare_replica_set = entry.kind.name == "ReplicaSet" and not dumps.find_controller_ref(entry.value)
        if entry.is_saved and entry.kind.name == "PersistentVolumeClaim":
            spec = {name: value for name, value in entry.value["spec"].items() if name != "volumeName"}
            metadata = {"name": entry.ref.name, "namespace": entry.ref.namespace}
            kept.append(entry._replace(value=entry.value | {"metadata": metadata, "spec": spec, "status": {}}, is_saved=False))
        elif not entry.is_saved or entry.kind.name not in PLACEMENT_KINDS or is_bare_replica_set:
            kept.append(entry)
    return kept


def _summarize_assumed(added: Sequence[environment.Assumed]) -> Iterator[str]:
    """Yield the assumptions about the first few objects of each kind. A dump without claims may lack hundreds of them."""
    for kind, count in Counter(found.kind.name for found, _ in added).items():
        yield from [sentence for found, sentence in added if found.kind.name == kind][:NAMED_MAX]
        if count > NAMED_MAX:
            yield f"the same is assumed of {count - NAMED_MAX} more objects of the kind {kind}"


def _note_missing_kinds(objects: Sequence[Found]) -> Iterator[str]:
    """Yield a note if a dump lacks an important kind. The cluster may have none, or the dump may not have requested it."""
    if any(found.is_saved and found.kind.name == "Node" for found in objects):
        present = {found.kind.plural for found in objects}
        if missing := [plural for plural in ("pods", "services", "poddisruptionbudgets") if plural not in present]:
            yield f"the cluster has no {' and no '.join(missing)}, since the dump has none"


def _select_slips(slips: Iterable[Risk], known: Review, is_external: Callable[[Ref, Ref], bool]) -> Iterator[Risk]:
    """Yield the slips that the review has not reported, and whose targets the user has not declared as external."""
    locations = {risk.location for risk in known.risks}
    missing = {entry.reference.target for entry in known.change.missing}
    codes = {(risk.ref, risk.code) for risk in known.risks}
    for slip in slips:
        field = slip.location
        if (slip.ref, slip.code) in codes:
            continue
        if isinstance(field, WrittenField) and locations & {field, field._replace(keys=field.keys[:2])}:
            continue
        if not (slip.target and (slip.target in missing or is_external(slip.target, slip.ref))):
            yield slip


def _list_omitted(decoder: Decoder) -> Iterator[str]:
    names: dict[str, list[str]] = {}
    for ref, manifest in decoder.custom:
        names.setdefault(f"{ref.kind}.{get_api_group(manifest)}".rstrip("."), []).append(ref.name)
    for kind, count in sorted(decoder.ignored.items()):
        own = [*filter(None, names.get(kind, ()))]  # An object with `generateName` has no name yet.
        is_named = len(own) == count <= NAMED_MAX
        yield f"{kind} {join_with_and(own)}" if is_named else f"{format_count(count, 'object')} of the kind {kind}"
    kinds_with_pods = ("Pod", "Job", "Deployment", "StatefulSet", "DaemonSet")
    hooks = [str(hook) for hook in decoder.hooks if hook.value["kind"] in kinds_with_pods]
    if hooks:
        more = [format_count(len(hooks) - NAMED_MAX, "other")] if len(hooks) > NAMED_MAX else []
        yield f"hooks and tests of Helm: {join_with_and([*hooks[:NAMED_MAX], *more])}"


def _describe_contents(objects: Iterable[Found], decoder: Decoder) -> str:
    kinds = Counter(found.kind.name for found in objects) + decoder.ignored
    return f"only {join_with_and(sorted(kinds)[:NAMED_MAX])}" if kinds else "none"
