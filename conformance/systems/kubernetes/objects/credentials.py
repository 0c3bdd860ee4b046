"""Recognizes credentials by their names, and in free text by their form, for confidential.py.

A message or a configuration file has no fields whose paths would tell what is confidential. But a private key, a token, the
password of a URL and `password=...` each have a form, and so has a container that a program has printed.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from functools import partial

_NAME = (
    r"(?i:pass(?:word|wd|phrase)|token|authorization|connection[-_]?string|key-data|tls\.key"
    r"|(?:client|shared|signing|encryption)[-_]?secret"
    r"|(?:api|access|account|auth|certificate|encryption|license|master|private|secret|signing)[-_]?key)"
)
NAME = re.compile(rf"{_NAME}$")
"""The end of a name such as `adminPassword`. `tokenPath`, `secretName` and `key` only refer to a credential."""
_PRIVATE_KEY = r"PRIVATE KEY-----((?s:.+?))(?=-----END |\Z)"
_PASSWORD_OF_URL = r"://[^\s/:@]*+:([^\s/@]++)(?=@)"
UNMISTAKABLE = f"{_PRIVATE_KEY}|{_PASSWORD_OF_URL}"
_FORMS = (
    UNMISTAKABLE,
    r"(?<![\w-])(eyJ[\w-]{8,}+\.[\w-]++\.[\w-]*)",  # a JSON Web Token
    r"\bK10[0-9a-f]{64}::([^\s\"'\\]++)",  # the token with which a node joins k3s or RKE2
    r"\b(?:Bearer|Basic) ((?![a-z]+\b)[\w.~+/=-]{8,})",
    r"https?://([^\s/:@?#]++)(?=@)",  # Code hosts take a token in place of the user.
    r"[?&]command=([^\s&]++)",  # the URL of `kubectl exec`
    rf"""{_NAME}(?:=|\\*+["']: ?)\\*+["']((?>(?:[^"'\\]|\\++[^"'])+))""",
    rf"""{_NAME}=([^\s"'\\&]++)""",
    rf"(?m:^) *+[\w.-]{{0,60}}{_NAME} ?[:=] ++(\S++)(?m:$)",  # a line of a configuration file
)
CREDENTIAL = "|".join(_FORMS)
"""Each form ends with one group, which is the credential. It is compiled on its first use, which takes milliseconds."""
_PLACEHOLDER = re.compile(r"<hidden(?: \d+)?>")
MAY_HAVE_CREDENTIAL = re.compile(r"[ =]|:\D|eyJ")
"""Names, ids and times, which most strings of an object are, need no closer look."""
PRINTED_FIELD = re.compile(
    r"""\b(?i:env|args|command|httpHeaders|data|stringData)(?:\\*+["'])?:\s*+(?=[\[{]|map\[|- )"""
    r"""|(?m:^)[-+]?[^\S\n]*+(?:"?Value"?: |(?:env|data|stringData):\n)|\n@@ -"""
)
"""The start of a confidential field in JSON, YAML or Go's notation, or of the diff with which an update of a pod is rejected."""
REJECTED_VALUE = re.compile(r'invalid (?:argument|value) (?=\\*+")')
"""The start of the error with which pflag or Go's package flag rejects a value. The flag and a cause follow the value."""
_FLAG_OF_CREDENTIAL = re.compile(
    rf'"( for (?:\\*+"(?:-\w, )?--[\w.-]{{0,60}}{_NAME}\\*+"(?: flag)?|flag -[\w.-]{{0,60}}{_NAME}(?![\w.-])))'
)


def replace_credentials(text: str, replace: Callable[[str], str]) -> str:
    """Return a text with each credential replaced, and all that follows the start of one whose end cannot be found."""
    if not MAY_HAVE_CREDENTIAL.search(text):
        return text
    end, flag = _find_hidden_rest(text)
    return re.sub(CREDENTIAL, partial(_replace_group, replace), text[:end]) + (text[end:] and replace(text[end:])) + flag


def _find_hidden_rest(text: str) -> tuple[int, str]:
    """Return from where all of a text is hidden, and the words in that part which name a rejected flag, if any.

    Go prints the strings of a field without quotes, and the cause of a flag's error may repeat the value in any form.
    """
    field = PRINTED_FIELD.search(text)
    end = field.end() if field else len(text)
    if rejected := REJECTED_VALUE.search(text, 0, end):
        flags = _FLAG_OF_CREDENTIAL.findall(text, rejected.end())
        if len(flags) == 1:
            return rejected.end(), flags[0]
        # Of several flags, one may be a part of the value. Without a closing quote, the flag has been cut off.
        if flags or text.count('"', rejected.end()) == 1:
            return rejected.end(), ""
    return end, ""


def replace_unmistakable(text: str, replace: Callable[[str], str]) -> str:
    """Replace only private keys and the passwords of URLs, in a text that may be an expression which a replay evaluates."""
    return re.sub(UNMISTAKABLE, partial(_replace_group, replace), text) if "@" in text or "KEY" in text else text


def _replace_group(replace: Callable[[str], str], found: re.Match[str]) -> str:
    assert found.lastindex
    credential = found[found.lastindex]
    is_placeholder = _PLACEHOLDER.match(found.string, found.start(found.lastindex))
    return found[0] if is_placeholder else found[0].removesuffix(credential) + replace(credential)
