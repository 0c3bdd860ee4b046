"""Renders the Applications of Argo CD, as its repository server does.

A source is a chart, a kustomization or a plain folder. An option of Helm or kustomize that is not implemented here makes the
application `unknown`, as plugins and Jsonnet do.

An Application of Argo CD edits the kustomization as `kustomize edit` does. Its options under `helm`, `kustomize` or `directory`
choose the tool. It skips files that have `+argocd:skip-file-rendering` or no kind, expands patterns in `valueFiles`, and
renders each chart as an installation, never as an upgrade. It refuses options of two tools, a kustomization under `directory`,
and a common label that the kustomization already has, unless that label is forced.
"""

import glob
import json
import os
import re
from collections.abc import Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from functools import partial
from pathlib import Path

import msgspec
from msgspec import Struct

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import read_text
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer, Refusal
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import read_words
from kubeproof.conformance.systems.kubernetes.inputs.digests import walk_files
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import Build, decode_spec, refer_to
from kubeproof.conformance.systems.kubernetes.inputs.gitops.editing import append_entries, set_entry, set_image, set_texts
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import ChartName, Incomplete, Unavailable
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.kustomizations import find_kustomization, read_parts
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.overlays import Omission
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import read_documents, read_mappings
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import (
    CHART,
    KUSTOMIZATIONS,
    SUFFIXES,
    get_mapping,
    list_texts,
    read_manifests,
)
from kubeproof.conformance.systems.kubernetes.inputs.remote.addresses import hide_credentials
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.impl.apiserver.names import ANNOTATIONS_MAX
from kubeproof.impl.apiserver.patches.merge import merged

IN_CLUSTER = ("in-cluster", "https://kubernetes.default.svc")
PINNED = re.compile(r"[0-9a-f]{7,40}$|[v<>=~^ ]*\d+\.|refs/tags/|\*")
"""Revisions that are commits, tags or ranges of tags. Any other is taken for a branch."""
SYNC_OPTIONS = "argocd.argoproj.io/sync-options"
SKIP_MARKER = b"+argocd:skip-file-rendering"
HARMLESS = ("version", "passCredentials", "skipCrds", "skipTests")
"""The options of Helm and kustomize that change no workload."""


class _Parameter(Struct, rename="camel", frozen=True):
    name: str
    value: str = ""
    force_string: bool = False
    path: str = ""


class _Helm(Struct, rename="camel", frozen=True):
    value_files: list[str] = []
    ignore_missing_value_files: bool = False
    values: str = ""
    values_object: Json = {}
    parameters: list[_Parameter] = []
    file_parameters: list[_Parameter] = []
    release_name: str = ""
    kube_version: str = ""
    api_versions: list[str] = []
    skip_schema_validation: bool = False


class _Replicas(Struct, rename="camel", frozen=True):
    name: str
    count: int | str


class _Kustomize(Struct, rename="camel", frozen=True):
    namespace: str = ""
    name_prefix: str = ""
    name_suffix: str = ""
    images: list[str] = []
    replicas: list[_Replicas] = []
    patches: list[Json] = []
    components: list[str] = []
    ignore_missing_components: bool = False
    common_labels: dict[str, str] = {}
    common_annotations: dict[str, str] = {}
    force_common_labels: bool = False
    force_common_annotations: bool = False
    label_without_selector: bool = False
    label_include_templates: bool = False


class _Directory(Struct, rename="camel", frozen=True):
    recurse: bool = False
    include: str = ""
    exclude: str = ""
    disable_extension_filter: bool = False


class _Source(Struct, rename="camel", frozen=True):
    url: str = msgspec.field(name="repoURL")
    target_revision: str = ""
    path: str = ""
    chart: str = ""
    ref: str = ""
    helm: Json = {}
    kustomize: Json = {}
    directory: _Directory = _Directory()
    plugin: Json | None = None


class _SyncPolicy(Struct, rename="camel", frozen=True):
    sync_options: list[str] = []
    automated: Json = {}


