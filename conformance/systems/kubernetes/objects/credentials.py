"""Finds the credentials in a free text of Kubernetes, for confidential.py.

A message or a configuration file has no fields whose paths would tell what is confidential. But besides the forms of
run/text/credentials.py, a container that a program has printed can be recognized, and so can the value of a rejected flag.
"""

import re
from collections.abc import Callable

from kubeproof.conformance.run.text.credentials import CREDENTIAL, NAME_END, UNMISTAKABLE, replace_forms

NAME = re.compile(rf"{NAME_END}$")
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
    rf'"( for (?:\\*+"(?:-\w, )?--[\w.-]{{0,60}}{NAME_END}\\*+"(?: flag)?|flag -[\w.-]{{0,60}}{NAME_END}(?![\w.-])))'
)


def replace_credentials(text: str, replace: Callable[[str], str]) -> str:
    """Return a text with each credential replaced, and all that follows the start of one whose end cannot be found."""
    if not MAY_HAVE_CREDENTIAL.search(text):
        return text
    end, flag = _find_hidden_rest(text)
    return replace_forms(CREDENTIAL, text[:end], replace) + (text[end:] and replace(text[end:])) + flag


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
    return replace_forms(UNMISTAKABLE, text, replace) if "@" in text or "KEY" in text else text
