"""Finds the code blocks of the manual, so that a test can run one as it is written."""

import re
from pathlib import Path
from textwrap import dedent
from typing import NamedTuple

ROOT = Path(__file__).parent.parent
FENCED = r"^(?P<indent> *)```(?P<label>.*)\n(?P<fenced>(?:.*\n)*?)(?P=indent)```$"
INDENTED = r"(?<=\n\n)(?P<indented>(?: {4}.*\n)+)"
BLOCK = re.compile(f"{FENCED}|{INDENTED}", re.MULTILINE)


class Block(NamedTuple):
    line: int
    label: str
    """What follows the opening fence."""
    text: str


def list_blocks(markdown: str) -> list[Block]:
    return [
        Block(markdown.count("\n", 0, found.start()) + 1, found["label"] or "", dedent(found["indented"] or found["fenced"]))
        for found in BLOCK.finditer(markdown)
    ]


def read_block(page: str, part: str) -> str:
    """Return the only block of a page that contains a text, other than a `console` block."""
    blocks = list_blocks((ROOT / page).read_text())
    texts = [block.text for block in blocks if part in block.text and not block.label.startswith("console")]
    assert len(texts) == 1, f"{page}: expected one block with {part!r}, got {len(texts)}"
    return texts[0]
