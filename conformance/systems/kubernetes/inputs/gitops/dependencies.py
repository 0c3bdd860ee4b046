"""Checks what an owner needs of its cluster: Flux's `dependsOn` and `healthChecks`, Argo CD's project, and namespaces.

Flux applies an owner only once those that it names are ready. Applications are explored one by one, so that order is an
assumption of each. But owners that wait for each other are never applied, nor is one that needs an object which nothing has.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.decoding.ownership import has_pods
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import refer_to
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest, get_mapping, list_mappings, list_texts
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

ORDER = "the applications that it waits for (dependsOn) become ready"
PREINSTALLED = {
    Ref("AppProject", "", "default"),
    *[Ref("Namespace", "", name) for name in ("default", "kube-system", "kube-public", "flux-system", "argocd")],
}


def check_dependencies(
    applications: Sequence[Application], known: Mapping[Ref, Manifest], *, is_complete: bool
) -> Iterator[Application]:
    """Yield the applications with what follows from their needs. `is_complete` says whether all of their cluster is `known`."""
    created = {*_list_created(applications, known)} - PREINSTALLED
    # A repository without any namespace or project leaves those to somebody else.
    managed = {ref.kind for ref in created}
    is_rendered = not any(application.error for application in applications)
    for application in applications:
        owner = application.owner
        if owner is None or application.part_of:
            yield application
            continue
        if _waits_for_itself(owner, known):
            error = owner.invalid("spec.dependsOn: expected no cycle, but it leads back to this object", "spec", "dependsOn")
            yield replace(application, error=error)
            continue
        assumptions = [*application.assumptions]
        awaited = _list_awaited(owner, "dependsOn")
        if awaited:
            assumptions.append(ORDER)
        if is_rendered:  # Otherwise a remote chart may have the object.
            awaited += [
                ref for ref in _list_awaited(owner, "healthChecks") if ref.kind.endswith(("Deployment", "Set", "Release"))
            ]
        absent = [ref for ref in awaited if ref not in known]
        absent += sorted(ref for ref in {*_list_required(application, owner)} - created - PREINSTALLED if ref.kind in managed)
        if absent:
            assumptions.append(f"the cluster has {join_with_and(map(str, absent))}, which the repository does not deploy")
        yield replace(application, assumptions=tuple(assumptions), absent_dependencies=tuple(absent) if is_complete else ())


def _waits_for_itself(owner: Manifest, known: Mapping[Ref, Manifest]) -> bool:
    reached = _list_awaited(owner, "dependsOn")
    for ref in reached:
        if ref in known:
            reached += [other for other in _list_awaited(known[ref], "dependsOn") if other not in reached]
    return refer_to(owner) in reached


def _list_awaited(owner: Manifest, field: str) -> list[Ref]:
    if field == "healthChecks" and get_mapping(owner.value, "spec").get("wait"):
        return []  # Flux then checks the applied objects instead.
    kind, namespace, _ = refer_to(owner)
    return [
        Ref(str(entry.get("kind", kind)), str(entry.get("namespace") or namespace), str(entry.get("name")))
        for entry in list_mappings(owner.value, "spec", field)
    ]


def _list_created(applications: Sequence[Application], known: Mapping[Ref, Manifest]) -> Iterator[Ref]:
    """Yield the namespaces and projects that the repository creates."""
    yield from (ref._replace(namespace="") for ref in known if ref.kind in ("Namespace", "AppProject"))
    for application in applications:
        spec = get_mapping(application.owner.value, "spec") if application.owner else {}
        options = list_texts(spec, "syncPolicy", "syncOptions")
        if "CreateNamespace=true" in options or get_mapping(spec, "install").get("createNamespace"):
            yield Ref("Namespace", "", str(application.namespace or spec.get("targetNamespace")))


def _list_required(application: Application, owner: Manifest) -> Iterator[Ref]:
    """Yield the project of an application, and the namespaces of its pods."""
    if project := get_mapping(owner.value, "spec").get("project"):
        yield Ref("AppProject", "", str(project))
    if application.error and application.namespace:
        yield Ref("Namespace", "", application.namespace)
    for manifest in application.manifests or ():
        if has_pods(manifest.value):
            yield Ref("Namespace", "", refer_to(manifest, application.namespace).namespace)
