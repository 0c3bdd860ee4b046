"""Finds the pages that are installed with the program, and splits them into their sections.

A page of the manual is named by its path in docs/, such as ci.md, and any other by its path in the repository.
"""

import re
from functools import cache
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).parents[2]
PATTERNS = ("docs/**/*.md", "findings/*.md", "CHANGELOG.md", "RELEASING.md")
"""pyproject.toml puts the same files into the wheel."""
BLOCK_OR_HEADING = re.compile(r"\n(?:```(?s:.*?)\n```|(#+) (.*))")
LINK = re.compile(r"\[([^\[\]]*)\]\(([^ )]+)\)")


class Section(NamedTuple):
    """A heading with its text, up to the next heading of any level."""

    level: int
    heading: str
    text: str

    @property
    def anchor(self) -> str:
        """The name by which a link reaches it, as code hosts make it."""
        return re.sub(r"[^\w\- ]", "", self.heading.lower()).replace(" ", "-")


@cache
def list_pages() -> dict[str, Path]:
    """Return the file of each page by its name."""
    files = [file for pattern in PATTERNS for file in sorted(ROOT.glob(pattern))]
    return {str(file.relative_to(ROOT)).removeprefix("docs/"): file for file in files}


def name_page(link: str) -> str:
    """Return the name in a link such as docs/ci.md#charts or ../findings/kwok.md."""
    return re.sub(r"^(\.\./)*(docs/)?", "", link).partition("#")[0]


def find_page(link: str) -> str | None:
    """Return the page that a link means, or None if there is none. The pages within a folder omit it in their links."""
    name = name_page(link)
    candidates = (name, f"generated/{name}", f"findings/{name}")
    return next((page for page in candidates if page in list_pages()), None)


def read_page(page: str) -> str:
    """Return the Markdown of a page."""
    return list_pages()[page].read_text("utf-8")


def split_sections(markdown: str) -> list[Section]:
    """Return the sections of a page. A comment in a block of code is no heading."""
    text = f"\n{markdown}"
    headings = [match for match in BLOCK_OR_HEADING.finditer(text) if match[1]]
    ends = [*(match.start() for match in headings), len(text)][1:]
    return [Section(len(match[1]), match[2], text[match.end() : end]) for match, end in zip(headings, ends, strict=True)]


def split_sentences(markdown: str) -> list[str]:
    """Return the sentences and the rows of a text, and after them the lines of its code."""
    parts = re.split(r"^```.*", markdown, flags=re.MULTILINE)
    sentences = []
    for line in "".join(parts[::2] + parts[1::2]).replace("**", "").splitlines():
        if line.startswith("|"):
            sentences.append(line.strip("| ").replace(" | ", ": ", 1).replace(" | ", "; "))
        elif line.strip():
            sentences += re.split(r"(?<=[^\d][.?]) ", line.strip().removeprefix("- "))
    return sentences


def select_section(markdown: str, anchor: str) -> str:
    """Return the section with this anchor and its subsections, or the whole page if it has no such section."""
    selected: list[Section] = []
    for section in split_sections(markdown):
        if selected and section.level <= selected[0].level:
            break
        if selected or section.anchor == anchor:
            selected.append(section)
    return "\n".join(f"{'#' * section.level} {section.heading}{section.text}" for section in selected) or markdown
