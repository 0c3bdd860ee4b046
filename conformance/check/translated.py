"""Recognises the real traces that `kubeproof check --spec` translates itself, such as audit logs, and finds their reader."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial

from kubeproof.conformance.catalogue import load_translations
from kubeproof.conformance.check.check import recognise_merged
from kubeproof.conformance.run.format import CheckedTrace, Recording
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.validation.translation import CheckLog


def open_real_traces(
    name: str, inputs: Sequence[tuple[str, Iterator[bytes] | None]], format_: str | None, limits: Limits
) -> tuple[str, Callable[[CheckLog], CheckedTrace]]:
    """Return the format of the inputs, and the function that checks their translation for the specification `name`.

    An input is a path, with its text if that is already being read. Raises InvalidInput.
    """
    found = [(path, *recognise_merged(path, format_, limits, chunks)) for path, chunks in inputs]
    first = found[0][1]
    translations = load_translations(first)
    for path, row, _, _ in found:
        if row is not first:
            raise InvalidInput(path, None, f"expected a trace of the format {first.name} with --merge, got {row.name}")
    if name not in translations and inputs[0][1] is None:
        raise InvalidInput(found[0][0], None, f"expected a file with steps of {name}, got a folder or an archive")
    if name not in translations:
        advice = " or ".join([*(f"--spec {other}" for other in translations), "no --spec"])
        raise InvalidInput(found[0][0], None, f"expected steps of {name}, got the format {first.name}: check it with {advice}")
    recordings = [Recording(path, blocks) for path, _, _, blocks in found]
    return first.name, partial(translations[name], first.name, recordings, limits)
