"""Reads the query of a write: CreateOptions, UpdateOptions, PatchOptions (apimachinery, pkg/apis/meta/v1/validation)."""

from collections.abc import Iterator, Mapping, Sequence

from kubeproof.impl.apiserver.bodies import content_type
from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.errors import ApiError, Cause, forbidden_field, invalid_value, not_supported, required
from kubeproof.impl.apiserver.messages import Request

FIELD_VALIDATION = ("", "Ignore", "Strict", "Warn")
MANAGER_MAX = 128
APPLY_PATCH = "application/apply-patch+yaml"
OPTIONS = {"POST": "CreateOptions", "PUT": "UpdateOptions", "PATCH": "PatchOptions"}


def read_options(context: Context, request: Request) -> None:
    """Note the options in the query of a write in the context. Raises ApiError."""
    method, query = request.method, request.query
    if method not in OPTIONS:
        return
    context.manager = query.get("fieldManager") or _program(request) or "unknown"
    if query or method == "PATCH":
        if causes := [*_patch_problems(request), *_problems(query)]:
            raise invalid_options(OPTIONS[method], causes)
        context.dry_run, context.field_validation = "dryRun" in query, query.get("fieldValidation") or "Warn"
        context.options = {name: query[name] for name in ("fieldManager", "fieldValidation") if query.get(name)}


def _program(request: Request) -> str:
    """The manager of fields unless the client names another one: the beginning of its User-Agent."""
    name = request.headers.get("user-agent", "").partition("/")[0]
    return "".join(filter(str.isprintable, name)).encode()[:MANAGER_MAX].decode(errors="ignore")


def _patch_problems(request: Request) -> Iterator[Cause]:
    if request.method != "PATCH":
        return
    if content_type(request) != APPLY_PATCH:
        if "force" in request.query:
            yield forbidden_field("force", "may not be specified for non-apply patch")
    elif not request.query.get("fieldManager"):
        yield required("fieldManager", "is required for apply patch")


def _problems(query: Mapping[str, str]) -> Iterator[Cause]:
    if "dryRun" in query:
        yield from dry_run_problems([query["dryRun"]])
    manager, validation = query.get("fieldManager", ""), query.get("fieldValidation", "")
    if len(manager) > MANAGER_MAX:
        yield Cause("fieldManager", "FieldValueTooLong", f"Too long: may not be more than {MANAGER_MAX} bytes")
    if not manager.isprintable():
        yield invalid_value("fieldManager", manager, "should only contain printable characters")
    if validation not in FIELD_VALIDATION:
        yield not_supported("fieldValidation", validation, FIELD_VALIDATION)


def dry_run_problems(wanted: Sequence[str]) -> Iterator[Cause]:
    """A dry run can only be one of everything."""
    if any(each != "All" for each in wanted):
        yield not_supported("dryRun", wanted, ("All",))


def invalid_options(kind: str, causes: Sequence[Cause]) -> ApiError:
    """The options of a request contradict themselves; `kind` is such as ListOptions."""
    message = f'{kind}.meta.k8s.io "" is invalid: {", ".join(f"{cause.field}: {cause.message}" for cause in causes)}'
    return ApiError(422, "Invalid", message, group="meta.k8s.io", kind=kind, causes=causes)
