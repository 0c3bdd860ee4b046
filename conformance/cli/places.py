"""Ranks the sections that `kubeproof help` has found for some words or for a question, and makes places of the best."""

from collections import Counter
from collections.abc import Iterable
from typing import NamedTuple

from kubeproof.conformance.cli.pages import Section

MAIN_GUIDES = (
    "start.md",
    "verdicts.md",
    "limits.md",
    "ci.md",
    "manifests.md",
    "deployers.md",
    "invariants.md",
    "checking-kubernetes.md",
    "failover.md",
    "command-line.md",
)
"""Most users have come for one of the three main jobs."""
CONTENTS = "README.md"
"""It answers nothing, but each of its lines describes the page to which it links."""
FOR_CONTRIBUTORS = ("CHANGELOG.md", "RELEASING.md", "generated/packages.md")
EXCERPT_LENGTH = 240
SHOWN_OF_A_PAGE = 2


class Place(NamedTuple):
    """A section that has the words, and its sentence that shows them best."""

    page: str
    link: str
    title: str
    excerpt: str
    command: str = ""
    """A command line that the section is about."""


class Scored[T](NamedTuple):
    """How well a section of a page fits a query."""

    score: float
    page: str
    section: T


def rank_sections[T](found: Iterable[Scored[T]], *, page_power: float = 1) -> list[Scored[T]]:
    """Return the best sections of each page, the best of all first.

    Their scores then include the weight of the page, raised to `page_power`.
    """
    weighed = [Scored(score * _weigh_page(page) ** page_power, page, section) for score, page, section in found]
    ranked = []
    counts = Counter[str]()
    for each in sorted(weighed, key=lambda each: -each.score):
        counts[each.page] += 1
        if counts[each.page] <= SHOWN_OF_A_PAGE:
            ranked.append(each)
    return ranked


def _weigh_page(page: str) -> float:
    """Prefer a guide to a lookup, and both to a single finding, the contents and the pages for contributors."""
    if page in (CONTENTS, *FOR_CONTRIBUTORS):
        return 0.2
    if page.startswith("generated/") or page.endswith(CONTENTS):
        return 0.5
    if page.startswith("findings/"):
        return 0.2
    return 1 if page in MAIN_GUIDES else 0.75


def make_place(page: str, title: str, section: Section, excerpt: str) -> Place:
    """Return the place of a section on the page with this title."""
    if len(excerpt) > EXCERPT_LENGTH:
        excerpt = excerpt[:EXCERPT_LENGTH].rpartition(" ")[0] + " ..."
    if section.level == 1:
        return Place(page, page, title, excerpt)
    return Place(page, f"{page}#{section.anchor}", f"{title}: {section.heading}", excerpt)
