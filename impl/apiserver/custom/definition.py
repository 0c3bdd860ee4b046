"""CustomResourceDefinition: a kind that users add (apiextensions-apiserver, pkg/apis/apiextensions)."""

from collections.abc import Iterator

from kubeproof.impl.apiserver import checks
from kubeproof.impl.apiserver.custom import schemas, selectable
from kubeproof.impl.apiserver.custom.versions import as_written
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, invalid_value, required
from kubeproof.impl.apiserver.libraries import Libraries
from kubeproof.impl.apiserver.names import LABEL_1035, SUBDOMAIN
from kubeproof.impl.apiserver.registry.webhook_clients import conversion_problems, default_client
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

CLEANUP = "customresourcecleanup.apiextensions.k8s.io"
"""The finalizer that keeps a deleted definition until its objects are gone."""
COLUMNS, SELECTABLE = "additionalPrinterColumns", "selectableFields"
WARNING_MAX = 256
COLUMN_TYPES = ("boolean", "date", "integer", "number", "string")
FORMATS = ("int32", "int64", "float", "double", "byte", "date", "date-time", "password")
SCALE_PATHS = {
    "specReplicasPath": (".spec.",),
    "statusReplicasPath": (".status.",),
    "labelSelectorPath": (".spec.", ".status."),
}
"""Places in which the fields of the subresource scale may be."""
WITH_STATUS = {
    *("type", "description", "title", "format", "pattern", "required", "items", "properties", "externalDocs", "example"),
    *("minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf", "minLength", "maxLength", "minItems"),
    *("maxItems", "uniqueItems", "x-kubernetes-preserve-unknown-fields", "x-kubernetes-validations"),
}
"""Fields of a schema that do not concern the status, which is also validated on its own."""
APPROVAL = "api-approved.kubernetes.io"
PROTECTED = ("k8s.io", "kubernetes.io")
"""Groups of the Kubernetes community: their kinds have an annotation that says where they were approved."""


class DefinitionStrategy(Strategy):
    """The server itself writes the status: which names it has accepted, and whether it serves the kind."""

    keeps_generation = True
    updates_without_version = False
    subresources = ("status",)
    needs_finalizer_domains = False
    marks_before_deletion = True
    finalizers_on_deletion = (CLEANUP,)

    def default(self, value: Object) -> None:
        value["spec"] = as_written(value["spec"])
        names = value["spec"]["names"]
        fill(names, singular=names["kind"].lower(), listKind=names["kind"] and f"{names['kind']}List")
        fill(value["spec"], conversion={"strategy": "None"})
        default_client((value["spec"]["conversion"].get("webhook") or {}).get("clientConfig"))

    def loaded(self, stored: Object) -> Object:
        """Share the specification, which can have a megabyte, with the stored object: no write changes it in place."""
        return super().loaded(stored | {"spec": {}}) | {"spec": stored["spec"]}

    def prepare_for_create(self, value: Object) -> None:
        value["status"] = {"acceptedNames": {"kind": "", "plural": ""}, "conditions": [], "storedVersions": []}
        _note_stored_version(value)

    def prepare_for_update(self, value: Object, old: Object, subresource: str) -> None:
        super().prepare_for_update(value, old, subresource)
        if not subresource:
            value["status"] = dict(old["status"])
            _note_stored_version(value)

    def validate_with(
        self, value: Object, old: Object | None, subresource: str, libraries: Libraries | None, warnings: list[str]
    ) -> Iterator[Cause]:
        spec = value["spec"]
        if subresource == "status":
            yield from _stored_versions(value)
            return
        if value["metadata"].get("name") not in (None, f"{spec['names']['plural']}.{spec['group']}"):
            yield invalid_value("metadata.name", value["metadata"]["name"], 'must be spec.names.plural+"."+spec.group')
        yield from _validated_spec(spec)
        yield from _validated_versions(spec["versions"], libraries, warnings)
        yield from _stored_versions(value)
        yield from _approval(value, old)
        if old is not None:
            before = old["spec"]
            paths = [("group", spec, before), ("plural", spec["names"], before["names"])]
            if condition(old, "Established") == "True":
                paths += [("scope", spec, before), ("kind", spec["names"], before["names"])]
            for name, new, present in paths:
                place = "spec.names" if new is spec["names"] else "spec"
                yield from checks.immutable(f"{place}.{name}", new[name], present[name])

    def mark_deleted(self, value: Object, now: str) -> None:
        value["metadata"].pop("deletionGracePeriodSeconds", None)
        message = "CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon"
        value["status"] = dict(value["status"])
        set_condition(value, "Terminating", "True", "InstanceDeletionPending", message, now)


