"""Finds the mistakes at which helmfile stops before it deploys anything.

The rules are those of helmfile 1.5. A repository does not show its version, so no refusal is certain.
"""

from collections.abc import Iterator, Sequence
from graphlib import CycleError, TopologicalSorter

from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Refusal
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import walk
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Origin
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import get_mapping, list_texts
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref

MISSING = "missingFileHandler missingFileHandlerConfig"
OF_HELM = (
    "atomic cascade cleanupOnFail createNamespace deleteTimeout deleteWait devel disableAutoDetectedKubeVersionForDiff "
    "disableOpenAPIValidation disableValidation enableDNS force forceConflicts historyMax insecureSkipTLSVerify keyring "
    "kubeContext plainHttp postRenderer postRendererArgs recreatePods reuseValues skipDeps skipRefresh skipSchemaValidation "
    "suppressOutputLineRegex syncReleaseLabels takeOwnership timeout trackMode verify wait waitForJobs waitRetries"
)
RELEASE = (
    f"{OF_HELM} {MISSING} adopt apiVersions chart chartPath condition dependencies description directory "
    "disableValidationOnInstall env forceGoGetter forceNamespace hooks inherit installed installedTemplate jsonPatches "
    "kubeVersion kubedogBurst kubedogQPS labels name namespace needs secrets set setString setTemplate skipKinds "
    "strategicMergePatches suppressDiff trackFailOnError trackKinds trackLogs trackResources trackTimeout transformers "
    "unitTests updateStrategy values valuesPathPrefix valuesTemplate verifyTemplate version waitTemplate"
)
FIELDS = {
    "": f"{MISSING} apiVersions bases chart commonLabels defaultInherit environments helmBinary helmDefaults helmfiles hooks "
    "kubeContext kubeVersion kustomizeBinary lockFilePath namespace releases repositories templates values",
    "environments.*": f"{MISSING} kubeContext mergeStrategy secrets values",
    "helmDefaults": f"{OF_HELM} args diffArgs skipCRDs syncArgs",
    "releases.*": RELEASE,
    "releases.*.set.*": "file name value values",
    "repositories.*": "caFile certFile keyFile keyring managed name oci passCredentials password plainHttp registryConfig "
    "skipTLSVerify url username verify",
    "templates.*": RELEASE,
}


def make_refusal(file: str, line: int | None, cause: str, problem: str) -> Refusal:
    """Return a refusal that does not count if the base of a pull request has the same `cause`."""
    return Refusal(Ref("Helmfile", "", cause), file, line, problem, is_of_cluster=True, is_of_file=True)


def check_fields(layer: Json, origin: Origin) -> Iterator[Refusal]:
    """Yield a refusal for each field that helmfile does not take in a layer."""
    for keys, _ in walk(layer):
        *above, name = keys
        path = ".".join("*" if position % 2 else str(key) for position, key in enumerate(above))
        if path in FIELDS and name not in FIELDS[path].split():
            problem = f"helmfile does not know the field {name}; correct it"
            yield make_refusal(origin.file, origin.find_line(*keys), f"{path}.{name}", problem)
    if "environments" in layer and "releases" in layer:
        problem = "since version 1, helmfile refuses environments and releases in one document; put --- between them"
        yield make_refusal(origin.file, origin.find_line("releases"), "one document", problem)


def check_condition(release: Json, origin: Origin, values: Json) -> Iterator[Refusal]:
    """Yield a refusal if helmfile cannot evaluate the condition of a release."""
    condition = str(release.get("condition") or "")
    *path, last = condition.split(".")
    if condition.lower() in ("", "true", "false"):
        return
    if not path or last != "enabled":
        problem = f"helmfile expects a condition such as web.enabled, got {condition}"
    elif path[-1] not in get_mapping(values, *path[:-1]):
        problem = f"helmfile fails on the condition {condition}; add {'.'.join(path)} to the values of each environment"
    else:
        return
    yield make_refusal(origin.file, origin.line, f"condition {condition}", problem)


def check_needs(releases: Sequence[tuple[Json, Origin]]) -> Iterator[Refusal]:
    """Yield a refusal for each entry of `needs` that names no release of its helmfile, and one for a cycle."""
    origins = {_identify(str(release.get("name")), release): origin for release, origin in releases}
    order = TopologicalSorter[str]()
    for release, origin in releases:
        name = _identify(str(release.get("name")), release)
        for entry in list_texts(release, "needs"):
            needed = _identify(entry, release)
            order.add(name, needed)
            if needed not in origins:
                problem = f"the release {name} needs {needed}, which this helmfile does not define; correct that name"
                yield make_refusal(origin.file, origin.line, f"{name} needs {needed}", problem)
    try:
        order.prepare()
    except CycleError as error:
        cycle = error.args[1]
        origin = origins[cycle[0]]
        yield make_refusal(origin.file, origin.line, "cycle", f"helmfile fails on a cycle of needs: {' -> '.join(cycle)}")


def _identify(name: str, release: Json) -> str:
    """Return CONTEXT/NAMESPACE/NAME. A name gets the parts that it lacks from the release that has it."""
    parts = name.rsplit("/", 2)
    defaults = [str(release.get(field) or "") for field in ("kubeContext", "namespace")]
    return "/".join([*defaults[: 3 - len(parts)], *parts]).lstrip("/")
