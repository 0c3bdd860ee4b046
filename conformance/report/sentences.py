"""Makes the sentences of a page from those of the terminal, which start in lower case, follow labels, and have no full stop.

Many start with a name from the user's files, such as `web` or `etcd-1`, whose case matters. So no letter is changed here. The
style sheet capitalizes a sentence that starts with one of our own words, and an opening that does not gets a phrase before it.
"""

from __future__ import annotations

import re
from typing import NamedTuple

from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.presenter import AnyPresenter

_OWN_START = re.compile(
    # These may be names, too, as the next word shows in "a is leader", "a and b lead" or "node cannot start".
    r"(?:(?:a|line|event|step|node|member|pod)(?! (?:\w*[^\Wsu]s|and|or|can|cannot|may|must|will|would|did|had)\b)"
    r"|an|the|this|these|that|it|its|there|no|not|none|nothing|all|each|every|some|only|one|two|both|at|after|before|during|in|on"
    r"|for|of|to|with|within|without|outside|if|when|while|you|your|expected|missing|restarting|lost|time limit|memory limit) "
)
_QUOTE_OR_END = re.compile(r'`[^`]*`|"[^"]*"|(?P<end>(?<=[\w)`"][.!?]) (?=[A-Z]))')
_LEADS = {
    # A check also passes with an accepted or an expected violation, and fails if an expected one is absent.
    Heading.HOLDS: "The check passes",
    Heading.VIOLATED: "The check fails",
    Heading.UNKNOWN: "There is no verdict",
    Heading.INVALID: "The input cannot be checked",
    Heading.HAZARD: "There is a hazard",
    Heading.FAILING_HAZARD: "There is a hazard",
}
_ADVICE_TITLES = {"next": "What to do", "fix": "What to do", "prevented by": "Prevented by"}


class Opening(NamedTuple):
    """The `sentence` above a picture or table, and the `rest` of a longer text, which follows below it."""

    sentence: str
    rest: str
    has_outcome: bool
    """Whether these two include the result's main finding."""


def compose_opening(presenter: AnyPresenter) -> Opening:
    """Return the opening of a result's section."""
    text = presenter.state_opening()
    sentence, rest = split_first_sentence(text)
    if sentence and not (sentence[0].isupper() or sentence[0].isdigit() or has_own_start(sentence)):
        sentence = f"{_LEADS.get(presenter.heading, 'The result is')}: {sentence}"
    return Opening(sentence, rest, presenter.state_outcome_without_id() in text)


def split_first_sentence(text: str) -> tuple[str, str]:
    """Return the first sentence of a text, and the others. None ends within a quotation."""
    for found in _QUOTE_OR_END.finditer(text):
        if found["end"]:
            return text[: found.start()], text[found.end() :]
    return text, ""


def has_own_start(text: str) -> bool:
    """Return whether a text starts with an English word in lower case, and not with a name."""
    return bool(_OWN_START.match(text))


def end_sentence(text: str) -> str:
    """Return a text with a full stop, unless it has an end, or the stop could be taken for part of a path."""
    return f"{text}." if re.search(r"(?:^|\s)[^\s/]*[\w)\]`'\"]\Z", text) else text


def title_advice(advice: str) -> tuple[str, str]:
    """Return the title that the page has for the terminal's label of some advice, and the advice without that label."""
    label, _, text = advice.partition(": ")
    if label in _ADVICE_TITLES:
        return _ADVICE_TITLES[label], text
    return _ADVICE_TITLES["next"], advice
