"""Searches the pages and the options for the words of `kubeproof help`.

The manual is small enough to be read for each search, so there is no index that could be out of date. A section must have all
words. It ranks by how often it has them for its length (as in BM25), and higher if its heading or its page is about them.
No section has all words of a question, so questions.py looks those up.
"""

import math
import re
from collections.abc import Iterator, Sequence

from kubeproof.conformance.cli import manual, pages
from kubeproof.conformance.cli.manual import Entry
from kubeproof.conformance.cli.pages import Section
from kubeproof.conformance.cli.places import EXCERPT_LENGTH, Place, Scored, make_place, rank_sections
from kubeproof.conformance.cli.vocabulary import ENDING, FILLERS, OUR_WORDS, SYNONYMS

USUAL_LENGTH = 1500
"""The characters of a typical section."""
SHOWN = 5

Query = Sequence[re.Pattern[str]]
"""A pattern for each word, which matches text in lower case."""


def search(text: str) -> tuple[list[Place], list[Entry]]:
    """Return the best places and options for a phrase, or, if nothing has that phrase, for its words in any order."""
    words = re.findall(r"[^\W_]+", text.lower())
    for terms in dict.fromkeys([("".join(words),), tuple(word for word in words if word not in FILLERS)]):
        if query := [_compile_term(term) for term in terms if term]:
            found = _search_pages(query), _search_options(query)
            if any(found):
                return found
    return [], []


def _compile_term(term: str) -> re.Pattern[str]:
    """Match a word with any ending, and also in parts, so that `argocd` finds "Argo CD"."""
    spellings: tuple[str, ...] = next((group for group in SYNONYMS if term in group or term.removesuffix("s") in group), (term,))
    spellings += tuple(ours for ours, theirs in OUR_WORDS.items() if term in theirs or term.removesuffix("s") in theirs)
    patterns = []
    for spelling in spellings:
        stem = re.sub(rf"(?<=....){ENDING}$|(?<=..[^s])s$", "", spelling)
        first, others = stem[0], stem[1:]
        ending = ENDING if len(spelling) > 3 else "s"
        # `re` scans much faster for a pattern that starts with a letter, so the boundary of the word is tested after it.
        patterns.append(f"{first}(?<![a-z0-9].){''.join(f'[ _./-]?{letter}' for letter in others)}{ending}?(?![a-z0-9])")
    return re.compile("|".join(patterns))


def _has_all(query: Query, text: str) -> bool:
    return all(pattern.search(text.lower()) for pattern in query)


def _count(query: Query, text: str) -> int:
    """Return how often a text has the word that is rarest in it."""
    return min(len(pattern.findall(text.lower())) for pattern in query)


def _search_pages(query: Query) -> list[Place]:
    scored: list[Scored[tuple[str, Section]]] = []
    for page in sorted(pages.list_pages().keys() - {manual.COMMANDS}):  # That page would repeat the options.
        markdown = pages.read_page(page)
        if _has_all(query, markdown) and (sections := pages.split_sections(pages.LINK.sub(r"\1", markdown))):
            title = sections[0].heading
            scored += [Scored(score, page, (title, section)) for score, section in _score_sections(query, page, sections)]
    best = rank_sections(scored)[:SHOWN]
    return [make_place(page, title, section, _choose_excerpt(query, section.text)) for _, page, (title, section) in best]


def _score_sections(query: Query, page: str, sections: Sequence[Section]) -> Iterator[tuple[float, Section]]:
    counts = {section: _count(query, section.heading + section.text) for section in sections}
    of_page = math.log1p(sum(counts.values())) / 4 + _has_all(query, f"{page} {sections[0].heading}") / 2
    for section, count in counts.items():
        if count:
            density = count / (count + 0.5 + len(section.text) / USUAL_LENGTH)
            of_introduction = 0.3 if section.level == 1 else 0
            yield of_page + of_introduction + density + _has_all(query, section.heading), section


def _choose_excerpt(query: Query, markdown: str) -> str:
    """Return the first sentence or row with the most words of the query. Prose comes before code."""
    sentences = pages.split_sentences(markdown)
    best = max(sentences, key=lambda sentence: sum(_has_all([pattern], sentence) for pattern in query), default="")
    match = query[0].search(best.lower())
    if match and match.end() > EXCERPT_LENGTH:
        best = "... " + best[max(0, match.start() - EXCERPT_LENGTH // 2) :].partition(" ")[2]
    return best


def _search_options(query: Query) -> list[Entry]:
    """Return the options with the words in their name, and then in their help. Those of many commands come first."""

    def rank(option: Entry) -> tuple[bool, int, int]:
        flags = " ".join(option.ids)
        return not _has_all(query, flags), -option.cells["commands"].count(","), len(flags)

    options = manual.read_entries(manual.COMMANDS)
    return sorted((each for each in options if _has_all(query, " ".join([*each.ids, each.cells["meaning"]]))), key=rank)[:SHOWN]
