"""Formats of texts in schemas (apiextensions-apiserver, pkg/apiserver/validation/formats.go; kube-openapi, validation/strfmt)."""

import re
from collections.abc import Callable, Mapping
from datetime import date
from functools import partial
from ipaddress import ip_address, ip_interface
from string import digits
from unicodedata import category

from kubeproof.impl.apiserver.custom.structural import MIXED, Schema
from kubeproof.impl.apiserver.names import LABEL, SUBDOMAIN

UUID = "(?i)[0-9a-f]{8}-?[0-9a-f]{4}-?%s[0-9a-f]{3}-?%s[0-9a-f]{3}-?[0-9a-f]{12}"
UNIT = "[nuµm]?s|[mhdw]|hr|wk|(?:nano|micro|milli|sec|min|hour|day|week)[a-zµ]*"
COLOUR = r"\s*(?:1?[1-9]?\d|10\d|2[0-4]\d|25[0-5])\s*"
CARD = re.compile(r"4\d{12}(\d{3})?|5[1-5]\d{14}|6(011|5\d\d)\d{12}|3[47]\d{13}|3(0[0-5]|[68]\d)\d{11}|(2131|1800|35\d{3})\d{11}")
ATOMS = r'[^\s()<>\[\]:;@\\,."]++(?:\.[^\s()<>\[\]:;@\\,."]++)*+'
MAILBOX = rf' *(?:{ATOMS}|"[^"]+")@(?:{ATOMS}|\[[^\[\]]+\]) *'
HOSTNAME = re.compile(r"[a0](?:-?[a0]{0,62})|(?:[a0](?:[-a0]{0,61}[a0])?\.)++[a0]{2,63}")
"""Of a name in which a stands for each letter, and 0 for each digit or symbol."""
HOST = re.compile(r"(?:[^\s/]*@)?(?:\[[^\]]*\]|[^\s:@\[\]\\^`{|}]*)(?::\d*)?")
OF_NUMBERS = {"integer": ("int32", "int64"), "number": ("float", "double")}
PATTERNS = {
    "bsonobjectid": "[0-9a-fA-F]{24}",
    "byte": "(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=|[A-Za-z0-9+/]{4})",
    "duration": rf"[-+]?0|(?>.*?\d\s*+(?i:{UNIT})(?![A-Za-zµ])).*",
    "email": rf"(?:[^<>@]*<{MAILBOX}>|{MAILBOX}(?:\([^()]*\))?)",
    "hexcolor": "#?(?:[0-9a-fA-F]{3}|[0-9a-fA-F]{6})",
    "mac": "|".join(
        f"[0-9a-fA-F]{{{digits}}}(?:{separator}[0-9a-fA-F]{{{digits}}}){{{size * 2 // digits - 1}}}"
        for separator, digits in ((":", 2), ("-", 2), (r"\.", 4))
        for size in (6, 8, 20)
    ),
    "password": "(?s).*",
    "rgbcolor": rf"rgb\({COLOUR},{COLOUR},{COLOUR}\)",
    "ssn": r"\d{3}[- ]\d\d[- ]\d{4}",
    "uuid": UUID % ("[0-9a-f]", "[0-9a-f]"),
    "uuid3": UUID % ("3", "[0-9a-f]"),
    "uuid4": UUID % ("4", "[89ab]"),
    "uuid5": UUID % ("5", "[89ab]"),
}
TIME = re.compile(r"(?i)(.*?)t([01]\d|2[0-3]):[0-5]\d:[0-5]\d(?:.\d+)?(?:z|[-+]\d\d:\d\d)")


def _is_date(text: str) -> bool:
    try:
        return bool(re.fullmatch(r"\d{4}-\d\d-\d\d", text, re.ASCII) and date.fromisoformat(text))
    except ValueError:
        return False


def _is_date_time(text: str) -> bool:
    found = TIME.fullmatch(text)
    return bool(found and _is_date(found[1]))


