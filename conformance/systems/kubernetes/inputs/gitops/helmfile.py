"""Replaces the charts that a helmfile deploys by its releases, each with its name, namespace and values.

Each environment stands for a cluster. A chart stays an application by itself unless the values of a release of it are known.
"""

import json
import os
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer, Refusal
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import Build, Repository
from kubeproof.conformance.systems.kubernetes.inputs.gitops.helmfile_conflicts import find_conflicts
from kubeproof.conformance.systems.kubernetes.inputs.gitops.helmfile_refusals import check_condition, check_needs, make_refusal
from kubeproof.conformance.systems.kubernetes.inputs.gitops.helmfile_states import State, merge_values, tolerates_missing
from kubeproof.conformance.systems.kubernetes.inputs.gitops.neighbours import share_objects
from kubeproof.conformance.systems.kubernetes.inputs.gitops.previews import render_preview
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import ChartName, list_chart_folders
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Origin
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import (
    CHART,
    Manifest,
    get_list,
    get_mapping,
    list_mappings,
    list_texts,
)
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import Chart
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import HELMFILE, Application, read_tree
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_object_name

DEFAULT = "default"
NOT_APPLIED = ("strategicMergePatches", "jsonPatches", "transformers", "dependencies", "postRenderer", "forceNamespace")
"""The fields with which helmfile changes a chart or its output."""
TEMPLATED = (
    "name",
    "namespace",
    "chart",
    "version",
    "installedTemplate",
    "valuesTemplate",
    "setTemplate",
    "needs",
    "kubeContext",
)
WITH_FILES = ("values", "valuesTemplate", "secrets", "strategicMergePatches", "jsonPatches", "transformers")
READING = re.compile(rb'\b(?:readFile|exec) +"([^"\0]+)"')
OPTIONS = {"setTemplate": "--set", "set": "--set", "setString": "--set-string"}


def find_helmfiles(paths: Sequence[str], limits: Limits) -> list[Path]:
    """Return the helmfiles in some files and folders, the outermost first. Raises InvalidInput and LimitReached."""
    files = [*filter(os.path.isfile, map(Path, paths))]
    for folder in filter(os.path.isdir, paths):
        files += read_tree(Path(folder), limits).helmfiles
    found = {Path(os.path.relpath(file)) for file in files if HELMFILE.search(file.as_posix())}
    return sorted(found, key=lambda file: (len(file.parts), file))


def follow_helmfiles(
    found: Sequence[Application], files: Sequence[Path], repository: Repository
) -> tuple[list[Application], list[Application]]:
    """Return the releases of some helmfiles, and the `found` applications that they do not replace. Raises LimitReached."""
    releases: list[Application] = []
    read: set[Path] = set()
    environments: dict[tuple[Path, str], list[Application]] = {}
    for file in files:
        if file in read:
            continue
        default = [*_load(State(file, DEFAULT, repository, {}))]
        declared = {name for state, _ in default for name in get_mapping(state.fields, "environments")} or {DEFAULT}
        for name in sorted({DEFAULT, *declared}):
            cluster: list[Application] = []
            for state, error in default if name == DEFAULT else _load(State(file, name, repository, {})):
                read.update(state.sources)
                own = [_make_unread(state, error)] if error else [*_list_releases(state)]
                cluster += _add_refusals(own, state) if name in declared else own
            # The default environment always exists, but need not work if others are declared.
            cluster = [each for each in cluster if name in declared or not each.error]
            releases += _share_by_context([each for each in cluster if not each.part_of], _name_environment(file, name))
            releases += [each for each in cluster if each.part_of]
            if name in declared:
                whole = file.parent if file.parent.name == "helmfile.d" else file  # One run deploys all files of that folder.
                environments.setdefault((whole, name), []).extend(each for each in cluster if not each.part_of)
    releases = _add_conflicts(releases, environments.values())
    deployed = {Path(each.chart.folder).resolve() for each in releases if each.chart}
    kept = [each for each in found if not each.chart or Path(each.chart.folder).resolve() not in deployed]
    # Files that the user has named besides a chart, such as its nodes, belong to its releases.
    shared = tuple({file: None for each in found if each not in kept for file in each.files})
    if not (releases or kept):
        releases = [Application(str(files[0]), manifests=())]
    return [replace(each, files=shared) for each in releases], kept


def _add_conflicts(releases: Sequence[Application], environments: Iterable[Sequence[Application]]) -> list[Application]:
    conflicts: dict[str, list[Refusal]] = {}
    for environment in environments:
        for name, refusal in find_conflicts(environment):
            conflicts.setdefault(name, []).append(refusal)
    return [replace(release, refusals=(*release.refusals, *conflicts.get(release.name, ()))) for release in releases]


def _share_by_context(releases: Sequence[Application], environment: str) -> Iterator[Application]:
    """Yield the releases of an environment with their neighbours. Those with different contexts are in different clusters."""
    for release in share_objects(releases, environment):
        context = get_mapping(release.owner.value, "spec").get("kubeContext") if release.owner else None
        yield replace(release, cluster=f"{environment} --kube-context {context}") if context else release


