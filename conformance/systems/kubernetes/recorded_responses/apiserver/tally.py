"""Compares pairs of responses, and keeps one example of each cause, and the features that have agreed.

Once a write has succeeded on only one side, the two have different objects. Responses about those count again when one agrees.
With `--accepted` they count meanwhile too, under keys of their own, since the user may accept that write.
"""

import re
from collections.abc import Collection
from functools import partial
from typing import Any, NamedTuple

from kubeproof.conformance.run.reading.format import Conclusion
from kubeproof.conformance.run.results.features import NUMERIC_VERSIONS, Consequence, Feature, Support, merge_features
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.settings.acceptance import is_accepting, note_tested
from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.causes import (
    NO_VERSION,
    OF_ANY_OBJECT,
    Cause,
    classify_field,
    classify_status,
)
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.collection import is_part, name_page, omit_items
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.comparison import (
    VERSION,
    Comparison,
    Difference,
    name_item,
)
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.interference import Interference
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.operations import Offer, Operation
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.same_answers import (
    SAME_ANSWERS,
    RankedMismatch,
    RecordedRequest,
)

DISTURBED = "differs, which the cluster's controllers may cause: record the API server alone"
DIVERGED = "after a write that differs"
IN_THEME = "in the theme "


class Reply(NamedTuple):
    """A status, and a body in normal form."""

    code: int
    body: Any


class Foreign(NamedTuple):
    """The names of the objects of other writers. If they may shift a page, `unpaged` is the reference's whole list."""

    names: Collection[str]
    unpaged: Any = None


class Tally:
    """What the responses of one script have shown."""

    def __init__(self, served: set[str], theme: str, *, has_controllers: bool) -> None:
        self.comparison = Comparison()
        self.offer = Offer(served)
        self.interference = Interference(is_active=has_controllers)
        self._theme = theme
        self._examples: dict[tuple[Cause, str], RankedMismatch] = {}
        """By their causes and variants."""
        self._causes: dict[str, set[Cause]] = {}
        """By each feature that was compared."""
        self.skipped: list[Operation] = []
        self.foreign: set[str] = set()
        """What other writers than the controllers have stored."""
        self._diverged: set[tuple[str, str]] = set()
        self._doubted: set[tuple[str, str]] = set()
        """The objects that may have diverged without any difference."""
        self._gaps: dict[GapKind, Gap] = {}
        self._has_versions = False

    @property
    def has_departed(self) -> bool:
        """Whether anything was absent, different or doubtful."""
        return bool(self._examples or self.skipped or self.offer.absent or self.interference.is_active)

    def skip(self, operation: Operation) -> None:
        """Record a request whose response is not compared."""
        self.skipped.append(operation)

    def note_gap(self, gap: Gap) -> None:
        """Record a gap, unless there is one of its kind."""
        self._gaps.setdefault(gap.kind, gap)

    def note_disturbance(self, line: int) -> None:
        """Record a difference that controllers may have caused."""
        self.note_gap(Gap(GapKind.UNSETTLED, f"line {line} {DISTURBED}"))

    def doubt(self, operation: Operation) -> None:
        """Record a request after which the state of its object is unknown."""
        self._doubted.add((operation.plural, operation.name))
        self.skip(operation)

    def compare(self, request: RecordedRequest, operation: Operation, expected: Reply, seen: Reply, foreign: Foreign) -> None:
        """Compare the reference's response with the recorded one."""
        if operation.plural == "namespaces":
            for name in foreign.names:
                self.foreign.add("metadata of namespaces")
                self.interference.note_amended_namespace(name)
        else:
            of_add_ons = [name for name in foreign.names if not self.interference.is_theirs(operation.plural, name)]
            self.foreign.update(f"{operation.plural}/{name}" for name in of_add_ons)
            expected, seen = (each._replace(body=omit_items(each.body, foreign.names)) for each in (expected, seen))
        self._has_versions |= bool(VERSION.fullmatch(str(at(seen.body, "metadata", "resourceVersion"))))
        if operation.plural == "configmaps":  # The reference may have got the root CA.
            expected = expected._replace(body=self.interference.omit_their_objects(operation, expected.body))
        self.interference.note_response(operation, expected.body)
        seen = seen._replace(body=self.interference.omit_their_objects(operation, seen.body))
        if foreign.unpaged is not None:
            if name_page(expected.body) != name_page(seen.body) and is_part(seen.body, foreign.unpaged):
                self.note_disturbance(request.line)
                self.skip(operation)
                return
        elif self._is_disturbed(operation, expected, seen):
            self.note_disturbance(request.line)
            self.doubt(operation)
            return
        found = self._find_causes(operation, expected, seen)
        known = {cause for cause, variant in self._examples if variant != DIVERGED} if found else set()
        is_news = any(cause.consequence < Consequence.FORM and cause not in known for cause in found)
        has_diverged = is_news and _concerns(self._diverged, operation)
        if (is_news and _concerns(self._doubted, operation)) or (has_diverged and not is_accepting()):
            self.skip(operation)
        else:
            self._report(request, operation, found, has_diverged=has_diverged)
            if not self._theme:
                note_tested(partial(_would_show, operation, expected))
        if (expected.code < 300) != (seen.code < 300):
            if operation.verb not in ("list", "table", "watch"):
                self._diverged.add((operation.plural, operation.name))
        elif seen.code < 300 and operation.name and not operation.subresource and not is_news:
            self.rejoin(operation)

    def rejoin(self, operation: Operation) -> None:
        """Record that both sides have the same object again."""
        self._diverged.discard((operation.plural, operation.name))
        self._doubted.discard((operation.plural, operation.name))

    def _report(
        self, request: RecordedRequest, operation: Operation, found: dict[Cause, Difference], *, has_diverged: bool
    ) -> None:
        """Record the differences of a response, which may be none."""
        self._causes.setdefault(operation.feature, set()).update(found)
        for cause, difference in found.items():
            variant = self._choose_variant(request, cause, has_diverged=has_diverged)
            if (cause, variant) not in self._examples:
                self._examples[cause, variant] = RankedMismatch(request, difference, cause, variant)

    def _choose_variant(self, request: RecordedRequest, cause: Cause, *, has_diverged: bool) -> str:
        """Return where a difference is. A wrong status has another reason in each request, such as a rule of validation."""
        if not is_accepting() or cause.consequence is Consequence.FORM or cause == NO_VERSION:
            return ""
        if not self._theme:
            return DIVERGED if has_diverged else ""
        place = f"at {request.request.partition(':')[0]} " if cause.codes or has_diverged else ""
        return place + IN_THEME + self._theme

    def list_mismatches(self) -> list[RankedMismatch]:
        """Return an example of each cause, the worst first. Versions that are never numbers are absent, and not wrong."""
        examples = [each for each in self._examples.values() if self._has_versions or each.cause != NO_VERSION]
        return sorted(examples, key=lambda example: example.cause.consequence)

    def conclude(self) -> Conclusion:
        """Return the causes, the worst first, and the table of features."""
        absent = {**self.offer.absent}
        ranked = self.list_mismatches()
        if not self._has_versions and (NO_VERSION, "") in self._examples:
            absent[NO_VERSION.name] = Feature(NUMERIC_VERSIONS, Support.ABSENT, "no response has one")
        features = [_describe(name, causes & {each.cause for each in ranked}) for name, causes in self._causes.items()]
        features += absent.values()
        features += [Feature(each.feature, Support.UNKNOWN, "skipped") for each in self.skipped if each.resource not in absent]
        remarks = describe_omissions(len(self.skipped), self.foreign, has_controllers=self.interference.is_active)
        return Conclusion(ranked, merge_features(features), [*self._gaps.values()], remarks)

    def _is_disturbed(self, operation: Operation, expected: Reply, seen: Reply) -> bool:
        if expected.code != seen.code:
            return self.interference.may_explain_status(operation, expected.code, seen.code)
        return self.interference.may_explain_body(operation, expected.body, seen.body)

    def _find_causes(self, operation: Operation, expected: Reply, seen: Reply) -> dict[Cause, Difference]:
        found = {}
        if expected.code != seen.code:
            found[classify_status(operation, expected.code, seen.code)] = Difference("code", expected.code, seen.code)
            if max(expected.code, seen.code) >= 300:
                return found
        ours = at(expected.body, "kind")
        theirs = at(seen.body, "kind")
        if ours and theirs and ours != theirs:  # No other field would agree.
            differences = [Difference("answer.kind", ours, theirs)]
        else:
            body = self.interference.blank_their_versions(operation, expected.body)
            differences = [*self.comparison.iter_differences(body, seen.body, "answer")]
        for difference in differences:
            if not self.interference.owns_field(operation, difference, _name_object(expected.body, difference)):
                found.setdefault(classify_field(operation, difference, is_status=ours == "Status"), difference)
        return found