def _is_address(text: str, separator: str) -> bool:
    try:
        return separator in text and "%" not in text and bool(ip_address(text))
    except ValueError:
        return False


def _is_range(text: str) -> bool:
    try:
        return bool(re.fullmatch(r"[^%]+/\d+", text) and ip_interface(_without_zeros(text)))
    except ValueError:
        return False


def _without_zeros(address: str) -> str:
    """Kubernetes still accepts leading zeros in IPv4 addresses."""
    return re.sub(r"(?<![^.:])0+(?=\d{1,3}(?:\.|/|$))", "", address) if "." in address else address


def _is_hostname(text: str) -> bool:
    if len(text.encode()) > 255 or any(len(part.encode()) > 63 for part in text.split(".")):
        return False
    classes = ["a" if each.isalpha() else "0" if each in digits or category(each)[0] == "S" else each for each in text]
    return bool(HOSTNAME.fullmatch("".join(classes))) and ("." not in text or text.rpartition(".")[2].isalpha())


def _is_uri(text: str) -> bool:
    """Whether Go takes a text for the target of a request: an absolute URI or path (net/url, ParseRequestURI)."""
    found = re.fullmatch(r"(?:([A-Za-z][-+.A-Za-z0-9]*):(?://([^/?]*))?)?([^?]*).*", text, re.DOTALL)
    if found is None or re.search(r"[\x00-\x1f\x7f]", text):
        return False
    scheme, host, path = found.groups("")
    if not path.startswith("/"):
        return bool(scheme and HOST.fullmatch(host)) or text == "*"
    return bool(HOST.fullmatch(host)) and not re.search("%(?![0-9a-fA-F]{2})", path)


def _is_isbn10(text: str) -> bool:
    found = re.fullmatch("[0-9]{9}[0-9X]", re.sub(r"[\s-]", "", text))
    return bool(found and sum(place * "0123456789X".index(each) for place, each in enumerate(found[0], 1)) % 11 == 0)


def _is_isbn13(text: str) -> bool:
    found = re.fullmatch("[0-9]{13}", re.sub(r"[\s-]", "", text))
    return bool(found and sum(int(each) * (1, 3)[place % 2] for place, each in enumerate(found[0])) % 10 == 0)


def _is_card(text: str) -> bool:
    """Whether the digits are those of a credit card, with Luhn's check digit."""
    number = re.sub("[^0-9]", "", text)
    weighted = (int(each) * (1, 2)[place % 2] for place, each in enumerate(reversed(number)))
    return bool(CARD.fullmatch(number)) and sum(each // 10 + each % 10 for each in weighted) % 10 == 0


CHECKS: Mapping[str, Callable[[str], object]] = {
    **{name: partial(re.fullmatch, pattern) for name, pattern in PATTERNS.items()},
    "cidr": _is_range,
    "creditcard": _is_card,
    "date": _is_date,
    "datetime": _is_date_time,
    "hostname": _is_hostname,
    "ipv4": lambda text: _is_address(_without_zeros(text), "."),
    "ipv6": lambda text: _is_address(text, ":"),
    "isbn": lambda text: _is_isbn10(text) or _is_isbn13(text),
    "isbn10": _is_isbn10,
    "isbn13": _is_isbn13,
    "k8sshortname": lambda text: not LABEL.problem(text),
    "k8slongname": lambda text: not SUBDOMAIN.problem(text),
    "uri": _is_uri,
}


def checked_format(schema: Schema) -> str:
    """The format of a schema if the server knows it for that type, else ""."""
    name: str = schema.get("format", "")
    kind = "" if schema.get(MIXED) else schema.get("type", "")
    is_known = name.replace("-", "") in CHECKS if kind in ("", "string") else name in OF_NUMBERS.get(kind, ())
    return name if is_known else ""


def has_format(text: str, name: str) -> bool:
    """Whether a text has a format. Any text has an unknown one."""
    check = CHECKS.get(name.replace("-", ""))
    return check is None or bool(check(text))