class _IgnoredDifference(Struct, rename="camel", frozen=True):
    kind: str = "*"
    group: str = ""
    name: str = ""
    namespace: str = ""
    json_pointers: list[str] = []
    jq_path_expressions: list[str] = []
    managed_fields_managers: list[str] = []

    def applies_to(self, ref: Ref, group: str) -> bool:
        """Whether it is about an object."""
        has_kind = fnmatchcase(ref.kind, self.kind) and fnmatchcase(group, self.group)
        return has_kind and self.name in ("", ref.name) and self.namespace in ("", ref.namespace)

    def covers_autoscaling(self) -> bool:
        """Whether it ignores the replicas that an autoscaler sets."""
        is_named = "/spec/replicas" in self.json_pointers or ".spec.replicas" in self.jq_path_expressions
        return is_named or "kube-controller-manager" in self.managed_fields_managers


class _Application(Struct, rename="camel", frozen=True):
    source: _Source | None = None
    sources: list[_Source] = []
    destination: dict[str, str] = {}
    sync_policy: _SyncPolicy = _SyncPolicy()
    ignore_differences: list[_IgnoredDifference] = []


def build_application(build: Build) -> None:
    """Render an Application. Raises InvalidInput and LimitReached."""
    spec = decode_spec(build.owner, _Application)
    build.deployer = Deployer("argocd", waits=True)
    build.namespace = spec.destination.get("namespace") or None
    destination = spec.destination.get("name") or spec.destination.get("server", "")
    build.destination = "" if destination in IN_CLUSTER else destination
    sources = spec.sources or [*filter(None, [spec.source])]
    named = {f"${source.ref}": source for source in sources if source.ref}
    rendered = [source for source in sources if source.path or source.chart or not source.ref]
    _add_sources(build, rendered, named)
    if len(rendered) > 1:
        build.chart = None
    # Of two versions of an object, Argo CD applies the last one.
    latest = {refer_to(each, build.namespace) if each.name else id(each): each for each in build.manifests}
    build.manifests = [*latest.values()]
    build.drop_annotations("kustomize.toolkit.fluxcd.io/")
    _spread_sync_options(build, spec.sync_policy)
    build.refusals += _find_oversized(build, spec.sync_policy.sync_options)
    # Without this option, ignoreDifferences only decides when a sync starts, which then applies all fields.
    if spec.ignore_differences and "RespectIgnoreDifferences=true" in spec.sync_policy.sync_options:
        build.unscaled = frozenset(_find_unscaled(build, spec.ignore_differences))
        build.assumptions.append("the fields in ignoreDifferences have their written values, except for autoscaled replicas")


def _add_sources(build: Build, sources: Sequence[_Source], named: Mapping[str, _Source]) -> None:
    """Add the objects of all sources. One that this machine lacks hides only itself."""
    errors: list[InvalidInput] = []
    omissions = []
    for source in sources:
        start = len(build.sources)
        try:
            _add_source(build, source, named)
        except InvalidInput as error:  # The other sources must still record their files.
            if isinstance(error, Unavailable) and not isinstance(error, Incomplete):
                omissions.append(Omission(error, build.sources[start:]))
            else:
                errors.append(error)
    if errors:
        raise errors[0]
    if omissions and len(omissions) == len(sources):
        raise omissions[0].error
    build.omissions += omissions


def _spread_sync_options(build: Build, policy: _SyncPolicy) -> None:
    """Give each object the options that the Application has for all. By default, no sync prunes."""
    options = {"Force=true", "Prune=false"}.intersection(policy.sync_options)
    if "ServerSideApply=true" in policy.sync_options and "Replace=true" not in policy.sync_options:
        options.add("ServerSideApply=true")
    if not policy.automated.get("prune") or policy.automated.get("enabled") is False:
        options.add("Prune=confirm")
        build.assumptions.append("Argo CD prunes only on request, since the Application lacks automated.prune")
    if options:
        for position, manifest in enumerate(build.manifests):
            text = ",".join(sorted(options | read_words(manifest.value, SYNC_OPTIONS)))
            build.manifests[position] = manifest.replace_annotations(
                get_mapping(manifest.metadata, "annotations") | {SYNC_OPTIONS: text}
            )


def _find_oversized(build: Build, options: Sequence[str]) -> Iterator[Refusal]:
    """Yield a refusal for each object that does not fit into the annotation in which a client-side apply repeats it."""
    for manifest in build.manifests:
        own = str(get_mapping(manifest.metadata, "annotations").get(SYNC_OPTIONS))
        if any(option in options or option in own for option in ("ServerSideApply=true", "Replace=true")):
            continue
        if len(msgspec.json.encode(manifest.value)) > ANNOTATIONS_MAX:
            problem = f"{manifest} is too large for a client-side apply; add the option ServerSideApply=true"
            yield Refusal(refer_to(manifest, build.namespace), *build.location, problem, is_certain=True)


