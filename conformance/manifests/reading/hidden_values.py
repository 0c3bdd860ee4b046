"""Keeps the values of `--set` out of the messages that quote a rejected field, and finds what charts compute from them.

A template may have altered a value in any way. So the chart is also rendered with masks in place of the values, and a quotation
is hidden if it has a word that only the true rendering has. results/set_values.py hides such words in results and Runs.
"""

import gzip
import re
import zlib
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import cached_property
from pathlib import Path

from kubeproof.conformance.manifests.reading.reading import Inputs
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.digests import walk_files
from kubeproof.conformance.systems.kubernetes.inputs.helm.assignments import HIDDEN
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import Chart, render_chart
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application

QUOTATION = re.compile(r"""(?<!\w)(["'])((?:\\.|(?!\1)[^\\])*)\1?""")
"""A long one may have lost its end."""
NUMBER = re.compile(r"(?:(?<=found )|(?<=value: ))-?\d[\d.]{2,}")
"""A rejected number, such as a password of digits, is quoted without marks."""
WORD = re.compile(r"\w+")
COMPUTED_MIN = 4
"""A shorter word, such as a piece of a generated key, may equal any other by chance."""


def read_discreetly(read: Callable[[], Inputs], applications: Iterable[Application], limits: Limits) -> Inputs:
    """Return what `read` does for some applications. Neither its risks nor its InvalidInput quote a value of `--set`."""
    hider = _Hider(applications, limits)
    if not hider.charts:
        return read()
    try:
        inputs = read()
    except InvalidInput as error:
        where, line, problem = error.args
        error.args = where, line, hider.hide(problem)
        error.gist = hider.hide(error.gist)
        raise
    risks = [risk._replace(text=hider.hide(risk.text), reason=hider.hide(risk.reason)) for risk in inputs.risks]
    return replace(inputs, risks=tuple(risks), computed=hider.find_computed())


def add_computed(inputs: Inputs, applications: Iterable[Application], limits: Limits) -> Inputs:
    """Return inputs that were decoded otherwise with the words that their charts have computed. Raises LimitReached."""
    return replace(inputs, computed=_Hider(applications, limits).find_computed())


class _Hider:
    """Renders the charts with masks at most once."""

    def __init__(self, applications: Iterable[Application], limits: Limits) -> None:
        self.charts = [(each, chart) for each in applications for chart in each.list_charts() if chart.assignments]
        self._limits = limits

    def hide(self, message: str) -> str:
        """Return a message without the quotations that come from a value."""
        message = NUMBER.sub(lambda found: HIDDEN if self._is_secret(found[0]) else found[0], message)
        return QUOTATION.sub(lambda found: f"{found[1]}{HIDDEN}{found[1]}" if self._is_secret(found[2]) else found[0], message)

    def find_computed(self) -> set[str]:
        """Return the words that depend on a value, such as a checksum or a part of a URL, unless they are written in a chart.

        A value may also select a template that its mask does not. The words of that template are no secret.
        """
        if not any(each.list_secrets() for _, chart in self.charts for each in chart.assignments):
            return set()
        _, secret = self._words
        computed = {word for word in secret if len(word) >= COMPUTED_MIN}
        for _, chart in self.charts if computed else ():
            for text in _read_sources(chart):
                computed.difference_update(WORD.findall(text))
        return computed

    def _is_secret(self, quoted: str) -> bool:
        public, secret = self._words
        return any(other.startswith(word) for word in {*WORD.findall(quoted)} - public for other in secret)

    @cached_property
    def _words(self) -> tuple[set[str], set[str]]:
        """The words that the charts render with masks, and those that they render only with the values."""
        public: set[str] = set()
        rendered: set[str] = set()
        for application, chart in self.charts:
            # A schema or a template might reject a mask.
            masked = chart._replace(assignments=tuple(each.mask() for each in chart.assignments), fills_required=True)
            for words, version in (rendered, chart), (public, masked):
                with suppress(InvalidInput):
                    printed = render_chart(version, self._limits, None, application.namespace, application.store)
                    words.update(WORD.findall(printed.text.decode(errors="replace")))
        return public, rendered - public


def _read_sources(chart: Chart) -> Iterator[str]:
    """Yield the texts of the templates and values of a chart, and those of its packed dependencies."""
    yield from chart.inline
    for file in [file for path in (chart.folder, *chart.values) for file in walk_files(Path(path))]:
        with suppress(OSError, EOFError, zlib.error):  # More words are hidden then.
            content = file.read_bytes()
            yield (gzip.decompress(content) if file.suffix == ".tgz" else content).decode(errors="replace")
