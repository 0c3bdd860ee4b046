"""Replaces the variables of Flux's `postBuild`, such as `${replicas:=2}`, in an object.

Flux substitutes in the YAML that kustomize prints, which has no needless quotes. So `"${replicas}"` becomes a number. A variable
whose value is encrypted or outside the repository stays as it is written. That is harmless in a host name or a password;
`find_decisive` finds those that stand anywhere else.
"""

import json
import re
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from typing import Any

from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import Unavailable
from kubeproof.conformance.systems.kubernetes.inputs.parsing.yaml_bodies import NotYaml, convert_documents

VARIABLE = re.compile(r"\$\$|\$\{(\w++)((?:[^${}]|\$\{\w+\})*+)\}")
QUOTED = re.compile(r"""^[\s!"#%&'*,>@\[\]`{|}]|^[-?] |: | #|\n|[:\s]$""")
"""What makes YAML quote a text."""
OPAQUE = ("value", "args", "command", "image", "annotations", "nfs", "hostPath", "volumeAttributes", "httpHeaders")
"""The fields whose text cannot change where and when pods run."""


class Unresolved(Unavailable):
    """The objects are rendered, but variables remain in fields that may change a verdict."""


def substitute(value: Any, variables: Mapping[str, str | None], unresolved: set[str], *, is_complete: bool = True) -> Any:
    """Return a value with its variables replaced, and add those that stay to `unresolved`.

    None stands for an encrypted value. If the mapping `is_complete`, all other variables are empty.
    """

    def expand(found: re.Match[str]) -> str:
        name, operation = found.groups()
        if name is None:
            return "$"
        text = variables.get(name, "")
        if text is not None and (default := re.match(":[-=]|=", operation)):
            return text or VARIABLE.sub(expand, operation[default.end() :])
        if text is not None and (is_complete or name in variables):
            result = _apply(operation, text.replace("\n", ""))
            if result is not None:
                return result
        unresolved.add(name)
        return found[0]

    def visit(part: Any) -> Any:
        if isinstance(part, dict):
            return {VARIABLE.sub(expand, name): visit(child) for name, child in part.items()}
        if isinstance(part, list):
            return [*map(visit, part)]
        if not isinstance(part, str) or (text := VARIABLE.sub(expand, part)) == part:
            return part
        if not QUOTED.search(part):
            with suppress(NotYaml):
                return json.loads(next(convert_documents(f"key: {text}".encode(errors="replace"))))["key"]
        return text

    return visit(value)


def list_unset(text: str, variables: Collection[str]) -> tuple[str, ...]:
    """Return the variables of a text that have neither a value nor a default. Most are meant for a shell."""
    required = {name for name, operation in VARIABLE.findall(text) if name and not re.match(":[-=]|=", operation)}
    return tuple(sorted(required.difference(variables)))


def list_malformed(text: str) -> list[str]:
    """Return the variables with an index or a field, as in a script or a dashboard. Flux fails on those."""
    return sorted({name for name, operation in VARIABLE.findall(text) if operation.startswith(("[", "."))})


def find_decisive(value: Any, unresolved: Collection[str], *, is_values: bool = False) -> Iterator[str]:
    """Yield the unresolved variables that may change a verdict. In values, these may be a number or a switch."""
    if isinstance(value, dict):
        value = [child for name, child in value.items() if name not in OPAQUE]
    if isinstance(value, list):
        for child in value:
            yield from find_decisive(child, unresolved, is_values=is_values)
    elif isinstance(value, str) and (not is_values or VARIABLE.fullmatch(value)):
        yield from (name for name, _ in VARIABLE.findall(value) if name in unresolved)


def _apply(operation: str, text: str) -> str | None:
    """Return the result of one of bash's operations on a text, or None for one that is not implemented."""
    if found := re.fullmatch(r":(\d{1,9})(?::(\d{1,9}))?", operation):
        return text[int(found[1]) :][: int(found[2] or len(text))]
    if found := re.fullmatch(r"(//?)([^/#%$\\]+)/([^$\\]*)", operation):
        return text.replace(found[2], found[3], 1 if found[1] == "/" else -1)
    return {"": text, "^^": text.upper(), ",,": text.lower()}.get(operation)