def _find_unscaled(build: Build, rules: Sequence[_IgnoredDifference]) -> Iterator[Ref]:
    """Yield the objects whose replicas a sync leaves to an autoscaler."""
    for manifest in build.manifests:
        ref = refer_to(manifest, build.namespace)
        group = str(manifest.value["apiVersion"]).rpartition("/")[0]
        if any(rule.applies_to(ref, group) and rule.covers_autoscaling() for rule in rules):
            yield ref


def enter_source(build: Build, url: str, path: str, revision: str) -> None:
    """Let the paths of a build start at a source: a branch of this repository, or else a download. Raises Unavailable."""
    is_pinned = PINNED.match(revision)
    try:
        build.enter_source(url, path, "" if is_pinned else revision)
    except Unavailable as error:
        build.enter_commit(url, revision, error)
        return
    if is_pinned:
        build.enter_commit(url, revision, build.reject_pinned(revision))


def _add_source(build: Build, source: _Source, named: Mapping[str, _Source]) -> None:
    if source.chart or source.url.startswith("oci://"):
        url = source.url if "://" in source.url else f"oci://{source.url}"
        name = source.chart or url.rpartition("/")[2]
        if source.url.startswith("oci://"):
            url = url.removesuffix(f"/{name}")
        _add_chart(build, source, ChartName(name, source.target_revision, url), named)
        return
    enter_source(build, source.url, source.path, source.target_revision)
    folder = build.resolve(source.path)
    for name in ".argocd-source.yaml", f".argocd-source-{build.owner.name}.yaml":
        for overrides in read_mappings(folder / name):
            build.sources.append(folder / name)
            source = decode_spec(build.owner, _Source, merged(msgspec.to_builtins(source), overrides))
    if source.plugin is not None:
        build.sources.append(folder)
        raise build.make_unavailable("a plugin renders it; give that as a `command` in kubeproof.toml")
    match _choose_tool(build, source, folder):
        case "kustomize":
            _add_kustomization(build, source, folder)
        case "helm":
            _add_chart(build, source, folder, named)
        case _:
            _add_directory(build, source.directory, folder)


def _choose_tool(build: Build, source: _Source, folder: Path) -> str:
    """Return the tool for which a source has options (`ExplicitType`), or else the one that its files suggest."""
    options = {"kustomize": source.kustomize, "helm": source.helm, "directory": msgspec.structs.asdict(source.directory)}
    explicit = [tool for tool, given in options.items() if any(given.values())]  # `NormalizeSource` drops the empty ones.
    possible = {"kustomize": find_kustomization(folder), "helm": (folder / CHART).is_file(), "directory": True}
    if len(explicit) > 1:
        problem = f"expected the options of one tool, got {' and '.join(explicit)}"
    elif explicit and not possible[explicit[0]]:
        problem = f"expected the files of {explicit[0]} in {folder}, since it has options for that tool"
    else:
        return explicit[0] if explicit else next(filter(possible.get, possible))
    build.sources.append(folder)
    raise build.owner.invalid(problem, "spec", "source")


def _decode_options[Options: Struct](build: Build, type_: type[Options], given: Json, folder: Path | ChartName) -> Options:
    for name, value in given.items():
        if value and name not in (*type_.__struct_encode_fields__, *HARMLESS):
            if isinstance(folder, Path):
                build.sources += read_parts(folder).list_files() or [folder]
            raise build.make_unavailable(f"its option {name} is not implemented; render it with a `command` in kubeproof.toml")
    return decode_spec(build.owner, type_, given)


