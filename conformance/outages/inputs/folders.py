"""Reads folders as they are: takes the files of their control plane, and accounts for all others.

A file that the user names must be understood. But most files of a repository say nothing about its control plane, so each file of
a folder is first read by itself, to learn its role. Only the files of the control plane and its workloads are then read together.
"""

import os
import re
from collections import Counter
from collections.abc import Sequence
from itertools import combinations
from pathlib import PurePath

from kubeproof.conformance.outages.inputs.discovery import OBJECT, discover
from kubeproof.conformance.outages.inputs.parsing import open_text
from kubeproof.conformance.outages.inputs.readers.facts import Facts
from kubeproof.conformance.outages.inputs.readers.provisioning import list_installations
from kubeproof.conformance.outages.inputs.readers.scripts import Script, read_installations
from kubeproof.conformance.outages.inputs.readers.texts import Text
from kubeproof.conformance.outages.inputs.records import Source
from kubeproof.conformance.outages.inputs.roles import (
    File,
    Role,
    assess,
    drop_unused_patches,
    identify,
    is_parsable,
    join_talos_scripts,
)
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest

RENDERED = ("Chart.yaml", "kustomization.yaml", "kustomization.yml", "Kustomization")
"""The manifests in and below a folder with such a file are not what a cluster gets."""
WORKLOAD = re.compile(r'containers"?:|kind: (HelmRelease|Application)\b')
VALUES = re.compile(r"values[^/]*\.ya?ml$")
FIXTURES = re.compile(r"/(testdata|fixtures)(?=/)")
NAMED_MAX = 5
COLLECTED_MAX = 100
"""Without a description, a folder with more files is taken for a repository."""


def read_files(texts: Sequence[Text], limits: Limits, *, has_description: bool) -> Facts:
    """Read the files that were named, and what matters of those that were found in folders. Raises InvalidInput."""
    files = [assess(text, limits) for text in texts if text.folder]
    if not files:
        return discover(texts, limits)
    fixtures = _list_fixtures(files)
    files = drop_unused_patches([file for file in files if file.text.file not in fixtures])
    plane = [file for file in files if file.role is Role.PLANE]
    _require_one_cluster(plane)
    setups = _list_setups(files, limits)
    mixed = setups & _list_repositories(files, has_description=has_description)
    timed = _choose_workloads(files, setups, mixed, limits, has_description=has_description)
    untimed = {file.text.file: file for file in files if file.role is Role.MANIFESTS and file.text.file not in timed}
    with_webhooks = {name for name, file in untimed.items() if any(map(_is_webhook, file.facts.objects))}
    chosen = {file.text.file for file in plane} | timed | with_webhooks
    read = [text for text in texts if not text.folder or text.file in chosen]
    others = [file for file in files if file.text.file not in chosen]
    facts = discover(read, limits, [file.text for file in others])
    webhooks = [own for own in facts.objects if own.origin.file in untimed and _is_webhook(own)]
    facts.objects = [*[own for own in facts.objects if own.origin.file not in untimed], *_merge_webhooks(webhooks)]
    facts.untimed_files = {*untimed}
    facts.has_stray_workloads = any(file.text.folder in mixed for file in files if file.text.file in timed) and not facts.nodes
    ignored = _read_scripts(facts, others, read, limits)
    if not (setups or has_description or len(files) < len(texts)) and (untimed or not timed):
        facts.recognised += _find_instructions(texts, limits)
    facts.scope += _describe_selection(plane, ignored, [*untimed.values()])
    if fixtures:
        facts.scope.append(f"kubeproof has skipped the test data in {_name_some(_list_outermost([*fixtures.values()]))}")
    if ignored:
        facts.assumptions.append(f"these files have no setting of a control plane: {_name_some(ignored)}")
    return facts


