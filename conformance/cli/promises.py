"""Finds what Kubernetes promises about a field of the API, or about the words of a question, for `kubeproof help`.

Deriving the answers needs all specifications, which take seconds to load. So tools/manual/promises.py writes them into
promises.ndjson, and this module only reads that file.
"""

import json
import math
import re
from collections import Counter
from collections.abc import Sequence
from functools import cache
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.cli.manual import Entry
from kubeproof.conformance.cli.vocabulary import ENDING, FILLERS, GENERAL_TOPICS, SYNONYMS

IGNORED = FILLERS | GENERAL_TOPICS
FILE = Path(__file__).with_name("promises.ndjson")
PAGE = "during-a-failover.md"
QUESTION = re.compile(
    r"^(are|can|could|do|does|is|may|must|should|will|would) (?!i |we |kubeproof )|\w \w.*\b(always|ever|never)\b"
    r"|(?=.* ).*\b(guarantee|promise|ensure)",
    re.IGNORECASE,
)
SHORT_NAMES = {word: group[0] for group in SYNONYMS for word in group}
SUFFIX = re.compile(rf"(?<=...)(?:ion|{ENDING})$")
ANY_KIND = "pod"
"""Other kinds have the fields of a pod too, in their metadata or in a template."""
NEAREST = "These promises are nearest to your words. If none is what you mean, the table has no answer."
NO_ANSWER = f"No promise of Kubernetes has these words; `kubeproof help {PAGE}` lists all."
SHOWN = 3
NEAR = 0.7
"""The share of the best score that another promise needs to be shown, too."""
SHARE_MIN = 0.6
"""A promise comes before the manual if it has this share of the words of a question."""
SCORE_MIN = 3
"""About the weight of one word that only two promises have."""


class Promise(NamedTuple):
    """Something that people rely on in Kubernetes, and what is known of it."""

    part: str
    says: str
    answer: str
    command: str
    """The command that shows the answer, unless Kubernetes does not promise this at all."""
    sections: dict[str, str]
    """Further texts by their headings, such as the counterexample."""
    ids: list[str]
    """The theorems, rules and hazards from which the answer follows."""
    fields: list[str]
    """Each is KIND.PATH, or KIND.PATH=VALUE."""
    words: str
    """Further words with which people ask for it."""


class Rows(NamedTuple):
    """The promises that `help` prints for a topic, and how."""

    promises: list[Promise]
    come_first: bool = False
    """Whether the topic can only mean them. For an everyday word, the manual comes first."""
    are_nearest: bool = False
    """Whether they were found by their words, and so may be about something else."""
    is_quoted: bool = False
    """Whether the topic is the sentence of the one promise."""
    is_asked_for: bool = False
    """Whether the topic may ask what Kubernetes does, so that it is news if no promise has its words."""


@cache
def read_promises() -> list[Promise]:
    """Return the rows of the table."""
    return [Promise(*json.loads(line)) for line in FILE.read_text("utf-8").splitlines()]


def look_up(topic: str) -> Rows:
    """Return the promises about a question, a field, a kind or a phrase. A promise's own sentence gets only that promise."""
    if quoted := [each for each in read_promises() if _split_words(each.says) == _split_words(topic)]:
        return Rows(quoted, come_first=True, is_quoted=True)
    if is_question(topic):
        near = find_by_words(topic)  # The question may just as well be about kubeproof, and share a word by chance.
        return Rows(
            near, come_first=any(_measure_share(topic, each) >= SHARE_MIN for each in near), are_nearest=True, is_asked_for=True
        )
    of_field, of_part = find_by_field(topic), find_by_part(topic)
    if of_field and not of_part:
        names = {
            name.lower() for each in of_field for field in each.fields for name in re.split("[.=]", field) if not name.islower()
        }
        return Rows(of_field, come_first=topic.lower() in names or not topic.replace("-", "").isalpha())
    if of_part:
        return Rows([each for each in read_promises() if each in of_part or each in of_field])
    # A phrase such as "exit code" is usually about kubeproof, so a promise must have half of its words, and at least two.
    near = find_by_words(topic) if " " in topic else []
    least = max(2, len(_collect_stems(topic)) / 2)
    return Rows([each for each in near if len(_collect_stems(topic) & _weigh_stems(each).keys()) >= least], are_nearest=True)


def _measure_share(text: str, promise: Promise) -> float:
    asked = _collect_stems(text)
    return len(asked & _weigh_stems(promise).keys()) / len(asked)


def _split_words(text: str) -> list[str]:
    return re.findall(r"[a-z0-9]+", text.lower())


def is_question(text: str) -> bool:
    """Whether a text asks what Kubernetes does, and not how to use kubeproof."""
    return bool(QUESTION.search(text))


