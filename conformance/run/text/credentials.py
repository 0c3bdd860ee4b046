"""Recognizes credentials by their names, and in free text by their form.

A program that fails often prints what it was connecting to. So each text of a foreign program, such as a panic, an error response
or its last line of output, passes through `conceal_output` where it is read. That must precede any shortening, which could cut
off the end by which a password is recognized. systems/kubernetes/objects/credentials.py adds what only Kubernetes prints.
"""

import re
from collections.abc import Callable, Iterator

NAME_END = (
    r"(?i:pass(?:word|wd|phrase)|token|authorization|connection[-_]?string|key-data|tls\.key"
    r"|(?:client|shared|signing|encryption)[-_]?secret"
    r"|(?:api|access|account|auth|certificate|encryption|license|master|private|secret|signing)[-_]?key)"
)
"""The end of a name such as `adminPassword`. `tokenPath`, `secretName` and `key` only refer to a credential."""
_PRIVATE_KEY = r"PRIVATE KEY-----((?s:.+?))(?=-----END |\Z)"
_PASSWORD_OF_URL = r"""://[^\s/:@]*+:([^\s/@]++(?:@[^\s/@"',]+)*)(?=@)"""  # Go ends it at the last @.
UNMISTAKABLE = f"{_PRIVATE_KEY}|{_PASSWORD_OF_URL}"
_FLAG = rf"(?<![\w-])--?(?=\w)[\w.-]{{0,60}}{NAME_END}"
_QUOTED = r"""\\++"[^"\n]*+"|"(?:[^"\\\n]|\\.)*+"?|'[^'\n]*+'?"""
_PROSE = r"(?:is|was|must|and|or|flag|option|requires|cannot|string)(?!\S)"
"""What follows a flag in an error about it, or in a help text."""
_FORMS = (
    UNMISTAKABLE,
    r":(?!//)([^\s:]{1,200}?)(?=@(?:tcp|unix)\()",  # the address of a database in Go's driver for MySQL, which kine uses
    r"(?<![\w-])(eyJ[\w-]{8,}+\.[\w-]++\.[\w-]*)",  # a JSON Web Token
    r"\bK10[0-9a-f]{64}::([^\s\"'\\]++)",  # the token with which a node joins k3s or RKE2
    r"\b(?:Bearer|Basic) ((?![a-z]+\b)[\w.~+/=-]{8,})",
    r"https?://([^\s/:@?#]++)(?=@)",  # Code hosts take a token in place of the user.
    r"[?&]command=([^\s&]++)",  # the URL of `kubectl exec`
    rf"""{NAME_END}(?:=|(?:\\*+["'])?: ?)\\*+["']((?:[^"'\\]|\\++[^"'])++)""",
    rf"""{NAME_END}=([^\s"'\\&]++)""",
    # A connection string of ODBC or ADO.NET. The variable PWD of a shell has a path.
    rf"""\b(?i:pwd) ?= ?(?!/)(\{{(?:[^}}]|\}}\}}){{0,200}}+\}}|{_QUOTED}|[^\s"'\\;]++)""",
    # A flag and its value in a command line, or in a list of arguments.
    rf"""{_FLAG}[ \t]++(?!-|{_PROSE})({_QUOTED}|[^\s"'\\]++)""",
    rf"""{_FLAG}\\*+["'],? ?(?!\\*+["']-)({_QUOTED})""",
    r"""(?:Password|Token):(?!nil\b|[&*])([^\s"'\\}]++)""",  # a field of a struct that Go has printed, unless it is a pointer
    rf"(?m:^) *+[\w.-]{{0,60}}{NAME_END} ?[:=] ++(\S++)(?m:$)",  # a line of a configuration file
)
CREDENTIAL = "|".join(_FORMS)
"""Each form ends with one group, which is the credential. It is compiled on its first use, which takes milliseconds."""
_CUE = re.compile(r"pass|pwd|token|key|secret|authorization|connection|://|@tcp|@unix|eyj|k10|bearer |basic |command=| {100}")
"""Each form in lower case contains one of these, which starts at most `_REACH` characters after the form does.

The last one is for a line with a deep indentation. A pattern that ignored the case would be three times as slow.
"""
_REACH = 201
_TO_ASCII = str.maketrans("\u0130\u0131\u017f", "iis")
"""A pattern that ignores the case takes these letters for those of ASCII, but `lower` does not."""
_PLACEHOLDER = re.compile(r"<hidden(?: \d+)?>")


def conceal_output(text: str) -> str:
    """Return what a foreign program has printed or responded, without credentials."""
    return text and replace_forms(CREDENTIAL, text, lambda _: "<hidden>")


def replace_forms(forms: str, text: str, replace: Callable[[str], str]) -> str:
    """Return a text with each credential replaced that `forms` finds, which is CREDENTIAL or UNMISTAKABLE."""
    parts: list[str] = []
    copied = 0
    for start, end in _find_credentials(forms, text):
        if not _PLACEHOLDER.match(text, start):
            parts += text[copied:start], replace(text[start:end])
            copied = end
    return "".join(parts) + text[copied:]


def _find_credentials(forms: str, text: str) -> Iterator[tuple[int, int]]:
    """Yield the span of each credential. The forms cost microseconds for each character, so they are tried only near a cue."""
    lowered = text.translate(_TO_ASCII).lower()
    position = 0
    while cue := _CUE.search(lowered, position):
        start = max(position, cue.start() - _REACH)
        if found := re.compile(f"(?s:.{{0,{_REACH}}}?)(?:{forms})").match(text, start):
            assert found.lastindex
            yield found.span(found.lastindex)
        position = found.end() if found else start + _REACH + 1
