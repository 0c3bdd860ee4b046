"""Recognises the most common lines of a log without decoding them, so that event_lines.py costs little beside a check.

A *bare event* is a line that begins with an object, and has the format's usual mark before any inner object. A *plain line* has
no object, or only a flat record of a logger. A line that is not recognised here is decoded, so a miss costs only time.
"""

import re
from collections.abc import Sequence

from kubeproof.conformance.run.reading.signatures import Signature

_PREFIX = rb"""
    [^{"\0]*+           # text without a brace or a quote, such as a timestamp
    (?<! [,\[] )        # After a comma or a bracket, an object is an item of a list,
    (?<! [,\[\s] \s )   # also with a space between them, or if it is indented.
"""
_TEXT = rb"[^{}\0]*+"
_FLAT_RECORD = rb'\{"(?:level|ts|time|timestamp|msg)":[^{}\n]*+\}'
_PLAIN_LINE = re.compile(rb"%s(?:%s\s*)?" % (_TEXT, _FLAT_RECORD))
# Text may span lines here, and each record must end its line.
_PLAIN_LINES = re.compile(rb"(?:%s%s\n)*+%s" % (_TEXT, _FLAT_RECORD, _TEXT))

_EVENT = rb"\{ [^{]* %(mark)s"
_START_OF_OTHER_LINE = rb"""
    \n
    (?! \{ %(mark)s )             # The mark is not the first key,
    (?! \{ [^,\n]*+ , %(mark)s )  # nor the second. These two tests are faster than the next.
    (?! \{ [^{]* %(mark)s )       # It is no later key either,
    (?! \Z )                      # and the block goes on.
"""


class CommonLines:
    """The patterns for one format."""

    def __init__(self, signature: Signature) -> None:
        self._signature = signature
        self._mark = b'"%s":' % signature.usual_mark.encode()
        with_mark = {b"mark": re.escape(self._mark)}
        self.match_event = re.compile(_EVENT % with_mark, re.VERBOSE).match
        """Matches the start of a bare event."""
        self.match_prefix_of_event = re.compile(rb"%s (?= %s )" % (_PREFIX, _EVENT % with_mark), re.VERBOSE).match
        """Matches the text before an event, if that is certainly no part of another object. It may be empty."""
        self._find_other_line = re.compile(_START_OF_OTHER_LINE % with_mark, re.VERBOSE).search

    def has_only_events(self, block: bytes) -> bool:
        """Return whether each line of a block is a bare event."""
        if not block:
            return True
        return self.match_event(block) is not None and self._find_other_line(block) is None

    def locate_unmarked_lines(self, lines: Sequence[bytes]) -> list[int]:
        """Return the indexes of the lines that lack the usual mark, and are not blank."""
        return [at for at, line in enumerate(lines) if line.find(self._mark) < 0 and line.strip()]

    def is_plain(self, line: bytes) -> bool:
        """Return whether a line is plain, and has no hint of an event."""
        return not self._signature.has_hint(line) and _PLAIN_LINE.fullmatch(line) is not None

    def has_only_plain_lines(self, block: bytes) -> bool:
        """Return whether `is_plain` is true of each line of a block."""
        return not self._signature.has_hint(block) and _PLAIN_LINES.fullmatch(block) is not None
