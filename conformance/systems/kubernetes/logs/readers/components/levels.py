"""Recognizes the lines of etcd, Kubernetes, k3s and RKE2 whose message is not in messages.py, by the header of their logger.

No list of messages is complete. But any line shows that its process is alive, and a program marks its own errors with a level.
records.py selects a few such lines of each block, and headers.py reads them with `match_header`.
"""

import re

from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import ETCD, OF_K3S, Kind, MessageMatch, Pattern

KUBERNETES = "Kubernetes"
_ETCD_PACKAGE = (
    r"(?:etcdserver|etcdmain|etcdhttp|rafthttp|raft|embed|mvcc|backend|wal|snap|membership|v3rpc|traceutil|fileutil|netutil|txn)"
)
_TEXT = r"(?P<text>.{1,2000})"
_MESSAGE = r"(?P<text>.{1,2000}?)"
_HEADERS = (
    (KUBERNETES, rf"(?<![a-z])(?P<level>[IWE])\d{{4}} [\d:.]{{8,18}} {{1,8}}\d{{1,10}} (?P<other>\S{{1,255}}\.go:\d+)\] {_TEXT}"),
    # Other libraries, such as dragonboat, use the logger of etcd 3.3, and have a package of this name, too.
    ("", rf"\d (?P<level>[CEWNID]) \| (?P<other>raft): {_TEXT}"),
    (ETCD, rf"\d (?P<level>[CEWNID]) \| (?P<other>(?:pkg/)?{_ETCD_PACKAGE}[\w/]{{0,64}}): {_TEXT}"),
    (ETCD, rf"\t(?P<level>[a-z]{{4,5}})\t(?P<other>{_ETCD_PACKAGE}/\w{{1,64}}\.go:\d+)\t{_TEXT}"),
    # headers.py has appended the fields of JSON to the message. Kubernetes' JSON has a verbosity unless it is an error.
    (ETCD, rf"^{_MESSAGE} level=(?P<level>\w+) .{{0,128}}?caller=(?P<other>{_ETCD_PACKAGE}/\w{{1,64}}\.go:\d+)"),
    (KUBERNETES, rf"^{_MESSAGE} ts=[\d.]{{13,24}} (?:logger=\S+ )?caller=(?P<other>\S+\.go:\d+)(?:.*? (?P<level>v)=\d)?"),
    # Most other users of logrus add fields. The next two forms are for a terminal, and the last for a journal.
    (KUBERNETES, OF_K3S + r'(?P<level>\w{4,7}) msg=(?P<text>"(?:[^"\\]|\\.){1,4000}")$'),
    (KUBERNETES, rf"(?P<level>INFO|WARN|ERRO)\[\d{{4}}-[\dTZ:.+-]{{15,30}}\] {_TEXT}"),
    (KUBERNETES, rf"^(?P<level>ERRO)\[\d{{4}}\] {_TEXT}"),
    (KUBERNETES, r'(?:k3s|rke2)[\w-]{0,16}\[\d{1,10}\]: time="\S{20,40} level=(?P<level>\w{4,7}) msg=(?P<text>".{1,4000})'),
)
_COMPILED = [(program, re.compile(expression)) for program, expression in _HEADERS]
OF_FAILURE = re.compile(
    r"(?<![\w/-])(?i:failed|unable to|cannot|could not|rejected|refused|error|unhealthy|not (?:healthy|ready))(?![\w/-])"
)
"""etcd logs many failures as warnings, and k3s and the kubelet even as information. A name such as error-pages is none."""
_ERROR_LEVELS = ("E", "error", "ERRO", None)
# The groups are a line's minute and its place in the code. Each expression starts with a literal, which makes the search fast.
_MARKED = (
    re.compile(rb"E([01]\d{3} \d\d:\d\d)[\d:.]{3,13} ( {0,8}\d{1,10} \S{1,255})\]"),
    re.compile(rb" E \| (?<=(\d\d:\d\d):\d\d\.\d{6} E \| )([^\d\n]{1,40})"),
    re.compile(rb'"error\\?", ?\\?"ts\\?":(.{17}).{0,128}?caller\\?":([^,\n]{1,255})'),
    re.compile(rb"level=error msg=()([^\d\n]{1,80})"),
    re.compile(rb"ERRO\[(?=(.{16}))\S{5,40} ([^\d\n]{1,80})"),
    re.compile(rb"\terror\t()(\S{1,255})"),
    re.compile(rb'"ts":(\d{8})[\d.]{5,16},(?:"logger":"[^"\n]{1,64}",)?"caller":"([^"\n]{1,255})"(?!.{0,2000}"v":)'),
)


def match_header(text: str) -> MessageMatch | None:
    """Return a line of a known logger as a message whose hint is the program, and whose `other` is its place in the code."""
    if not any(map(text.__contains__, (".go:", " | ", " msg=", "[2", "ERRO["))):
        return None
    for program, header in _COMPILED:
        if found := header.search(text):
            kind = Kind.COMPLAINS if found["level"] in _ERROR_LEVELS else Kind.ALIVE
            return MessageMatch(Pattern(kind, "", "", program), found.groupdict(), text, *found.span("text"))
    return None


def find_marked_errors(block: bytes) -> set[int]:
    """Return where the lines with the level of an error start. Of one statement in the code, one line a minute is enough."""
    firsts: dict[tuple[bytes, ...], int] = {}
    for expression in _MARKED:
        for found in expression.finditer(block):
            firsts.setdefault(found.groups(), found.start())
    return {block.rfind(b"\n", 0, at) + 1 for at in firsts.values()}
