"""Checks an Application against its AppProject, which Argo CD does before each sync (app_project_types.go).

A global project or a scoped repository may permit more than the repository shows, so a refusal makes the application `unknown`.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase

from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Refusal
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import is_applied
from kubeproof.conformance.systems.kubernetes.inputs.decoding.versions import get_api_group
from kubeproof.conformance.systems.kubernetes.inputs.gitops.argo import IN_CLUSTER
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import IS_NAMESPACED
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest, get_mapping, list_mappings, list_texts
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref

DEFAULT = {
    "sourceRepos": ["*"],
    "destinations": [{"server": "*", "namespace": "*"}],
    "clusterResourceWhitelist": [{"group": "*", "kind": "*"}],
}
"""Argo CD creates the project `default` so. A manifest that is applied over it keeps the fields that it does not name."""


def check_project(application: Application, known: Mapping[Ref, Manifest]) -> Application:
    """Return an application with a refusal if its project is `known`, and does not permit it."""
    owner = application.owner
    if owner is None or owner.value["kind"] != "Application" or application.error:
        return application
    spec = get_mapping(owner.value, "spec")
    for ref, project in known.items():
        if (ref.kind, ref.name) != ("AppProject", spec.get("project")):
            continue
        permitted = (DEFAULT if ref.name == "default" else {}) | get_mapping(project.value, "spec")
        for refused in dict.fromkeys(_list_refused(application, spec, permitted)):
            problem = f"Argo CD does not sync {owner}: {ref} does not permit {refused}; extend the project"
            refusal = Refusal(ref, project.origin.file, project.origin.line, problem, field=refused)
            application = replace(application, refusals=(*application.refusals, refusal))
    return application


def _list_refused(application: Application, spec: Json, project: Json) -> Iterator[str]:
    repositories = [*map(_normalize_url, list_texts(project, "sourceRepos"))]
    for source in list_mappings(spec, "sources") or [get_mapping(spec, "source")]:
        if not _is_permitted(_normalize_url(str(source.get("repoURL"))), repositories):
            yield "its repoURL (sourceRepos)"
    destination = get_mapping(spec, "destination")
    entries = [entry for entry in list_mappings(project, "destinations") if _may_be_cluster(entry, destination)]
    namespaces = [str(entry.get("namespace", "")) for entry in entries]
    if not _is_permitted(application.namespace or "", namespaces):
        yield "its cluster and namespace (destinations)"
    for manifest in application.manifests or ():
        if application.deployer and not is_applied(manifest.value, application.deployer):
            continue
        # The scope of a custom kind is not known.
        is_namespaced = IS_NAMESPACED.get((get_api_group(manifest), manifest.value["kind"]))
        scopes = {True: ["namespace"], False: ["cluster"], None: ["namespace", "cluster"]}[is_namespaced]
        if not any(_permits_kind(project, scope, manifest) for scope in scopes):
            yield f"the kind {manifest.value['kind']}"
        namespace = manifest.metadata.get("namespace")
        if is_namespaced and namespace and not _is_permitted(str(namespace), namespaces):
            yield f"the namespace {namespace} (destinations)"


def _normalize_url(url: str) -> str:
    return url.strip().lower().removesuffix("/").removesuffix(".git").removeprefix("ssh://")


def _is_permitted(text: str, patterns: Sequence[str]) -> bool:
    """Whether a pattern allows a text, and none denies it. One that starts with ! allows all that it does not deny."""
    if denied := [pattern[1:] for pattern in patterns if pattern.startswith("!")]:
        return not any(fnmatchcase(text, pattern) for pattern in denied)
    return any(fnmatchcase(text, pattern) for pattern in patterns)


def _may_be_cluster(entry: Json, destination: Json) -> bool:
    """Whether an entry may mean the cluster of a destination. Only Argo CD knows which name belongs to which server."""
    if (destination.get("name") or destination.get("server")) in IN_CLUSTER:
        destination = dict(zip(("name", "server"), IN_CLUSTER, strict=True))
    fields = [field for field in ("name", "server") if entry.get(field)]
    return any(not destination.get(field) or _is_permitted(str(destination[field]), [str(entry[field])]) for field in fields)


def _permits_kind(project: Json, scope: str, manifest: Manifest) -> bool:
    def is_listed(field: str) -> bool:
        wanted = {"group": get_api_group(manifest), "kind": manifest.value["kind"]}
        entries = list_mappings(project, field)
        return any(all(fnmatchcase(text, str(entry.get(key, ""))) for key, text in wanted.items()) for entry in entries)

    if is_listed(f"{scope}ResourceBlacklist"):
        return False
    if scope == "namespace" and project.get("namespaceResourceWhitelist") is None:
        return True
    return is_listed(f"{scope}ResourceWhitelist")
