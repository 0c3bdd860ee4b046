"""Tells which lines of a file may be confidential. Templates and broken files cannot be parsed, so it goes by indentation."""

import re
from collections.abc import Iterator, Sequence
from pathlib import PurePath
from typing import NamedTuple

import yaml

from kubeproof.conformance.manifests.repairs.edits import split_lines
from kubeproof.conformance.manifests.repairs.yaml_files import ACTION
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import SUFFIXES
from kubeproof.conformance.systems.kubernetes.objects.confidential import Concealer

_FIELD = re.compile(r"""["']?([\w./-]+)["']?:(?:\s+|$)(.*)""")
_COMMENT = re.compile(r"(?:^|\s)#+(.*)")
_NAMED_TEMPLATE = re.compile(r'\b(?:include|template|define) "[^"]*"')
_LITERAL = re.compile(r'["`]([^"`]*)["`]')
_OPENING = re.compile(r"(?:&\S+)?\s*[][{}]*")
_SEPARATOR = re.compile(r"^(?=---)", re.MULTILINE)
_PRIVATE_KEY = re.compile(r"^.*-BEGIN [A-Z ]*PRIVATE KEY(?s:.*?)(?:-END .*\n?|\Z)", re.MULTILINE)
_CONFIG_MAP = re.compile(r"^kind: ConfigMap\s*$", re.MULTILINE)


class _Parent(NamedTuple):
    column: int
    key: str
    is_confidential: bool


def list_confidential_lines(file: str, text: str, *, is_written: bool = False) -> set[str]:
    """Return the lines that no output may show. In a file of another format, such as `.env`, that is all.

    A line that `is_written` by a fix may be of a ConfigMap or an annotation, unless it has credentials.
    """
    if PurePath(file).suffix not in (*SUFFIXES, ".gotmpl", ".tpl", ".lock"):
        return {*split_lines(text)}
    concealer = Concealer(shows_config_maps=is_written, shows_annotations=is_written)
    keys = {line for key in _PRIVATE_KEY.findall(text) for line in split_lines(key)}
    return keys.union(*[_scan(document, concealer) for document in _SEPARATOR.split(text)])


def _scan(document: str, concealer: Concealer) -> Iterator[str]:
    kind = "ConfigMap" if _CONFIG_MAP.search(document) else ""
    parents: list[_Parent] = []
    for line in split_lines(document):
        content = line.lstrip(" \t-")
        column = len(line) - len(content)
        if ACTION.sub("", _COMMENT.sub("", content)).strip():
            parents = [parent for parent in parents if parent.column < column]
        keys = [parent.key for parent in parents if parent.column < column or content.startswith("#")]
        parts = [_COMMENT.sub("", content), *_COMMENT.findall(content)]
        is_inside = any(parent.is_confidential and parent.column < column for parent in parents)
        is_confidential = is_inside or any(_is_confidential(part.strip(" \t\r\n-,"), keys, kind, concealer) for part in parts)
        if is_confidential:
            yield line
        if field := _FIELD.match(content):
            parents.append(_Parent(column, field[1], is_confidential))
        elif content.startswith(("|", ">")):  # The text of an item is indented further than its dash.
            parents.append(_Parent(len(line) - len(line.lstrip()), "", is_confidential))


def _is_confidential(text: str, keys: Sequence[str], kind: str, concealer: Concealer) -> bool:
    text = ACTION.sub(lambda action: " ".join(_LITERAL.findall(_NAMED_TEMPLATE.sub("", action[0]))), text).strip()
    text = text.removeprefix("{{")  # This action goes on in the next line.
    path: list[str | int] = [*keys, 0]
    if field := _FIELD.match(text):
        path = [*keys, field[1]]
        text = field[2]
    if _OPENING.fullmatch(text):
        return False
    if "literals" in path or (text.startswith(("&", "!")) and not text.split()[-1].isdecimal()):
        return True  # Kustomize makes a Secret of it, or an alias may use it in any field.
    value: object = text
    if text.startswith(("{", "[")) or text in ("true", "false", "null", '""'):
        try:
            value = yaml.safe_load(text)
        except yaml.YAMLError, ValueError, RecursionError:
            return True
    if path[-1] == "value" and re.fullmatch(r"""["']?\d{1,2}%?["']?""", text):  # A parameter or a JSON patch sets a count.
        return False
    return bool(concealer.conceal(value, path, kind) != value)
