"""Renders the Kustomizations and HelmReleases of Flux, as kustomize-controller and helm-controller do.

A Kustomization of Flux writes its fields into the kustomization file before the build. So its prefix replaces the prefix of
that file, and its patches are applied before the file's `replicas`. If there is no such file, it builds all YAML files, also
those in hidden folders. `images` are merged field by field, as Flux has done since July 2026. `force` recreates an object only
if an immutable field changes. A Kustomization refuses:

- YAML that is not an object, an object that occurs twice, and a built-in object without a namespace;
- plugins and `helmCharts`;
- a malformed variable, such as `${all[@]}` or one called `time-zone`;
- a change that prunes a required source of variables;
- a changed pod template of a Job, even if that Job is a Helm hook.

A HelmRelease renders as Helm does, and waits for its workloads and Jobs. Like a Kustomization, it is refused if it has a field
that its CustomResourceDefinition (CRD) lacks.
"""

import json
import os
from base64 import b64decode
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from hashlib import sha256
from pathlib import Path
from posixpath import normpath
from typing import Literal

from msgspec import Struct

from kubeproof.conformance.run.disk.outputs import make_scratch_folder
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer
from kubeproof.conformance.systems.kubernetes.inputs.applying.references import find_made_secrets
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import HOOK
from kubeproof.conformance.systems.kubernetes.inputs.decoding.versions import get_api_group
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import IS_NAMESPACED, Build, decode_spec, refer_to
from kubeproof.conformance.systems.kubernetes.inputs.gitops.controllers import (
    acts_as_helm_3,
    find_post_render_strategy,
    is_substitution_strict,
)
from kubeproof.conformance.systems.kubernetes.inputs.gitops.editing import (
    append_entries,
    decode_leniently,
    merge_image,
    set_texts,
)
from kubeproof.conformance.systems.kubernetes.inputs.gitops.ignoring import is_ignored
from kubeproof.conformance.systems.kubernetes.inputs.gitops.substitution import list_malformed, list_unset, substitute
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import ChartName, Unavailable
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.kustomizations import find_kustomization, read_parts
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.overlays import Omission, Overlay, format_json
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import read_documents
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import CHART, Manifest, get_mapping, read_manifests
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import Chart, render_overlay
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref

BOOTSTRAPPED = "flux-system"
"""The name that `flux bootstrap` gives to the source of the repository itself."""
PREFIX = "kustomize.toolkit.fluxcd.io"
RELEASE_NAME_MAX = 53


class _Reference(Struct, rename="camel", frozen=True):
    name: str
    kind: str = "HelmRepository"
    namespace: str = ""
    optional: bool = False
    values_key: str = "values.yaml"
    target_path: str = ""
    literal: bool = False

    def resolve(self, user: Manifest) -> Ref:
        return Ref(self.kind, self.namespace or refer_to(user).namespace, self.name)


class _Source(Struct, rename="camel", frozen=True):
    url: str = ""
    ref: dict[str, str] = {}
    ignore: str = ""
    include: list[Json] = []
    recurse_submodules: bool = False

    def choose_revision(self, default: str) -> str:
        """Return the field of `ref` that takes precedence."""
        return next(filter(None, map(self.ref.get, ("digest", "commit", "name", "semver", "tag", "branch"))), default)


class _Artifact(Struct, rename="camel", frozen=True):
    name: str
    copy: list[Json] = []


class _ArtifactGenerator(Struct, rename="camel", frozen=True):
    sources: list[Json] = []
    artifacts: list[_Artifact] = []


class _PostBuild(Struct, rename="camel", frozen=True):
    substitute: dict[str, str] = {}
    substitute_from: list[_Reference] = []
    substitute_strategy: str = ""


class _Patches(Struct, rename="camel", frozen=True, kw_only=True):
    patches: list[Json] = []
    patches_strategic_merge: list[Json] = []
    patches_json6902: list[Json] = []
    images: list[Json] = []

    def edit(self, kustomization: Json) -> None:
        """Write them into a kustomization."""
        append_entries(
            kustomization,
            patches=self.patches,
            patchesStrategicMerge=[f"---\n{format_json(patch)}" for patch in self.patches_strategic_merge],
            patchesJson6902=[patch | {"patch": format_json(patch.get("patch"))} for patch in self.patches_json6902],
        )
        for image in self.images:
            merge_image(kustomization, image)