def find_by_field(text: str) -> list[Promise]:
    """Return the promises about a field or a value, which may be written in any case, and with any part of its path.

    The last name in the path that some promise has decides. The names before it choose among namesakes.
    """
    if " " in re.sub(r" *[:=] *", "=", text) or "_" in text:
        return []
    names = _split_path(text)
    for last in reversed(names):
        scores = [max((_match_field(names, last, field) for field in each.fields), default=0) for each in read_promises()]
        if best := max(scores):
            return [each for each, score in zip(read_promises(), scores, strict=True) if score == best]
    return []


def _split_path(path: str) -> list[str]:
    return [_stem(name) for name in re.findall(r"[a-z]+", path.lower().replace("-", ""))]


def _match_field(names: Sequence[str], last: str, field: str) -> int:
    """Return how many of the names the field has, or 0 unless `last` is its own name or its value."""
    own = _split_path(field)
    if names[0] in _collect_kinds() and len(names) > 1 and own[0] not in (names[0], ANY_KIND):
        return 0
    return len({*names} & {*own}) if last in own[-2 if "=" in field else -1 :] else 0


def find_by_part(text: str) -> list[Promise]:
    """Return the promises of a kind or a component, such as StatefulSet, PVC or scheduler."""
    name = _split_path(text.replace(" ", ""))
    return [
        each
        for each in read_promises()
        if name == _split_path(each.part.replace(" ", ""))
        or (name != [ANY_KIND] and any(name == _split_path(field)[:1] for field in each.fields))
    ]


def find_by_words(text: str) -> list[Promise]:
    """Return the promises that are nearest to a question, the best first. A word counts the more, the fewer promises have it."""
    asked = _collect_stems(text)
    weights = [_weigh_stems(each) for each in read_promises()]
    frequency = Counter(stem for each in weights for stem in each)
    scores = [sum(each[stem] * math.log(len(weights) / frequency[stem]) for stem in asked & each.keys()) for each in weights]
    ranked = sorted(zip(scores, read_promises(), strict=True), key=lambda pair: -pair[0])
    return [each for score, each in ranked[:SHOWN] if score >= max(SCORE_MIN, NEAR * ranked[0][0])]


def _weigh_stems(promise: Promise) -> dict[str, float]:
    """Weigh the kinds and the fields most, since a question that names them is about nothing else."""
    names = _list_names(promise)
    weights = dict.fromkeys(_collect_stems(" ".join([promise.says, promise.words, *names])), 1.0)
    return weights | {_stem(name.lower().replace(" ", "")): 1.5 for name in names}


def _list_names(promise: Promise) -> list[str]:
    """Return its part, and the kind, the last name and the value of each field."""
    paths = [field.split(".") for field in promise.fields]
    return [promise.part, *(name for path in paths for name in (path[0], *path[-1].split("=")))]


def _collect_stems(text: str) -> set[str]:
    """Return the stems of the words, of their parts, and of neighbours joined, so that "max surge" equals maxSurge."""
    text = text.replace("guaranteed", "")  # With a capital, it is a QoS class.
    words = [word for word in re.findall(r"[a-z0-9]+", text.lower()) if word not in IGNORED]
    parts = [part.lower() for part in re.findall(r"[A-Z]?[a-z]+", text) if part.lower() not in IGNORED]
    joined = (_stem("".join(words[start : start + length])) for length in (2, 3) for start in range(len(words) - length + 1))
    return {*map(_stem, (*words, *parts)), *(stem for stem in joined if stem in _collect_names())}


@cache
def _collect_names() -> set[str]:
    return {_stem(name.lower().replace(" ", "")) for each in read_promises() for name in _list_names(each)}


@cache
def _collect_kinds() -> set[str]:
    kinds = (kind for each in read_promises() for kind in (each.part, *(field.partition(".")[0] for field in each.fields)))
    return {_stem(kind.lower()) for kind in kinds}


@cache
def _stem(word: str) -> str:
    singular = word.removesuffix("s")
    return SHORT_NAMES.get(word) or SHORT_NAMES.get(singular) or SUFFIX.sub("", singular)


def format_rows(rows: Rows) -> list[str]:
    """Return the lines about some promises."""
    if not rows.promises:
        return [NO_ANSWER] if rows.is_asked_for else []
    lines = [NEAREST, ""] if rows.are_nearest else []
    for promise in rows.promises:
        cells = _list_cells(promise, has_sections=rows.come_first or rows.are_nearest)
        lines += [f"{promise.part}: {promise.says}", *(f"  {heading}: {text}" for heading, text in cells.items()), ""]
    return [*lines, f"All promises, and what the answers mean: kubeproof help {PAGE}#the-promises"]


def make_entry(promise: Promise) -> Entry:
    """Return a promise in the form in which --json prints what `help` finds."""
    return Entry(
        PAGE, promise.part, "promise", promise.ids, {"what it says": promise.says} | _list_cells(promise, has_sections=True)
    )


def _list_cells(promise: Promise, *, has_sections: bool) -> dict[str, str]:
    sections = promise.sections if has_sections or not promise.command else {}
    cells = {"answer": promise.answer, **sections, "command": promise.command, "ids": ", ".join(promise.ids)}
    return {heading: text for heading, text in cells.items() if text}
