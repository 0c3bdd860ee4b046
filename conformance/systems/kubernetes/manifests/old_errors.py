"""Reads an application with its base, so that a pull request is not blamed for an error that it repairs or inherits.

Repositories have placeholders, and fields that their deployer ignores. One such object must not hide the others, so it is set
aside on both sides. Only an error of the whole application, such as a failing build, leaves all of it unchecked.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Iterator
from dataclasses import replace
from pathlib import Path

from msgspec import structs

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.releases import read_release
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs import admission
from kubeproof.conformance.systems.kubernetes.inputs.applications import Application
from kubeproof.conformance.systems.kubernetes.inputs.charts import Incomplete, Unavailable
from kubeproof.conformance.systems.kubernetes.inputs.custom import LeftOut, expand
from kubeproof.conformance.systems.kubernetes.inputs.decoding import DECISIVE, WEBHOOKS, Decoder
from kubeproof.conformance.systems.kubernetes.inputs.fields import find_unknown_fields
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import refer_to
from kubeproof.conformance.systems.kubernetes.inputs.ownership import has_pods
from kubeproof.conformance.systems.kubernetes.inputs.updates import NotReplaced
from kubeproof.conformance.systems.kubernetes.inputs.versions import resolve_kind
from kubeproof.conformance.systems.kubernetes.manifests.base import render_application
from kubeproof.conformance.systems.kubernetes.manifests.left_out import describe
from kubeproof.conformance.systems.kubernetes.manifests.reading import Inputs
from kubeproof.conformance.systems.kubernetes.manifests.releases import require_valid
from kubeproof.conformance.systems.kubernetes.manifests.settings import Settings
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.impl.apiserver.schema import type_of

Reader = Callable[[Settings, Application, Application | None], Inputs]


def read_change(read: Reader, settings: Settings, limits: Limits, new: Application, old: Application) -> Inputs:
    """Read a changed application, whose base is rendered already.

    Raises Incomplete if the change loses coverage, Unavailable if neither side can be checked, InvalidInput and LimitReached.
    """
    try:
        return read(settings, new, old)
    except (NotReplaced, Incomplete):
        raise
    except InvalidInput:
        new = render_application(new, settings, limits).application
    settings = structs.replace(settings, command=None)
    rejected = {}
    if not (new.error or old.error):
        former = _find_rejected(old, settings, limits)
        rejected = {ref: owner for ref, owner in _find_rejected(new, settings, limits).items() if ref in former}
        changed = {ref for ref in rejected if _list_versions(new, ref) != _list_versions(old, ref)}
        workloads = {ref for ref in rejected if any(map(has_pods, _list_versions(new, ref)))}
        old = _omit(old, former)
        new = _omit(new, rejected)
        if not settings.ignore_unknown_fields:
            _require_known_fields(new, old)
        settings.ignore_unknown_fields = True
    inputs = _read_either(read, settings, new, old)
    if not rejected:
        return inputs
    if not inputs.has_workloads:  # The change may break the pods that are set aside, and no others are explored.
        changed |= workloads
    return replace(
        inputs,
        left_out=(*inputs.left_out, *[owner for ref, owner in rejected.items() if ref in changed]),
        changed={*inputs.changed, *changed},
        not_modelled=(*map(describe, rejected.values()), *inputs.not_modelled),
    )


def _read_either(read: Reader, settings: Settings, new: Application, old: Application) -> Inputs:
    """Read the change if its base is usable, and otherwise the new version alone."""
    try:
        read(settings, old, None)
    except InvalidInput as error:
        return _read_alone(read, settings, new, error)
    try:
        return read(settings, new, old)
    except Unavailable as error:
        where, line, problem = error.args
        raise Incomplete(where, line, f"the base is rendered, and the change is not: {problem}") from None


def _read_alone(read: Reader, settings: Settings, new: Application, former: InvalidInput) -> Inputs:
    if isinstance(former, Incomplete):
        raise former
    try:
        alone = read(settings, new, None)
    except Unavailable:
        raise
    except InvalidInput as error:
        where, line, problem = error.args
        if isinstance(former, Unavailable) or Path(where).name != Path(former.args[0]).name:
            raise
        raise Unavailable(where, line, f"the base has an error there, too: {problem}") from None
    return replace(alone, notes=(f"it is checked as a new application, since its base is unusable: {former}", *alone.notes))


def _find_rejected(application: Application, settings: Settings, limits: Limits) -> dict[Ref, LeftOut]:
    """Return the objects of a search that are invalid by themselves, or are written in two versions."""
    release = read_release(settings.release)
    server = admission.start_server(release)
    rejected = {}
    first: dict[Ref, Json] = {}
    for manifest in application.manifests or ():
        limits.check()
        ref = refer_to(manifest, application.namespace)
        decoder = Decoder((*DECISIVE, *WEBHOOKS.values()), is_strict=False, release=release)
        try:
            objects = expand(decoder.decode_all([manifest], ref.namespace), decoder, settings.kinds).objects
            if objects and ref.name and first.setdefault(ref, manifest.value) != manifest.value:
                rejected[ref] = LeftOut(ref, manifest.origin, "it has two versions, also in the base")
            for hook in decoder.hooks:
                if kind := resolve_kind(hook, DECISIVE):
                    objects.append(decoder.decode(kind, hook, ref.namespace, 0))
            for found in objects:
                require_valid(server, found)
        except InvalidInput as error:
            rejected[ref] = LeftOut(ref, manifest.origin, f"it is invalid, also in the base: {error.args[2]}")
    return rejected


def _list_versions(application: Application, ref: Ref) -> list[Json]:
    return [manifest.value for manifest in application.manifests or () if refer_to(manifest, application.namespace) == ref]


def _omit(application: Application, refs: Collection[Ref]) -> Application:
    kept = [manifest for manifest in application.manifests or () if refer_to(manifest, application.namespace) not in refs]
    return replace(application, manifests=tuple(kept))


def _require_known_fields(new: Application, old: Application) -> None:
    """Raise InvalidInput for an unknown field that the base does not use."""
    former = dict(_list_unknown_fields(old))
    for field, error in _list_unknown_fields(new):
        if field not in former:
            raise error


def _list_unknown_fields(application: Application) -> Iterator[tuple[Hashable, InvalidInput]]:
    for manifest in application.manifests or ():
        type_ = type_of(str(manifest.value["apiVersion"]), manifest.value["kind"])
        if type_ and "sops" not in manifest.value and "uid" not in manifest.metadata:
            for unknown in find_unknown_fields(manifest.value, type_):
                yield (unknown.types[-1].name, unknown.keys[-1]), manifest.invalid(str(unknown), *unknown.keys)
