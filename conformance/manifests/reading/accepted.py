"""Suppressions for `kubeproof manifests`: violations that a user knows about and accepts, each with a reason.

They come from the configuration's `accept` list, or from an annotation on the object, with a line for each violation:

    kubeproof.io/accept: "PROPERTY on EVENT: REASON"

With `if slow` before the colon, it accepts only a violation that no ordinary order of steps has. With
`because CAUSE,CAUSE` before that, it accepts only these causes (model/causes.py).

This module parses both into an `Acceptance`, which can tell whether it covers a violation. Near misses of the annotation's name
or of a kind are errors, so that a typo does not go unnoticed.
"""

import json
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from difflib import get_close_matches
from typing import Any, NamedTuple

from kubeproof.conformance.manifests.model.events import generalize_event, resolve_aliases
from kubeproof.conformance.manifests.settings import Accept
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import DECISIVE, Found, find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Origin
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import quote_value
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.apiserver.registry.kinds import KINDS

ANNOTATION = "kubeproof.io/accept"
KEY = "accept"
LEFT_OUT = "left_out"
"""The pseudo property with which a user accepts that an owner of pods is not explored."""
UNMODELLED = "unmodelled"
"""The pseudo property with which a user accepts the fields of an object that are not modelled."""
EXTERNAL = "external"
"""The pseudo property with which a user declares that an object, or all that a workload names, comes from elsewhere."""
WITHDRAWN = "withdrawn"
"""The pseudo property with which a user accepts that a change takes something from a program or its clients."""
ROLLOUT_OVER_BUDGET = "rollout_over_budget"
"""The pseudo property with which a user accepts that the default rollout of a Deployment exceeds its budget."""
TYPO = "typo"
"""The pseudo property with which a user accepts what only looks like a mistake, such as a selector that matches no pod."""
PSEUDO_PROPERTIES = (LEFT_OUT, UNMODELLED, EXTERNAL, WITHDRAWN, ROLLOUT_OVER_BUDGET, TYPO)
FILE = "File"
"""The kind by which a user accepts an error that belongs to no object."""
KINDS_BY_ALIAS = {
    alias: kind.name for kind in KINDS if kind.plural in DECISIVE for alias in (kind.singular, kind.plural, *kind.short_names)
}
LINE = re.compile(r"([\w-]+)(?: +on +([^\s:]+))?(?: +because +([^\s:]+))?( +if +slow)? *: *(\S.*)")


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
    if_slow: bool = False
    """Whether it accepts only the violations that need a slow component."""
    causes: tuple[str, ...] = ()
    """The names of the causes that it accepts. Without any, it stands for one kind of cause, whichever that is."""

    def covers(
        self, property_: str, event: str, refs: Iterable[Ref], *, needs_delay: bool = False, cause: str = "", is_sole: bool = True
    ) -> bool:
        """Whether it accepts a violation that concerns these objects. If so, it counts as needed (`Usage`).

        The `cause` of the violation `is_sole` if the property fails for no other kind of cause there.
        """
        if self.if_slow and not needs_delay:
            return False
        is_covered = self.is_about(property_, event, refs) and (cause in self.causes if self.causes else is_sole)
        if is_covered and (usage := _USAGE.get()):
            usage.needed.add(_identify(self))
        return is_covered

    def is_about(self, property_: str, event: str, refs: Iterable[Ref]) -> bool:
        """Whether it fits the property, the event and one of the objects of a violation."""
        is_meant = any(map(self.matches, refs)) or not any((self.kind, self.namespace, self.name))
        return self.property == property_ and self.applies_to(event) and is_meant

    def applies_to(self, event: str) -> bool:
        """Whether it accepts violations in an event."""
        return self.event is None or resolve_aliases(self.event) in (event, generalize_event(event))

    def matches(self, ref: Ref) -> bool:
        """Whether it accepts violations of an object."""
        is_of_kind = self.kind is None or self.kind.lower() == ref.kind.lower()
        return is_of_kind and self.namespace in (None, ref.namespace) and self.name in (None, ref.name)

    def make_error(self, problem: str) -> InvalidInput:
        """Return an error that points to where the acceptance is written."""
        return InvalidInput(self.file, self.line, f"{self.field}: {problem}")


@dataclass(slots=True)
class Usage:
    """What a run has read, and which acceptances have covered something in it (results/unneeded.py)."""

    objects: set[Ref] = field(default_factory=set)
    annotated: list[Acceptance] = field(default_factory=list)
    needed: set[Acceptance] = field(default_factory=set)

    def select_named(self, entries: Iterable[Acceptance]) -> list[Acceptance]:
        """Return the entries that name one of the objects. Others may be meant for files that the run has not read."""
        return [entry for entry in entries if entry.name and any(map(entry.matches, self.objects))]

    def has_needed(self, entry: Acceptance) -> bool:
        """Whether an acceptance has covered something."""
        return _identify(entry) in self.needed


_USAGE: ContextVar[Usage | None] = ContextVar("usage", default=None)