def condition(definition: Object, kind: str) -> str:
    """The status of a condition; "" if there is none."""
    return next((each["status"] for each in definition["status"]["conditions"] if each["type"] == kind), "")


def set_condition(definition: Object, kind: str, status: str, reason: str, message: str, now: str) -> None:
    """Write a condition. Its time is that of the last change of its status."""
    present = definition["status"]["conditions"]
    new = {"type": kind, "status": status, "reason": reason, "message": message, "lastTransitionTime": now}
    for each in present:
        if each["type"] == kind and each["status"] == status:
            new["lastTransitionTime"] = each.get("lastTransitionTime", now)
    others = [new if each["type"] == kind else each for each in present]
    definition["status"]["conditions"] = others if new in others else [*others, new]


def _note_stored_version(value: Object) -> None:
    """Remember each version in which objects have been stored: they may still be."""
    stored = value["status"]["storedVersions"]
    names = [each["name"] for each in value["spec"]["versions"] if each["storage"]][:1]
    value["status"]["storedVersions"] = [*stored, *(name for name in names if name not in stored)]


def _stored_versions(value: Object) -> Iterator[Cause]:
    field, stored, versions = "status.storedVersions", value["status"]["storedVersions"], value["spec"]["versions"]
    if not stored:
        yield invalid_value(field, stored, "must have at least one stored version")
        return
    for name in [each["name"] for each in versions if each["storage"] and each["name"] not in stored]:
        yield invalid_value(field, stored, f"must have the storage version {name}")
    known = {each["name"] for each in versions}
    for number, name in enumerate(stored):
        if name not in known:
            yield invalid_value(
                f"{field}[{number}]", name, "missing from spec.versions: objects may still be stored in this version"
            )


def _validated_spec(spec: Object) -> Iterator[Cause]:
    group, versions = spec["group"], spec["versions"]
    yield from checks.named("spec.group", group, SUBDOMAIN)
    if group and "." not in group:
        yield invalid_value("spec.group", group, "should be a domain with at least one dot")
    yield from checks.choice("spec.scope", spec["scope"], ("Cluster", "Namespaced"))
    yield from _validated_names(spec["names"])
    names = [each["name"] for each in versions]
    if names and names[0]:
        yield from checks.formed("spec.version", names[0], LABEL_1035)
    if len(set(names)) < len(names):
        yield invalid_value("spec.versions", names, "must contain unique version names")
    if sum(each["storage"] for each in versions) != 1:
        yield invalid_value("spec.versions", names, "must have exactly one version marked as storage version")
    yield from checks.choice("spec.conversion.strategy", spec["conversion"]["strategy"], ("None", "Webhook"))
    yield from conversion_problems(spec["conversion"])
    if spec.get("preserveUnknownFields"):
        message = "cannot set to true, set x-kubernetes-preserve-unknown-fields to true in spec.versions[*].schema instead"
        yield invalid_value("spec.preserveUnknownFields", True, message)


def _validated_names(names: Object) -> Iterator[Cause]:
    for name in ("plural", "singular", "kind", "listKind"):
        value = names.get(name, "")
        yield from checks.named(f"spec.names.{name}", value.lower() if "ind" in name else value, LABEL_1035)
    for field in ("shortNames", "categories"):
        for number, name in enumerate(names.get(field, ())):
            yield from checks.formed(f"spec.names.{field}[{number}]", name, LABEL_1035)
    if names["kind"] and names["kind"] == names.get("listKind"):
        yield invalid_value("spec.names.listKind", names["kind"], "kind and listKind may not be the same")


