"""Gathers the applications of a cluster whose objects an invariant relates, so that it is evaluated over all that it reads.

The rule "each ready pod of web has a ready agent on its node" means nothing for the application of web alone, nor for that of the
agent. So such a rule is taken from the single applications, and checked once for a *joint*: an application that has the objects
of all those from which the rule may read. The built-in properties stay with the single applications.

Only Flux, Argo CD and helmfile tell which applications share a cluster. Two overlays may as well be two environments (`apart`).
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import NamedTuple

from kubeproof.conformance.manifests.applications.discovery import name_some
from kubeproof.conformance.manifests.applications.ledger import record
from kubeproof.conformance.manifests.reading.reading import decode_rendered
from kubeproof.conformance.manifests.settings import Settings
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.decoding.versions import get_api_group
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import IS_NAMESPACED, refer_to
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest
from kubeproof.conformance.systems.kubernetes.inputs.repository.application_names import name_application
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.demands import account_for_objects
from kubeproof.conformance.systems.kubernetes.invariants.invariant import WITH_PODS
from kubeproof.conformance.systems.kubernetes.invariants.kinds import has_kind, is_modelled
from kubeproof.conformance.systems.kubernetes.invariants.listings import may_list
from kubeproof.conformance.systems.kubernetes.invariants.static import CREATORS, select_for
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.apiserver.strategy import Kind


class Member(NamedTuple):
    """Both rendered versions of an application in a cluster. One of them is None if it is new or removed."""

    cluster: str
    new: Application | None
    old: Application | None
    is_changed: bool


class Joint(NamedTuple):
    """The objects of several applications in both versions, and the invariants that are checked for them."""

    new: Application
    old: Application | None
    invariants: list[Invariant]
    former: list[Invariant]
    """What the base has in their place."""
    unseen: list[str]
    """The applications of the cluster that cannot be read, and that may have further objects for the invariants."""


class Sharing(NamedTuple):
    """How the invariants that relate applications are checked."""

    joints: list[Joint]
    taken: dict[str, tuple[str, ...]]
    """The names of the invariants that each application does not check by itself."""

    def apply(self, application: Application) -> Application:
        """Return an application without the invariants that it does not check by itself."""
        names = self.taken.get(application.name)
        return replace(application, shared_invariants=names) if names else application


def relates_applications(invariant: Invariant) -> bool:
    """Whether its value for an object may depend on another application. The deployed version may have been in another one."""
    return invariant.reads_old_object or lists_objects(invariant)


def lists_objects(invariant: Invariant) -> bool:
    """Whether its value for an object may depend on other objects that objects() returns. All applications have the nodes."""
    return any(kind.name != "Node" for kind in invariant.kinds) and (bool(invariant.resources) or not invariant.is_about_each)


def select_workload_kinds(invariant: Invariant) -> list[Kind]:
    """Return the kinds of objects() whose filters `may_list` understands."""
    return [kind for kind in invariant.kinds if kind.name in ("Pod", *WITH_PODS)]


def has_listed_workload(invariant: Invariant, objects: Iterable[Json]) -> bool:
    """Whether one of some workloads, or one of its pods, may pass the filters that an invariant applies to objects()."""
    kinds = select_workload_kinds(invariant)
    return any(may_list(invariant, value) for value in objects if any(_yields(value, kind) for kind in kinds))


def share_invariants(
    members: Iterable[Member], invariants: Sequence[Invariant], former: Sequence[Invariant], settings: Settings
) -> Sharing:
    """Return the joints in which an invariant differs from the `former` ones, or may read something that has changed."""
    relating = [*filter(relates_applications, invariants)]
    clusters: dict[str, list[_Contents]] = {}
    for member in members:
        if member.cluster:
            clusters.setdefault(member.cluster, []).append(_Contents(member, relating, settings))
    sharing = Sharing([], {})
    for name, cluster in clusters.items():
        groups: dict[tuple[_Contents, ...], list[Invariant]] = {}
        for invariant in relating if len(cluster) > 1 else ():
            equal = [other for other in former if other.meaning == invariant.meaning]
            is_new = any(each.is_selected(invariant) and not select_for(each.application, equal) for each in cluster)
            read = _select_read(cluster, invariant, is_new=is_new)
            if read is None:
                continue
            if is_new or any(each.member.is_changed for each in cluster):  # The others need not be decoded.
                for each in cluster:
                    if each.is_selected(invariant) and each.new:
                        record(account_for_objects([invariant], each.new.objects))
            is_alone = len(read) == 1 and read[0].is_intact and read[0].is_selected(invariant)
            for each in cluster:
                if each.member.new and not (is_alone and each in read):
                    sharing.taken[each.name] = (*sharing.taken.get(each.name, ()), invariant.name)
            if read and not is_alone:
                groups.setdefault(read, []).append(_exempt_others(invariant, read))
        for read, own in groups.items():
            unseen = [name_application(each.name) for each in cluster if not each.versions]
            sharing.joints.append(Joint(*_join(name, read, own), own, [*_select_former(former, own, read)], unseen))
    return sharing


class _Version(NamedTuple):
    """An application whose manifests include those that it hands over, and its objects as invariants read them."""

    application: Application
    objects: list[Json]


@dataclass(eq=False)
class _Contents:
    """The objects of a member. They are decoded only if an invariant needs them."""

    member: Member
    invariants: Sequence[Invariant]
    settings: Settings

    @property
    def application(self) -> Application:
        application = self.member.new or self.member.old
        assert application
        return application

    @property
    def name(self) -> str:
        return self.application.name

    @property
    def is_intact(self) -> bool:
        """Whether the check of the application itself has its objects."""
        return bool(self.member.new and not self.member.new.error)

    @cached_property
    def new(self) -> _Version | None:
        """What the cluster has after the change. A sync that fails leaves the deployed objects."""
        if self.member.new is None:
            return None
        return self._decode(self.member.new) or self._decode(self.member.old)

    @cached_property
    def old(self) -> _Version | None:
        """What it had before. If that is unknown, nothing is blamed on the change."""
        if self.member.old is None:
            return None
        deployed = self._decode(self.member.old) if self.member.is_changed else None
        return deployed or self.new

    @property
    def versions(self) -> list[_Version]:
        return [version for version in (self.new, self.old) if version]

    def is_selected(self, invariant: Invariant) -> bool:
        return bool(select_for(self.application, [invariant]))

    def has_subject(self, invariant: Invariant) -> bool:
        """Whether an invariant may take one of its objects as `object`."""
        return self.is_selected(invariant) and any(_is_matched(invariant, value) for value in self._select(invariant.subjects))

    def is_listed(self, invariant: Invariant) -> bool:
        """Whether objects() may return one of its objects. The keys of an invariant limit that only without `resources`."""
        filtered = select_workload_kinds(invariant)
        values = [*self._select([kind for kind in invariant.kinds if kind.name != "Node" and kind not in filtered])]
        values += [value for value in self._select(filtered) if may_list(invariant, value)]
        if invariant.resources:
            return bool(values)
        return self.is_selected(invariant) and any(_is_matched(invariant, value) for value in values)

    def _select(self, kinds: Sequence[Kind]) -> Iterator[Json]:
        return (value for version in self.versions for value in version.objects if any(_yields(value, kind) for kind in kinds))

    def _decode(self, application: Application | None) -> _Version | None:
        if application is None:
            return None
        whole = replace(application, manifests=(*(application.manifests or ()), *application.handed_over), handed_over=())
        try:
            return _Version(whole, decode_rendered(whole, self.settings, self.invariants).list_written(self.invariants))
        except InvalidInput:  # Its own check reports that.
            return None


def _yields(value: Json, kind: Kind) -> bool:
    """Whether an object is of a kind, or its controller creates such objects."""
    if has_kind(value, kind):
        return True
    if not is_modelled(value):
        return False
    return CREATORS.get(kind.name) == value["kind"] or (kind.name in ("Pod", "ReplicaSet") and bool(find_pod_template(value)))


def _is_matched(invariant: Invariant, value: Json) -> bool:
    return invariant.matches(value) or (is_modelled(value) and invariant.may_match_pods(value))


def _select_read(cluster: Sequence[_Contents], invariant: Invariant, *, is_new: bool) -> tuple[_Contents, ...] | None:
    """Return the applications that a check of an invariant needs, or None if each application can decide it by itself."""
    changed = [each for each in cluster if is_new or each.member.is_changed]
    if not changed or not any(each.is_selected(invariant) for each in cluster):
        return ()
    listed = [each for each in cluster if each.is_listed(invariant)]
    # While objects() returns the same, the value for an unchanged `object` stays the same.
    is_listing_changed = any(each in changed for each in listed)
    subjects = [each for each in (cluster if is_listing_changed else changed) if each.has_subject(invariant)]
    if not listed and not invariant.reads_old_object:
        return None
    if not (subjects or is_listing_changed):
        return ()
    return tuple(each for each in cluster if each in listed or each in subjects)


def _exempt_others(invariant: Invariant, read: Sequence[_Contents]) -> Invariant:
    """Return an invariant that checks only the objects of its `applications`, although it reads those of others."""
    refs: dict[bool, set[Ref]] = {True: set(), False: set()}
    for each in read:
        values = [value for version in each.versions for value in version.objects]
        refs[each.is_selected(invariant)].update(map(make_ref, values))
    return replace(invariant, exempt=tuple(sorted(refs[False] - refs[True])))


def _select_former(former: Sequence[Invariant], own: Sequence[Invariant], read: Sequence[_Contents]) -> Iterator[Invariant]:
    """Yield the predecessors of some invariants. One that has applied to fewer applications excuses nothing."""
    for invariant in own:
        selected = [each for each in read if each.is_selected(invariant)]
        for other in former:
            is_related = other.name == invariant.name or other.meaning == invariant.meaning
            if is_related and all(each.is_selected(other) for each in selected):
                yield replace(other, exempt=invariant.exempt)


def _join(cluster: str, read: Sequence[_Contents], invariants: Sequence[Invariant]) -> tuple[Application, Application | None]:
    """Return both versions of the application that has the objects of some others."""
    name = f"{cluster} [{', '.join(invariant.name for invariant in invariants)}]"
    assumption = f"the invariants across applications see {name_some([name_application(each.name) for each in read])}"
    new = _merge(name, [each.new.application for each in read if each.new])
    new = replace(new, assumptions=(f"{assumption}, which are applied concurrently",))
    deployed = [each.old.application for each in read if each.old]
    return new, _merge(name, deployed) if deployed else None


def _merge(name: str, applications: Sequence[Application]) -> Application:
    """Return an application with the objects of some. One that several have, or borrow, is taken from the first."""
    manifests: list[Manifest] = []
    for application in applications:
        known = {*map(refer_to, manifests)}
        placed = [_place(manifest, application.namespace) for manifest in application.manifests or ()]
        manifests += [manifest for manifest in placed if refer_to(manifest) not in known]
    deployers = {application.deployer for application in applications}
    return Application(
        name,
        manifests=tuple(manifests),
        choice=next((application.choice for application in applications), None),
        deployer=deployers.pop() if len(deployers) == 1 else None,
        unscaled=frozenset(ref for application in applications for ref in application.unscaled),
        cluster_services=tuple(dict.fromkeys(ref for application in applications for ref in application.cluster_services)),
    )


def _place(manifest: Manifest, namespace: str | None) -> Manifest:
    """Return an object with the namespace that its own application gives it."""
    if not IS_NAMESPACED.get((get_api_group(manifest), manifest.value["kind"]), True):
        return manifest
    metadata = manifest.metadata | {"namespace": refer_to(manifest, namespace).namespace}
    return manifest._replace(value=manifest.value | {"metadata": metadata})
