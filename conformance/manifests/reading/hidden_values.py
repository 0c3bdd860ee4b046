"""Keeps the values of `--set` out of the messages that quote a rejected field.

A template may have altered a value in any way. So the chart is also rendered with masks in place of the values, and a quotation
is hidden if it has a word that only the true rendering has.
"""

import re
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import replace
from functools import cached_property

from kubeproof.conformance.manifests.reading.reading import Inputs
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.helm.assignments import HIDDEN
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import Chart, render_chart
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application

QUOTATION = re.compile(r"""(?<!\w)(["'])((?:\\.|(?!\1)[^\\])*)\1?""")
"""A long one may have lost its end."""
NUMBER = re.compile(r"(?:(?<=found )|(?<=value: ))-?\d[\d.]{2,}")
"""A rejected number, such as a password of digits, is quoted without marks."""
WORD = re.compile(r"\w+")


def read_discreetly(read: Callable[[], Inputs], applications: Iterable[Application], limits: Limits) -> Inputs:
    """Return what `read` does for some applications. Neither its risks nor its InvalidInput quote a value of `--set`."""
    hider = _Hider([(each, chart) for each in applications for chart in each.list_charts() if chart.assignments], limits)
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
    return replace(inputs, risks=tuple(risks))


class _Hider:
    """Renders the charts again only if a message has a quotation."""

    def __init__(self, charts: list[tuple[Application, Chart]], limits: Limits) -> None:
        self.charts = charts
        self._limits = limits

    def hide(self, message: str) -> str:
        """Return a message without the quotations that come from a value."""
        message = NUMBER.sub(lambda found: HIDDEN if self._is_secret(found[0]) else found[0], message)
        return QUOTATION.sub(lambda found: f"{found[1]}{HIDDEN}{found[1]}" if self._is_secret(found[2]) else found[0], message)

    def _is_secret(self, quoted: str) -> bool:
        public, secret = self._words
        return any(other.startswith(word) for word in {*WORD.findall(quoted)} - public for other in secret)

    @cached_property
    def _words(self) -> tuple[set[str], set[str]]:
        """The words that the charts render with masks, and those that they render only with the values."""
        public: set[str] = set()
        rendered: set[str] = set()
        for application, chart in self.charts:
            masked = chart._replace(assignments=tuple(each.mask() for each in chart.assignments))
            for words, version in (rendered, chart), (public, masked):
                with suppress(InvalidInput):
                    printed = render_chart(version, self._limits, None, application.namespace, application.store)
                    words.update(WORD.findall(printed.text.decode(errors="replace")))
        return public, rendered - public
