"""The text of a pod template from which its hash is computed: all fields of the Go struct, also those that are empty.

Kubernetes prints the struct with go-spew (utils, dump/dump.go). So the hash changes with a version that adds a field.
"""

import json
import re
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import Any

from kubeproof.impl.client.requests import Object

FILE = Path(__file__).with_name("types.json")
ROOT = "v1.PodTemplateSpec"
EMPTY = {"string": "", "bool": "false", "int32": "0", "int64": "0", "int": "0"}
"""The texts of Go's zero values. Named types are strings, unless types.json has them."""
NO_TIME = "{Time:(time.Time){wall:(uint64)0 ext:(int64)0 loc:(*time.Location)<nil>}}"
QUANTITY = re.compile(r"([+-]?)0*+([0-9]*+)\.?([0-9]*+)(?:([KMGTPE]i)|([numkMGTPE]|[eE][+-]?[0-9]+)?)")
POWERS = "numkMGTPE"


def text_of(template: Object) -> str:
    """The text of a pod template."""
    return _typed(ROOT, template)


@cache
def _types() -> dict[str, Any]:
    types: dict[str, Any] = json.loads(FILE.read_text(encoding="utf-8"))["types"]
    return types


def _typed(type_: str, value: Any) -> str:
    return f"({type_}){_text(type_, value)}"


def _text(type_: str, value: Any) -> str:
    """The text of a value without its type. None is one that JSON does not have."""
    if type_.startswith("*"):
        return "<nil>" if value is None else _text(type_[1:], value)
    definition = _types().get(type_, type_)
    if isinstance(definition, list):
        return f"{{{' '.join(f'{name}:{_field(value or {}, key, each)}' for name, key, each in definition)}}}"
    if definition.startswith("[]"):
        return "<nil>" if value is None else f"[{' '.join(_text(definition[2:], each) for each in value)}]"
    if definition.startswith("map["):
        element = definition.partition("]")[2]
        return "<nil>" if value is None else f"map[{' '.join(f'{key}:{_text(element, value[key])}' for key in sorted(value))}]"
    if type_ in SPECIAL:
        return SPECIAL[type_](value)
    if value is None:
        return EMPTY.get(type_, "")
    return str(value).lower() if isinstance(value, bool) else str(value)


def _field(struct: Object, key: str, type_: str) -> str:
    return _typed(type_, struct.get(key) if key else struct)


def _quantity(value: str | None) -> str:
    """A Quantity: an integer and a power of ten. It also keeps the text from which it was read."""
    number, scale, form = 0, 0, ""
    if value is not None and (found := QUANTITY.fullmatch(str(value))):
        sign, whole, fraction, binary, decimal = found.groups()
        number, scale, form = int(f"{sign}{whole}{fraction}" if whole + fraction else "0"), -len(fraction), "DecimalSI"
        if binary:
            number, form = number * 1024 ** ("KMGTPE".index(binary[0]) + 1), "BinarySI"
        elif decimal and decimal in POWERS:
            scale += 3 * (POWERS.index(decimal) - 3 + (decimal in "kMGTPE"))
        elif decimal:
            scale, form = scale + int(decimal[1:]), "DecimalExponent"
    amount = f"{{value:(int64){number} scale:(resource.Scale){scale}}}"
    text = "" if value is None else value
    rest = f"d:(resource.infDecAmount){{Dec:(*inf.Dec)<nil>}} s:(string){text} Format:(resource.Format){form}"
    return f"{{i:(resource.int64Amount){amount} {rest}}}"


def _int_or_string(value: int | str | None) -> str:
    number, text = (0, value) if isinstance(value, str) else (value or 0, "")
    return f"{{Type:(intstr.Type){int(isinstance(value, str))} IntVal:(int32){number} StrVal:(string){text}}}"


SPECIAL: dict[str, Callable[[Any], str]] = {
    "v1.Time": lambda _: NO_TIME,
    "resource.Quantity": _quantity,
    "intstr.IntOrString": _int_or_string,
}