def _load(state: State, above: tuple[Path, ...] = ()) -> Iterator[tuple[State, InvalidInput | None]]:
    """Yield a helmfile and those that it includes, each with the reason if it cannot be read."""
    above = (*above, state.file)
    try:
        state.load(state.file)
    except InvalidInput as error:
        yield state, error
        return
    yield state, None
    for entry in get_list(state.fields, "helmfiles"):
        try:
            values = state.read_values(get_list(entry, "values"))
            files = state.find_files(str(get_mapping(entry).get("path", entry)))
        except InvalidInput as error:
            yield state, error
            continue
        for file in files:
            if file not in above:
                yield from _load(State(file, state.environment, state.repository, values), above)


def _name_state(state: State) -> str:
    return _name_environment(state.file, state.environment)


def _name_environment(file: Path, environment: str) -> str:
    return str(file) if environment == DEFAULT else f"{file} -e {environment}"


def _make_unread(state: State, error: InvalidInput | None) -> Application:
    name = _name_state(state)
    sources = (*state.sources, *_list_read_files(state))
    return Application(name, manifests=(), error=error, sources=sources, parameters=state.values, root=name)


def _add_refusals(releases: list[Application], state: State) -> list[Application]:
    """Give the refusals of a helmfile to its first release. They stop all, but one result suffices to say so."""
    if not state.refusals:
        return releases
    first, *others = releases or [_make_unread(state, None)]
    return [replace(first, refusals=tuple(dict.fromkeys(state.refusals))), *others]


def _list_releases(state: State) -> Iterator[Application]:
    defined = []
    for written, origin in state.releases:
        try:
            release = _complete(state, written, origin)
        except InvalidInput as error:
            yield _make_unread(state, error)
            continue
        release |= {name: state.fields[name] for name in ("namespace", "kubeContext") if state.fields.get(name)}
        defined.append((release, origin))
        state.refusals += check_condition(release, origin, state.values)
        folder = state.file.parent / str(release.get("chart"))
        is_plain = os.path.isdir(folder) and not (folder / CHART).exists()  # Such manifests are found without the helmfile.
        if _is_installed(release, state.values) and not is_plain:
            yield from _render(state, release, origin)
    if len(defined) == len(state.releases):
        state.refusals += check_needs(defined)


def _complete(state: State, written: Json, origin: Origin) -> Json:
    """Return a release with its defaults, and with its templates evaluated. Raises InvalidInput."""
    templates = get_mapping(state.fields, "templates")
    own = _list_parents(written)
    named = [str(entry.get("template")) for entry in own]
    defaults = [str(name) for name in _list_entries(state.fields, "defaultInherit") if name not in named]
    for name in (*defaults, *named):
        if name not in templates:
            problem = f"helmfile cannot inherit from {name}, which is not among its templates; correct that name"
            state.refusals.append(make_refusal(origin.file, origin.line, f"inherit {name}", problem))
    parents = [*[{"template": name} for name in defaults], *own]
    release = get_mapping(state.fields, "helmDefaults").copy()
    if context := get_mapping(state.fields, "environments", state.environment).get("kubeContext"):
        release["kubeContext"] = context
    release |= _inherit(written | {"inherit": parents}, templates)
    release |= state.evaluate({name: release[name] for name in TEMPLATED if name in release}, _describe(release))
    return release


def _list_entries(value: Json, field: str) -> list[object]:
    """Return the entries of a field that takes a list, or a single one."""
    return get_list(value, field) or [*filter(None, [value.get(field)])]


def _list_parents(release: Json) -> list[Json]:
    return [*map(get_mapping, _list_entries(release, "inherit"))]


def _inherit(release: Json, templates: Json) -> Json:
    """Return a release with the fields of its templates. Lists are appended to theirs."""
    fields: Json = {}
    for entry in _list_parents(release):
        name = str(entry.get("template"))
        template = _inherit(get_mapping(templates, name), templates | {name: {}})
        kept = {field: part for field, part in template.items() if field not in list_texts(entry, "except")}
        fields = merge_values(fields, kept, appends=True)
    return get_mapping(merge_values(fields, release, appends=True))


def _describe(release: Json) -> Json:
    """Return what templates know as `.Release`."""
    return {name.title(): release.get(name, "") for name in ("name", "namespace", "chart", "labels")}


def _is_installed(release: Json, values: Json) -> bool:
    condition = release.get("condition")
    *path, last = str(condition).split(".")
    is_enabled = condition in (None, "", True, "true") or get_mapping(values, *path).get(last) is True
    return is_enabled and str(release.get("installedTemplate", release.get("installed"))).lower() != "false"


