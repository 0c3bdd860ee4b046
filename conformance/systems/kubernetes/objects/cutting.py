"""Cuts a message of a log where something confidential may start that confidential.py cannot delimit."""

import re

CREDENTIAL_WORD = r"(?i:pass(?:word|wd|phrase)|secret|token|credentials?|cookie|\b(?:auth|pwd)\b)"
_BEFORE_VALUE = re.compile(
    "|".join(
        (
            r"(?P<type>\*(?:core|api|v\d\w{0,8})\.[A-Z]\w{0,63}: )",  # no value follows a type of Go, such as *core.Secret
            rf"{CREDENTIAL_WORD}(?:=|: ?)(?![\\\"']*<hidden)",
            rf"--[\w-]{{0,40}}{CREDENTIAL_WORD} ",
            r"\b(?i:sig|signature)=",  # a signed URL
            r":(?=[^\s:]*@(?:tcp|unix)\()",  # the address of a MySQL database
            r'\bvalue:(?=\\*")',  # a request of etcd
            r"\bSlow SQL\b",  # kine, whose statement follows with its arguments
        )
    )
)


def cut_at_value(text: str) -> str:
    """Hide the rest of a concealed text from where a value may start whose end cannot be found."""
    start = next((found for found in _BEFORE_VALUE.finditer(text) if not found["type"]), None)
    return f"{text[: start.end()]}..." if start else text


def cut_at_object(message: str) -> str:
    """Return the start of a message, which may go on with an object in any notation."""
    return re.split(r"\{|\bmap\[", message, maxsplit=1)[0]
