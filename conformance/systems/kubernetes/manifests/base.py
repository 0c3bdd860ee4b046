"""Compares what a repository deploys with what it deployed at another commit, for `kubeproof verify --base`.

The base is discovered and rendered in a copy of that commit, with its own configuration and values. That copy is the working
directory meanwhile, so both sides have the same relative paths and names. An application whose objects are equal is not explored.
One that cannot be rendered counts as unchanged if all its files and its owner are.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import chdir, suppress
from dataclasses import replace
from difflib import SequenceMatcher
from pathlib import Path
from typing import NamedTuple

import msgspec

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.applications import Application
from kubeproof.conformance.systems.kubernetes.inputs.charts import ChartStore, Unavailable
from kubeproof.conformance.systems.kubernetes.inputs.checkouts import find_checkout
from kubeproof.conformance.systems.kubernetes.inputs.deployers import Refusal
from kubeproof.conformance.systems.kubernetes.inputs.digests import digest_files
from kubeproof.conformance.systems.kubernetes.inputs.fields import walk
from kubeproof.conformance.systems.kubernetes.inputs.files import Manifest, get_mapping, read_manifests
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import refer_to
from kubeproof.conformance.systems.kubernetes.inputs.ownership import has_pods
from kubeproof.conformance.systems.kubernetes.inputs.rendering import run_command
from kubeproof.conformance.systems.kubernetes.inputs.updates import NotReplaced
from kubeproof.conformance.systems.kubernetes.manifests.accepted import LEFT_OUT
from kubeproof.conformance.systems.kubernetes.manifests.affected import find_unaffected
from kubeproof.conformance.systems.kubernetes.manifests.cluster.workloads import ROLLING
from kubeproof.conformance.systems.kubernetes.manifests.discovery import Versions, discover, name_some
from kubeproof.conformance.systems.kubernetes.manifests.reading import POLICY_KINDS, Inputs, NoWorkload
from kubeproof.conformance.systems.kubernetes.manifests.settings import Settings
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_count

Reader = Callable[[Application, Application | None], Inputs]
SCHEDULES = ("interval", "retryInterval", "timeout", "dependsOn", "healthChecks", "project", "syncPolicy", "ignoreDifferences")
"""The fields of owners and sources that say when and how manifests are applied, but not which."""
PLACES = re.compile(r"(?<![\w.])(?:\.\./|/)[^\s'\"]*/|:\d+|line \d+")
"""The folders and lines in a message, which differ between the two sides even for the same error."""


class _Rendering(NamedTuple):
    """An application that no longer needs its files."""

    application: Application
    content: object
    """What must be equal if it is unchanged."""
    workloads: frozenset[Ref] = frozenset()


class Base:
    """The base of a pull request, in `folder`. `former` are the entries of `manifests` there, and `current` those here."""

    def __init__(self, ref: str, folder: Path, former: Sequence[Settings], current: Sequence[Settings]) -> None:
        self.ref = ref
        self.folder = folder
        self._former = former
        self._dropped = [entry for entry in former if entry not in current]
        self._working_directory = Path.cwd()
        self._checkout = find_checkout(Path())
        self._store = ChartStore([*dict.fromkeys(name for entry in current for name in entry.charts)])
        self._rendered: dict[str, list[_Rendering]] = {}
        self._paired: set[int] = set()
        self._unchanged: list[_Rendering] = []
        self._changed: list[str] = []
        self._unexplored: list[str] = []
        self._undeployed: list[str] = []

    def find_changed(self, settings: Settings, limits: Limits, *, has_invariants: bool) -> Versions:
        """Return the applications of an entry that differ from the base. Raises InvalidInput and LimitReached."""
        applications = discover(settings, limits, self._store, self._checkout)
        names = {application.name for application in applications}
        entries = [settings] if settings in self._former else self._dropped
        candidates = [old for entry in entries for old in self._render_entry(entry, limits)]
        versions: Versions = []
        awaited = {ref for old in candidates for ref in old.application.absent_dependencies}
        for found in _keep_lent_objects(applications, candidates):
            application = replace(found, refusals=(*found.refusals, *_find_absent(found, awaited)))
            new = _render(application, settings, limits)
            # An entry that the pull request adds may name what the base has deployed already.
            old = _match(new, candidates, names) or _match(new, self._render_entry(settings, limits), names)
            self._paired.add(id(old))
            if (old and old.content == new.content) or (not settings.command and self._has_surfaced(application, old)):
                self._unchanged.append(new)
                continue
            self._changed.append(application.name)
            if old is None:
                versions.append((application, None))
            elif has_invariants or settings.node_size or settings.command or settings.kinds or application.chart:
                versions.append((application, old.application))
            else:
                versions.append(_omit_unaffected(new.application, old.application))
        for name in applications[0].undeployed:
            if digest_files([Path(name)]) != digest_files([self.folder / name]):
                self._undeployed.append(name)
        return versions

    def note_unexplored(self, application: Application) -> None:
        """Record that a changed application gets no result."""
        self._unexplored.append(application.name)

    def describe(self) -> str:
        """Return what the comparison has found, and what was therefore not explored; "" if nothing was compared."""
        if not (self._changed or self._unchanged):
            return ""
        total = format_count(len(self._changed) + len(self._unchanged), "application")
        parts = [f"{len(self._changed)} of {total} changed since {self.ref}"]
        if explored := [name for name in self._changed if name not in self._unexplored]:
            parts[0] += f": {name_some(explored)}"
        if self._unexplored:
            parts.append(f"changed, but not in a workload, or accepted as {LEFT_OUT}: {name_some(self._unexplored)}")
        if self._unchanged:
            parts.append("unchanged ones are not explored")
        if count := sum(bool(each.application.error) for each in self._unchanged):
            parts[-1] += f", and {count} of them cannot be rendered"
        present = {*self._changed, *[each.application.name for each in self._unchanged]}
        unpaired = [old.application.name for found in self._rendered.values() for old in found if id(old) not in self._paired]
        if removed := [name for name in dict.fromkeys(unpaired) if name not in present]:
            parts.append(f"removed: {name_some(removed)}")
        if self._undeployed:
            parts.append(f"changed, but not deployed by Flux or Argo CD: {name_some(self._undeployed)}")
        return "; ".join(parts)

    def _has_surfaced(self, application: Application, old: _Rendering | None) -> bool:
        """Whether an unchanged chart or overlay is only now an application by itself, as when its owner is broken or removed."""
        if application.owner or application.neighbours or application.files or (old and not old.application.owner):
            return False
        sources = application.list_sources()
        return digest_files(sources) == digest_files(self.folder / path for path in sources)

    def _render_entry(self, settings: Settings, limits: Limits) -> list[_Rendering]:
        """Return the applications of an entry at the base, where its files may not exist yet."""
        key = repr(settings)
        if key not in self._rendered:
            found = []
            with chdir(self.folder), suppress(InvalidInput):
                entry = msgspec.structs.replace(
                    settings, files=self._translate(settings.files), values=self._translate(settings.values)
                )
                found = [_render(each, entry, limits) for each in discover(entry, limits, self._store, self._checkout)]
            self._rendered[key] = found
        return self._rendered[key]

    def _translate(self, paths: Iterable[str]) -> list[str]:
        """Return paths for the copy. An absolute one must not lead back into the working tree, which would equal itself."""
        root = (self._working_directory / self._checkout.root).resolve()
        translated = []
        for path in paths:
            whole = (self._working_directory / path).resolve()
            if not whole.is_relative_to(root):
                translated.append(str(whole))
            else:
                translated.append(os.path.relpath(whole, self._working_directory) if os.path.isabs(path) else path)
        return translated


def read_change(read: Reader, new: Application, old: Application) -> Inputs:
    """Read an application with its base, so that the change is not blamed for an error that it repairs or inherits.

    Raises NoWorkload if there is nothing to check, Unavailable if the change cannot be checked, InvalidInput and LimitReached.
    """
    try:
        return read(new, old)
    except NoWorkload as error:
        if _select_decisive(new) == _select_decisive(old):
            raise NoWorkload(*error.args) from None
        raise
    except NotReplaced:
        raise
    except InvalidInput:
        former = _find_error(read, old)
        if former is None:
            raise
    try:
        alone = read(new, None)
    except InvalidInput as error:
        where, line, problem = error.args
        if isinstance(error, Unavailable) or PLACES.sub("", problem) != PLACES.sub("", former.args[2]):
            raise
        raise Unavailable(where, line, f"the change is not checked, for an error that the base has, too: {problem}") from None
    if isinstance(former, Unavailable):
        where, line, problem = former.args
        raise Unavailable(where, line, f"the change is not checked, since in the base {problem}")
    return replace(alone, notes=(f"it is checked as a new application, since its base is unusable: {former}", *alone.notes))


def _find_error(read: Reader, application: Application) -> InvalidInput | None:
    try:
        read(application, None)
    except InvalidInput as error:
        return error
    return None


def _select_decisive(application: Application) -> object:
    """Return what makes an application without explorable workloads `unknown`: its owners of pods, and what selects those."""
    if application.manifests is None or application.files:
        return object()
    values = [each.value for each in sorted([*application.manifests, *application.neighbours], key=refer_to)]
    return application.namespace, [value for value in values if has_pods(value) or value["kind"] in (*POLICY_KINDS, "Service")]


def _keep_lent_objects(applications: Sequence[Application], former: Sequence[_Rendering]) -> Iterator[Application]:
    """Yield the applications with what they had from others that no longer render. A failed sync prunes nothing."""
    broken = {application.name for application in applications if application.error}
    by_name = {old.application.name: old.application for old in former}
    for application in applications:
        old = by_name.get(application.name)
        manifests = (old.manifests or ()) if old else ()
        lent = [manifest for manifest in manifests if manifest.origin.lender in broken]
        if lent:
            present = {
                refer_to(manifest, application.namespace)
                for manifest in (*application.neighbours, *(application.manifests or ()))
            }
            lent = [manifest for manifest in lent if refer_to(manifest, application.namespace) not in present]
        yield replace(application, neighbours=(*application.neighbours, *lent))


def _find_absent(application: Application, awaited: Collection[Ref]) -> Iterator[Refusal]:
    """Yield a refusal for each absent object that an application needs, unless the base has `awaited` that already."""
    owner = application.owner
    for ref in application.absent_dependencies:
        if owner and ref not in awaited:
            problem = f"it needs {ref}, which the repository does not deploy; correct that name, add the object"
            named = next((keys for keys, value in walk(owner.value["spec"]) if value == ref.name), ())
            yield Refusal(ref, owner.origin.file, owner.origin.find_line("spec", *named), problem)


def _render(application: Application, settings: Settings, limits: Limits) -> _Rendering:
    namespace = application.namespace or settings.namespace
    try:
        printed = [run_command(settings.command, limits)] if settings.command else []
        manifests = tuple(read_manifests([*printed, *application.render(limits, None, namespace)], limits))
    except InvalidInput as error:
        sources = application.list_sources()
        essence = [*map(_select_essence, application.definition)]
        content: object = type(error), digest_files(sources), essence, application.absent_dependencies
        if settings.command or not all(map(os.path.exists, application.files)):
            content = object()  # Nothing tells what it would have read.
        return _Rendering(replace(application, error=error), content)
    values = [manifest.value for manifest in sorted(manifests, key=refer_to)]
    workloads = frozenset(refer_to(manifest, namespace) for manifest in manifests if has_pods(manifest.value))
    sources = [*application.sources, *map(Path, application.files), *[Path(each.origin.file) for each in application.neighbours]]
    rendered = replace(application, manifests=manifests, files=(), neighbours=(), sources=tuple(sources))
    return _Rendering(rendered, (namespace, _describe_target(application), values), workloads)


def _describe_target(application: Application) -> object:
    """Return whether, where and how the objects of an application are applied."""
    return application.namespace, application.deployer, application.unscaled, [refusal.cause for refusal in application.refusals]


def _omit_unaffected(new: Application, old: Application) -> tuple[Application, Application]:
    unaffected = find_unaffected(old.manifests or (), new.manifests or (), new.namespace)
    count = sum(ref.kind in ROLLING for ref in unaffected)
    if not count or new.error or old.error or _describe_target(new) != _describe_target(old):
        return new, old

    def select(version: Application) -> tuple[Manifest, ...]:
        return tuple(each for each in version.manifests or () if refer_to(each, new.namespace) not in unaffected)

    remark = f"the search omits {format_count(count, 'unchanged workload')} that the change cannot affect"
    return replace(new, manifests=select(new), assumptions=(remark, *new.assumptions)), replace(old, manifests=select(old))


def _select_essence(manifest: Manifest) -> object:
    """Return what a rendering depends on in an owner, a source, a ConfigMap or a Secret."""
    spec = {name: part for name, part in get_mapping(manifest.value, "spec").items() if name not in SCHEDULES}
    return refer_to(manifest), spec, manifest.value.get("data"), manifest.value.get("stringData")


def _match(new: _Rendering, candidates: Sequence[_Rendering], names: set[str]) -> _Rendering | None:
    """Return the application with the same name; or else one that has been moved or renamed, which its workloads tell."""
    name = new.application.name
    fitting = [old for old in candidates if name and old.application.name == name]
    if not fitting and new.application.owner:  # It may be a second definition of an owner.
        fitting = [old for old in candidates if old.application.name == name.rpartition(" #")[0]]
    if not fitting:
        vanished = [old for old in candidates if not name or old.application.name not in names]
        fitting = [old for old in vanished if old.workloads & new.workloads or old.content == new.content]

    def rank(old: _Rendering) -> tuple[int, float]:
        return len(old.workloads & new.workloads), SequenceMatcher(None, old.application.name, name).ratio()

    return max(fitting, key=rank, default=None)