class _Kustomization(_Patches, frozen=True):
    source_ref: _Reference
    path: str = "."
    target_namespace: str = ""
    name_prefix: str = ""
    name_suffix: str = ""
    components: tuple[str, ...] = ()
    ignore_missing_components: bool = False
    post_build: _PostBuild = _PostBuild()
    wait: bool = False
    force: bool = False
    prune: bool = True


class _HelmChart(Struct, rename="camel", frozen=True):
    chart: str
    source_ref: _Reference
    version: str = ""
    values_files: list[str] = []
    values_file: str = ""
    reconcile_strategy: str = "ChartVersion"
    ignore_missing_values_files: bool = False


class _Action(Struct, rename="camel", frozen=True):
    disable_wait: bool = False
    disable_wait_for_jobs: bool = False
    disable_hooks: bool = False
    disable_take_ownership: bool = False
    server_side_apply: bool | str = "auto"
    crds: str = ""


class _HelmRelease(Struct, rename="camel", frozen=True):
    chart: Json = {}
    chart_ref: _Reference | None = None
    release_name: str = ""
    target_namespace: str = ""
    values: Json = {}
    values_from: list[_Reference] = []
    post_renderers: list[dict[str, _Patches]] = []
    post_render_strategy: Literal["nohooks", "combined", "separate"] | None = None
    install: _Action = _Action()
    upgrade: _Action = _Action()


def list_needs(owner: Manifest) -> Iterator[Ref]:
    """Yield the objects that an owner reads. Another Kustomization may still bring them."""
    spec = get_mapping(owner.value, "spec")
    references = [spec.get("sourceRef"), spec.get("chartRef"), get_mapping(spec, "chart", "spec", "sourceRef")]
    for listed in spec.get("valuesFrom"), get_mapping(spec, "postBuild").get("substituteFrom"):
        if isinstance(listed, list):
            references += listed
    for reference in map(get_mapping, references):
        if reference and reference.get("name") != BOOTSTRAPPED:
            namespace = reference.get("namespace") or refer_to(owner).namespace
            yield Ref(str(reference.get("kind")), str(namespace), str(reference.get("name")))


def build_kustomization(build: Build) -> None:
    """Render a Kustomization. Raises InvalidInput and LimitReached."""
    spec = decode_spec(build.owner, _Kustomization)
    build.deployer = Deployer("flux", spec.wait, runs_hooks=False)
    _read_common_fields(build)
    folder = _find_path(build, spec.source_ref.resolve(build.owner), spec.path)
    if not folder.is_dir():
        raise build.owner.invalid(f"spec.path: expected a folder, got {spec.path}", "spec", "path")
    _add_folder(build, spec, folder)
    _require_in_artifact(build, build.sources)
    build.manifests = [*map(_strip_encryption, build.manifests)]
    _substitute_variables(build, spec.post_build)
    _add_common_annotations(build)
    _require_namespaces(build)
    build.drop_annotations("helm.sh/", "argocd.argoproj.io/")
    build.manifests = [*map(_copy_policy_labels, build.manifests)]
    if spec.force:
        build.annotate(f"{PREFIX}/force", "enabled")
    if not spec.prune:
        build.annotate(f"{PREFIX}/prune", "disabled")


def _describe_helm(install: _Action, upgrade: _Action, build: Build) -> Deployer:
    """Return how helm-controller deploys. By default, it upgrades a release in the way in which it has once installed it."""
    applies_on_server = None
    if upgrade.server_side_apply != "auto":
        applies_on_server = upgrade.server_side_apply == "enabled"
    elif install.server_side_apply is False or acts_as_helm_3(build.known):
        applies_on_server = False
    return Deployer(
        "helm",
        waits=not (install.disable_wait and upgrade.disable_wait),
        runs_hooks=not (install.disable_hooks and upgrade.disable_hooks),
        waits_for_jobs=any(not (action.disable_wait or action.disable_wait_for_jobs) for action in (install, upgrade)),
        applies_on_server=applies_on_server,
        takes_ownership=not upgrade.disable_take_ownership,
        # With `install.crds: Skip`, something else provides them.
        upgrades_definitions=upgrade.crds.startswith("Create") or install.crds == "Skip",
    )


