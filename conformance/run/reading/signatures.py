"""Defines the Signature of a format: the keys by which its events are told from the other lines of a log.

A skipped line matters only if it was meant as an event. A program that prints one wrongly still prints its keys, whether as a
dict of Python, a struct of Go or in logfmt. Ordinary text, such as `waiting for {Term:1}`, does not have these keys together.
"""

import re
from collections.abc import Collection
from functools import cached_property

_QUOTED_KEY = rb"""%s(?:\\*["']+|&quot;)\s*[:=]"""
_BARE_KEY = rb"%s(?:=|:\S)"
_KEY_IN_BRACES = rb"%s\s*[:=]"
"""Outside of braces, a word with a colon and a space is prose."""
_CUT_IN_FIRST_KEY = re.compile(rb'\{"\w*"?$')


class Signature:
    """The keys of a format. Each of the `kinds` has the keys that one kind of line always has, and the usual kind is first.

    The first key of a kind is its *mark*, and stands at the top level. `others` are further common keys, which identify what is
    left of a truncated line.
    """

    def __init__(self, *kinds: tuple[str, ...], others: Collection[str] = ()) -> None:
        self._kinds = [[key.lower().encode() for key in kind] for kind in kinds]
        self.usual_mark = kinds[0][0]
        self.marks = frozenset(kind[0] for kind in kinds)
        self.keys = frozenset(others).union(*kinds)

    def has_mark(self, line: bytes) -> bool:
        """Return whether a line has a mark, even as a word of prose. This is the fast test that most ordinary lines fail."""
        return self._any_mark.search(line.lower()) is not None

    def has_hint(self, text: bytes) -> bool:
        """Return whether a text has a mark, or another necessary key in JSON, as an event with a misspelt mark does."""
        return any(map(text.lower().__contains__, self._hints))

    def resembles(self, line: bytes) -> bool:
        """Return whether a line looks like an event in any notation, or like a part of one."""
        is_unbalanced = line.count(b"{") != line.count(b"}") and not line.rstrip().endswith((b"{", b"["))
        if is_unbalanced and (self._any_quoted_key.search(line) or _CUT_IN_FIRST_KEY.search(line)):
            return True
        if not self.has_mark(line):
            return False
        text = line.lower()
        kinds = [kind for kind in self._kinds if len(kind) > 1 or b"{" in text]
        return any(all(_has_key(text, key) for key in kind) for kind in kinds)

    @cached_property
    def _any_mark(self) -> re.Pattern[bytes]:
        return re.compile(b"|".join(kind[0] for kind in self._kinds))

    @cached_property
    def _hints(self) -> set[bytes]:
        marks = {kind[0] for kind in self._kinds}
        return marks | {b'"%s":' % key for kind in self._kinds for key in kind[1:] if key not in marks}

    @cached_property
    def _any_quoted_key(self) -> re.Pattern[bytes]:
        return re.compile(b"[\"']" + _QUOTED_KEY % f"(?:{'|'.join(sorted(self.keys))})".encode())


def _has_key(text: bytes, key: bytes) -> bool:
    if key not in text:
        return False
    word = rb"(?<![\w.-])" + key
    before, _, within = text.partition(b"{")
    return bool(
        re.search(_QUOTED_KEY % word, text) or re.search(_BARE_KEY % word, before) or re.search(_KEY_IN_BRACES % word, within)
    )