def _render(helmfile: State, release: Json, origin: Origin) -> Iterator[Application]:
    state = replace(helmfile, sources=[], assumptions=[*helmfile.assumptions])
    namespace = release.get("namespace") or DEFAULT
    metadata = {"name": str(release.get("name")), "namespace": str(namespace)}
    owner = Manifest({"apiVersion": "helmfile", "kind": "Release", "metadata": metadata, "spec": release}, origin)
    build = Build(owner, state.repository, {})
    builder = partial(_build_release, state)
    error = None
    following = None
    try:
        with state.repository.store.postpone_confirmations(build.postponed):
            builder(build)
            following = build.render_next(builder)
    except InvalidInput as failure:
        error = failure
        state.sources += _list_named_files(state, release)
        state.sources += _list_read_files(state)
    application = Application(
        f"{format_object_name('Release', owner.name, metadata['namespace'])} ({_name_state(state)})",
        chart=build.chart,
        deployed_charts=tuple(build.charts),
        deployer=build.deployer,
        namespace=build.namespace,
        owner=owner,
        manifests=tuple(build.manifests),
        next_manifests=following,
        error=error,
        sources=(*build.sources, *state.sources),
        definition=(owner,),
        parameters=(build.remote_charts, state.values if build.values is None else build.values),
        upstream=tuple(helmfile.sources),
        root=_name_state(state),
        assumptions=tuple(dict.fromkeys([*state.assumptions, *build.assumptions])),
        store=state.repository.store,
        postponed=tuple(build.postponed),
    )
    yield application
    yield from render_preview(application, build, builder)


def _list_named_files(state: State, release: Json) -> Iterator[Path]:
    """Yield the local chart and the files of a release, of which a failed build has read only some."""
    chart = state.file.parent / str(release.get("chart"))
    if os.path.isfile(chart / CHART):
        yield from list_chart_folders(chart)
    patterns = [text for field in WITH_FILES for text in list_texts(release, field)]
    patterns += [str(entry["file"]) for field in OPTIONS for entry in list_mappings(release, field) if "file" in entry]
    for pattern in patterns:
        with suppress(InvalidInput):
            yield from state.find_files(state.evaluate(pattern, _describe(release)))


def _list_read_files(state: State) -> list[Path]:
    """Return the files that the templates of a helmfile or a release read or run, which only helmfile itself does."""
    paths = []
    for source in state.sources:
        with suppress(OSError):
            for name in map(os.fsdecode, READING.findall(source.read_bytes())):
                paths += [Path(os.path.relpath(file.parent / name)) for file in (source, state.file)]
    return [path for path in paths if os.path.isfile(path) and state.is_in_repository(path)]


def _build_release(state: State, build: Build) -> None:
    release = build.owner.value["spec"]
    waits = bool(release.get("wait") or release.get("atomic"))
    build.deployer = Deployer(
        "helm",
        waits,
        waits_for_jobs=waits and bool(release.get("waitForJobs")),
        takes_ownership=bool(release.get("takeOwnership")),
    )
    build.namespace = build.owner.metadata["namespace"]
    entries = [
        state.evaluate(each, _describe(release)) if isinstance(each, str) else each for each in get_list(release, "values")
    ]
    values = state.read_values(
        [*get_list(release, "valuesTemplate"), *entries], _describe(release), is_optional=tolerates_missing(release)
    )
    build.values = values
    chart = _open_chart(state, build, release)
    if field := next(filter(release.get, NOT_APPLIED), None):
        raise state.make_unavailable(f"{field} of {build.owner} is not applied")
    if has_secrets := bool(release.get("secrets")):
        build.assumptions.append(f"the encrypted values of {build.owner} only fill in what its chart requires")
    options = tuple(_list_options(state, release))
    build.add_chart(
        chart._replace(inline=(json.dumps(values),), options=options, release=build.owner.name, fills_required=has_secrets)
    )


def _open_chart(state: State, build: Build, release: Json) -> Chart:
    path = str(release.get("chart"))
    local = state.file.parent / path
    if os.path.exists(local) and state.is_in_repository(local):
        return build.open_chart(Path(os.path.relpath(local)))
    if path.startswith((".", "/")):
        raise state.make_unavailable(f"{build.owner} needs the chart {path}, which the repository lacks")
    if path.startswith("git::"):
        return build.open_chart(state.download(path))
    alias, _, name = path.partition("/") if "/" in path and "://" not in path else path.rpartition("/")
    url = alias if "://" in alias else f"@{alias}"
    for entry in list_mappings(state.fields, "repositories"):
        if entry.get("name") == alias:
            url = f"{'oci://' if entry.get('oci') else ''}{entry.get('url')}"
    return build.open_chart(ChartName(name, str(release.get("version") or ""), url))


def _list_options(state: State, release: Json) -> Iterator[str]:
    for field, option in OPTIONS.items():
        for entry in list_mappings(release, field):
            name = entry.get("name")
            if entry.get("value") not in (None, ""):
                yield f"{option}={name}={_escape(entry['value'])}"
            elif entry.get("file"):
                raise state.make_unavailable(f"the file for its value {name} is not read")
            elif values := get_list(entry, "values"):
                yield f"{option}={name}={{{','.join(map(_escape, values))}}}"


def _escape(value: object) -> str:
    return re.sub(r"[{},]", r"\\\g<0>", value if isinstance(value, str) else json.dumps(value))