def build_release(build: Build) -> None:
    """Render a HelmRelease. Raises InvalidInput and LimitReached."""
    spec = decode_spec(build.owner, _HelmRelease)
    build.deployer = _describe_helm(spec.install, spec.upgrade, build)
    build.namespace = spec.target_namespace or refer_to(build.owner).namespace
    _read_common_fields(build)
    texts = [(reference, _read_data(build, reference)) for reference in spec.values_from]
    chart = _open_chart(build, spec)
    inline = []
    options = []
    for reference, data in texts:
        text = (data or {}).get(reference.values_key)
        what = f"{reference.values_key} of {reference.resolve(build.owner)}"
        if text is None and reference.optional and not data:
            build.assumptions.append(f"the cluster lacks the optional {what}, as the repository does")
        elif text is None:
            raise build.make_unavailable(f"its values come from {what}, which the repository lacks in plain text")
        elif not reference.target_path:
            inline.append(text)
        elif reference.literal:
            options.append(f"--set-literal={reference.target_path}={text}")
        elif text.startswith(("'", '"')) and text.endswith(text[0]):
            options.append(f"--set-string={reference.target_path}={text[1:-1]}")
        else:
            options.append(f"--set={reference.target_path}={text}")
    inline.append(json.dumps(spec.values))
    build.add_chart(chart._replace(inline=tuple(inline), options=tuple(options), release=_name_release(build.owner, spec)))
    for renderer in spec.post_renderers:
        if build.manifests and "kustomize" in renderer:
            _post_render(build, renderer["kustomize"], spec.post_render_strategy or find_post_render_strategy(build.known))
    _add_common_annotations(build)
    build.drop_annotations(PREFIX, "argocd.argoproj.io/")


def _add_folder(build: Build, spec: _Kustomization, folder: Path) -> None:
    """Build a folder as `GenerateManifest` and `SecureBuild` do."""
    files = []
    if _has_kustomization(build, folder):
        kustomization = decode_leniently(build.open_kustomization(folder))
    else:
        files = [*_scan(build, folder)]
        kustomization = {"resources": [f"./{os.path.relpath(path, folder)}" for path in files]}
    set_texts(kustomization, namespace=spec.target_namespace, namePrefix=spec.name_prefix, nameSuffix=spec.name_suffix)
    spec.edit(kustomization)
    is_required = not spec.ignore_missing_components
    append_entries(
        kustomization,
        components=[path for path in spec.components if build.resolve(path, folder, is_required=is_required).exists()],
    )
    try:
        overlay = build.add_overlay(folder, kustomization)
    except InvalidInput as error:
        if located := _locate_error(build, files):
            error.args = located.args
            error.line = located.line
        raise
    if overlay.has_plugins or overlay.parts.charts:
        build.refuse(
            build.owner, "generators", "Flux runs kustomize without plugins and helmCharts; use its decryption, or a HelmRelease"
        )
    _restore_lines(build, files)


def _locate_error(build: Build, files: Iterable[Path]) -> InvalidInput | None:
    """Return the error of the first file that has something else than objects. That of kustomize has no line."""
    try:
        for file in filter(Path.is_file, files):
            for value, origin in read_documents(str(file), build.repository.limits):
                if value and not get_mapping(value).get("kind"):
                    return origin.make_error("expected an object, since Flux applies all YAML here; add it to .sourceignore")
    except InvalidInput as error:
        return error
    return None


def _restore_lines(build: Build, files: Iterable[Path]) -> None:
    """Let the objects that kustomize has not changed keep the line of each field."""
    written: dict[Ref, Manifest] = {}
    for file in filter(Path.is_file, files):
        with suppress(InvalidInput):
            written |= {refer_to(each): each for each in read_manifests([str(file)], build.repository.limits)}
    for position, manifest in enumerate(build.manifests):
        if (source := written.get(refer_to(manifest))) and source.value == manifest.value:
            build.manifests[position] = source


def _require_namespaces(build: Build) -> None:
    """Refuse the objects that lack a namespace. The scope of a custom kind is known only for those of Flux."""
    for manifest in build.manifests:
        group = get_api_group(manifest)
        is_namespaced = IS_NAMESPACED.get((group, manifest.value["kind"]), group.endswith(".toolkit.fluxcd.io"))
        if is_namespaced and not manifest.metadata.get("namespace"):
            build.refuse(
                manifest, "metadata.namespace", "Flux has no default namespace; set metadata.namespace, or targetNamespace"
            )


def _copy_policy_labels(manifest: Manifest) -> Manifest:
    """Return an object with annotations for `force` and `prune`, which Flux also reads from labels."""
    labels = get_mapping(manifest.metadata, "labels")
    policies = {name: labels[name] for name in (f"{PREFIX}/force", f"{PREFIX}/prune") if name in labels}
    return manifest.replace_annotations(get_mapping(manifest.metadata, "annotations") | policies) if policies else manifest


