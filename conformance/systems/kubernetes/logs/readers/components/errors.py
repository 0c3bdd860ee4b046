"""Recognizes and quotes the errors in components' logs that explain an outage, such as Forbidden, x509 and NOSPACE.

Go wraps errors, so one of them appears at the end of many different messages. KNOWN_ERRORS therefore lists the errors, not the
messages. messages.py searches all lines for them, reader.py keeps the quotation, and the incident timeline shows it.
"""

import re
from enum import IntEnum
from functools import lru_cache
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.confidential import conceal
from kubeproof.conformance.systems.kubernetes.objects.credentials import REJECTED_VALUE
from kubeproof.conformance.systems.kubernetes.objects.cutting import cut_at_object, cut_at_value

MAX_QUOTED = 300
"""A longer error loses its middle, since its innermost cause stands at the end."""


class Depth(IntEnum):
    """How much an event explains. An expired certificate leads to Unauthorized, and that to a timeout."""

    NONE = 0
    TIMEOUT = 1
    SYMPTOM = 2
    STOP = 3  # A process is gone, for whatever reason.
    ROOT = 4


class KnownError(NamedTuple):
    """An error whose text has the `keyword` and matches the `expression`. `meaning` is a verb phrase about who logs it."""

    depth: Depth
    meaning: str
    keyword: str
    expression: str


OVER_QUOTA = "reports NOSPACE, since etcd's database exceeds its quota"
DISK_FAILS = "cannot use its disk"
_CERTIFICATE = "reports a rejected certificate"
_UNAUTHENTICATED = "reports rejected credentials"
_FORBIDDEN = "gets Forbidden"
_NO_CONNECTION = "cannot connect"
_TIMES_OUT = "gets no response in time"
_REST = r'(?:(?! [\w@.-]{1,64}=)[^"\\\n]){0,200}'
_OBJECT = r'(?:\b[\w.]{1,255} )?(?:"\S{1,255}" )?'
_DIAL = r"(?:dial (?:tcp|unix) \S{1,255} (?:\w{1,16}: )?)?"


def _list_errors(depth: Depth, meaning: str, *texts: str, before: str = "") -> list[KnownError]:
    return [KnownError(depth, meaning, text, before + re.escape(text) + _REST) for text in texts]