def _list_fixtures(files: Sequence[File]) -> dict[str, str]:
    """Return the data of a program's tests, each file with its folder, if a control plane lies both there and elsewhere."""
    fixtures = {}
    for file in files:
        if found := FIXTURES.search(file.text.file, len(file.text.folder.rstrip("/"))):
            fixtures[file.text.file] = file.text.file[: found.end()]
    places = {file.text.file in fixtures for file in files if file.role is Role.PLANE}
    return fixtures if len(places) == 2 else {}


def _list_setups(files: Sequence[File], limits: Limits) -> set[str]:
    """Return the given folders that set up a control plane, if only with a script. Any other has only workloads."""
    setups = {file.text.folder for file in files if file.role is Role.PLANE}
    for file in files:
        if file.role is Role.OTHER and file.text.folder not in setups and not _read_scripts(Facts(), [file], (), limits):
            setups.add(file.text.folder)
    return setups


def _list_repositories(files: Sequence[File], *, has_description: bool) -> set[str]:
    """Return the given folders that were not collected for kubeproof, as they have other files too."""
    sizes = Counter(file.text.folder for file in files)
    return {
        file.text.folder
        for file in files
        if (file.role is Role.OTHER and file.text.content)
        or os.path.basename(file.text.file) in RENDERED
        or (sizes[file.text.folder] > COLLECTED_MAX and not has_description)
    }


def _find_instructions(texts: Sequence[Text], limits: Limits) -> list[Source]:
    """Return the lines at which a README installs a control plane that no other file shows. Raises InvalidInput without any."""
    pages = [open_text(text.file, limits) for text in texts if text.file.endswith(".md") and os.path.isfile(text.file)]
    if installations := list_installations(pages):
        return [installation.source for installation in installations]
    count = format_count(len(texts), "file")
    advice = "describe yours as in `kubeproof help failover.md`, and list charts and kustomizations under `workloads`"
    raise InvalidInput(texts[0].folder, None, f"expected the files of a control plane, got {count} without any: {advice}")


def _require_one_cluster(plane: Sequence[File]) -> None:
    """Refuse to mix several clusters, since the machines of one would hide what another lacks. Raises InvalidInput."""
    identities = {(file.folder, *aspect): file for file in plane for aspect in identify(file).items()}
    choices: dict[str, str] = {}
    for (folder, aspect, values), (other_folder, other_aspect, other_values) in combinations(identities, 2):
        first = identities[folder, aspect, values]
        second = identities[other_folder, other_aspect, other_values]
        is_different = aspect == other_aspect and values.isdisjoint(other_values)
        if aspect in ("address", "name") and first.facts.identity and first.facts.identity == second.facts.identity:
            continue  # The machines of one Talos cluster may each have their own endpoint.
        if is_different and folder != other_folder and first.text.folder == second.text.folder:
            choices |= {_find_branch(first, second): first.text.folder, _find_branch(second, first): first.text.folder}
    if choices:
        innermost = [path for path in choices if not any(other.startswith(f"{path}/") for other in choices)]
        advice = "give one of these, or each of them if they belong to one cluster"
        problem = f"expected one control plane, but {_name_some(sorted(innermost))} have different ones: {advice}"
        raise InvalidInput(next(iter(choices.values())), None, problem)


def _find_branch(file: File, other: File) -> str:
    """Return the outermost path that has a file, but not the other."""
    path = PurePath(file.text.file)
    return str(next(own for own in (*reversed(path.parents), path) if own not in PurePath(other.text.file).parents))


def _choose_workloads(
    files: Sequence[File], setups: set[str], mixed: set[str], limits: Limits, *, has_description: bool
) -> set[str]:
    """Return the files whose objects are timed. Those elsewhere in a repository may be examples, or for another cluster."""
    plane = [file for file in files if file.role is Role.PLANE]
    rendered = {PurePath(file.folder) for file in files if os.path.basename(file.text.file) in RENDERED}
    with_dump = {file.text.folder for file in plane if file.facts.nodes}
    # A balancer names no workers, on which pods could run.
    knows_machines = has_description or any(file.facts.counts or file.facts.configured for file in plane)
    beside = {file.folder for file in plane} if knows_machines else set()

    def is_timed(file: File) -> bool:
        root = file.text.folder
        if root not in setups and PurePath(root) in rendered:
            return True  # The user has given an application, and is told to render it.
        if not rendered.isdisjoint(PurePath(file.text.file).parents):
            return False
        is_near = file.folder in beside or (knows_machines and root not in mixed)
        if root in setups and root not in with_dump and not is_near:
            return False
        return not (file.text.is_template or root in mixed) or is_parsable(file.text, limits)

    return {file.text.file for file in files if file.role is Role.MANIFESTS and is_timed(file)}