def _validated_versions(versions: list[Object], libraries: Libraries | None, warnings: list[str]) -> Iterator[Cause]:
    for number, version in enumerate(versions):
        yield from _validated_version(version, f"spec.versions[{number}]")
    for sharing, path in _places(versions, "schema", "validation"):
        if (schema := _schema(sharing[0])) is not None:
            yield from schemas.problems(schema, f"{path}.openAPIV3Schema", libraries, warnings)
            if any("status" in each.get("subresources", {}) for each in sharing) and schema.keys() - WITH_STATUS:
                message = f"only {sorted(WITH_STATUS)} fields are allowed at the root if the status subresource is enabled"
                yield invalid_value(f"{path}.openAPIV3Schema", schema, message)
    for (version, *_), path in _places(versions, "subresources"):
        scale = version.get("subresources", {}).get("scale")
        for field, begins in SCALE_PATHS.items() if scale else ():
            if field != "labelSelectorPath" or scale.get(field):
                yield from _validated_path(scale[field], begins, f"{path}.scale.{field}")
    for (version, *_), path in _places(versions, COLUMNS):
        for number, column in enumerate(version.get(COLUMNS, ())):
            yield from _validated_column(column, f"{path}[{number}]")
    shares_schema = len(_places(versions, "schema")) == 1
    for sharing, path in (places := _places(versions, SELECTABLE)):
        fields, schema = sharing[0].get(SELECTABLE), _schema(sharing[0])
        if fields and (schema is None or shares_schema != (len(places) == 1)):  # kubernetes looks for the schema beside them
            yield invalid_value(path, "", "may only be set where the schema is: in each version, or the same in all")
        elif fields and schema is not None:
            yield from selectable.problems(fields, schema, path)


def _places(versions: list[Object], part: str, shared: str = "") -> list[tuple[list[Object], str]]:
    """The versions that have a part, and its path. One that is the same in all is reported once, as if the spec had it."""
    if versions and all(each.get(part) == versions[0].get(part) for each in versions):
        return [(versions, f"spec.{shared or part}")]
    return [([each], f"spec.versions[{number}].{part}") for number, each in enumerate(versions)]


def _schema(version: Object) -> Object | None:
    found: Object | None = version.get("schema", {}).get("openAPIV3Schema")
    return found


def _validated_version(version: Object, path: str) -> Iterator[Cause]:
    yield from checks.formed(f"{path}.name", version["name"], LABEL_1035)
    if _schema(version) is None:
        yield required(f"{path}.schema.openAPIV3Schema")
    if (warning := version.get("deprecationWarning")) is None:
        return
    if not version.get("deprecated"):
        yield invalid_value(f"{path}.deprecationWarning", warning, "can only be set for deprecated versions")
    elif not 0 < len(warning.encode()) <= WARNING_MAX or not warning.isprintable():
        yield invalid_value(f"{path}.deprecationWarning", warning, f"must have 1 to {WARNING_MAX} printable characters")


def _validated_column(column: Object, path: str) -> Iterator[Cause]:
    if not column["name"]:
        yield required(f"{path}.name")
    if not column["type"]:
        yield required(f"{path}.type", f"must be one of {','.join(COLUMN_TYPES)}")
    elif column["type"] not in COLUMN_TYPES:
        yield invalid_value(f"{path}.type", column["type"], f"must be one of {','.join(COLUMN_TYPES)}")
    if column.get("format") and column["format"] not in FORMATS:
        yield invalid_value(f"{path}.format", column["format"], f"must be one of {','.join(FORMATS)}")
    yield from _validated_path(column["jsonPath"], (".",), f"{path}.JSONPath")


def _validated_path(value: str, begins: tuple[str, ...], field: str) -> Iterator[Cause]:
    if not value:
        yield required(field)
    elif not value.startswith("."):
        yield invalid_value(field, value, "must be a simple json path starting with .")
    elif not value.startswith(begins):
        yield invalid_value(field, value, f"should be a json path under {' or '.join(each.rstrip('.') for each in begins)}")


def _approval(value: Object, old: Object | None) -> Iterator[Cause]:
    group = value["spec"]["group"]
    if not any(group == each or group.endswith(f".{each}") for each in PROTECTED):
        return
    given, before = [each["metadata"].get("annotations", {}).get(APPROVAL) if each else "" for each in (value, old)]
    field = f"metadata.annotations[{APPROVAL}]"
    if not given and (old is None or before):
        yield required(
            field, "protected groups must have approval annotation, see https://github.com/kubernetes/enhancements/pull/1111"
        )
    elif given and not given.startswith(("https://", "http://", "unapproved")) and given != before:
        yield invalid_value(
            field, given, "protected groups must have approval annotation with a URL, or a reason that begins with 'unapproved'"
        )


CUSTOM_RESOURCE_DEFINITION = Kind(
    "apiextensions.k8s.io",
    "v1",
    "CustomResourceDefinition",
    "customresourcedefinitions",
    DefinitionStrategy(),
    namespaced=False,
    short_names=("crd", "crds"),
    categories=("api-extensions",),
)
