"""The grammar that messages share: plurals, counts, enumerations, numbered lists and shortened quotations."""

from collections.abc import Iterable

LONGEST_TEXT = 500
"""The maximum length of text from the input that a message repeats."""


def pluralize(word: str) -> str:
    """Return the plural of a noun, which is also how English forms the third person of a verb."""
    if word.endswith("y") and word[-2:-1] not in "aeiou":
        return f"{word[:-1]}ies"
    if word.endswith("s") and not word.endswith(("ss", "us")):  # Endpoints, or a resource whose kind is unknown
        return word
    return f"{word}es" if word.endswith(("s", "sh", "ch", "x")) else f"{word}s"


def format_count(count: int, noun: str) -> str:
    """Return a number with its noun: "1 pod", "2 pods"."""
    return f"{count:,} {noun if count == 1 else pluralize(noun)}"


def join_with_and(texts: Iterable[str]) -> str:
    """Return an enumeration: "a, b and c"."""
    *first, last = [*texts] or [""]
    return f"{', '.join(first)} and {last}" if first else last


def number_sentences(sentences: Iterable[str]) -> list[str]:
    """Return the sentences with their numbers, which are aligned."""
    texts = list(sentences)
    return [f"{number:>{len(str(len(texts)))}}. {text}" for number, text in enumerate(texts, 1)]


def format_step_count(count: int) -> str:
    """Return the length of a path in words: "1 step", "2 steps"."""
    return "1 step" if count == 1 else f"{count} steps"


def shortened(text: str, length_max: int = LONGEST_TEXT) -> str:
    """Return the text, or its beginning if it is too long."""
    return text if len(text) <= length_max else f"{text[:length_max]}..."
