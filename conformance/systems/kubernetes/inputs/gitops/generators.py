"""Expands an ApplicationSet of Argo CD into its Applications.

The generators `list` and `git`, and a `matrix` of them, need only the repository. The others ask a cluster or a code host, and
make the ApplicationSet `unknown`.
"""

import json
import os
import re
from collections.abc import Iterator
from fnmatch import fnmatchcase
from itertools import takewhile
from pathlib import Path
from typing import Any, Literal

import msgspec
from msgspec import Struct

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.digests import walk_files
from kubeproof.conformance.systems.kubernetes.inputs.gitops.argo import enter_source
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import Build, decode_spec, refer_to
from kubeproof.conformance.systems.kubernetes.inputs.gitops.templates import blame_helm, fill_go, fill_plain, flatten
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import Incomplete, Unevaluated
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.kustomizations import read_parts
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import read_documents
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest, get_mapping
from kubeproof.conformance.systems.kubernetes.inputs.parsing.yaml_bodies import NotYaml, convert_to_json
from kubeproof.conformance.systems.kubernetes.inputs.rendering.confirming import BrokenMachine, report_fault
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.apiserver.patches.merge import merged


class _ApplicationSet(Struct, rename="camel", frozen=True):
    generators: list[dict[str, Json]]
    template: Json
    template_patch: str = ""


class _List(Struct, rename="camel", frozen=True):
    elements: list[Json] = []
    elements_yaml: str = ""


class _Pattern(Struct, rename="camel", frozen=True):
    path: str
    exclude: bool = False


class _Git(Struct, rename="camel", frozen=True):
    url: str = msgspec.field(name="repoURL")
    revision: str = ""
    directories: list[_Pattern] = []
    files: list[_Pattern] = []
    path_param_prefix: str = ""
    values: Json = {}


class _Matrix(Struct, rename="camel", frozen=True):
    generators: tuple[dict[str, Json], dict[str, Json]]


class _Requirement(Struct, rename="camel", frozen=True):
    key: str
    operator: Literal["In", "NotIn", "Exists", "DoesNotExist"]
    values: list[str] = []


class _Selector(Struct, rename="camel", frozen=True):
    match_labels: dict[str, str] = {}
    match_expressions: list[_Requirement] = []


def build_application_set(build: Build) -> None:
    """Generate the Applications of an ApplicationSet. Raises InvalidInput and LimitReached."""
    spec = decode_spec(build.owner, _ApplicationSet)
    build.namespace = refer_to(build.owner).namespace
    errors = []
    for generator in spec.generators:
        template = spec.template
        for options in generator.values():
            template = merged(template, _drop_empty(get_mapping(options, "template")))
        try:
            for parameters in _generate(build, generator):
                build.repository.limits.check()
                build.manifests.append(_make_application(build, template, spec.template_patch, parameters))
        except InvalidInput as error:  # The Applications of the other generators are still checked.
            errors.append(error)
            build.sources += _list_possible_sources(build, template)
    if errors:
        # A generator that no machine can expand must not hide one that only this machine cannot.
        raise max(errors, key=lambda error: isinstance(error, Incomplete | Unevaluated))


def _make_application(build: Build, template: Json, patch: str, parameters: Json) -> Manifest:
    value, patch = _fill(build, [template, patch], parameters)
    value = merged(value, get_mapping(_parse(build, patch)))
    return build.owner.rewrite(value | {"apiVersion": build.owner.value["apiVersion"], "kind": "Application"})


def _list_possible_sources(build: Build, template: Json) -> Iterator[Path]:
    """Yield the folders from which the unknown Applications of a template may come."""
    for name, text in flatten(template):
        if re.fullmatch(r"spec\.(source|sources\.\d+)\.path", name):
            folder = build.repository.checkout.root / _get_fixed_part(text)
            yield from (path for path in [folder, *read_parts(folder).list_files()] if path.exists())


def _generate(build: Build, generator: dict[str, Json]) -> Iterator[Json]:
    """Yield the parameters of each Application."""
    selector = selector_of(msgspec.to_builtins(decode_spec(build.owner, _Selector, generator.get("selector", {}))))
    for kind, options in generator.items():
        if kind != "selector":
            yield from (each for each in _run_generator(build, kind, options) if selector.matches(dict(flatten(each))))


