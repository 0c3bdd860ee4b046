"""Finds the objects that two releases of a helmfile both deploy to one cluster.

Helm marks each object with its release, and refuses a release whose object has the mark of another (`checkOwnership` in
pkg/action/validate.go). It does not check hooks or the folder crds/.
"""

from collections.abc import Collection, Iterator, Sequence
from itertools import combinations

from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Refusal
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import read_annotations
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import HOOK
from kubeproof.conformance.systems.kubernetes.inputs.decoding.versions import get_api_group
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import IS_NAMESPACED, refer_to
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest, get_mapping
from kubeproof.conformance.systems.kubernetes.inputs.rendering.upgrades import LOOKUP, may_use
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

GroupKind = tuple[str, str]
FIX = "give the object another name in one of the two releases, or omit it there"


def find_conflicts(releases: Sequence[Application]) -> Iterator[tuple[str, Refusal]]:
    """Yield a refusal for each object that two releases of an environment share, with the name of the later release."""
    cluster_scoped = {*_list_cluster_scoped(releases)}
    claimants: dict[tuple[str, str, Ref], dict[Ref, Application]] = {}
    for release in releases:
        if release.owner:
            context = str(release.owner.value["spec"].get("kubeContext") or "")
            for group, ref in _list_owned(release, cluster_scoped):
                claimants.setdefault((context, group, ref), {})[refer_to(release.owner)] = release
    for (_, _, ref), rivals in claimants.items():
        for earlier, later in combinations(rivals.values(), 2):
            if not _takes_ownership(later):
                yield later.name, _make_refusal(ref, earlier, later)


def _list_cluster_scoped(releases: Sequence[Application]) -> Iterator[GroupKind]:
    """Yield the kinds that certainly have no namespace."""
    yield from (kind for kind, is_namespaced in IS_NAMESPACED.items() if not is_namespaced)
    for release in releases:
        for manifest in release.manifests or ():
            spec = get_mapping(manifest.value, "spec")
            if manifest.value["kind"] == "CustomResourceDefinition" and spec.get("scope") == "Cluster":
                yield str(spec.get("group")), str(get_mapping(spec, "names").get("kind"))


def _list_owned(release: Application, cluster_scoped: Collection[GroupKind]) -> Iterator[tuple[str, Ref]]:
    """Yield the objects that Helm marks, each with its API group."""
    for manifest in filter(_is_marked, release.manifests or ()):
        group = get_api_group(manifest)
        ref = refer_to(manifest, release.namespace)
        yield group, ref._replace(namespace="") if (group, ref.kind) in cluster_scoped else ref


def _is_marked(manifest: Manifest) -> bool:
    return bool(manifest.metadata.get("name")) and HOOK not in read_annotations(manifest.value)


def _takes_ownership(release: Application) -> bool:
    return bool(release.deployer and release.deployer.takes_ownership)


def _make_refusal(ref: Ref, earlier: Application, later: Application) -> Refusal:
    assert later.owner
    exception = ""
    if _takes_ownership(earlier):
        exception = f", unless this release is installed first; {FIX}"
    elif any(release.chart and may_use(release.chart, LOOKUP) for release in (earlier, later)):
        exception = f", unless a `lookup` makes the chart omit it; {FIX}"
    problem = f"Helm refuses to adopt {ref}, which {earlier.name} deploys, too{exception}"
    # The base has the same conflict even if it lists the two releases in the other order.
    pair = " and ".join(sorted([earlier.name, later.name]))
    origin = later.owner.origin
    return Refusal(ref, origin.file, origin.line, problem, is_certain=not exception, is_of_cluster=True, field=pair, fix=FIX)
