"""Decides which invariants apply to an application, and evaluates those that read nothing which an event changes.

Most rules are about what is written. In a search they would be evaluated in every state, and keep it from exploring the
workloads separately. Here they need only the decoded objects, so a new rule can be checked for hundreds of applications.

A rule that is evaluated here sees no metadata that the API server adds, so `!has(object.metadata.uid)` finds an object that was
copied from a cluster. `managedFields` are dropped from the kinds that get defaults, so a rule about them is `unknown`. For an
autoscaler, a rule is evaluated at both limits, and at up to 1,000 sizes between them.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase
from os.path import abspath, commonpath, curdir, dirname, isdir, normpath, relpath
from pathlib import PurePath
from typing import Any, NamedTuple

from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.applying.references import find_scale_target
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.gitops.neighbours import LIMITS
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.invariants.expressions import list_words
from kubeproof.conformance.systems.kubernetes.invariants.invariant import WITH_STATUS, Invariant
from kubeproof.conformance.systems.kubernetes.invariants.kinds import OF_CLUSTER, has_kind, is_as_written, is_modelled
from kubeproof.conformance.systems.kubernetes.invariants.listings import sort_lists
from kubeproof.conformance.systems.kubernetes.invariants.offences import View, find_offences, is_no_worse
from kubeproof.conformance.systems.kubernetes.invariants.reads import find_reads
from kubeproof.conformance.systems.kubernetes.invariants.sizes import Sizes, align_sizes, oppose_sizes, reads_replicas
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.apiserver.strategy import Kind

AUTOSCALER = "HorizontalPodAutoscaler"
SIZES_MAX = 1_000
"""So many sizes between the limits of an autoscaler are evaluated. Its maxReplicas may be two billion."""
CREATORS = {"Job": "CronJob", "PersistentVolumeClaim": "StatefulSet"}
"""Only a search has the objects that these create. An invariant that also reads the creators has their templates instead."""
ADDED_ANNOTATIONS = {"Deployment": "deployment.kubernetes.io/revision", "DaemonSet": "deprecated.daemonset.template.generation"}
"""The annotation that a cluster adds to each workload of a kind."""
CHANGED_BY_CLUSTER = ("status", "metadata.generation", "metadata.resourceVersion")
"""The fields of a workload or a budget that no manifest sets, and that change in an event."""


class Written(NamedTuple):
    """The objects of both versions that a search has only for its invariants."""

    new: tuple[Json, ...] = ()
    old: tuple[Json, ...] = ()


@dataclass(slots=True)
class Assessment:
    """What the invariants say of one application before any search."""

    searched: list[Invariant] = field(default_factory=list)
    former: tuple[Invariant, ...] | None = None
    """What the base has in place of those that are `searched`, if any of them is new or changed."""
    evaluated: list[Invariant] = field(default_factory=list)
    objects: Sequence[Json] = field(default=(), compare=False)
    written: Written = field(default=Written(), compare=False)
    findings: list[Finding[Ref, Any]] = field(default_factory=list)
    inherited: set[Finding[Ref, Any]] = field(default_factory=set)
    deployed: Sequence[Json] = field(default=(), compare=False)
    """The objects among which `oldObject` is."""

    @property
    def has_new_findings(self) -> bool:
        """Whether it has an offence that the base lacks."""
        return not self.inherited.issuperset(self.findings)

    @property
    def needs_all_workloads(self) -> bool:
        """Whether a check must include the workloads that a change does not affect."""
        is_related = any(
            not each.is_per_workload or {kind.name for kind in each.kinds} - {"Node", "Pod"} for each in self.searched
        )
        return is_related or self.former is not None or self.has_new_findings


def list_resources(invariants: Iterable[Invariant]) -> list[str]:
    """Return the resources that must be decoded for some invariants."""
    return [
        kind.plural for invariant in invariants for kind in (*invariant.kinds, *invariant.subjects) if not is_as_written(kind)
    ]


def read_as_written(given: Iterable[tuple[Ref, Manifest]], invariants: Iterable[Invariant]) -> Iterator[Manifest]:
    """Yield the objects of all other kinds that some invariants read, each with its name and namespace."""
    kinds = [kind for invariant in invariants for kind in invariant.written_kinds]
    for ref, manifest in given:
        if kind := next((kind for kind in kinds if has_kind(manifest.value, kind)), None):
            metadata = {name: field for name, field in manifest.metadata.items() if field is not None}
            metadata |= {"name": ref.name, "namespace": ref.namespace}
            if not kind.namespaced:
                del metadata["namespace"]
            if not isinstance(metadata.get("labels", {}), dict):
                raise manifest.invalid("metadata.labels: expected a map", "metadata", "labels")
            yield Manifest(manifest.value | {"metadata": metadata}, manifest.origin)


def select_for(application: Application, invariants: Iterable[Invariant]) -> list[Invariant]:
    """Return the invariants whose `applications` include one, unless they are checked together with other applications."""
    own = [each for each in invariants if each.name not in application.shared_invariants]
    return [each for each in own if any(is_named(application, pattern, each) for pattern in each.applications or ["*"])]


def list_handed_over(application: Application, invariants: Sequence[Invariant]) -> list[Manifest]:
    """Return what an application hands over to others, and must still check: those may lack its invariants, or not exist."""
    kinds = [kind for each in invariants for kind in (*each.kinds, *each.subjects) if each.applications or kind.name in LIMITS]
    return [manifest for manifest in application.handed_over if any(has_kind(manifest.value, kind) for kind in kinds)]


def is_named(application: Application, pattern: str, invariant: Invariant) -> bool:
    """Return whether a pattern of an invariant names an application. Its paths start at the folder of its configuration."""
    if pattern == "*":
        return True
    paths = [application.name, application.name.partition(" --values ")[0]]
    if application.owner:
        paths += map(str, application.sources[:1])
    folder = dirname(invariant.file) or curdir
    names = [relpath(path, folder) for path in filter(None, paths)]
    if folder == curdir:  # A pattern may then spell an absolute path as the results do.
        names += paths
    if application.owner:
        names += [application.name, application.owner.name]
    elif application.files and not (application.chart or application.kustomization or isdir(application.name)):
        # The user has picked these files from the application of a folder, as with `deploy/*.yaml`.
        common = PurePath(relpath(commonpath(map(abspath, application.files)), folder))
        names += map(str, (common, *common.parents))
    return any(fnmatchcase(normpath(name), normpath(pattern)) for name in names)


def list_changed(invariants: Iterable[Invariant], former: Iterable[Invariant]) -> list[Invariant]:
    """Return the invariants that mean something other than each former one."""
    meanings = [invariant.meaning for invariant in former]
    return [invariant for invariant in invariants if invariant.meaning not in meanings]


def assess(
    invariants: Sequence[Invariant],
    former: Sequence[Invariant],
    new: Sequence[Json],
    old: Sequence[Json],
    events: Sequence[str],
    *,
    knows_deployed: bool = False,
) -> Assessment:
    """Evaluate what needs no search, and compare it with the `former` invariants of the `old` objects. Raises InvalidInput.

    Only if it `knows_deployed`, an object that `old` lacks is a new one. Otherwise no invariant with `oldObject` is evaluated.
    """
    assessment = Assessment(objects=new, deployed=old)
    of_updates = [invariant for invariant in invariants if invariant.reads_old_object]
    invariants = [invariant for invariant in invariants if not invariant.reads_old_object]
    changed = list_changed(invariants, former)
    predecessors = [invariant for invariant in invariants if invariant not in changed]
    predecessors += [invariant for invariant in former if invariant.name in {other.name for other in changed}]
    # A count is false of a base that has nothing to count. That must not excuse the first objects that match.
    predecessors = [each for each in predecessors if each.resources or not old or covers(each, old)]
    has_pods = any(map(find_pod_template, filter(is_modelled, new)))
    for invariant in invariants:
        if not covers(invariant, [*old, *new]):
            continue
        needs_search = _needs_search(invariant, {value["kind"] for value in new}, events) or _notices_annotations(invariant, new)
        if needs_search and has_pods:
            assessment.searched.append(invariant)
            continue
        if needs_search and invariant.may_read("status") and "poddisruptionbudgets" in list_resources([invariant]):
            continue  # Their pods are in another application.
        findings = evaluate(invariant, new)
        if not findings and (_reads_nothing(invariant, new) or _reads_managed_fields(invariant)):
            continue
        before = [other for other in predecessors if other.name == invariant.name and findings and old]
        codes = [finding.code for other in before for finding in evaluate(other, old)]
        is_same = bool(codes) and invariant not in changed and _list_read(invariant, old) == _list_read(invariant, new)
        inherited = {each for each in findings if is_no_worse(each.code, codes) or (is_same and each.code in codes)}
        if not invariant.resources and not inherited.issuperset(findings):
            # An expression without a value is invalid, and not violated.
            invariant.holds(sort_lists(invariant, _make_view(new).objects))
        assessment.evaluated.append(invariant)
        assessment.findings += findings
        assessment.inherited |= inherited
    if any(invariant not in predecessors for invariant in assessment.searched):
        names = [invariant.name for invariant in assessment.searched]
        assessment.former = tuple(invariant for invariant in predecessors if invariant.name in names)
    for invariant in of_updates if knows_deployed else ():
        _assess_updates(assessment, invariant.compare_with(old))
    kinds = [kind for invariant in (*assessment.searched, *(assessment.former or ())) for kind in invariant.written_kinds]
    sides = [tuple(value for value in side if any(has_kind(value, kind) for kind in kinds)) for side in (new, old)]
    assessment.written = Written(*sides)
    return assessment


def _assess_updates(assessment: Assessment, invariant: Invariant) -> None:
    """Add an invariant with `oldObject`. It is about the change itself, so the base has none of its offences."""
    subjects = invariant.select(_make_view(assessment.objects).objects)
    deployed = [value for value in subjects if invariant.find_deployed(value)]
    # The claims and Jobs that controllers create have no deployed version, and no event but the change has one.
    if _needs_search(invariant, (), ()) and any(map(find_pod_template, filter(is_modelled, assessment.objects))):
        if deployed:
            assessment.searched.append(invariant)
        return
    # A deployer sends no request for an unchanged object, so no admission policy sees one.
    unchanged = [make_ref(value) for value in deployed if invariant.find_deployed(value) == value]
    findings = evaluate(replace(invariant, exempt=(*invariant.exempt, *unchanged)), assessment.objects)
    if findings or (len(unchanged) < len(deployed) and not _reads_nothing(invariant, assessment.objects)):
        assessment.evaluated.append(invariant)
        assessment.findings += findings


def explain_idle(invariant: Invariant, *, knows_deployed: bool) -> str:
    """Return the sentence for an invariant that no result of a run has."""
    kinds = dict.fromkeys([*invariant.resources, *invariant.names])
    reason = "it applies to no object and event" + (f"; it reads {join_with_and(kinds)}" if kinds else "")
    if invariant.reads_old_object and knows_deployed:
        reason = "no rollout changes a deployed object that it is about, so it has compared nothing"
    elif invariant.reads_old_object:
        reason = "it reads oldObject, so it needs the deployed version, from `verify --base` or --from"
    return f"the invariant {invariant.name}: {reason}"


def explain_unapplied(invariants: Iterable[Invariant], assessment: Assessment) -> Iterator[str]:
    """Yield a sentence for each custom kind without objects. No schema tells whether its name is misspelt."""
    for invariant in invariants:
        for kind in invariant.written_kinds:
            if not kind.version and not _make_view(assessment.objects).objects(kind):
                yield f"the kind {kind.name} of the invariant {invariant.name}: no object has it"


def _reads_nothing(invariant: Invariant, objects: Sequence[Json]) -> bool:
    """Whether an invariant is true for lack of objects. One custom kind without any suffices, since its name may be misspelt."""
    of_kind = _make_view(objects).objects
    if any(not kind.version and not of_kind(kind) for kind in invariant.kinds):
        return True
    if invariant.resources:
        return not invariant.select(of_kind)
    return bool(invariant.kinds) and not any(invariant.bind(of_kind).values())


def covers(invariant: Invariant, objects: Sequence[Json]) -> bool:
    """Return whether some objects have anything that an invariant is about."""
    written = [*filter(is_as_written, invariant.subjects or invariant.kinds)]
    if any(has_kind(value, kind) and invariant.matches(value) for kind in written for value in objects):
        return True
    objects = [*filter(is_modelled, objects)]
    matching = {value["kind"] for value in objects if invariant.matches(value)}
    if any(map(invariant.may_match_pods, objects)):
        matching |= {"Pod", "ReplicaSet", *[created for created, kind in CREATORS.items() if kind in matching]}
    if any(map(find_pod_template, objects)):
        is_within = "Pod" in matching or any(invariant.matches(value) for value in objects if make_ref(value).namespace)
        if (is_within and not invariant.subjects) or any(kind.name == "Node" for kind in invariant.subjects):
            return True
    return any(kind.name in matching for kind in invariant.subjects or invariant.kinds)


def _needs_search(invariant: Invariant, present: Collection[str], events: Sequence[str]) -> bool:
    kinds = [kind.name for kind in (*invariant.kinds, *invariant.subjects)]
    if any(kind in ("Pod", "Node", "ReplicaSet") or CREATORS.get(kind) in {*present} - {*kinds} for kind in kinds):
        return True
    if any(kind.plural in OF_CLUSTER for kind in (*invariant.kinds, *invariant.subjects)) or _reads_managed_fields(invariant):
        return True
    if kinds and len(invariant.written_kinds) == len(kinds):
        return False
    is_scaled = AUTOSCALER in present and any("scale" in event for event in (*events, *invariant.events))
    modelled = [kind for kind in (*invariant.kinds, *invariant.subjects) if not is_as_written(kind)]
    return invariant.reads_own_pods or any(_reads_changing_field(invariant, kind, is_scaled=is_scaled) for kind in modelled)


def _reads_changing_field(invariant: Invariant, kind: Kind, *, is_scaled: bool) -> bool:
    """Whether it may read a field that a cluster changes. A static check would find that field as it is written."""
    reads = find_reads(invariant)
    if kind.name not in WITH_STATUS:
        return f"{kind.plural}.status" in reads.named
    fields = [*CHANGED_BY_CLUSTER]
    if kind.name in ADDED_ANNOTATIONS:
        fields.append(f"metadata.annotations.{ADDED_ANNOTATIONS[kind.name]}")
    if is_scaled:
        fields.append("spec.replicas")
    return any(reads.includes(f"{kind.plural}.{name}") for name in fields)


def _reads_managed_fields(invariant: Invariant) -> bool:
    """Whether it names a field that decoding drops, so that it would hold even for a manifest which has that field."""
    named = find_reads(invariant).named
    return any(f"{resource}.metadata.managedFields" in named for resource in list_resources([invariant]))


def _notices_annotations(invariant: Invariant, objects: Sequence[Json]) -> bool:
    """Whether the annotations that a cluster adds change what offends, as they do for `!has(object.metadata.annotations)`."""
    if not any(find_reads(invariant).includes(f"{kind.lower()}s.metadata.annotations") for kind in ADDED_ANNOTATIONS):
        return False
    written, annotated = [
        {finding.objects for finding in evaluate(invariant, version)} for version in (objects, [*map(_annotate, objects)])
    ]
    return written != annotated


def _annotate(value: Json) -> Json:
    if value["kind"] not in ADDED_ANNOTATIONS or not is_modelled(value):
        return value
    annotations = {ADDED_ANNOTATIONS[value["kind"]]: "1"} | (value["metadata"].get("annotations") or {})
    return value | {"metadata": value["metadata"] | {"annotations": annotations}}


def evaluate(invariant: Invariant, objects: Sequence[Json]) -> list[Finding[Ref, Any]]:
    """Return the offences of some objects, as they are written and at each size that their autoscalers may choose."""
    findings = [*find_offences(invariant, _make_view(objects))]
    if not (invariant.may_read("replicas") or reads_replicas(invariant)) or invariant.reads_old_object:
        return findings
    for sizes, remark in _generate_sizes(invariant, objects):
        scaled = [
            value | {"spec": value["spec"] | {"replicas": sizes[ref]}} if (ref := make_ref(value)) in sizes else value
            for value in objects
        ]
        codes = [finding.code for finding in findings]
        for finding in find_offences(invariant, _make_view(scaled)):
            if finding.code not in codes and not is_no_worse(finding.code, codes):
                findings.append(finding._replace(message=f"{finding.message} ({remark})"))
    return findings


def _generate_sizes(invariant: Invariant, objects: Sequence[Json]) -> Iterator[tuple[Sizes, str]]:
    """Yield the sizes of the autoscaled workloads, the limits first, each with a remark for its offences."""
    specs = {find_scale_target(each): each["spec"] for each in objects if each["kind"] == AUTOSCALER}
    ranges = {}
    for value in objects:
        if (spec := specs.get(make_ref(value))) and value.get("spec", {}).get("replicas"):
            least = spec.get("minReplicas") or 1
            ranges[make_ref(value)] = range(least, max(least, spec.get("maxReplicas", 0)) + 1)
    if not ranges:
        return
    yield {ref: each[0] for ref, each in ranges.items()}, "at minReplicas"
    yield {ref: each[-1] for ref, each in ranges.items()}, "at maxReplicas"
    for sizes in () if invariant.is_per_workload else oppose_sizes(ranges):
        yield sizes, "with some workloads at minReplicas and others at maxReplicas"
    for sizes in align_sizes({ref: each[1:-1][:SIZES_MAX] for ref, each in ranges.items()}):
        yield sizes, "between minReplicas and maxReplicas"


def _make_view(objects: Sequence[Json]) -> View:
    return View(lambda kind: [value for value in objects if has_kind(value, kind)])


def _list_read(invariant: Invariant, objects: Sequence[Json]) -> object:
    """Return the objects that an invariant reads, reduced to the fields that it names. Where it names none, all are kept."""
    words = list_words(invariant.program.tree)

    def reduce(value: Any) -> Any:
        if isinstance(value, dict) and not words.isdisjoint(value):
            return {name: reduce(part) for name, part in value.items() if name in words}
        return [*map(reduce, value)] if isinstance(value, list) else value

    return [*map(reduce, invariant.bind(_make_view(sorted(objects, key=make_ref)).objects).values())]