def _strip_encryption(manifest: Manifest) -> Manifest:
    """Remove the field that SOPS adds to each object of a file. In a Secret or ConfigMap, it marks the data as unknown."""
    value = {name: part for name, part in manifest.value.items() if name != "sops"}
    return manifest.rewrite(value) if "sops" in manifest.value and value["kind"] not in ("Secret", "ConfigMap") else manifest


def _read_common_fields(build: Build) -> None:
    if get_mapping(build.owner.value, "spec").get("suspend"):
        build.assumptions.append(f"{refer_to(build.owner)}, which is suspended, will be resumed")
    if access := get_mapping(build.owner.value, "spec", "kubeConfig"):
        build.destination = f"{refer_to(build.owner).namespace} {access}"


def _add_common_annotations(build: Build) -> None:
    """Apply `commonMetadata`. Its labels reach neither selectors nor pods."""
    for name, text in get_mapping(build.owner.value, "spec", "commonMetadata", "annotations").items():
        build.annotate(name, text)


def _find_path(build: Build, ref: Ref, path: str) -> Path:
    """Return a path of a source, in the repository or in a download."""
    if ref.kind == "ExternalArtifact":
        ref, path = _trace_artifact(build, ref, path)
    path = normpath(f"/{path}")  # Flux joins paths so that ".." ends at the root.
    manifest = build.look_up(ref)
    source = decode_spec(manifest, _Source) if manifest else _Source(ref.name)
    try:
        _enter_working_tree(build, ref, source, path)
    except Unavailable as error:
        if ref.kind == "GitRepository":
            build.enter_commit(source.url, source.choose_revision("master"), error, has_submodules=source.recurse_submodules)
        elif ref.kind == "OCIRepository":
            fetch = partial(build.repository.store.downloads.fetch_artifact, source.url, source.choose_revision("latest"))
            build.root = build.download(fetch, source.url, error)
        else:
            raise
    build.ignore = source.ignore
    if source.include:
        build.assumptions.append(f"the repositories that {ref} includes add nothing to it")
    return build.resolve(path)


def _enter_working_tree(build: Build, ref: Ref, source: _Source, path: str) -> None:
    """Let the paths of a build start in the repository. Raises Unavailable unless the source is a branch of that."""
    if ref.kind != "GitRepository" and ref.name != BOOTSTRAPPED:
        raise build.make_unavailable(f"it deploys from {ref}, which is not this repository; check it where it is built")
    build.enter_source(source.url, path, source.ref.get("branch", ""), is_own=ref.name == BOOTSTRAPPED)
    for key, revision in source.ref.items():
        if ref.kind == "GitRepository" and key != "branch" and not revision.startswith("refs/heads/"):
            raise build.reject_pinned(revision)


def _has_kustomization(build: Build, folder: Path) -> bool:
    file = find_kustomization(folder)
    return file is not None and not is_ignored(file, build.root, build.ignore)


def _require_in_artifact(build: Build, files: Iterable[Path]) -> None:
    for file in files:
        if is_ignored(file, build.root, build.ignore):
            raise build.owner.invalid(
                f"expected {file} in its source, but .sourceignore, spec.ignore or Flux's defaults omit it", "spec", str(file)
            )


def _require_whole_chart(build: Build, folder: Path) -> None:
    _require_in_artifact(build, [folder / CHART])
    for file in (*folder.glob("values.yaml"), *folder.glob("templates/**/*.y*ml")):
        if is_ignored(file, build.root, build.ignore):
            raise build.make_unavailable(f"its source omits {file}, a part of its chart; move that pattern to .helmignore")


def _trace_artifact(build: Build, ref: Ref, path: str) -> tuple[Ref, str]:
    """Return the source and the path from which an ArtifactGenerator copies a folder, if one rule copies all of it."""
    wanted = Path("@artifact", path.lstrip("/"))
    for other, manifest in build.known.items():
        if (other.kind, other.namespace) != ("ArtifactGenerator", ref.namespace):
            continue
        build.definition.append(manifest)
        generator = decode_spec(manifest, _ArtifactGenerator)
        sources = {f"@{source.get('alias')}": decode_spec(manifest, _Reference, source) for source in generator.sources}
        rules = [(Path(str(rule.get("to"))), rule) for each in generator.artifacts if each.name == ref.name for rule in each.copy]
        rules = [(target, rule) for target, rule in rules if wanted.is_relative_to(target) or target.is_relative_to(wanted)]
        if len(rules) == 1:
            [(target, rule)] = rules
            alias, _, pattern = str(rule.get("from")).partition("/")
            if alias in sources and Path(pattern).name == "**" and wanted.is_relative_to(target) and not rule.get("exclude"):
                return sources[alias].resolve(manifest), str(Path(pattern).parent / wanted.relative_to(target))
    return ref, path