def _concerns(objects: Collection[tuple[str, str]], operation: Operation) -> bool:
    names = {name for plural, name in objects if plural == operation.plural}
    return bool(names & {"", operation.name} if operation.name else names)


def _would_show(operation: Operation, expected: Reply, key: str) -> bool:
    """Whether the comparison of a response would have shown a difference with this key, which names no theme."""
    name = key.removeprefix(f"{SAME_ANSWERS.id}: ")
    if name in OF_ANY_OBJECT:
        return bool(at(expected.body, "metadata", "uid"))
    return name.startswith(f"{operation.resource} {operation.verb} gets ") and name.endswith(f" for {expected.code}")


def describe_omissions(requests: int, foreign: Collection[str], *, has_controllers: bool) -> list[str]:
    """Return the remarks on what is not compared."""
    remarks = []
    if requests:
        remarks.append(f"not compared: {format_count(requests, 'request')} for what is absent, not sent or already differs")
    if foreign:
        remarks.append(f"not compared, because others have written them: {join_names(sorted(foreign))}")
    if has_controllers:
        remarks.append("controllers were active, so the fields that they may have written are not compared")
    return remarks


def _name_object(body: Any, difference: Difference) -> str:
    """Return the name of the object in which a difference lies, or "" for the fields of a list."""
    if position := re.match(r"answer(?:\.(items|rows))?\[(\d+)\]", difference.field):
        items = at(body, position[1]) if position[1] else body
        if isinstance(items, list) and int(position[2]) < len(items):
            return name_item(items[int(position[2])])
    return name_item(body)


def _describe(name: str, causes: set[Cause]) -> Feature:
    return Feature(name, Support.DIFFERS, min(causes).consequence.words) if causes else Feature(name, Support.CONFORMS)
