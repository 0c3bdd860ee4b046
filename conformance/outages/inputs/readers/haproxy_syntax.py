"""Tells whether a line of a proxy in haproxy.cfg has the words that its keyword takes, as in HAProxy's doc/configuration.txt.

If a line break is lost, the second setting becomes further words of the first. HAProxy then rejects the file, or ignores these
words. Either way the file does not say what its author has meant, so no time may rest on it.
"""

import re

from kubeproof.conformance.outages.inputs.readers import keywords
from kubeproof.conformance.outages.inputs.readers.texts import has_variable

WORD = re.compile(r"""(?:\\.|"(?:\\.|[^"\\])*+"|'[^']*+'|[^\s#])++|#.*""")
"""A word, whose spaces are quoted or escaped, or a comment."""
_REQUEST = r"( \S+| ([A-Z]+|get|head|options) \S+( HTTP/\S+( \S+)?)?)?"
_CONNECT = r"( (default|send-proxy|via-socks4|ssl|linger|(port|addr|sni|alpn|proto|comment) \S+))*"
_SEND = r"( ((meth|uri|uri-lf|ver|body|body-lf|comment) \S+|hdr \S+ \S+))*"
_OUTCOME = r"( (min-recv|comment|ok-status|error-status|tout-status|on-success|on-error|status-code) \S+)*"
_EXPECT = rf"{_OUTCOME}( !)? !?(f?hdr name.*|\S+ \S+){_OUTCOME}"
_CONDITION = r"( (if|unless) .+)?"
ARGUMENTS = {
    **dict.fromkeys(("disabled", "enabled", "transparent"), ""),
    **dict.fromkeys(("mode", "retries", "default_backend", "maxconn", "fullconn", "backlog", "id", "guid", "grace"), r" \S+"),
    **dict.fromkeys(("clitimeout", "contimeout", "srvtimeout", "log-tag", "monitor-uri", "http-reuse", "dispatch"), r" \S+"),
    **dict.fromkeys(("log-format", "log-format-sd", "error-log-format", "unique-id-format", "unique-id-header"), r" \S+"),
    **dict.fromkeys(("timeout", "errorfile", "errorloc", "errorloc302", "errorloc303", "rate-limit"), r" \S+ \S+"),
    "balance": r" (url_param \S+( check_post( \d+)?)?|hash \S+|\S+( (use_domain_only|whole|path-only|(len|depth) \d+))*)",
    "hash-type": r" \S+( (sdbm|djb2|wt6|crc32|none))?( avalanche)?",
    "log": r"( global| \S+( (len|format|sample|profile) \S+)* \S+( (emerg|alert|crit|err|warning|notice|info|debug)){0,2})?",
    "use_backend": rf" \S+{_CONDITION}",
    "option httpchk": _REQUEST,
    "option redispatch": r"( -?\d+)?",
    "option httplog": r"( clf)?",
    "option tcplog": r"( clf)?",
    "option forwardfor": r"( (if-none|(except|header) \S+))*",
    "option originalto": r"( (except|header) \S+)*",
    "option http-restrict-req-hdr-names": r" \S+",
    **{f"option {name}": ".*" for name in ("forwarded", "mysql-check", "pgsql-check", "smtpchk")},
    **{f"{check} connect": _CONNECT for check in ("http-check", "tcp-check")},
    **{f"{check} expect": _EXPECT for check in ("http-check", "tcp-check")},
    **{f"{check} comment": r" \S+" for check in ("http-check", "tcp-check")},
    **{f"http-check {action}": ".*" for action in ("set-var", "set-var-fmt", "unset-var")},
    "http-check send": _SEND,
    "tcp-check send": r" \S+( comment \S+)?",
}
"""What may follow the first word, or the first two. An `option` or `http-check` without an entry takes nothing further."""
WORDS_BEFORE_OPTIONS = {"default-server": 1, "server": 3, "server-template": 4}
FREE_TEXT = ("description",)
ALSO_ARGUMENTS = ("backlog", "disabled", "enabled", "guid", "id", "maxconn", "transparent")
"""These keywords are options of `bind`, too."""
TAIL_WORDS_MAX = 40
"""A further setting is looked for among so many of the last words of a line."""


def is_well_formed(line: str) -> bool:
    """Whether a line has all words that its keyword needs, and no others."""
    words = [re.sub(r"\s", "_", re.sub("[\"']", "", word)) or "_" for word in WORD.findall(line) if not word.startswith("#")]
    if words[:1] in (["no"], ["default"]):
        words = words[1:]
    if not words or words[0] in FREE_TEXT:
        return True
    if any(map(has_variable, words[:2])):
        return not _has_second_setting(words)
    if words[0] in keywords.SECOND_WORDS and _get_second(words) not in keywords.SECOND_WORDS[words[0]]:
        return False
    if _match(words) is False:
        # A variable may stand for several words or for none, but not for the setting that follows it.
        return any(word.startswith("$") for word in words) and not _has_second_setting(words)
    return not (_is_open_ended(words) and _has_second_setting(words))


def _get_second(words: list[str]) -> str:
    return "".join(words[1:2]).partition("(")[0]


def _find_arguments(words: list[str]) -> tuple[str, list[str]] | None:
    """Return the pattern of a setting's arguments and the words that must match it, if it is known."""
    keyword = words[0]
    if (pair := f"{keyword} {_get_second(words)}") in ARGUMENTS:
        return ARGUMENTS[pair], words[2:]
    if keyword in ("option", "http-check"):
        return "", words[2:]
    return (ARGUMENTS[keyword], words[1:]) if keyword in ARGUMENTS else None


def _match(words: list[str]) -> bool | None:
    """Whether some words are exactly one setting, or None if its arguments are not known."""
    if words[0] in WORDS_BEFORE_OPTIONS:
        start = WORDS_BEFORE_OPTIONS[words[0]]
        return len(words) >= start and _are_options(words[start:])
    if found := _find_arguments(words):
        pattern, arguments = found
        return bool(re.fullmatch(pattern, "".join(f" {word}" for word in arguments)))
    return None


def _is_open_ended(words: list[str]) -> bool:
    """Whether a setting takes any number of words, as a rule with a condition does."""
    if words[0] in WORDS_BEFORE_OPTIONS:
        return False
    found = _find_arguments(words)
    return found is None or ".*" in found[0] or ".+" in found[0]


def _has_second_setting(words: list[str]) -> bool:
    """Whether a line ends with a whole setting of its own."""
    return any(_is_setting(words[start:]) for start in range(max(2, len(words) - TAIL_WORDS_MAX), len(words)))


def _is_setting(words: list[str]) -> bool:
    """Whether some words can hardly be anything but a setting."""
    keyword = words[0]
    if keyword in ALSO_ARGUMENTS or len(words) < 2:
        return False
    if keyword in keywords.SECOND_WORDS and _get_second(words) not in keywords.SECOND_WORDS[keyword]:
        return False
    if keyword == "bind":
        return ":" in words[1]
    return bool(_match(words))


def _are_options(words: list[str]) -> bool:
    """Whether some words are options of a server, with their values."""
    rest = iter(words)
    for word in rest:
        if word.startswith("$") or word == "agent-send":  # A variable or a quoted text may be several words.
            return True
        if word.partition("(")[0] in keywords.SERVER_OPTIONS:
            next(rest, None)
        elif keywords.SERVER_SWITCHES.isdisjoint((word, word.removeprefix("no-"))):
            return False
    return True