@contextmanager
def track_usage() -> Iterator[Usage]:
    """Yield the usage of acceptances in a block."""
    token = _USAGE.set(usage := Usage())
    try:
        yield usage
    finally:
        _USAGE.reset(token)


def record_application(objects: Iterable[Ref], accepted: Iterable[Acceptance]) -> None:
    """Give the objects and annotations of an application to the enclosing `track_usage`, if there is one."""
    if usage := _USAGE.get():
        usage.objects.update(objects)
        usage.annotated += [entry for entry in accepted if entry.file and entry.field != KEY]


def _identify(entry: Acceptance) -> Acceptance:
    """One annotation in a template or in a base of kustomize may be rendered for objects of several names."""
    return entry if entry.field == KEY else entry._replace(namespace=None, name=None, field=ANNOTATION)


def parse_configured(accept: Accept, file: str, line: int | None) -> Acceptance:
    """Parse an entry of the configuration's `accept` list. Raises InvalidInput."""
    acceptance = Acceptance(
        accept.property,
        accept.reason,
        accept.event,
        None,
        accept.namespace,
        None,
        file,
        line,
        KEY,
        accept.if_slow,
        (*accept.causes,),
    )
    if accept.object is None:
        return acceptance
    given, name = re.split("[/ ]", accept.object, maxsplit=1)
    kind = given.lower().partition(".")[0]
    # Any other kind is a custom one. With its group, it may be as similar to a built-in one as it likes.
    if accept.property != LEFT_OUT and "." not in given and _is_near_miss(kind):
        raise acceptance.make_error(f"object: {explain_unknown_value(given, KINDS_BY_ALIAS)}")
    return acceptance._replace(kind=KINDS_BY_ALIAS.get(kind, kind), name=None if name == "*" else name)


def _is_near_miss(kind: str) -> bool:
    return kind not in KINDS_BY_ALIAS and bool(get_close_matches(kind, KINDS_BY_ALIAS, cutoff=0.8))


def format_entry(property_: str, ref: Ref | None, *, if_slow: bool = False, causes: Sequence[str] = ()) -> str:
    """Return the entry of `accept` that covers a property of one object."""
    fields = {"property": property_}
    if ref:
        kind = ref.kind.lower()
        fields["object"] = f"{kind}{'.custom' if _is_near_miss(kind) else ''}/{ref.name or '*'}"
        if ref.namespace not in ("", "default"):
            fields["namespace"] = ref.namespace
    pairs = ", ".join(f"{key} = {json.dumps(text, ensure_ascii=False)}" for key, text in fields.items())
    if causes:
        pairs += f", causes = {json.dumps(causes)}"
    if if_slow:
        pairs += ", if_slow = true"
    return f'{{ {pairs}, reason = "REASON" }}'


def advise_acceptance(property_: str, ref: Ref | None, purpose: str = "", causes: Sequence[str] = ()) -> str:
    """Return the sentence that tells how to accept a property of one object. It starts with the `purpose` of that."""
    purpose = purpose or ("To pass without checking it" if property_ == LEFT_OUT else "If that is intended")
    return f"{purpose}, add to kubeproof.toml `accept = [{format_entry(property_, ref, causes=causes)}]`"


def advise_annotation(property_: str) -> str:
    """Return the fix that accepts a property in the object itself."""
    return f'annotate it with `{ANNOTATION}: "{property_}: REASON"` to pass anyway'


def parse_annotated(found: Found) -> Iterator[Acceptance]:
    """Yield the acceptances in an object's annotation. Raises InvalidInput.

    Many charts only let their users annotate the pods, so the annotation may also be in the pod template.
    """
    # Controllers copy annotations to what they create.
    if found.origin is None or found.value["metadata"].get("ownerReferences"):
        return
    for keys, value in ((), found.value), (("spec", "template"), find_pod_template(found.value) or {}):
        yield from read_annotations(found.ref, found.origin, value.get("metadata", {}).get("annotations"), keys)


def read_annotations(ref: Ref, origin: Origin, annotations: Any, keys: Sequence[str] = ()) -> Iterator[Acceptance]:
    """Yield the acceptances in a map of annotations. `keys` is the path to their `metadata`. Raises InvalidInput."""
    if not isinstance(annotations, dict):
        return
    for name, text in annotations.items():
        if not get_close_matches(name, [ANNOTATION], cutoff=0.87):
            continue
        line = origin.find_line(*keys, "metadata", "annotations", name)
        location = Acceptance("", "", None, *ref, origin.file, line, f"{ref}: {name}")
        if name != ANNOTATION:
            raise location.make_error(f"unknown annotation, did you mean {ANNOTATION}?")
        yield from (_parse_line(location, entry.strip()) for entry in re.split(r"\n\s*", str(text).strip()))


def _parse_line(location: Acceptance, text: str) -> Acceptance:
    if not (parts := LINE.fullmatch(text)):
        raise location.make_error(f"expected PROPERTY: REASON, or PROPERTY on EVENT: REASON, got {quote_value(text)}")
    causes = tuple(parts[3].split(",")) if parts[3] else ()
    return location._replace(property=parts[1], event=parts[2], causes=causes, if_slow=bool(parts[4]), reason=parts[5])
