"""Defines the Risk: what the review of manifests finds without a search.

Its `Effect` is its class in the contract of docs/ci.md. A certain fact becomes a finding, and a field that bears on
the search becomes a gap. The others fail nothing, unless the user forbids them.
"""

import re
from collections.abc import Collection, Hashable, Iterable, Iterator, Sequence
from enum import Enum, auto
from typing import NamedTuple
from zlib import crc32

from msgspec import UNSET, structs

from kubeproof.conformance.manifests.model.properties import PROPERTIES
from kubeproof.conformance.manifests.outcomes import Outcome
from kubeproof.conformance.manifests.reading.accepted import ANNOTATION, UNMODELLED, WITHDRAWN, advise_annotation, format_entry
from kubeproof.conformance.manifests.reading.left_out import NAMED_MAX, list_event_names
from kubeproof.conformance.manifests.review.citing import WrittenField, cite
from kubeproof.conformance.manifests.review.traffic import HAZARDS
from kubeproof.conformance.manifests.review.wiring import WIRING
from kubeproof.conformance.run.results.details.manifests import Place
from kubeproof.conformance.run.results.gaps import Doubt, Gap, GapKind
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Key, Location, Origin
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

READINESS = ("available", "budget_kept", "rollout_ends", "drain_ends", "pods_ready")
"""The properties that depend on whether pods become ready."""
START = (*READINESS, "pods_placed", "spread_kept")
"""Those that depend on where pods go, and whether they start."""
RENDERED = "rendered"
OBJECTS_ACCEPTED = "objects_accepted"
CONTAINERS_CREATED = "containers_created"
NAMES_RESOLVE = "names_resolve"
CLAIMS_KEPT = "claims_kept"
FACTS = (RENDERED, OBJECTS_ACCEPTED, CONTAINERS_CREATED, NAMES_RESOLVE, CLAIMS_KEPT)
"""The properties that the review decides."""
FIELD_LENGTH_MAX = 48
"""A longer field does not fit a headline."""


class Effect(Enum):
    """What a risk does to a result."""

    FACT = auto()
    """It violates its one property."""
    GAP = auto()
    """It makes its properties unknown."""
    WARNING = auto()
    """It gets a line and an annotation."""
    REMARK = auto()
    """It is only listed as not modelled."""


class Risk(NamedTuple):
    """Something in the object `ref` on which some properties depend in the given `events`, or in all if there are none."""

    ref: Ref
    location: Location | WrittenField | None
    text: str
    code: Hashable
    """Tells it from the other risks of its objects."""
    effect: Effect
    properties: tuple[str, ...] = START
    events: tuple[str, ...] = ()
    target: Ref | None = None
    """The other object that it is about, such as one that may not exist."""
    accepted_as: str = UNMODELLED
    is_of_guess: bool = False
    """Whether the explored objects may not be the deployed ones. Then nothing holds, even if the base has this risk, too."""
    fix: str = ""
    """What removes it, unless its text says so."""
    reason: str = ""
    """The text without the path of the field, for a reader who sees its line."""
    related: WrittenField | None = None
    """The field of another object that does not fit its location."""

    @property
    def key(self) -> Hashable:
        """What is equal for the same risk in another version."""
        return self.ref, self.code, self.target

    @property
    def cause(self) -> str:
        """How an entry of `accept` names it: its kind, and a digest of the rest, which may have values of the user."""
        kind, *rest = _list_words((self.code, self.target))
        name = re.sub(r"\W+", "_", kind).lower()
        return f"{name}/{crc32(repr(rest).encode()):08x}" if rest else name

    @property
    def objects(self) -> tuple[Ref, ...]:
        """The objects for which a user can accept it."""
        return (self.ref, self.target) if self.target else (self.ref,)

    def make_place(self, what: str) -> Place:
        """Return its location, with a title."""
        if self.location is None:
            return Place(what, "", None)
        return Place(what, self.location.file, self.location.line)

    def cite(self, what: str, application: Application | None) -> Place:
        """Return the line to change, with a title, and quoted if it has a known field."""
        cited = cite(self.location, application) if isinstance(self.location, WrittenField) else None
        return structs.replace(cited, what=what) if cited else self.make_place(what)

    def __str__(self) -> str:
        where = f"{self.location.file}:{self.location.line}: " if self.location else ""
        return f"{where}{self.ref}: {self.text}"


def locate(origin: Origin | None, *keys: Key) -> WrittenField | None:
    """Return a field of an object, if that is in the input."""
    return WrittenField(origin, keys) if origin else None


def _list_words(code: object) -> list[str]:
    """Return the parts of a code as texts that are the same in every run."""
    if isinstance(code, tuple):
        return [word for part in code for word in _list_words(part)]
    if isinstance(code, frozenset):
        return sorted(word for part in code for word in _list_words(part))
    return [] if code is None else [getattr(code, "__name__", str(code))]


