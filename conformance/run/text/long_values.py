"""Chooses the part of a long value that a message shows beside another value."""

from itertools import zip_longest


def skip_common_start(text: str, other: str, length: int) -> str:
    """Return a text from shortly before it differs from another one, if a cut after `length` characters would hide that."""
    common = next((index for index, (own, its) in enumerate(zip_longest(text, other)) if own != its), 0)
    if max(len(text), len(other)) <= length or common <= length // 2:
        return text
    quote = '"' if text.startswith('"') else ""
    return f"{quote}...{text[common - length // 3 :]}"
