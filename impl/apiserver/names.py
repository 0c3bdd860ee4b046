"""Formats of names, labels and finalizers (apimachinery, pkg/util/validation and pkg/api/validation/name.go)."""

import re
from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from kubeproof.impl.apiserver.errors import Cause, invalid_value, too_long


class NameFormat(NamedTuple):
    """A pattern with the greatest length, and its description."""

    pattern: re.Pattern[str]
    most: int
    description: str

    def problem(self, name: str) -> str:
        """Return the problem with a name, or "" if there is none."""
        if len(name) > self.most:
            return f"must be no more than {self.most} characters"
        return "" if self.pattern.fullmatch(name) else self.description


_LABEL = r"[a-z0-9]([-a-z0-9]*[a-z0-9])?"
SUBDOMAIN = NameFormat(
    re.compile(rf"{_LABEL}(\.{_LABEL})*"),
    253,
    "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or '.'",
)
LABEL = NameFormat(re.compile(_LABEL), 63, "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-'")
LABEL_1035 = NameFormat(
    re.compile(r"[a-z]([-a-z0-9]*[a-z0-9])?"),
    63,
    "a DNS-1035 label must consist of lower case alphanumeric characters or '-', and start with an alphabetic character",
)
PATH_SEGMENT = NameFormat(re.compile(r"(?!\.\.?$)[^/%]+"), 1 << 16, "may not be '.' or '..' or contain '/' or '%'")

VALUE = re.compile(r"([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?")
VALUE_MAX = 63
ANNOTATIONS_MAX = 256 * 1024
STANDARD_FINALIZERS = ("kubernetes", "orphan", "foregroundDeletion")


def is_qualified(name: str) -> bool:
    """Whether a key of labels or annotations, or a finalizer, is well formed: example.com/name, or a name alone."""
    prefix, slash, name = name.rpartition("/")
    return bool(name) and is_value(name) and (not slash or not SUBDOMAIN.problem(prefix))


def not_qualified(field: str, name: str) -> Cause:
    """The name is not well formed. The message is that of Kubernetes, which kubectl shows."""
    message = (
        "name part must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric "
        "character (e.g. 'MyName',  or 'my.name',  or '123-abc', "
        "regex used for validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')"
    )
    return invalid_value(field, name, message)


def is_value(text: str) -> bool:
    """Whether a text may be the value of a label."""
    return len(text) <= VALUE_MAX and VALUE.fullmatch(text) is not None


def finalizer_problems(finalizers: Iterable[str], field: str, unknown: str = "{field}") -> Iterator[Cause]:
    """Finalizers have a prefix that says whose they are, or are known to every cluster.

    `unknown` is the field of those that are not, where {number} stands for their place.
    """
    for number, finalizer in enumerate(finalizers):
        if not is_qualified(finalizer):
            yield not_qualified(field, finalizer)
        elif "/" not in finalizer and finalizer not in STANDARD_FINALIZERS:
            message = "name is neither a standard finalizer name nor is it fully qualified"
            yield invalid_value(unknown.format(field=field, number=number), finalizer, message)


def label_problems(labels: Mapping[str, str], field: str) -> Iterator[Cause]:
    """Problems with labels, which may be those of a selector or template."""
    for key, value in labels.items():
        if not is_qualified(key):
            yield not_qualified(field, key)
        if not is_value(value or ""):
            message = "must be no more than 63 bytes, and empty or consist of alphanumeric characters, '-', '_' or '.'"
            yield invalid_value(field, value, message)


def annotation_problems(annotations: Mapping[str, str], field: str) -> Iterator[Cause]:
    """Problems with annotations, whose keys may have capital letters before the slash."""
    for key in annotations:
        if not is_qualified(key.lower()):
            yield not_qualified(field, key)
    if sum(len(key.encode()) + len((value or "").encode()) for key, value in annotations.items()) > ANNOTATIONS_MAX:
        yield too_long(field, ANNOTATIONS_MAX)
