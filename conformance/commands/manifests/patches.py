"""Collects the patches of all suggested fixes, as YAML that can be saved for kustomize or `kubectl patch`."""

from collections.abc import Iterable, Sequence

from kubeproof.conformance.commands.manifests.causes import Cause
from kubeproof.conformance.report.diagnosis import Note
from kubeproof.conformance.report.screen import name_place
from kubeproof.conformance.run.results.details.manifests import Suggestion


def format_best_patches(causes: Sequence[Cause]) -> tuple[str, ...]:
    """Return the patch of the first fix of each workload's problem. Those of its other fixes could contradict it."""
    return _format_documents(_list_best(causes))


def note_other_patches(causes: Sequence[Cause]) -> Note:
    """Return the patches of the alternatives, each with what it does."""
    best = _list_best(causes)
    others = {_get_change(each): each.what for own in _list_suggestions(causes) for each in own if each.patch}
    return Note("alternatives", code=_format_documents(f"# {what}\n{text}" for text, what in others.items() if text not in best))


def _list_suggestions(causes: Sequence[Cause]) -> list[list[Suggestion]]:
    workloads = [symptoms for cause in causes for symptoms in cause.workloads]
    return [[each for _, violation in symptoms for each in violation.suggestions or ()] for symptoms in workloads]


def _list_best(causes: Sequence[Cause]) -> list[str]:
    return [*dict.fromkeys(_get_change(own[0]) for own in _list_suggestions(causes) if own and own[0].patch)]


def _format_documents(texts: Iterable[str]) -> tuple[str, ...]:
    return tuple(line for text in texts for line in ("---", *text.splitlines()))


def _get_change(suggestion: Suggestion) -> str:
    """Return the values of a suggestion if it has some, since the user of a chart cannot edit what it renders."""
    if suggestion.values:
        where = f"at {name_place(suggestion.targets[0])}" if suggestion.targets else "of the chart"
        return f"# merge into the values {' '.join(where.split())}\n{suggestion.values}"
    return suggestion.patch