def make_rejection(ref: Ref, location: Location, text: str, kind: str) -> Risk:
    """Return the fact that the API server rejects an object. The fields that its text names tell it from other rejections."""
    return make_fact(OBJECTS_ACCEPTED, ref, location, text, (kind, *re.findall(r"(?:metadata|spec|\w+\.)\S*(?=: )", text)))


def make_fact(
    property_: str,
    ref: Ref,
    location: Location | WrittenField | None,
    text: str,
    code: Hashable,
    target: Ref | None = None,
    *,
    fix: str = "",
) -> Risk:
    """Return a certain fact that violates a property."""
    return Risk(ref, location, text, code, Effect.FACT, (property_,), target=target, fix=fix)


def make_withdrawal(
    ref: Ref, location: Location | WrittenField | None, action: str, code: Hashable, target: Ref | None = None
) -> Risk:
    """Return the warning for what a change takes away. The `action` starts with a verb."""
    return Risk(ref, location, f"the change {action}", code, Effect.WARNING, target=target, accepted_as=WITHDRAWN)


def report_risks(
    outcome: Outcome, risks: Iterable[Risk], forbidden: Collection[str], application: Application | None
) -> Iterator[Gap]:
    """Yield the gap for the risks that are forbidden, or on which an outcome depends. A user's invariant may depend on each."""
    events = list_event_names(outcome.event)
    invariants = [name for name in outcome.checked if name not in (*PROPERTIES, *WIRING, *HAZARDS, *FACTS)]
    relevant = []
    names = [*invariants]
    for risk in risks:
        if risk.effect is Effect.FACT or (risk.events and events.isdisjoint(risk.events)):
            continue
        affected = [name for name in risk.properties if name in outcome.checked]
        if risk.accepted_as in forbidden or (risk.effect is Effect.GAP and (affected or invariants)):
            relevant.append(risk)
            names += affected
    if relevant:
        first = relevant[0].location
        place = Location(first.file, first.line) if first else None
        doubts = tuple(_make_doubt(risk, application) for risk in relevant)
        yield Gap(GapKind.UNREAD, _explain(relevant), tuple(dict.fromkeys(names)), place, doubts=doubts)


def _make_doubt(risk: Risk, application: Application | None) -> Doubt:
    name = risk.accepted_as
    place = _omit_contents(risk, risk.cite("", application))
    why = [risk.reason or risk.text]
    sentence = f"{risk.ref} cannot be checked{_name_field(risk, place)}"
    if risk.effect is not Effect.GAP:
        why.append(f"this does not pass, since you forbid `{name}`")
    if name != UNMODELLED:
        sentence = f"{risk.ref}: {why.pop(0)}"
    fixes = [risk.fix] if name == WITHDRAWN else [risk.fix, advise_annotation(name)]
    return Doubt(sentence, tuple(why), tuple(fixes), place if place.file else None, format_entry(name, risk.target or risk.ref))


def _omit_contents(risk: Risk, place: Place) -> Place:
    """Quote only the key of an object or a list. If it is not modelled, nothing tells which of its values are confidential."""
    field = risk.location
    if not (place.quote and isinstance(field, WrittenField) and isinstance(field.value, dict | list)):
        return place
    key = field.keys[-1]
    return structs.replace(place, quote=f"{key}:" if isinstance(key, str) else UNSET)


def _name_field(risk: Risk, place: Place) -> str:
    """Return the end of a sentence that names the field of a risk, with its value if that is short."""
    if not (isinstance(risk.location, WrittenField) and risk.location.keys):
        return ""
    if place.quote and len(place.quote) <= FIELD_LENGTH_MAX and not isinstance(risk.location.value, dict | list):
        return f" with `{place.quote}`"
    names = [key for key in risk.location.keys if isinstance(key, str)]
    return f" with its `{names[-1]}`"


def _explain(risks: Sequence[Risk]) -> str:
    texts = [*map(str, risks[:NAMED_MAX])]
    if len(risks) > NAMED_MAX:
        texts.append(f"and {format_count(len(risks) - NAMED_MAX, 'other')}")
    first = risks[0]
    name = first.accepted_as
    ref = first.target or first.ref
    how = f"add to kubeproof.toml `accept = [{format_entry(name, ref)}]`"
    if name != WITHDRAWN:  # What a change removes may have no manifest left.
        how = f'annotate {first.ref} with `{ANNOTATION}: "{name}: REASON"`, or {how}'
    if first.effect is Effect.GAP:
        return f"{'; '.join(texts)}. To pass without checking that, {how}"
    return f"{'; '.join(texts)}. This does not pass, since you forbid `{name}`. If it is intended, {how}"
