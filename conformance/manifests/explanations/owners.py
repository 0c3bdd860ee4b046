"""Rewrites a result of `kubeproof manifests` in terms of the user's custom resources.

The search replaces a known custom resource by *stand-ins*: the built-in objects that its operator would create
(`inputs/custom_kinds/custom.py`). The user cannot edit those, and may not know their names. So `name_owners` substitutes the
custom object's name in all messages, and translates each suggested patch of a stand-in into a patch of the custom object. A
suggestion is dropped if no field expresses it, or if that field would change more than was explored.
"""

import re
from collections.abc import Iterator, Sequence
from copy import copy
from dataclasses import replace
from itertools import takewhile
from typing import Any

import msgspec
import yaml
from msgspec import structs

from kubeproof.conformance.manifests.explanations.patches import describe_unexplored
from kubeproof.conformance.run.results.details.manifests import (
    ManifestsDetails,
    ManifestViolation,
    Suggestion,
    collect_suggestions,
)
from kubeproof.conformance.run.results.gaps import Doubt
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.custom_kinds.custom import AUTOSCALER, ROLLING, StandIn
from kubeproof.conformance.systems.kubernetes.inputs.custom_kinds.expressions import NotEvaluable, fill, is_true, trace
from kubeproof.conformance.systems.kubernetes.objects.confidential import conceal
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_object_name
from kubeproof.impl.apiserver.patches.merge import merged

VERBATIM = ("assumptions_made", "assumptions_of_search", "main_assumptions", "counterexample")
"""The fields of a result that say what stands for what, or name a file."""


class Inexpressible(Exception):
    """No field of a custom object makes a change of its stand-in, or one that does would change more."""


def name_owners(result: Result, stand_ins: Sequence[StandIn]) -> Result:
    """Return a result with the names of custom objects. A fix remains only if it can be made in them."""
    if not stand_ins:
        return result
    details = copy(result.get_details(ManifestsDetails))
    details.violations = [_translate_fixes(violation, stand_ins) for violation in details.violations]
    details.suggestions = collect_suggestions(details.violations)
    names = {}
    for stand_in in stand_ins:
        for namespace in ("", stand_in.ref.namespace):
            own = format_object_name(stand_in.ref.kind, stand_in.ref.name, namespace)
            owner = format_object_name(stand_in.owner.kind, stand_in.owner.name, namespace)
            names[own] = owner if stand_in.ref.kind in (*ROLLING, AUTOSCALER) else f"{own} of {owner}"
    pattern = re.compile(rf"\b(?:{'|'.join(map(re.escape, names))})(?![\w/-]|\.\w)")

    def rename(value: Any) -> Any:
        if isinstance(value, dict):
            return {name: child if name in VERBATIM else rename(child) for name, child in value.items()}
        if isinstance(value, list):
            return [*map(rename, value)]
        return pattern.sub(lambda found: names[found[0]], value) if isinstance(value, str) else value

    def rename_doubt(doubt: Doubt) -> Doubt:
        return doubt._replace(sentence=rename(doubt.sentence), why=tuple(map(rename, doubt.why)))

    # Any text of the result may name a stand-in, so all strings are rewritten in its JSON form.
    details = msgspec.convert(rename(dict(details)), ManifestsDetails)
    gaps = tuple([gap._replace(reason=rename(gap.reason), doubts=tuple(map(rename_doubt, gap.doubts))) for gap in result.gaps])
    return replace(result, message=rename(result.message), details=details, gaps=gaps)


def _translate_fixes(violation: ManifestViolation, stand_ins: Sequence[StandIn]) -> ManifestViolation:
    suggestions = []
    for suggestion in violation.suggestions or ():
        try:
            suggestions.append(_translate_fix(suggestion, stand_ins))
        except Inexpressible, NotEvaluable:
            continue
    concerned = {place.what for place in violation.places}
    owners = {
        stand_in.owner
        for stand_in in stand_ins
        if format_object_name(stand_in.ref.kind, stand_in.ref.name, stand_in.ref.namespace) in concerned
    }
    for stand_in in stand_ins:
        if stand_in.owner in owners and (fix := stand_in.description.fixes.get(violation.property)):
            what = f"in {stand_in.owner}, {fix}"
            suggestions.append(describe_unexplored(what))
    reason = None if suggestions else violation.why_no_suggestion
    if violation.suggestions and not suggestions:
        reason = f"no known field of the custom object would {violation.suggestions[0].what}, and nothing else"
    return structs.replace(violation, suggestions=suggestions, why_no_suggestion=reason)


def _translate_fix(suggestion: Suggestion, stand_ins: Sequence[StandIn]) -> Suggestion:
    """Turn the patches of stand-ins in a suggestion into patches of their owners. Raises Inexpressible and NotEvaluable."""
    by_ref = {stand_in.ref: stand_in for stand_in in stand_ins}
    documents = []
    fields: list[str] = []
    for text in re.split(r"^---\n", suggestion.patch, flags=re.MULTILINE):
        patch = yaml.safe_load(text) or {}
        metadata = patch.get("metadata", {})
        stand_in = by_ref.get(Ref(patch.get("kind", ""), metadata.get("namespace", "default"), metadata.get("name", "")))
        if stand_in is None:
            documents.append(text)
            continue
        if patch.keys() != {"apiVersion", "kind", "metadata", "spec"}:
            raise Inexpressible
        owner = stand_in.owner
        owner_patch: Json = {
            "apiVersion": stand_in.manifest.value["apiVersion"],
            "kind": owner.kind,
            "metadata": metadata | {"name": owner.name},
        }
        for keys, value in _list_changes(patch["spec"], []):
            source = trace(stand_in.description.spec, keys)
            # A whole list of containers would repeat their `env`, and with placeholders the patch would destroy it.
            if source is None or conceal(value, keys) != value:
                raise Inexpressible
            fields.append(".".join(source))
            inner = owner_patch
            for key in source[:-1]:
                inner = inner.setdefault(key, {})
            inner[source[-1]] = value
        _require_no_other_effect(stand_in, merged(stand_in.manifest.value, owner_patch))
        comments = takewhile(lambda line: line.startswith("#"), text.splitlines(keepends=True))
        documents.append("".join(comments) + yaml.safe_dump(owner_patch, sort_keys=False))
    if not fields:
        return suggestion
    return structs.replace(suggestion, what=f"{suggestion.what} ({join_with_and(fields)})", patch="---\n".join(documents))


def _list_changes(patch: Any, keys: list[str]) -> Iterator[tuple[list[str], Any]]:
    """Yield the path and the value of each leaf of a patch."""
    if isinstance(patch, dict) and patch:
        for name, child in patch.items():
            yield from _list_changes(child, [*keys, name])
    else:
        yield keys, patch


def _require_no_other_effect(stand_in: StandIn, after: Json) -> None:
    """Raise Inexpressible if the patched owner would also differ outside the one stand-in whose change was explored."""
    before = stand_in.manifest.value
    for sibling in stand_in.siblings:
        if is_true(sibling.when, before) != is_true(sibling.when, after):
            raise Inexpressible
        if any(is_true(limitation.when, after) and not is_true(limitation.when, before) for limitation in sibling.unknown):
            raise Inexpressible
        if (
            sibling is not stand_in.description
            and is_true(sibling.when, after)
            and fill(sibling.spec, before) != fill(sibling.spec, after)
        ):
            raise Inexpressible
