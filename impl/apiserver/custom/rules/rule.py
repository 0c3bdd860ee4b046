"""One entry of x-kubernetes-validations, with its expressions and the field that it blames."""

import re
from functools import cached_property
from typing import Any

from kubeproof.impl.apiserver.cel.programs import CompileError, Program, compile_
from kubeproof.impl.apiserver.cel.types import BOOL, STRING, Type, optional_of
from kubeproof.impl.apiserver.custom.rules.declarations import type_of
from kubeproof.impl.apiserver.custom.structural import RULES, Schema, of_field
from kubeproof.impl.apiserver.libraries import Libraries

STEP = re.compile(r"\.([^.\[\]]+)|\['((?:[^'\\]|\\['\\])*)'\]")


class Rule:
    """Its expressions are compiled on first use, which raises CompileError."""

    def __init__(self, entry: dict[str, Any], self_type: Type, libraries: Libraries) -> None:
        self.entry, self._libraries = entry, libraries
        self.is_old_optional = bool(entry.get("optionalOldSelf"))
        self._variables = {"self": self_type, "oldSelf": optional_of(self_type) if self.is_old_optional else self_type}

    @cached_property
    def program(self) -> Program:
        """The expression that must be true."""
        return self._compiled(self.entry["rule"], BOOL, "compilation failed", "cel expression must evaluate to a bool")

    @cached_property
    def message_program(self) -> Program | None:
        """The expression that says what is wrong."""
        if not (text := self.entry.get("messageExpression")):
            return None
        return self._compiled(text, STRING, "messageExpression compilation failed", "messageExpression must evaluate to a string")

    @property
    def is_transition(self) -> bool:
        """Whether it compares with the old value."""
        return "oldSelf" in self.program.variables

    def _compiled(self, text: str, wanted: Type, failed: str, wrong_type: str) -> Program:
        try:
            program = compile_(self._libraries, text, self._variables)
        except CompileError as error:
            raise CompileError(f"{failed}: {error}") from None
        if program.type != wanted:
            raise CompileError(wrong_type)
        return program


def rules_of(schema: Schema, libraries: Libraries) -> list[Rule]:
    """Return the rules of a schema. One without a type has none."""
    self_type = type_of(schema) if schema.get(RULES) else None
    return [Rule(each, self_type, libraries) for each in schema[RULES]] if self_type else []


def blamed_field(path: str, schema: Schema) -> str | None:
    """Write a fieldPath such as .a['b'] as causes name fields. Return None unless the schema has that field."""
    field, position = "", 0
    while position < len(path):
        if not (step := STEP.match(path, position)):
            return None
        name = step[1] or re.sub(r"\\(.)", r"\1", step[2])
        if (inner := of_field(schema, name)) is None:
            return None
        field += f".{name}" if name in schema.get("properties", ()) else f"[{name}]"
        schema, position = inner, step.end()
    return field.removeprefix(".")
