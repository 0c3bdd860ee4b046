"""Evaluates Go templates that have only fields, texts, comparisons and `if`.

Most templates of values have no more. A start of Helm for each release and environment would take much of a check's time.
"""

import json
import re
from typing import Any

from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import get_mapping
from kubeproof.conformance.systems.kubernetes.objects.references import Json

SPACE = " \t\r\n"
ACTION = re.compile(r"\{\{(- )?([^{}]*?)( -)?\}\}")
TOKEN = re.compile(r'(?:"[^"\\\n]*"|[\w.]+|\))(?![^ )])|\(|[^ ]+')
TEXT = re.compile(r'"[^"\\\n]*"')
FIELD = re.compile(r"(?:\.[A-Za-z_]\w*)+")
INDEX = re.compile(r"0|[1-9][0-9]{0,8}")
FUNCTIONS = ("eq", "ne", "not", "and", "or", "index")


class _NotSimple(Exception):
    """The template needs more of the language, or has an error."""


def evaluate_simple(template: str, parameters: Json) -> str | None:
    """Return the output of a template, or None unless it is simple and correct in all its branches."""
    try:
        parts = _split(template)
        output, ending = _evaluate_block(parts[::-1], parameters)
    except _NotSimple, RecursionError:
        return None
    return None if ending else output


def _split(template: str) -> list[str | list[str]]:
    """Return the texts of a template, and between them the tokens of its actions."""
    parts: list[str | list[str]] = []
    start = 0
    trimmed = ""
    for action in ACTION.finditer(template):
        text = template[start : action.start()]
        if text.endswith("{"):  # Go starts the action at that brace.
            raise _NotSimple
        parts += [text.lstrip(trimmed).rstrip(SPACE if action[1] else ""), TOKEN.findall(action[2])]
        start = action.end()
        trimmed = SPACE if action[3] else ""
    return [*parts, template[start:].lstrip(trimmed)]


def _evaluate_block(stack: list[str | list[str]], parameters: Json) -> tuple[str, list[str]]:
    """Consume parts up to an `else` or `end`. Return their output, and the tokens of that action."""
    output = ""
    while stack:
        match stack.pop():
            case str(text):
                if "{{" in text:
                    raise _NotSimple
                output += text
            case ["else" | "end", *_] as ending:
                return output, ending
            case ["if", *condition]:
                output += _evaluate_branches(condition, stack, parameters)
            case list(tokens):
                output += _print(_evaluate(tokens, parameters))
    return output, []


def _evaluate_branches(condition: list[str], stack: list[str | list[str]], parameters: Json) -> str:
    output, ending = _evaluate_block(stack, parameters)
    otherwise = ""
    if ending[:2] == ["else", "if"]:
        otherwise = _evaluate_branches(ending[2:], stack, parameters)
    else:
        if ending == ["else"]:
            otherwise, ending = _evaluate_block(stack, parameters)
        if ending != ["end"]:
            raise _NotSimple
    return output if _evaluate(condition, parameters) else otherwise


def _print(value: object) -> str:
    if isinstance(value, dict | list | None):
        raise _NotSimple
    return value if isinstance(value, str) else json.dumps(value)


def _evaluate(tokens: list[str], parameters: Json) -> Any:
    stack = [")", *reversed(tokens)]
    value = _evaluate_call(stack, parameters)
    if stack:
        raise _NotSimple
    return value


def _evaluate_call(stack: list[str], parameters: Json) -> Any:
    """Consume tokens up to the closing parenthesis, and return their value."""
    function = stack.pop() if stack[-1] in FUNCTIONS else None
    arguments: list[Any] = []
    while stack:
        token = stack.pop()
        if token == ")":
            return _call(function, arguments)
        arguments.append(_evaluate_call(stack, parameters) if token == "(" else _read_operand(token, parameters))
    raise _NotSimple


def _read_operand(token: str, parameters: Json) -> Any:
    if TEXT.fullmatch(token) or INDEX.fullmatch(token):
        return json.loads(token, strict=False)
    if FIELD.fullmatch(token):
        *path, name = token[1:].split(".")
        if name in (parent := get_mapping(parameters, *path)):
            return parent[name]
    raise _NotSimple


def _call(function: str | None, arguments: list[Any]) -> Any:
    match function, arguments:
        case None, [value]:
            return value
        case "eq", [str(left), str(right)]:
            return left == right
        case "ne", [str(left), str(right)]:
            return left != right
        case "not", [value]:
            return not value
        case "and", [*others, last]:
            return next((value for value in others if not value), last)
        case "or", [*others, last]:
            return next((value for value in others if value), last)
        case "index", [list(items), position] if type(position) is int and 0 <= position < len(items):
            return items[position]
    raise _NotSimple
