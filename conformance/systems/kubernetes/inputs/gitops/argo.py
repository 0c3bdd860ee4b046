"""Renders the Applications of Argo CD, as its repository server does.

A source is a chart, a kustomization or a plain folder. An option of Helm or kustomize that is not implemented here makes the
application `unknown`, as plugins and Jsonnet do.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from pathlib import Path
from typing import TypeVar

import msgspec
from msgspec import Struct

from kubeproof.conformance.run.ndjson import read_text
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.charts import ChartName
from kubeproof.conformance.systems.kubernetes.inputs.deployers import Deployer, Refusal
from kubeproof.conformance.systems.kubernetes.inputs.digests import walk_files
from kubeproof.conformance.systems.kubernetes.inputs.documents import read_mappings
from kubeproof.conformance.systems.kubernetes.inputs.files import CHART, SUFFIXES, get_mapping
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import Build, decode_spec, refer_to
from kubeproof.conformance.systems.kubernetes.inputs.kustomizations import find_kustomization, read_parts
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.impl.apiserver.names import ANNOTATIONS_MAX
from kubeproof.impl.apiserver.patches.merge import merged

Options = TypeVar("Options", bound=Struct)
IN_CLUSTER = ("in-cluster", "https://kubernetes.default.svc")
PINNED = re.compile(r"[0-9a-f]{7,40}$|[v<>=~^ ]*\d+\.|refs/tags/|\*")
"""Revisions that are commits, tags or ranges of tags. Any other is taken for a branch."""
HARMLESS = ("version", "passCredentials", "skipCrds", "skipTests", "forceCommonLabels", "forceCommonAnnotations")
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
    label_without_selector: bool = False
    label_include_templates: bool = False


class _Directory(Struct, rename="camel", frozen=True):
    recurse: bool = False
    include: str = ""
    exclude: str = ""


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
    errors = []
    for source in rendered:
        try:
            _add_source(build, source, named)
        except InvalidInput as error:  # The other sources must still record their files.
            errors.append(error)
    if errors:
        raise errors[0]
    if len(rendered) > 1:
        build.chart = None
    # Of two versions of an object, Argo CD applies the last one.
    latest = {refer_to(each, build.namespace) if each.name else id(each): each for each in build.manifests}
    build.manifests = [*latest.values()]
    if options := [option for option in spec.sync_policy.sync_options if option in ("Force=true", "Prune=false")]:
        build.annotate("argocd.argoproj.io/sync-options", ",".join(options))
    build.refusals += _find_oversized(build, spec.sync_policy.sync_options)
    # Without this option, ignoreDifferences only decides when a sync starts, which then applies all fields.
    if spec.ignore_differences and "RespectIgnoreDifferences=true" in spec.sync_policy.sync_options:
        build.unscaled = frozenset(_find_unscaled(build, spec.ignore_differences))
        build.assumptions.append("the fields in ignoreDifferences have their written values, except for autoscaled replicas")


def _find_oversized(build: Build, options: Sequence[str]) -> Iterator[Refusal]:
    """Yield a refusal for each object that does not fit into the annotation in which a client-side apply repeats it."""
    for manifest in build.manifests:
        own = str(get_mapping(manifest.metadata, "annotations").get("argocd.argoproj.io/sync-options"))
        if any(option in options or option in own for option in ("ServerSideApply=true", "Replace=true")):
            continue
        if len(msgspec.json.encode(manifest.value)) > ANNOTATIONS_MAX:
            problem = f"{manifest} is too large for a client-side apply; add the option ServerSideApply=true"
            yield Refusal(refer_to(manifest, build.namespace), *build.location, problem)


def _find_unscaled(build: Build, rules: Sequence[_IgnoredDifference]) -> Iterator[Ref]:
    """Yield the objects whose replicas a sync leaves to an autoscaler."""
    for manifest in build.manifests:
        ref = refer_to(manifest, build.namespace)
        group = str(manifest.value["apiVersion"]).rpartition("/")[0]
        if any(rule.applies_to(ref, group) and rule.covers_autoscaling() for rule in rules):
            yield ref


def enter_source(build: Build, url: str, path: str, revision: str) -> None:
    """Let the paths of a build start at a source, if that is a branch of this repository. Raises Unavailable."""
    build.enter_source(url, path, revision)
    if PINNED.match(revision):
        raise build.reject_pinned(revision)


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
    if find_kustomization(folder) and not source.helm:
        _add_kustomization(build, source, folder)
    elif (folder / CHART).is_file():
        _add_chart(build, source, folder, named)
    else:
        _add_directory(build, source.directory, folder)


def _decode_options(build: Build, type_: type[Options], given: Json, folder: Path | ChartName) -> Options:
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
    files = {}
    for name in names:
        first, _, path = name.partition("/")
        if other := named.get(first):
            enter_source(build, other.url, path, other.target_revision)
            files[name] = build.resolve(path, is_required=is_required)
            build.sources.append(files[name])
    chart = build.open_chart(wanted)
    folder = Path(chart.folder)
    if chart.location:
        build.root = folder
    for name in names:
        if name in files or (folder.is_file() and name == "values.yaml"):
            continue
        if "://" in name or folder.is_file():
            raise build.make_unavailable(f"its values come from {name}, which is no file on this machine")
        files[name] = build.resolve(name, folder, is_required=is_required)
        build.sources.append(files[name])
    chart = chart._replace(
        values=tuple(str(files[name]) for name in names if name in files and files[name].exists()),
        inline=(json.dumps(helm.values_object) if helm.values_object else helm.values,),
        options=tuple(_list_options(build, source, helm, folder)),
        release=helm.release_name or build.owner.name,
    )
    build.add_chart(chart)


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
    components = [build.resolve(path, folder, is_required=not options.ignore_missing_components) for path in options.components]
    fields: Json = {
        "namespace": options.namespace,
        "namePrefix": options.name_prefix,
        "nameSuffix": options.name_suffix,
        "images": [_parse_image(_expand(build, source, image)) for image in options.images],
        "replicas": [
            {"name": each.name, "count": int(each.count) if str(each.count).isdecimal() else each.count}
            for each in options.replicas
        ],
        "patches": options.patches,
        "components": [*filter(Path.exists, components)],
        "commonAnnotations": options.common_annotations,
    }
    if pairs := {name: _expand(build, source, text) for name, text in options.common_labels.items()}:
        reach = {"includeSelectors": not options.label_without_selector, "includeTemplates": options.label_include_templates}
        fields["labels"] = [{"pairs": pairs, **reach}]
    build.add_overlay([folder], fields)


def _parse_image(text: str) -> Json:
    """Convert an argument of `kustomize edit set image` to an entry of `images`."""
    old, _, new = text.rpartition("=")
    new, _, digest = new.partition("@")
    tag = ""
    if ":" in new.rpartition("/")[2]:
        new, _, tag = new.rpartition(":")
    return {"name": old or new, "newName": new, "newTag": tag, "digest": digest}


def _add_directory(build: Build, options: _Directory, folder: Path) -> None:
    files = []
    for file in walk_files(folder) if options.recurse else sorted(filter(Path.is_file, folder.glob("*"))):
        name = file.relative_to(folder).as_posix()
        if _matches(name, options.include or "*") and not _matches(name, options.exclude):
            files.append(file)
    if any(file.suffix == ".jsonnet" for file in files):
        build.sources.append(folder)
        raise build.make_unavailable("it is written in Jsonnet; render it with a `command` in kubeproof.toml")
    build.add_overlay(build.select_manifests(file for file in files if file.suffix in SUFFIXES), {})


def _matches(name: str, pattern: str) -> bool:
    """Whether a path matches a pattern with alternatives in braces. A star also matches slashes."""
    if found := re.search(r"\{([^{}]*)\}", pattern):
        return any(_matches(name, pattern.replace(found[0], choice, 1)) for choice in found[1].split(","))
    return fnmatchcase(name, pattern)
