"""The work of the server on CustomResourceDefinitions: it accepts their names, and deletes their objects at the end.

In the real server controllers do this a moment later (apiextensions-apiserver, pkg/controller); here it is part of the request.
"""

from dataclasses import replace

from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.context import SERVER, Admission, Context, Write
from kubeproof.impl.apiserver.custom.definition import CLEANUP, CUSTOM_RESOURCE_DEFINITION, condition, set_condition
from kubeproof.impl.apiserver.custom.resource import CustomKind, CustomStrategy, kinds_of
from kubeproof.impl.apiserver.delete_options import DeleteOptions
from kubeproof.impl.apiserver.deletion import delete
from kubeproof.impl.apiserver.errors import ApiError
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.storage import ListOptions, Operation
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.webhook_calls import Webhooks
from kubeproof.impl.apiserver.writes import update

FOLDER = f"/{CUSTOM_RESOURCE_DEFINITION.folder}"


class DefinitionLifecycle(Admission):
    """Goes on with a definition after each write of it, and after each deletion of one of its objects."""

    def admit(self, write: Write, context: Context) -> Operation[None]:  # noqa: ARG002
        strategy = write.target.kind.strategy
        if isinstance(strategy, CustomStrategy) and strategy.is_ending and write.value is not None and write.old is None:
            message = "create not allowed while custom resource definition is terminating"
            raise ApiError(405, "MethodNotAllowed", message)
        return
        yield

    def finish(self, write: Write, context: Context) -> Operation[None]:
        kind, name = write.target.kind, write.target.name or (write.value or {}).get("metadata", {}).get("name", "")
        if context.dry_run:
            return
        if isinstance(kind, CustomKind) and write.value is None:
            yield from _go_on(kind.resource, context)
        elif kind.resource == CUSTOM_RESOURCE_DEFINITION.resource and write.target.subresource != "status":
            yield from _go_on(name, context)
            if write.value is None or write.value["metadata"].get("deletionTimestamp"):  # others may want its names
                for other in (yield from _definitions()):
                    yield from _go_on(other["metadata"]["name"], context)


def _definitions() -> Operation[tuple[Object, ...]]:
    """All definitions, without their versions: the schemas of an operator take many megabytes."""

    def part(definition: Object) -> Object:
        return definition | {"spec": {"group": definition["spec"]["group"]}}

    return (yield from storage.list_(FOLDER, ListOptions(recursive=True), part=part)).items


def _go_on(name: str, context: Context) -> Operation[None]:
    definition = yield from storage.get(f"{FOLDER}/{name}", ignore_not_found=True)
    if not definition:
        return
    if definition["metadata"].get("deletionTimestamp"):
        yield from _clean_up(definition, context)
    else:
        yield from _accept_names(definition, context)


# ---- names


def _accept_names(definition: Object, context: Context) -> Operation[None]:
    """Give a definition the names that no other one of its group has, and serve its kind when it has all of them."""
    spec, accepted = definition["spec"], definition["status"]["acceptedNames"]
    if spec["names"] == accepted and condition(definition, "Established") == "True":
        return
    others = [each for each in (yield from _definitions()) if each["metadata"]["name"] != definition["metadata"]["name"]]
    taken = [each["status"]["acceptedNames"] for each in others if each["spec"]["group"] == spec["group"]]
    resources = {name for each in taken for name in (each["plural"], each.get("singular"), *each.get("shortNames", ()))}
    kinds = {name for each in taken for name in (each["kind"], each.get("listKind"))}
    dropped = accepted.keys() - spec["names"].keys() if context.settings.exact_definitions else set()
    new = {field: name for field, name in accepted.items() if field not in dropped}
    problem = None
    for field, wanted in spec["names"].items():
        used = {"kind": kinds, "listKind": kinds, "categories": set()}.get(field, resources)
        double = sorted({*(wanted if isinstance(wanted, list) else [wanted])} & used)
        if double:
            problem = (f"{field[0].upper()}{field[1:]}Conflict", f'"{double[0]}" is already in use')
        else:
            new[field] = wanted
    yield from _write(definition, new, problem, context)


def _write(definition: Object, names: Object, problem: tuple[str, str] | None, context: Context) -> Operation[None]:
    def accepted(stored: Object) -> Object:
        value = CUSTOM_RESOURCE_DEFINITION.strategy.loaded(stored)
        value["status"]["acceptedNames"] = names
        if problem:
            set_condition(value, "NamesAccepted", "False", *problem, context.now)
        else:
            set_condition(value, "NamesAccepted", "True", "NoConflicts", "no conflicts found", context.now)
            message = "the initial names have been accepted"
            set_condition(value, "Established", "True", "InitialNamesAccepted", message, context.now)
        if not condition(value, "Established"):
            set_condition(value, "Established", "False", "NotAccepted", "not all names are accepted", context.now)
        return value

    target = Target(CUSTOM_RESOURCE_DEFINITION, name=definition["metadata"]["name"], subresource="status")
    yield from update(target, accepted, Admission(), replace(context, manager=SERVER))


# ---- end


def _clean_up(definition: Object, context: Context) -> Operation[None]:
    """Delete the objects of a definition. When none is left, the definition goes, too."""
    kind = next(kinds_of(definition), None)
    if CLEANUP not in definition["metadata"].get("finalizers", ()):
        return
    if kind is not None:
        unconverted = replace(context, webhooks=Webhooks.SKIPPED, warnings=[])  # a conversion webhook may be gone already
        for item in (yield from storage.list_(f"/{kind.folder}", ListOptions(recursive=True))).items:
            target = Target(kind, item["metadata"].get("namespace", ""), item["metadata"]["name"])
            try:
                yield from delete(target, DeleteOptions(), Admission(), unconverted)
            except ApiError as error:
                if error.reason != "NotFound":
                    raise
        if (yield from storage.list_(f"/{kind.folder}", ListOptions(recursive=True))).items:
            return

    def cleaned(stored: Object) -> Object:
        value = CUSTOM_RESOURCE_DEFINITION.strategy.loaded(stored)
        metadata = value["metadata"]
        metadata["finalizers"] = [each for each in metadata["finalizers"] if each != CLEANUP]
        return value

    yield from update(Target(CUSTOM_RESOURCE_DEFINITION, name=definition["metadata"]["name"]), cleaned, Admission(), context)
