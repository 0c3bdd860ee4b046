"""Violations that a user knows and accepts, by an annotation or in the configuration. Each needs a reason."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from difflib import get_close_matches
from typing import Any, NamedTuple

from kubeproof.conformance.run.names import unknown_value
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.decoding import DECISIVE, Found, template_of
from kubeproof.conformance.systems.kubernetes.inputs.documents import Origin
from kubeproof.conformance.systems.kubernetes.inputs.files import shown
from kubeproof.conformance.systems.kubernetes.manifests.settings import Accept
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.apiserver.registry.kinds import KINDS

ANNOTATION = "kubeproof.io/accept"
LEFT_OUT = "left_out"
"""Stands in the place of a property, to accept that an owner of pods is not explored."""
LINE = re.compile(r"([\w-]+)(?: +on +([^\s:]+))? *: *(\S.*)")


class Acceptance(NamedTuple):
    """Accepts that a property is violated. Parts that are None match everything."""

    property: str
    reason: str
    event: str | None = None
    kind: str | None = None
    namespace: str | None = None
    name: str | None = None
    file: str = ""
    line: int | None = None
    field: str = ANNOTATION

    def covers(self, property_: str, event: str, refs: Iterable[Ref]) -> bool:
        """Whether it accepts a violation that concerns these objects."""
        wanted = self.kind, self.namespace, self.name
        is_meant = any(map(self._names, refs))
        return self.property == property_ and self.event in (None, event) and (is_meant or not any(wanted))

    def _names(self, ref: Ref) -> bool:
        is_of_kind = self.kind is None or self.kind.lower() == ref.kind.lower()
        return is_of_kind and self.namespace in (None, ref.namespace) and self.name in (None, ref.name)

    def invalid(self, problem: str) -> InvalidInput:
        """An error that names its place."""
        return InvalidInput(self.file, self.line, f"{self.field}: {problem}")


def configured(accept: Accept, file: str, line: int | None) -> Acceptance:
    """What an entry of the configuration accepts. Raises InvalidInput."""
    found = Acceptance(accept.property, accept.reason, accept.event, None, accept.namespace, None, file, line, "accept")
    if accept.object is None:
        return found
    given, name = re.split("[/ ]", accept.object)
    kinds = {
        each: kind.name for kind in KINDS if kind.plural in DECISIVE for each in (kind.singular, kind.plural, *kind.short_names)
    }
    kind = given.lower().partition(".")[0]
    # Any other kind is a custom one. With its group, it may be as similar to a built-in one as it likes.
    if kind not in kinds and accept.property != LEFT_OUT and "." not in given and get_close_matches(kind, kinds, cutoff=0.8):
        raise found.invalid(f"object: {unknown_value(given, kinds)}")
    return found._replace(kind=kinds.get(kind, kind), name=None if name == "*" else name)


def annotated(found: Found) -> Iterator[Acceptance]:
    """What the annotation of an object accepts, a line for each violation. Raises InvalidInput.

    Many charts only let their users annotate the pods, so the annotation may also be in the template.
    """
    # Controllers copy annotations to what they create.
    if found.origin is None or found.value["metadata"].get("ownerReferences"):
        return
    for keys, value in ((), found.value), (("spec", "template"), template_of(found.value) or {}):
        yield from read_annotations(found.ref, found.origin, value.get("metadata", {}).get("annotations"), keys)


def read_annotations(ref: Ref, origin: Origin, annotations: Any, keys: Sequence[str] = ()) -> Iterator[Acceptance]:
    """What the annotations under some keys of an object of any kind accept. Raises InvalidInput."""
    for name, text in annotations.items() if isinstance(annotations, dict) else ():
        if not get_close_matches(name, [ANNOTATION], cutoff=0.87):
            continue
        line = origin.line_of(*keys, "metadata", "annotations", name)
        place = Acceptance("", "", None, *ref, origin.file, line, f"{ref}: {name}")
        if name != ANNOTATION:
            raise place.invalid(f"unknown annotation, did you mean {ANNOTATION}?")
        yield from (_acceptance(place, each.strip()) for each in re.split(r"\n\s*", str(text).strip()))


def _acceptance(place: Acceptance, text: str) -> Acceptance:
    if not (found := LINE.fullmatch(text)):
        raise place.invalid(f"expected PROPERTY: REASON, or PROPERTY on EVENT: REASON, got {shown(text)}")
    return place._replace(property=found[1], event=found[2], reason=found[3])