def _scan(build: Build, folder: Path) -> Iterator[Path]:
    """Yield the resources of the kustomization that Flux generates for a folder without one."""
    for path in sorted(folder.iterdir()):
        if path.name == ".git" or build.repository.is_ignored(path):
            continue
        if not path.is_dir():
            if path.suffix in (".yaml", ".yml") and not is_ignored(path, build.root, build.ignore):
                yield path
        elif _has_kustomization(build, path):
            if omission := _find_omission(build, path):
                build.omissions.append(omission)
            else:
                yield path
        elif not path.is_symlink():
            yield from _scan(build, path)


def _find_omission(build: Build, folder: Path) -> Omission | None:
    """Return why a kustomization cannot be built without its remote parts, so that it does not hide the other folders."""
    parts = read_parts(folder)
    if parts.remote:
        build.sources += parts.list_files()
        try:
            overlay = Overlay(folder, None, (), build.repository.store.downloads, build.repository.limits)
            if overlay.parts.remote:
                render_overlay(overlay, build.root, build.location, build.repository.limits)
        except Unavailable as error:
            return Omission(error, parts.list_files())
    return None


def _read_data(build: Build, reference: _Reference) -> dict[str, str | None] | None:
    """Return the data of a ConfigMap or Secret, with None for what is encrypted."""
    ref = reference.resolve(build.owner)
    manifest = build.look_up(ref)
    if manifest is None:
        if not reference.optional and not any(ref in find_made_secrets(key, each.value) for key, each in build.known.items()):
            build.lacking.append(ref)
        return None
    data: dict[str, str | None] = {}
    for field in "data", "stringData":
        for key, value in get_mapping(manifest.value, field).items():
            text = str(value)
            if (reference.kind, field) == ("Secret", "data") and not text.startswith("ENC["):
                try:
                    text = b64decode(text).decode(errors="replace")
                except ValueError:
                    raise manifest.invalid(f"data.{key}: expected base64", field, key) from None
            data[key] = None if "ENC[" in text else text
    return data


def _substitute_variables(build: Build, spec: _PostBuild) -> None:
    variables: dict[str, str | None] = {}
    is_complete = True
    for reference in spec.substitute_from:
        data = _read_data(build, reference)
        variables |= data or {}
        if data is None:
            is_complete = False
            build.assumptions.append(f"{reference.resolve(build.owner)}, which the repository lacks, overrides no variable")
        else:
            _require_identifiers(build, build.known[reference.resolve(build.owner)], data)
    _require_identifiers(build, build.owner, spec.substitute)
    variables |= spec.substitute
    if is_complete and not variables and spec.substitute_strategy != "Always":
        return
    for position, manifest in enumerate(build.manifests):
        if _is_substituted(manifest) and "$" in manifest.origin.text:
            for malformed in list_malformed(manifest.origin.text) if variables else ():
                build.refuse(manifest, malformed, f"Flux cannot parse the variable {malformed}; escape it with a second $")
            value = substitute(manifest.value, variables, build.unresolved, is_complete=is_complete)
            if value != manifest.value:
                rewritten = manifest.rewrite(value | {"kind": str(value["kind"])})
                unset = list_unset(manifest.origin.text, variables) if is_complete else ()
                build.manifests[position] = Manifest(rewritten.value, replace(rewritten.origin, unset_variables=unset))
                for name in unset:
                    if f"${{{name}}}" in manifest.origin.text and is_substitution_strict(build.known):
                        build.refuse(
                            manifest, name, f"Flux fails on the unset ${{{name}}}; define it, or escape it as $${{{name}}}"
                        )


def _is_substituted(manifest: Manifest) -> bool:
    return all(
        get_mapping(manifest.metadata, field).get(f"{PREFIX}/substitute") != "disabled" for field in ("labels", "annotations")
    )


def _require_identifiers(build: Build, source: Manifest, names: Iterable[str]) -> None:
    """Refuse each key that is no name of a variable. `varSubstitution` fails on it, even if no object uses it."""
    for name in names:
        if not (name.isascii() and name.isidentifier()) and any(map(_is_substituted, build.manifests)):
            build.refuse(source, name, f"Flux fails on the variable {name}; use only letters, digits and _, and no digit first")