def _is_webhook(manifest: Manifest) -> bool:
    return str(manifest.value["kind"]).endswith("WebhookConfiguration")


def _merge_webhooks(manifests: Sequence[Manifest]) -> list[Manifest]:
    """A repository may have several versions of a configuration, and patches for it. The webhooks of all count."""
    merged: dict[tuple[str, str], Manifest] = {}
    for manifest in manifests:
        key = manifest.value["kind"], manifest.name
        known = merged[key].value["webhooks"] if key in merged else []
        own = manifest.value.get("webhooks")
        added = [webhook for webhook in own if webhook not in known] if isinstance(own, list) else []
        if added:
            merged[key] = manifest._replace(value={**manifest.value, "webhooks": [*known, *added]})
    return [*merged.values()]


def _read_scripts(facts: Facts, files: Sequence[File], read: Sequence[Text], limits: Limits) -> list[str]:
    """Note each file that may change a setting, and return the others."""
    scripts = []
    searched = _list_plain_patches(files, limits)
    for file in files:
        if file.is_ordinary:
            continue
        limits.check()
        text = file.text
        is_values = bool(VALUES.search(text.file)) and not OBJECT.search(text.content)
        is_application = file.role is Role.MANIFESTS or is_values
        if suspicion := Script(text, read, searched, is_application=is_application).read(facts):
            source, reason = suspicion
            facts.add_gap(os.path.basename(text.file), f"the line at {source}, which {reason}", source)
            facts.recognised.append(source)
        if not is_application:
            scripts.append(text)
    read_installations(facts, scripts)
    used = {source.file for source in facts.recognised} | {text.file for text in facts.scripts}
    return [file.text.file for file in files if file.text.file not in used]


def _list_plain_patches(files: Sequence[File], limits: Limits) -> list[str]:
    """Return the files that a script may give to Talos, if they hide no value and have nothing that a reader takes."""
    commands = join_talos_scripts(files)
    named = [file.text for file in files if os.path.basename(file.text.file) in commands and not file.facts.recognised]
    legible = [text for text in named if text.content and not text.is_template and "ENC[" not in text.content]
    return [text.file for text in legible if is_parsable(text, limits)]


def _describe_selection(plane: Sequence[File], ignored: Sequence[str], untimed: Sequence[File]) -> list[str]:
    """Return what a user must know about the choice of files."""
    sentences = []
    if ignored:
        sentences.append(f"kubeproof has ignored {format_count(len(ignored), 'file')} without any setting of a control plane")
        if plane:
            folders = _name_some(_list_outermost([file.folder or "." for file in plane]))
            sentences[0] += f", and has read {format_count(len(plane), 'file')} in {folders}"
    if names := [file.text.file for file in untimed if WORKLOAD.search(file.text.content)]:
        which = names[0] if len(names) == 1 else f"{names[0]} and {format_count(len(names) - 1, 'other file')}"
        sentences.append(f"the workloads in {which} were not checked; to check them, list them under `workloads`")
    return sentences


def _list_outermost(folders: Sequence[str]) -> list[str]:
    paths = {*map(PurePath, folders)}
    return sorted(str(path) for path in paths if paths.isdisjoint(path.parents))


def _name_some(names: Sequence[str]) -> str:
    if len(names) > NAMED_MAX:
        names = [*names[:NAMED_MAX], format_count(len(names) - NAMED_MAX, "other")]
    return join_with_and(names)