def _add_chart(build: Build, source: _Source, wanted: Path | ChartName, named: Mapping[str, _Source]) -> None:
    helm = _decode_options(build, _Helm, source.helm, wanted)
    names = [_expand(build, source, name) for name in helm.value_files]
    is_required = not helm.ignore_missing_value_files
    if isinstance(wanted, Path):
        build.sources.append(wanted)
    root = build.root
    files = {}
    for name in names:
        first, _, path = name.partition("/")
        if other := named.get(first):
            enter_source(build, other.url, path, other.target_revision)
            files[name] = _find_value_files(build, path, None, is_required=is_required)
    chart = build.open_chart(wanted)
    folder = Path(chart.folder)
    if isinstance(wanted, Path):
        build.root = root
    elif chart.location:
        build.root = folder
    for name in names:
        if name in files or (folder.is_file() and name == "values.yaml"):
            continue
        if "://" in name or folder.is_file():
            problem = f"its values come from {hide_credentials(name)}, which is no file on this machine; commit a copy"
            fetch = partial(build.repository.store.downloads.fetch_file, name)
            files[name] = [build.download(fetch, name, build.make_unavailable(problem))]
        else:
            files[name] = _find_value_files(build, name, folder, is_required=is_required)
    # A file that is named keeps its position, even if an earlier pattern matches it.
    explicit = {file for name, found in files.items() if not glob.has_magic(name) for file in found}
    values = [file for name in names for file in files.get(name, ()) if not (glob.has_magic(name) and file in explicit)]
    chart = chart._replace(
        values=tuple(str(file) for file in dict.fromkeys(values) if file.exists()),
        inline=(json.dumps(helm.values_object) if helm.values_object else helm.values,),
        options=tuple(_list_options(build, source, helm, folder)),
        release=helm.release_name or build.owner.name,
    )
    build.add_chart(chart)


def _find_value_files(build: Build, name: str, folder: Path | None, *, is_required: bool) -> list[Path]:
    """Return the files of an entry of `valueFiles`, which may be a pattern (`getResolvedValueFiles`)."""
    if glob.has_magic(name):
        patterns = _expand_braces(str(build.resolve(name, folder, is_required=False)))
        matches = {file for pattern in patterns for file in glob.glob(pattern, recursive=True, include_hidden=True)}
        files = [build.resolve(file, Path()) for file in sorted(matches, key=lambda file: (Path(file).parent, file))]
        files = [file for file in files if not build.repository.is_ignored(file)]
        if is_required and not files:
            raise build.owner.invalid(f"valueFiles: expected a file that matches {name}, there is none", "spec")
    else:
        files = [build.resolve(name, folder, is_required=is_required)]
    build.sources += files
    return files


def _list_options(build: Build, source: _Source, helm: _Helm, folder: Path) -> Iterator[str]:
    for parameter in helm.parameters:
        value = _expand(build, source, parameter.value)
        if not (value.startswith("{") and value.endswith("}")):  # Only a list keeps its commas.
            value = re.sub(r"(?<!\\),", r"\\,", value)
        yield f"{'--set-string' if parameter.force_string else '--set'}={parameter.name}={value}"
    for parameter in helm.file_parameters:
        file = build.resolve(parameter.path, folder)
        build.sources.append(file)
        yield f"--set-literal={parameter.name}={read_text(str(file), build.repository.limits).decode(errors='replace')}"
    yield from (f"--api-versions={version}" for version in helm.api_versions)
    if helm.kube_version:
        yield f"--kube-version={helm.kube_version}"
    if helm.skip_schema_validation:
        yield "--skip-schema-validation"


def _expand(build: Build, source: _Source, text: str) -> str:
    """Replace the variables of Argo CD's build environment. Those of the commit get a constant."""
    variables = {
        "NAME": build.owner.name,
        "NAMESPACE": build.namespace or "",
        "SOURCE_PATH": source.path,
        "SOURCE_REPO_URL": source.url,
        "SOURCE_TARGET_REVISION": source.target_revision,
    }
    return re.sub(r"\$(\{)?ARGOCD_APP_(\w+)(?(1)\})", lambda found: variables.get(found[2], "unknown"), text)