def _open_chart(build: Build, release: _HelmRelease) -> Chart:
    user = build.owner
    if release.chart_ref is None:
        spec = decode_spec(user, _HelmChart, get_mapping(release.chart, "spec"))
    elif release.chart_ref.kind == "ExternalArtifact":
        spec = _HelmChart(".", release.chart_ref)
    else:
        user = _require_source(build, release.chart_ref.resolve(user))
        if release.chart_ref.kind == "OCIRepository":
            source = decode_spec(user, _Source)
            repository, _, name = source.url.rpartition("/")
            version = source.ref.get("semver") or source.ref.get("tag", "")
            if build.repository.store.downloads.allows(source.url):  # Only the registry knows digests and the default tag.
                version = source.choose_revision("latest")
            return build.open_chart(ChartName(name, version, repository))
        spec = decode_spec(user, _HelmChart)
    ref = spec.source_ref.resolve(user)
    names = [*filter(None, [spec.values_file]), *spec.values_files]
    if ref.kind == "HelmRepository":
        manifest = build.look_up(ref)
        url = decode_spec(manifest, _Source).url if manifest else f"@{ref.name}"
        chart = build.open_chart(ChartName(spec.chart, spec.version, url))
        build.root = Path(chart.folder)
        if names and build.root.is_file():
            raise build.make_unavailable(f"its valuesFiles are inside {chart.folder}; unpack that into a folder of `charts`")
    else:
        chart = build.open_chart(_find_path(build, ref, spec.chart))
        _require_whole_chart(build, Path(chart.folder))
        if spec.reconcile_strategy == "ChartVersion" and ref.kind != "ExternalArtifact":
            # An edit is checked now, since it is part of the base by the time that the version changes.
            build.assumptions.append(f"Flux deploys an edit of {chart.folder} only with its next version (reconcileStrategy)")
    files = [build.resolve(name, is_required=not spec.ignore_missing_values_files) for name in names]
    build.sources += files
    return chart._replace(values=tuple(str(file) for file in files if file.exists()))


def _require_source(build: Build, ref: Ref) -> Manifest:
    if found := build.look_up(ref):
        return found
    raise build.make_unavailable(f"its chart comes from {ref}, which the repository lacks")


def _name_release(owner: Manifest, spec: _HelmRelease) -> str:
    name = spec.release_name or "-".join(filter(None, [spec.target_namespace, owner.name]))
    return name if len(name) <= RELEASE_NAME_MAX else f"{name[:40]}-{sha256(name.encode()).hexdigest()[:12]}"


def _post_render(build: Build, patches: _Patches, strategy: str | None) -> None:
    """Patch the output of a chart. If the strategy is not known, it fails only if the old and the new default do."""
    hooks = [manifest for manifest in build.manifests if HOOK in get_mapping(manifest.metadata, "annotations")]
    others = [manifest for manifest in build.manifests if manifest not in hooks]
    build.chart = None
    match strategy:
        case "combined":
            build.manifests = _patch(build, patches, build.manifests)
        case "separate":
            build.manifests = [*_patch(build, patches, others), *_patch(build, patches, hooks)]
        case "nohooks":
            build.manifests = [*_patch(build, patches, others), *hooks]
        case _:
            try:
                _post_render(build, patches, "combined")
            except InvalidInput:
                _post_render(build, patches, "nohooks")


def _patch(build: Build, patches: _Patches, manifests: Sequence[Manifest]) -> list[Manifest]:
    """Return the patched objects. A hook may occur twice, for installations and for upgrades, and then has two builds."""
    if not manifests:
        return []
    by_ref = {refer_to(manifest): manifest for manifest in manifests}
    kustomization = {"resources": ["chart.yaml"]}
    patches.edit(kustomization)
    limits = build.repository.limits

    def run(objects: dict[Ref, Manifest]) -> list[Manifest]:
        with make_scratch_folder() as scratch:
            text = "".join(f"---\n{format_json(manifest.value)}\n" for manifest in objects.values())
            Path(scratch, "chart.yaml").write_bytes(text.encode(errors="replace"))
            printed = render_overlay(Overlay(Path(scratch), kustomization), Path(scratch), build.location, limits)
        return [objects.get(refer_to(each), build.owner).rewrite(each.value) for each in read_manifests([printed], limits)]

    patched = run(by_ref)
    if twins := {refer_to(each): each for each in manifests if by_ref[refer_to(each)] is not each}:
        patched += [each for each in run(by_ref | twins) if refer_to(each) in twins]
    return patched