KNOWN_ERRORS = (
    # etcd also names the alarm when it is disarmed, and when a health check excludes it.
    KnownError(Depth.ROOT, OVER_QUOTA, "NOSPACE", "alarm NOSPACE raised|ALARM NOSPACE"),
    KnownError(Depth.ROOT, OVER_QUOTA, "NOSPACE", r"(?:alarm raised|due to).{0,255}?(?P<quoted>alarm\W{1,4}NOSPACE)"),
    KnownError(Depth.ROOT, OVER_QUOTA, "database space exceeded", "(?:etcdserver: mvcc: )?database space exceeded"),
    *_list_errors(Depth.ROOT, OVER_QUOTA, "etcdserver: no space", "exceeded backend quota"),
    *_list_errors(Depth.ROOT, DISK_FAILS, "no space left on device", "read-only file system", "input/output error"),
    *_list_errors(Depth.ROOT, "lacks resources", "too many open files", "cannot allocate memory"),
    *_list_errors(Depth.ROOT, "cannot listen", "bind: address already in use", "bind: cannot assign requested address"),
    *_list_errors(Depth.ROOT, _CERTIFICATE, "x509: "),
    KnownError(Depth.ROOT, _CERTIFICATE, "tls: ", "(?:remote error: )?tls: (?:bad|expired|unknown) certificate(?: authority)?"),
    *_list_errors(Depth.ROOT, _UNAUTHENTICATED, "invalid bearer token", "Node password rejected"),
    *_list_errors(Depth.ROOT, "cannot join etcd", "not a member of the etcd cluster"),
    # It is normal that a terminating namespace rejects new content.
    KnownError(Depth.ROOT, _FORBIDDEN, " is forbidden: ", f"{_OBJECT}is forbidden: (?!unable to create new).{{1,400}}"),
    KnownError(Depth.ROOT, "is blocked by a webhook", "failed calling webhook", "failed calling webhook.{1,600}"),
    KnownError(Depth.ROOT, "is blocked by a webhook", "denied the request", r"admission webhook \S{1,255} denied .{1,400}"),
    KnownError(Depth.SYMPTOM, _UNAUTHENTICATED, "Unauthorized", r'(?:^|: |err(?:or)?="?)(?P<quoted>Unauthorized)\b'),
    KnownError(Depth.SYMPTOM, _FORBIDDEN, "Forbidden", r'(?:^|: |err(?:or)?="?)(?P<quoted>Forbidden)\b(?!:)'),
    KnownError(
        Depth.SYMPTOM,
        "gets an error from etcd",
        "etcdserver: ",
        rf"etcdserver: (?:request timed out|leader changed|too many requests|request is too large){_REST}",
    ),
    *_list_errors(Depth.SYMPTOM, "is throttled", "the server has received too many requests"),
    *_list_errors(Depth.SYMPTOM, _NO_CONNECTION, "connection refused", "no route to host", before=_DIAL),
    *_list_errors(Depth.SYMPTOM, _NO_CONNECTION, "network is unreachable", "i/o timeout", before=_DIAL),
    *_list_errors(Depth.SYMPTOM, _NO_CONNECTION, "no such host", before=r"(?:lookup \S{1,255} (?:on \S{1,255} )?)?"),
    *_list_errors(Depth.SYMPTOM, _NO_CONNECTION, "TLS handshake timeout", "http2: client connection lost"),
    *_list_errors(Depth.TIMEOUT, _TIMES_OUT, "context deadline exceeded", "timed out waiting for the condition"),
    *_list_errors(Depth.TIMEOUT, _TIMES_OUT, "would exceed context deadline"),
    KnownError(Depth.TIMEOUT, _TIMES_OUT, "Client.Timeout exceeded", r"Client\.Timeout exceeded[\w ]{0,64}"),
)
"""The first row that matches wins. The group `quoted`, or else the whole match, is the error."""

# klog and logrus quote a field. headers.py appends those of JSON without quotes, so there the next field ends it.
_FIELD = re.compile(r'\berr(?:or)?=(?:"(?P<quoted>(?:[^"\\]|\\.){1,2000})|(?P<bare>.{1,2000}))')
_AFTER_COLON = re.compile(r"(?:, will retry in \S{1,16})?(?:,? err(?:or)?)?: (?P<bare>.{1,2000})")
_NEXT_FIELD = re.compile(r" [\w@.-]{1,64}=")
# Each expression starts with a literal, which makes the search fast.
_OF_THE_API = (
    re.compile(r'://[^/\s]{1,255}/(?:api/v1|apis?[\\"]|apis/(?:apps|batch|[\w.]{1,64}\.k8s\.io)/|\w{1,8}\?timeout=)'),
    re.compile(r"ailed to list \*v1\.(?:Pod|Node|Service): "),
    re.compile(r"is forbidden: User "),
    re.compile(r'Unauthorized\b(?:(?<=: Unauthorized)|(?<="Unauthorized))'),
    re.compile(r"dial tcp \S{1,255}:(?:6443|6444|9345|2379):"),
)
"""A request to the API, its rejection of an identity, or the ports of the API, of the supervisor of k3s and RKE2, and of etcd."""
_OF_EXTENSIONS = ("webhook", "metrics", "partialobjectmetadata", "failing or missing response")
_OF_CONTAINERS = ("probe", "image", "no relationship found")
_OF_OTHERS = ("createtransport", "unable to authenticate")
"""One member of etcd, or a client of the server that logs the error."""
_ROUTINE = ("context canceled", "was canceled", "resource version")
_URL_PATH = re.compile(r"/api\S+")
_REJECTED_FLAG = re.compile(rf'{REJECTED_VALUE.pattern}.{{1,2000}}?" for (?:\\*+"|flag )-')


