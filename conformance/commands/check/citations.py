"""Lays out the evidence of a finding as the places and steps of a problem. The checker's `citation` says what its evidence is."""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from kubeproof.conformance.report.problems import list_steps
from kubeproof.conformance.report.screen import PLACES_MAX
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.evidence import Citation, Evidence, Place, PropertyViolation
from kubeproof.conformance.run.results.details.manifests import ManifestViolation


class Layout(NamedTuple):
    """What a problem shows of a finding. The first of the `places` is the line that completes it."""

    places: Sequence[Place]
    steps: tuple[str, ...]
    advice: Sequence[str]


def lay_out(violation: PropertyViolation, details: CheckDetails) -> Layout:
    """Return the places, the steps and the advice of a finding."""
    if isinstance(violation, ManifestViolation):
        return _lay_out_manifests(violation)
    if details.citation:
        return _BY_CITATION[details.citation](violation, details)
    lines = _list_lines(violation)
    if details.format == "run" and len(lines) > PLACES_MAX:
        return _tell_story(violation, lines)
    return _cite(violation, lines)


def _list_lines(violation: PropertyViolation) -> list[Evidence]:
    return [item for item in violation.evidence if item.file]


def _cite(violation: PropertyViolation, lines: Sequence[Evidence]) -> Layout:
    """Show some lines as places, and the evidence that stands in no file as steps."""
    places = [
        Place("" if at == 0 and item.what in violation.message else item.what, item.file or "", item.line)
        for at, item in enumerate(lines)
    ]
    return Layout(places, list_steps(item for item in violation.evidence if not item.file), [violation.advice or ""])


def _tell_story(violation: PropertyViolation, lines: Sequence[Evidence]) -> Layout:
    """Show more lines of a Run than fit as places, as in the test of an elector. Its events read well as steps."""
    completing, *earlier = lines
    layout = _cite(violation, [completing])
    told = [f"line {item.line}: {item.what}" if item.line else item.what for item in earlier]
    return layout._replace(steps=(*told, *layout.steps))


def _cite_last_line_first(violation: PropertyViolation, _: CheckDetails) -> Layout:
    lines = _list_lines(violation)
    return _cite(violation, [*lines[-1:], *lines[:-1]])


def _cite_responses(violation: PropertyViolation, details: CheckDetails) -> Layout:
    assert details.wrong_response
    return _cite(violation, details.wrong_response.evidence)._replace(advice=details.wrong_response.advice)


def _list_model_steps(violation: PropertyViolation, details: CheckDetails) -> Layout:
    """A path by hand may go on after a violation, whose evidence has only the steps that have led to it."""
    sentences = details.sentences or [item.what for item in violation.evidence]
    return _cite(violation, ())._replace(steps=tuple(sentences[: len(violation.evidence)]))


def _lay_out_manifests(violation: ManifestViolation) -> Layout:
    steps = (*filter(None, [violation.start.sentence]), *[step.sentence for step in violation.steps], *violation.ending)
    return Layout(violation.places, steps, [violation.advice or ""])


_BY_CITATION: dict[Citation, Callable[[PropertyViolation, CheckDetails], Layout]] = {
    Citation.TRACE_ORDER: _cite_last_line_first,
    Citation.INVOCATIONS: _cite_responses,
    Citation.STEPS: _list_model_steps,
}
