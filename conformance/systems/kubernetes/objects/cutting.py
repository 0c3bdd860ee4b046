"""Cuts a message of a log where something confidential may start that confidential.py cannot delimit."""

import re

CREDENTIAL_WORD = r"(?i:pass(?:word|wd|phrase)|secret|token|credentials?|cookie|\b(?:auth|pwd)\b)"
_BEFORE_VALUE = re.compile(
    "|".join(
        (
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
    start = _BEFORE_VALUE.search(text)
    return f"{text[: start.end()]}..." if start else text


def cut_at_object(message: str) -> str:
    """Return the start of a message, which may go on with an object in any notation."""
    return re.split(r"\{|\bmap\[", message, maxsplit=1)[0]
