"""Tells what the installed controllers of Flux accept, as far as a repository shows their versions, gates and definitions.

Flux applies on the server, which rejects a field that the definition of a kind lacks. Without that definition, the fields are
those of kustomize-controller 1.9 and helm-controller 1.6. A later version may have more, so a refusal is then not certain.

An unset variable is refused since kustomize-controller 1.9, or with `StrictPostBuildSubstitutions`. If the version is unknown,
it becomes empty, with a warning. Post-renderers patch hooks since helm-controller 1.6, except with `UseHelm3Defaults`.
"""

import re
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence

from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Refusal
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import format_field_path, walk
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Key, Location
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest, get_mapping, list_mappings, list_texts
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref

REFERENCE = "apiVersion kind name namespace"
COMMON = "commonMetadata dependsOn healthCheckExprs interval kubeConfig serviceAccountName suspend targetNamespace timeout"
ACTION = "disableHooks disableWait disableWaitForJobs serverSideApply timeout"
RELEASING = f"{ACTION} crds disableOpenAPIValidation disableSchemaValidation disableTakeOwnership remediation strategy"
SHARED = {"": "apiVersion kind metadata spec status sops", "spec.dependsOn": "name namespace readyExpr"}
FIELDS = {
    "kustomize.toolkit.fluxcd.io/v1": {
        **SHARED,
        "spec": f"{COMMON} buildMetadata components decryption deletionPolicy force healthChecks ignore ignoreMissingComponents "
        "images namePrefix nameSuffix patches path postBuild prune retryInterval sourceRef wait",
        "spec.decryption": "provider secretRef serviceAccountName",
        "spec.healthChecks": REFERENCE,
        "spec.images": "digest name newName newTag",
        "spec.patches": "patch target",
        "spec.postBuild": "substitute substituteFrom substituteStrategy",
        "spec.postBuild.substituteFrom": "kind name optional",
        "spec.sourceRef": REFERENCE,
    },
    "helm.toolkit.fluxcd.io/v2": {
        **SHARED,
        "spec": f"{COMMON} chart chartRef driftDetection install maxHistory persistentClient postRenderStrategy postRenderers "
        "releaseName rollback storageNamespace test uninstall upgrade values valuesFrom waitStrategy",
        "spec.chart": "metadata spec",
        "spec.chart.spec": "chart ignoreMissingValuesFiles interval reconcileStrategy sourceRef valuesFiles verify version",
        "spec.chart.spec.sourceRef": REFERENCE,
        "spec.chartRef": REFERENCE,
        "spec.driftDetection": "ignore mode",
        "spec.install": f"{RELEASING} createNamespace replace skipCRDs",
        "spec.install.remediation": "ignoreTestFailures remediateLastFailure retries",
        "spec.postRenderers": "kustomize",
        "spec.postRenderers.kustomize": "images patches",
        "spec.rollback": f"{ACTION} cleanupOnFail force recreate",
        "spec.test": "enable filters ignoreFailures timeout",
        "spec.uninstall": "deletionPropagation disableHooks disableWait keepHistory timeout",
        "spec.upgrade": f"{RELEASING} chartNameChangeStrategy cleanupOnFail force preserveValues",
        "spec.upgrade.remediation": "ignoreTestFailures remediateLastFailure retries strategy",
        "spec.valuesFrom": "kind literal name optional targetPath valuesKey",
    },
}


def find_unknown_fields(
    owner: Manifest, known: Mapping[Ref, Manifest], locate_patch: Callable[[Sequence[Key]], Location | None]
) -> Iterator[Refusal]:
    """Yield a refusal for each field that the schema of a Kustomization or HelmRelease lacks."""
    schema = _find_schema(owner, known)
    fields: dict[str, Collection[str]] = {
        path: text.split() for path, text in FIELDS.get(str(owner.value["apiVersion"]), {}).items()
    }
    fields.update(_list_fields(schema, "spec"))
    for keys, value in walk(owner.value):
        *above, name = keys
        path = ".".join(key for key in above if isinstance(key, str))
        if path in fields and isinstance(name, str) and name not in fields[path] and value is not None:
            kind = owner.value["kind"]
            patch = locate_patch(keys)
            subject = f"a patch for {kind}s" if patch else owner
            problem = f"{subject}: {format_field_path(keys)}: Flux does not know this field; correct it"
            file, line = patch or (owner.origin.file, owner.origin.find_line(*keys))
            cause = Ref(kind, "", f"{path}.{name}")
            yield Refusal(cause, file, line, problem, is_certain=bool(schema), is_of_cluster=True, is_of_file=bool(patch))


def is_substitution_strict(known: Mapping[Ref, Manifest]) -> bool:
    """Whether kustomize-controller is known to fail on a variable that is not set."""
    version, gates = _read_controller("kustomize-controller", known)
    return gates.get("StrictPostBuildSubstitutions", version >= (1, 9))


def find_post_render_strategy(known: Mapping[Ref, Manifest]) -> str | None:
    """Return the default of `postRenderStrategy`, or None if the version of helm-controller is not known."""
    version, gates = _read_controller("helm-controller", known)
    if not version:
        return None
    return "nohooks" if version < (1, 6) or gates.get("UseHelm3Defaults") else "combined"


def acts_as_helm_3(known: Mapping[Ref, Manifest]) -> bool:
    """Whether helm-controller is known to apply on the client. It has Helm 4 since version 1.5."""
    version, gates = _read_controller("helm-controller", known)
    return bool(version) and gates.get("UseHelm3Defaults", version < (1, 5))


def _read_controller(name: str, known: Mapping[Ref, Manifest]) -> tuple[tuple[int, ...], dict[str, bool]]:
    """Return the version and the feature gates of a controller. Both are empty if the repository does not install it."""
    if deployment := known.get(Ref("Deployment", "flux-system", name)):
        for container in list_mappings(deployment.value, "spec", "template", "spec", "containers"):
            if version := re.search(rf"{name}:v(\d{{1,9}})\.(\d{{1,9}})", str(container.get("image"))):
                gates = re.findall(r"\b(\w+)=(true|false)", " ".join(list_texts(container, "args")))
                return tuple(map(int, version.groups())), {gate: text == "true" for gate, text in gates}
    return (), {}


def _find_schema(owner: Manifest, known: Mapping[Ref, Manifest]) -> Json:
    group, _, version = str(owner.value["apiVersion"]).partition("/")
    definition = known.get(Ref("CustomResourceDefinition", "default", f"{owner.value['kind'].lower()}s.{group}"))
    for entry in list_mappings(definition.value, "spec", "versions") if definition else ():
        if entry.get("name") == version:
            return get_mapping(entry, "schema", "openAPIV3Schema", "properties", "spec")
    return {}


def _list_fields(schema: Json, path: str) -> Iterator[tuple[str, Collection[str]]]:
    schema = get_mapping(schema, "items") or schema
    properties = get_mapping(schema, "properties")
    if properties and not schema.get("x-kubernetes-preserve-unknown-fields"):
        yield path, properties.keys()
    for name, inner in properties.items():
        yield from _list_fields(get_mapping(inner), f"{path}.{name}")
