"""Finds the sections of the manual that are nearest to a question in a user's own words, for `kubeproof help`.

A word counts the more, the fewer sections have it, and a section may have a related word in its place (vocabulary.py). As in
BM25F, a section is known by its text, its headings, and the texts of the links that lead to it. It gains from a sentence that
has several of the words, and from a page that is about them. The index is built for each question, so it is never out of date.
"""

import math
import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import cache
from itertools import pairwise
from typing import NamedTuple

from kubeproof.conformance.cli import manual, pages
from kubeproof.conformance.cli.pages import LINK, Section
from kubeproof.conformance.cli.places import CONTENTS, FOR_CONTRIBUTORS, Place, Scored, make_place, rank_sections
from kubeproof.conformance.cli.vocabulary import FILLERS, OUR_WORDS, RELATED, SYNONYMS, VAGUE_WORDS, drop_ending

IGNORED = FILLERS | VAGUE_WORDS
COMMAND_LINE = re.compile(r"(?:^(?:\$ |    )|`)(kubeproof (?!help|init)[a-z]+(?:'[^'\n]*'|[^`\n\\&|>#'])*)", re.MULTILINE)
COMMAND_LENGTH = 100
NAME_WORDS = 3
RELATED_WEIGHT = 0.7
HEADING_WEIGHT = 4
LINK_WEIGHT = 2
"""A word in the heading of a section, or in a link to it, counts as often as this. One in a heading above it counts once."""
SATURATION = 1.5
LENGTH_WEIGHT = 0.6
"""BM25 calls these two k1 and b."""
SENTENCE_WEIGHT = 0.4
PAGE_WEIGHT = 1.5
PAGE_POWER = 1 / 3
"""A question says much more than a word about what is wanted, so the kind of a page counts less than in search.py."""
RARITY_MAX = 3.5
"""A word that is rarer is more often chance than the topic."""
SHARE_MIN = 0.35
"""How much of a question's weight a section must have. A word that the manual lacks weighs as much as its rarest one."""
NEAR = 0.7
"""The share of the best score that another section needs to be shown, too."""
SHOWN = 3

Term = Mapping[str, float]
"""The stems that can stand for one word of a question, each with how well it does."""


class Document(NamedTuple):
    """A section with the stems by which it is found."""

    page: str
    title: str
    section: Section
    counts: Counter[str]
    """The stems of its text."""
    names: Counter[str]
    """The stems of its heading, of the links to it, and with less weight of the headings above it."""


def is_sentence(text: str) -> bool:
    """Whether a text is no mere name, such as "server side apply"."""
    words = text.lower().split()
    return len(words) > NAME_WORDS or (len(words) == NAME_WORDS and not IGNORED.isdisjoint(words))


def find_places(question: str) -> list[Place]:
    """Return the sections that are nearest to a question, the best first, or none if none has enough of its words."""
    terms = [{stem: 1.0} | _list_related().get(stem, {}) for stem in dict.fromkeys(_list_stems(question))]
    if len(terms) < (1 if is_sentence(question) else 2):
        return []
    documents = _read_documents()
    query = Query(terms, documents)
    if 2 * query.unknown >= len(terms):  # What remains would be found in some section by chance.
        return []
    of_pages = query.score_pages(documents)
    scored = [
        Scored(query.score(document) + PAGE_WEIGHT * of_pages[document.page], document.page, document)
        for document in documents
        if query.measure_share(document) >= SHARE_MIN
    ]
    ranked = rank_sections(scored, page_power=PAGE_POWER)
    return [_describe(query, document) for score, _, document in ranked[:SHOWN] if score >= NEAR * ranked[0].score]


class Query:
    """The words of a question, weighed by how rare they are in the manual."""

    def __init__(self, terms: Sequence[Term], documents: Sequence[Document]) -> None:
        self._terms = terms
        self._usual_length = sum(document.counts.total() for document in documents) / len(documents)
        having = {stem: sum(stem in each.counts or stem in each.names for each in documents) for term in terms for stem in term}
        rarity = {stem: min(RARITY_MAX, math.log((len(documents) + 1) / max(count, 1))) for stem, count in having.items()}
        self.unknown = sum(not any(map(having.get, term)) for term in terms)
        """The number of words that the manual lacks."""
        # A rare relative must not make a common word count more than it does itself.
        self._weights = [
            {stem: fit * min(rarity[stem], rarity[next(iter(term))]) for stem, fit in term.items()} for term in terms
        ]

    def measure_share(self, document: Document) -> float:
        """Return how much of the question a section has. One of several words is as good as none."""
        found = self._weigh(document.counts.keys() | document.names.keys())
        lacking = sum(max(weights.values()) for weights, weight in zip(self._weights, found, strict=True) if not weight)
        is_chance = sum(map(bool, found)) < min(2, len(found))
        return 0 if is_chance else sum(found) / (sum(found) + lacking)

    def score(self, document: Document) -> float:
        """Return how well a section answers the question."""
        length = 1 - LENGTH_WEIGHT + LENGTH_WEIGHT * document.counts.total() / self._usual_length
        of_sentence = max(map(self.score_sentence, (document.section.heading, *_list_sentences(document))))
        return self._sum_up(document.counts, length, document.names) + SENTENCE_WEIGHT * of_sentence

    def score_sentence(self, sentence: str) -> float:
        """Return the weight of the words that a sentence has. Neighbours count more if they are neighbours there, too."""
        stems = _list_stems(sentence)
        found = self._weigh(stems)
        pairs = sum(
            min(weights)
            for (first, second), weights in zip(pairwise(self._terms), pairwise(found), strict=True)
            if all(weights) and any(left in first and right in second for left, right in pairwise(stems))
        )
        return sum(found) + pairs

    def score_pages(self, documents: Iterable[Document]) -> dict[str, float]:
        """Return how well each page as a whole answers the question. Its first section has its title and the links to it."""
        counts: dict[str, Counter[str]] = defaultdict(Counter)
        names: dict[str, Counter[str]] = {}
        for document in documents:
            counts[document.page].update(document.counts)
            names.setdefault(document.page, document.names)
        return {page: self._sum_up(own, own.total() / self._usual_length / 2 + 1, names[page]) for page, own in counts.items()}

    def _weigh(self, stems: Collection[str]) -> list[float]:
        """Return for each word of the question the weight of the best stem that stands for it, or 0."""
        return [max((weights[stem] for stem in weights if stem in stems), default=0) for weights in self._weights]

    def _sum_up(self, counts: Counter[str], length: float, names: Counter[str]) -> float:
        def saturate(stem: str) -> float:
            frequency = counts[stem] / length + names[stem]
            return frequency / (frequency + SATURATION)

        return sum(max(weight * saturate(stem) for stem, weight in weights.items()) for weights in self._weights)