@lru_cache(maxsize=1024)
def classify_error(text: str) -> KnownError | None:
    """Return the known error in a text that explains most."""
    return next((known for known in KNOWN_ERRORS if known.keyword in text and re.search(known.expression, text)), None)


def rate_error(error: str) -> Depth:
    """Return how much a quoted error explains. An unknown one says more than a timeout."""
    if not error:
        return Depth.NONE
    known = classify_error(error)
    return known.depth if known else Depth.SYMPTOM


def is_about_the_api(line: str) -> bool:
    """Whether an error says that its process cannot use the API or etcd. Components log many errors of other requests."""
    if not any(expression.search(line) for expression in _OF_THE_API):
        return False
    words = _URL_PATH.sub("", line).lower()
    return not any(map(words.__contains__, (*_OF_EXTENSIONS, *_OF_CONTAINERS, *_OF_OTHERS, *_ROUTINE)))


def is_access_error(error: str) -> bool:
    """Whether a request has not got past the address and the credentials of a server, so that etcd plays no part in it."""
    known = classify_error(error)
    return known is not None and known.meaning in (_NO_CONNECTION, _CERTIFICATE, _UNAUTHENTICATED, _FORBIDDEN)


def quote_error(text: str, message_end: int) -> str:
    """Return the error that a line gives for its message, known or not: in a field, or after a colon. It may be empty."""
    if rejected := REJECTED_VALUE.search(text):  # A part of that error would not show that it repeats a credential.
        text = text[: rejected.start()] + conceal(text[rejected.start() :])
    if field := _FIELD.search(text):
        return shorten_error(_unescape(field["quoted"]) if field["quoted"] else _cut_fields(field["bare"]))
    if rest := _AFTER_COLON.match(text, message_end):
        return shorten_error(_cut_fields(rest["bare"]))
    return quote_known_error(text)


def quote_known_error(text: str) -> str:
    """Return the known error in a line, or "" if it has none."""
    text = _unescape(text)
    for known in KNOWN_ERRORS:
        if known.keyword in text and (found := re.search(known.expression, text)):
            return shorten_error(_cut_fields(found.groupdict().get("quoted") or found[0]))
    return ""


@lru_cache(maxsize=1024)
def shorten_error(error: str) -> str:
    """Return an error in at most MAX_QUOTED characters, without confidential values."""
    error = _cut_values(conceal(error))
    if len(error) <= MAX_QUOTED:
        return error
    start = f"{error[: MAX_QUOTED // 3]} ... "
    return start + error[len(start) - MAX_QUOTED :]


def _cut_values(error: str) -> str:
    """Cut an error as the quote of its line is cut. Of the rest, only the keyword of a known cause stays."""
    start = cut_at_object(error)
    shown = cut_at_value(error if start == error else f"{start}...")
    if shown != error and (known := classify_error(error)) and known.keyword not in shown:
        return f"{shown} {known.keyword}"
    return shown


def _cut_fields(text: str) -> str:
    """Return an error without what follows it: further fields, and the closing quote or bracket of its message."""
    rejected = _REJECTED_FLAG.match(text)  # The value of a flag may look like fields.
    field = _NEXT_FIELD.search(text, rejected.end() if rejected else 0)
    error = _unescape(text[: field.start()] if field else text).strip()
    if error.count('"') % 2:
        error = error.removesuffix('"')
    if error.count(")") > error.count("("):
        error = error.removesuffix(")")
    return "" if error in ("<nil>", "None", "null", '""', "<") else error  # After "<", klog goes on in the next line.


def _unescape(text: str) -> str:
    return text.replace('\\"', '"')