def _add_kustomization(build: Build, source: _Source, folder: Path) -> None:
    options = _decode_options(build, _Kustomize, source.kustomize, folder)
    kustomization = build.open_kustomization(folder)
    set_texts(kustomization, namespace=options.namespace, namePrefix=options.name_prefix, nameSuffix=options.name_suffix)
    for image in options.images:
        set_image(kustomization, _expand(build, source, image))
    for each in options.replicas:
        count = int(each.count) if str(each.count).isdecimal() else each.count
        set_entry(kustomization, "replicas", {"name": each.name, "count": count})
    labels = {name: _expand(build, source, text) for name, text in options.common_labels.items()}
    if not options.label_without_selector:
        _add_pairs(build, kustomization, "commonLabels", labels, is_forced=options.force_common_labels)
    elif labels:
        append_entries(kustomization, labels=[{"pairs": labels, "includeTemplates": options.label_include_templates}])
    _add_pairs(build, kustomization, "commonAnnotations", options.common_annotations, is_forced=options.force_common_annotations)
    components = [path for path in options.components if path not in list_texts(kustomization, "components")]
    is_required = not options.ignore_missing_components
    components = [path for path in components if build.resolve(path, folder, is_required=is_required).exists()]
    append_entries(kustomization, patches=options.patches, components=components)
    if outside := build.add_overlay(folder, kustomization).parts.outside:
        _require_unrestricted(build, outside[0])


def _add_pairs(build: Build, kustomization: Json, field: str, pairs: Json, *, is_forced: bool) -> None:
    """Do what `kustomize edit add label` or `annotation` does."""
    present = get_mapping(kustomization, field)
    if not is_forced and (repeated := present.keys() & pairs):
        build.refuse(build.owner, field, f"the kustomization has {min(repeated)} in {field} already; remove one, or force it")
    if pairs:
        kustomization[field] = present | pairs


def _require_unrestricted(build: Build, file: Path) -> None:
    """Refuse a file outside of its kustomization, unless the repository lets Argo CD read that."""
    settings = build.repository.argo_settings
    if not any(re.search(rb"LoadRestrictionsNone|load.restrictor.none", text) for text in settings):
        problem = (
            f"{os.path.relpath(file)} is outside of its kustomization, which Argo CD refuses by default; "
            "move it, or add `--load-restrictor LoadRestrictionsNone` to kustomize.buildOptions"
        )
        cause = Ref("ConfigMap", "argocd", "argocd-cm")
        build.refusals.append(Refusal(cause, *build.location, problem, is_certain=bool(settings), is_of_cluster=True))


def _add_directory(build: Build, options: _Directory, folder: Path) -> None:
    files = []
    for file in walk_files(folder) if options.recurse else sorted(filter(Path.is_file, folder.glob("*"))):
        name = file.relative_to(folder).as_posix()
        if (
            _matches(name, options.include or "*")
            and not _matches(name, options.exclude)
            and not build.repository.is_ignored(file)
        ):
            files.append(file)
    if any(file.suffix == ".jsonnet" for file in files):
        build.sources.append(folder)
        raise build.make_unavailable("it is written in Jsonnet; render it with a `command` in kubeproof.toml")
    files = [file for file in files if file.suffix in SUFFIXES or options.disable_extension_filter]
    limits = build.repository.limits
    files = [file for file in files if _has_objects(file, limits)]
    build.sources += files
    for file in files:
        if file.name in KUSTOMIZATIONS:
            problem = (
                f"Argo CD runs no kustomize for a directory, and cannot apply {file}; remove `directory`, or exclude that file"
            )
            raise build.owner.invalid(problem, "spec", "source", "directory")
    build.manifests += read_manifests(map(str, files), limits)


def _has_objects(file: Path, limits: Limits) -> bool:
    """Whether Argo CD applies a file or fails on it, rather than skip it (`getObjsFromYAMLOrJSON`)."""
    text = read_text(str(file), limits)
    if SKIP_MARKER in text:
        return False
    looks_like_object = all(word in text for word in (b"apiVersion:", b"kind:", b"metadata:"))
    try:
        first = next(read_documents(str(file), limits), None)
    except InvalidInput:
        return looks_like_object or file.suffix == ".json" or b'"apiVersion"' in text
    return first is not None and (looks_like_object or "kind" in get_mapping(first.value))


def _matches(name: str, pattern: str) -> bool:
    """Whether a path matches a pattern with alternatives in braces. A star also matches slashes."""
    return any(fnmatchcase(name, choice) for choice in _expand_braces(pattern))


def _expand_braces(pattern: str) -> Iterator[str]:
    if found := re.search(r"\{([^{}]*)\}", pattern):
        for choice in found[1].split(","):
            yield from _expand_braces(pattern.replace(found[0], choice, 1))
    else:
        yield pattern
