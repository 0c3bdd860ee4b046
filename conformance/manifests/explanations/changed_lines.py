"""Finds the line of a change that has caused a violation, so that a pull request is annotated where it can be corrected.

The two versions of the objects tell which fields have changed. Those of the violation's own objects count most, and among them
those that it suspects or its fix sets. In a plain manifest, that field has a line. Templates and patches cannot be inverted, so
for a rendered object the changed lines of its sources are compared with the field's name and value. This only places a finding,
and never decides a verdict.
"""

import json
import re
from collections.abc import Iterator, Sequence
from copy import copy
from dataclasses import replace
from difflib import SequenceMatcher
from pathlib import Path
from typing import Any, NamedTuple

import yaml
from msgspec import UNSET

from kubeproof.conformance.manifests.explanations.narratives import format_ref
from kubeproof.conformance.manifests.explanations.placeholders import refer_to_patched
from kubeproof.conformance.manifests.reading.reading import POLICY_KINDS, Inputs
from kubeproof.conformance.manifests.review.citing import WrittenField, cite
from kubeproof.conformance.manifests.review.risks import FACTS
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import read_text
from kubeproof.conformance.run.results.details.manifests import ManifestsDetails, ManifestViolation, Place, Suspect
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import walk
from kubeproof.conformance.systems.kubernetes.inputs.decoding.ownership import BUILT_IN
from kubeproof.conformance.systems.kubernetes.inputs.digests import digest_files, walk_files
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Key
from kubeproof.conformance.systems.kubernetes.objects.references import Ref, make_ref

ROUTINE = frozenset(
    ("image", "imagePullPolicy", "annotations", "env", "args", "command", "helm.sh/chart", "app.kubernetes.io/version")
)
"""Fields that most releases change, and that rarely cause a violation."""
WORD = re.compile(r"[A-Z]?[a-z]+|[A-Z]+|\d+")
UNKNOWN_FIELD = "the line that best matches this finding"


class _Field(NamedTuple):
    """A changed field, or a whole object if there are no keys. The value of a removed one is None."""

    ref: Ref
    keys: tuple[Key, ...]
    value: Any


class _Line(NamedTuple):
    """A line that was added, or the place of one that was removed."""

    file: str
    number: int
    words: set[str]
    is_added: bool


def point_at_changes(results: Sequence[Result], inputs: Inputs, base: Path | None) -> list[Result]:
    """Return the results with the changed line of each violation. `base` is the former version of the working directory."""
    if inputs.old is None or not any(isinstance(each.details, ManifestsDetails) and each.details.violations for each in results):
        return [*results]
    old = {make_ref(value): value for value in inputs.old}
    new = {make_ref(value): value for value in inputs.objects}
    fields = [field for ref in new | old if ref in inputs.origins for field in _compare(ref, (), old.get(ref), new.get(ref))]
    lines = [*_find_changed_lines(inputs, base)] if base else []
    placed = []
    for result in results:
        details = copy(result.get_details(ManifestsDetails))
        details.violations = [*map(copy, details.violations)]
        for violation in details.violations:
            if place := _locate(violation, fields, lines, inputs):
                violation.change = place
                violation.file = place.file
                violation.line = place.line
        if details.violations:
            details.line = details.violations[0].line
        placed.append(replace(result, details=details))
    return placed


def _compare(ref: Ref, keys: tuple[Key, ...], old: Any, new: Any) -> Iterator[_Field]:
    if isinstance(old, list) and isinstance(new, list):
        old = dict(enumerate(old))
        new = dict(enumerate(new))
    if old == new:
        return
    if isinstance(old, dict) and isinstance(new, dict):
        for key in new | old:
            yield from _compare(ref, (*keys, key), old.get(key), new.get(key))
    else:
        yield _Field(ref, keys, new)