def _run_generator(build: Build, kind: str, options: Json) -> Iterator[Json]:
    match kind:
        case "list":
            listed = decode_spec(build.owner, _List, options)
            yield from listed.elements
            yield from decode_spec(build.owner, list[Json], _parse(build, listed.elements_yaml) or [])
        case "git":
            git = decode_spec(build.owner, _Git, options)
            for parameters in _generate_from_git(build, git):
                yield merged(parameters, {"values": _fill(build, git.values, parameters)}) if git.values else parameters
        case "matrix":
            first, second = decode_spec(build.owner, _Matrix, options).generators
            for outer in _generate(build, first):
                yield from (merged(inner, outer) for inner in _generate(build, _fill(build, second, outer)))
        case _:
            raise build.make_unavailable(f"its generator {kind} is not followed; name its charts or overlays in `manifests`")


def _generate_from_git(build: Build, git: _Git) -> Iterator[Json]:
    patterns = git.directories or git.files
    found: set[Path] = set()
    for pattern in patterns:
        if pattern.exclude:
            continue
        start = _get_fixed_part(pattern.path)
        enter_source(build, git.url, start, git.revision)
        files = [Path(os.path.relpath(file, build.root)) for file in walk_files(build.resolve(start, is_required=False))]
        files = [file for file in files if not build.repository.is_ignored(build.root / file)]
        paths = {folder for file in files for folder in file.parents} if git.directories else {*files}
        found.update(path for path in paths if _matches(path, pattern.path, git))
    for path in sorted(found):
        if any(pattern.exclude and _matches(path, pattern.path, git) for pattern in patterns):
            continue
        if git.directories:
            yield _describe_path(build, git, path, {})
            continue
        file = build.resolve(str(path))
        build.sources.append(file)
        content: Any = next((document.value for document in read_documents(str(file), build.repository.limits)), {})
        for entry in content if isinstance(content, list) else [content]:
            yield get_mapping(entry) | _describe_path(build, git, path.parent, {"filename": path.name})


def _get_fixed_part(pattern: str) -> str:
    """Return the folders of a path up to its first wildcard or parameter."""
    return "/".join(takewhile(lambda part: not re.search(r"[*?[{]", part), pattern.lstrip("/").split("/")))


def _matches(path: Path, pattern: str, git: _Git) -> bool:
    """Whether a path matches. For files, Argo CD asks `git ls-files`, whose stars also match slashes."""
    if not git.directories:
        return fnmatchcase(path.as_posix(), Path(pattern).as_posix())
    parts = Path(pattern).parts
    is_hidden = any(part.startswith(".") for part in path.parts)
    return not is_hidden and len(parts) == len(path.parts) and all(map(fnmatchcase, path.parts, parts))


def _describe_path(build: Build, git: _Git, folder: Path, more: dict[str, str]) -> Json:
    names = {"basename": folder.name, **more}
    names |= {f"{key}Normalized": re.sub(r"[^a-z0-9.-]", "-", name.lower()).strip("-.") for key, name in names.items()}
    parameters: Json
    if _is_go(build):
        parameters = {"path": {"path": folder.as_posix(), "segments": [*folder.parts], **names}}
    else:
        parameters = {"path": folder.as_posix()} | {f"path.{key}": name for key, name in names.items()}
        parameters |= {f"path[{number}]": part for number, part in enumerate(folder.parts)}
    return {git.path_param_prefix: parameters} if git.path_param_prefix else parameters


def _is_go(build: Build) -> bool:
    return bool(build.owner.value["spec"].get("goTemplate"))


def _fill(build: Build, template: Any, parameters: Json) -> Any:
    if not _is_go(build):
        return fill_plain(template, parameters)
    try:
        return fill_go(template, parameters, build.repository.limits)
    except BrokenMachine as error:
        raise report_fault(error.fault, *build.location) from None
    except InvalidInput as error:  # Argo CD has a few functions that Helm lacks.
        otherwise = build.make_unavailable(f"its template is not evaluated: {error.gist}")
        raise blame_helm(error, *build.location) or otherwise from None


def _parse(build: Build, text: str) -> Any:
    try:
        return json.loads(convert_to_json(text.encode(errors="replace"))) if text.strip() else None
    except (NotYaml, ValueError) as error:
        raise build.owner.invalid(f"expected YAML in templatePatch and elementsYaml: {error}", "spec") from None


def _drop_empty(template: Json) -> Json:
    """Omit the fields that the template of a generator has only since the schema requires them."""
    return {name: _drop_empty(part) if isinstance(part, dict) else part for name, part in template.items() if part != ""}
