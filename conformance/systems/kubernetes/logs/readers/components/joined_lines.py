"""Splits a line that has several records, because a line end is lost or a write was cut off.

Read as one, a later record would get the time and the process of the first, or hide it. But a record may also quote another,
as minikube and operators do. A quote follows a space or a quotation mark, and is of the past.
"""

import re
from itertools import pairwise

LONGEST_ENVELOPE = 256

_ISO = r"\d{4}[-/]\d\d[-/]\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d{1,9})?(?:Z|[+-]\d\d:?\d\d)?"
_HEADER = re.compile(
    r"[IWEF](?P<klog>\d{4} \d\d:\d\d:\d\d(?:\.\d{1,9})?) {1,8}(?P<pid>\d{1,10}) "
    rf"|(?:raft)?(?P<iso>{_ISO})(?: [CEWNID] \| | [A-Z]{{4,5}}: | \[[A-Z]{{3,5}}\] |\t[a-z]{{4,5}}\t)"
    rf'|time="(?P<logrus>{_ISO})" level='
    r'|(?P<json>\{ ?"(?:level|ts|@level|log)":)'
)
"""How klog, etcd, hashicorp/raft and k3s start a record."""
_END_OF_HEADER = re.compile(r':\d\d:\d\d[\d.,:Z+-]{0,16}(?: {1,8}\d{1,10} | \w \| | [A-Z]{4,5}: | \[[A-Z]|\t|" level=)')
"""Every line is searched for this, which starts with a literal and is therefore fast."""
_BEFORE_QUOTE = (" ", "\t", '"', "'", "`", "=", ":", "(", "[", "<", ",", "\\n", "\\t")
_PART = re.compile(r"(?P<word>[\w.-]+)| +|.")


def split_records(line: str, objects: range | None) -> list[str]:
    """Return the records of a line. `objects` is where it has valid JSON, or None if its JSON cannot be decoded."""
    if objects is not None and len(_END_OF_HEADER.findall(line)) < 2:
        return [line]
    headers = [header for header in _HEADER.finditer(line) if header.start() not in (objects or ())]
    if len(headers) < 2:
        return [line]
    envelope = line[: headers[0].start()]
    starts = [(0, "")]
    for previous, header in pairwise(headers):
        at = header.start()
        if own := _find_envelope(envelope, line, previous.end(), at):
            starts.append((own.start(), ""))
        elif not line.endswith(_BEFORE_QUOTE, 0, at) or _continues(previous, header):
            starts.append((at, envelope))
    return [prefix + line[start:end] for (start, prefix), (end, _) in pairwise([*starts, (len(line), "")])]


def _find_envelope(first: str, line: str, start: int, end: int) -> re.Match[str] | None:
    """Find what a collector has put before a record. It has the punctuation of the `first` one, with other times and names."""
    if len(first) > LONGEST_ENVELOPE or {*":[|"}.isdisjoint(first):
        return None

    def generalize(part: re.Match[str]) -> str:
        if part["word"]:  # Only its length tells the first word from the end of the record before it.
            return r"[\w.-]{1,255}" if part.start() else rf"[\w.-]{{{part.end()}}}"
        return " {1,8}" if part[0].isspace() else re.escape(part[0])

    return re.compile(f"{_PART.sub(generalize, first)}$").search(line, max(start, end - 2 * LONGEST_ENVELOPE), end)


def _continues(previous: re.Match[str], header: re.Match[str]) -> bool:
    """Whether the same logger has written a header later than the previous one, which therefore cannot quote it."""
    if header["pid"] != previous["pid"]:
        return False
    # klog prints no year, and a line of January may quote one of December.
    if (previous["klog"] or "").startswith("01") and (header["klog"] or "").startswith("12"):
        return False
    return any(previous[name] and header[name] and previous[name] < header[name] for name in ("klog", "iso", "logrus"))
