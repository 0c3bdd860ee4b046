"""Turns comments of Go sources into the descriptions that Kubernetes' OpenAPI documents have (kube-openapi, pkg/generators)."""

import json
import re
from collections.abc import Mapping

LINE = re.compile(r"^\s*// ?(.*?)\s*$", re.MULTILINE)
CONSTANT = re.compile(r'^((?:[ \t]*//.*\n)*)\s*(?:const )?(\w+) +(?:(\w+) += |= (\w+)\()("[^"]*"|v1\.\w+)', re.MULTILINE)
OF_OTHER_PACKAGES = {"v1.IPv4Protocol": '"IPv4"', "v1.IPv6Protocol": '"IPv6"'}
"""Constants that are the values of other ones."""
NO_VALUES: Mapping[str, str] = {}


def described(comment: str, values: Mapping[str, str] = NO_VALUES) -> str:
    """The description of a type or a field, with those of its values (openapi.go, generateDescription)."""
    lines = [*_lines(comment), *(["", "Possible enum values:", *sorted(values.values())] if values else [])]
    text = ""
    for line in lines[: lines.index("---")] if "---" in lines else lines:
        if not line:
            text = f"{text[:-1]}\n\n"
        elif line.startswith((" ", "\t")) and not line.lstrip(" ").startswith(("TODO", "+")):
            text = f"{text[:-1]}\n{line}\n"
        elif not line.lstrip(" ").startswith(("TODO", "+")):
            text += f"{line} "
    return text.strip()


def is_enum(comment: str) -> bool:
    """Whether the comment of a type says that its constants are all values."""
    return "+enum" in _lines(comment)


def is_required(comment: str, options: str) -> bool:
    """Whether clients have to give a field with these options in JSON (openapi.go, isOptional)."""
    lines = _lines(comment)
    return "+required" in lines or not ("+optional" in lines or "omitempty" in options)


def constants(source: str) -> dict[str, dict[str, str]]:
    """The constants of each type, and their descriptions: the longest of equal ones (enum.go)."""
    found: dict[str, dict[str, str]] = {}
    for comment, name, declared, converted, constant in CONSTANT.findall(source):
        type_, value = declared or converted, json.loads(OF_OTHER_PACKAGES.get(constant, constant))
        text = " ".join(" ".join(_lines(comment)).strip().removeprefix(name).split())
        line = f" - `{json.dumps(value)}` {text}".rstrip()
        found.setdefault(type_, {})[value] = max(found.get(type_, {}).get(value, ""), line, key=len)
    return found


def _lines(comment: str) -> list[str]:
    """The lines of a comment, as Go's CommentGroup.Text returns them."""
    return re.sub(r"\n{3,}", "\n\n", "\n".join(LINE.findall(comment)).strip("\n")).split("\n")