def _locate(violation: ManifestViolation, fields: Sequence[_Field], lines: Sequence[_Line], inputs: Inputs) -> Place | None:
    concerned = {place.what for place in violation.places}
    suspects = [*(violation.brief.suspects if violation.brief else ()), *_list_fixed(violation)]
    words = _split(" ".join(_describe_suspects(suspects, inputs)))
    if violation.property in FACTS:  # It has the line of its field, which may be unchanged.
        own = [line for line in lines if (line.file, line.number) == (violation.file, violation.line)]
        return _choose_line(UNKNOWN_FIELD, own or lines, words, violation.file or "")

    def rank(field: _Field) -> tuple[bool, ...]:
        paths = [tuple(suspect.keys) for suspect in suspects if suspect.object == format_ref(field.ref)]
        # The budget or quota that blocks a workload is not among the places.
        is_blocking = field.ref.kind in POLICY_KINDS and bool(paths)
        is_own = is_blocking or format_ref(field.ref) in concerned
        is_suspected = any(path and path[: len(field.keys)] == field.keys[: len(path)] for path in paths)
        is_routine = field.keys[:1] == ("metadata",) or not ROUTINE.isdisjoint(field.keys)
        is_related = is_own or bool(paths) or field.ref.kind not in BUILT_IN
        is_written = not field.keys or f'"{field.keys[-1]}"' in inputs.origins[field.ref].text
        return is_related and (is_suspected or not is_routine), is_own, is_written, is_suspected, is_blocking

    field = max(fields, key=rank, default=None)
    if field is None or not rank(field)[0]:  # The cause is an object that is not explored, such as a ConfigMap.
        return _choose_line(UNKNOWN_FIELD, lines, words, "")
    origin = inputs.origins[field.ref]
    what = " of ".join(filter(None, [".".join(map(str, field.keys)), format_ref(field.ref)]))
    if not origin.is_rendered and (field.keys or field.value is not None):
        cited = cite(WrittenField(origin, field.keys), inputs.application)
        return Place(what, origin.file, origin.find_line(*field.keys), origin.foreign_source, cited.quote if cited else UNSET)
    if field.keys:
        templates = {other.file for other in inputs.origins.values() if other.source} - {origin.file}
        lines = [line for line in lines if line.file not in templates] or lines
        return _choose_line(what, lines, _split(json.dumps([field.keys[-2:], field.value])), origin.file)
    if field.value is not None and not origin.source:  # An overlay has added it, or has started to include its file.
        own = [line for line in lines if line.file == origin.file]
        if not own:
            return _choose_line(what, lines, _split(origin.file), origin.file)
        lines = own
    abbreviation = "".join(filter(str.isupper, field.ref.kind))
    return _choose_line(what, lines, _split(f"{field.ref.kind} {abbreviation} enabled create"), origin.file)


def _list_fixed(violation: ManifestViolation) -> Iterator[Suspect]:
    """Yield the fields that the patches of a violation's fixes change."""
    for suggestion in violation.suggestions or ():
        for patch in filter(None, yaml.safe_load_all(suggestion.patch)):
            name = format_ref(refer_to_patched(patch))
            for keys, value in walk({"spec": patch.get("spec")}):
                if not isinstance(value, dict | list):
                    yield Suspect(name, [*keys])


def _describe_suspects(suspects: Sequence[Suspect], inputs: Inputs) -> Iterator[str]:
    """Yield the name of each suspected object, or the last keys and the value of its field."""
    origins = {format_ref(ref): origin for ref, origin in inputs.origins.items()}
    for suspect in suspects:
        if suspect.keys and suspect.object in origins:
            yield json.dumps([suspect.keys[-2:], WrittenField(origins[suspect.object], tuple(suspect.keys)).value])
        else:
            yield suspect.object


def _choose_line(what: str, lines: Sequence[_Line], words: set[str], file: str) -> Place | None:
    best = max(lines, key=lambda line: (len(line.words & words), line.is_added, line.file == file), default=None)
    return Place(what, best.file, best.number) if best else None


def _split(text: str) -> set[str]:
    """Return the words of a text, so that `replicas` and `replicaCount` have one in common."""
    return {word.lower().removesuffix("s") for word in WORD.findall(text)}


def _find_changed_lines(inputs: Inputs, base: Path) -> Iterator[_Line]:
    application = inputs.application
    if application is None:
        return
    others = [Path(manifest.origin.file) for manifest in (*application.definition, *application.neighbours)]
    paths = dict.fromkeys([*application.list_sources(), *others, *application.upstream])
    for file in dict.fromkeys(file for path in paths for file in walk_files(path)):
        if file.suffix in (".tgz", ".md") or digest_files([file]) == digest_files([base / file]):
            continue
        old = _read_lines(base / file)
        new = _read_lines(file)
        for change, old_start, old_end, start, end in SequenceMatcher(None, old, new).get_opcodes():
            if change != "equal":
                yield from (_Line(str(file), at + 1, _split(new[at]), is_added=True) for at in range(start, end))
                yield from (
                    _Line(str(file), min(start + 1, len(new)), _split(text), is_added=False) for text in old[old_start:old_end]
                )


def _read_lines(file: Path) -> list[str]:
    """Return the lines of a file without their comments; at least one."""
    try:
        text = read_text(str(file), Limits()).decode(errors="replace")
    except InvalidInput:
        text = ""
    return [line.partition("#")[0].rstrip() for line in text.removesuffix("\n").split("\n")]