def _list_sentences(document: Document) -> list[str]:
    return pages.split_sentences(document.section.text)


def _describe(query: Query, document: Document) -> Place:
    excerpt = max(_list_sentences(document), key=query.score_sentence, default="")
    return make_place(document.page, document.title, document.section, excerpt)._replace(command=_find_command(document, excerpt))


def _find_command(document: Document, excerpt: str) -> str:
    """Return the excerpt's command, or the section's first example, or the first command of its page's first paragraph.

    A command in another sentence of the section is mostly a pointer to a different topic.
    """
    examples = [match[1] for match in COMMAND_LINE.finditer(document.section.text) if not match[0].startswith("`")]
    introduction = pages.split_sections(pages.read_page(document.page))[0]
    opening = COMMAND_LINE.findall(introduction.text.strip().partition("\n")[0])
    line = next(iter([*COMMAND_LINE.findall(excerpt), *examples, *opening]), "").strip()
    return line if len(line) <= COMMAND_LENGTH else line[:COMMAND_LENGTH].rpartition(" ")[0] + " ..."


def _read_documents() -> list[Document]:
    """Return the sections of all pages but those for contributors, and the one that would repeat the options."""
    texts = {page: pages.read_page(page) for page in pages.list_pages() if page not in FOR_CONTRIBUTORS}
    links = _collect_links(texts)
    documents = []
    for page in sorted(texts.keys() - {CONTENTS, manual.COMMANDS}):
        above: list[Section] = []
        for section in pages.split_sections(LINK.sub(r"\1", texts[page])):
            above = [*(other for other in above if other.level < section.level), section]
            names = Counter(
                {stem: 1 for other in above for stem in _list_stems(other.heading)}
                | dict.fromkeys(links[page, section.anchor if section.level > 1 else ""], LINK_WEIGHT)
                | dict.fromkeys(_list_stems(section.heading), HEADING_WEIGHT)
            )
            counts = Counter(stem for sentence in pages.split_sentences(section.text) for stem in _list_stems(sentence))
            documents.append(Document(page, above[0].heading, section, counts, names))
    return documents


def _collect_links(texts: Mapping[str, str]) -> dict[tuple[str, str], set[str]]:
    """Return the stems with which the manual points to each page and anchor. A row or an entry of the contents counts whole."""
    links: dict[tuple[str, str], set[str]] = defaultdict(set)
    for page, text in texts.items():
        for line in text.splitlines():
            found = LINK.findall(line)
            is_whole = len(found) == 1 and (page == CONTENTS or line.startswith("|"))
            for words, link in found:
                if target := page if link.startswith("#") else pages.find_page(link):
                    links[target, link.partition("#")[2]].update(_list_stems(LINK.sub(r"\1", line) if is_whole else words))
    return links


@cache
def _list_stems(text: str) -> Sequence[str]:
    """Return the stems of a text in their order. Neighbours that the vocabulary knows as one word also count as that."""
    stems = []
    for word, following in pairwise([*re.findall(r"[a-z0-9]+", text.lower()), ""]):
        if word not in IGNORED:
            stems.append(_stem(word))
        if following and word + following.removesuffix("s") in _list_compounds():
            stems.append(_stem(word + following))
    return stems


@cache
def _stem(word: str) -> str:
    """Two rounds bring `linearizability` and `linearizable`, or `configurations` and `configure`, together."""
    return drop_ending(drop_ending(word))


@cache
def _list_compounds() -> set[str]:
    groups = (*SYNONYMS, OUR_WORDS, *OUR_WORDS.values(), RELATED, *map(str.split, RELATED.values()))
    return {word.removesuffix("s") for group in groups for word in group if len(word) > 5}


@cache
def _list_related() -> dict[str, dict[str, float]]:
    """Return for the stem of a user's word the other stems that the manual may have for it."""
    related: dict[str, dict[str, float]] = defaultdict(dict)
    loose = [(ours, theirs.split()) for ours, theirs in RELATED.items()]
    for pairs, fit in ((loose, RELATED_WEIGHT), ([*OUR_WORDS.items(), *[(word, all_) for all_ in SYNONYMS for word in all_]], 1)):
        for ours, words in pairs:
            for stem in {*map(_stem, words)} - {_stem(ours)}:
                related[stem][_stem(ours)] = fit
    return related
