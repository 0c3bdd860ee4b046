"""`kubeproof operator --accept GROUP`: marks a group of failures as known, by adding its id to the plan's `accept` list.

The plan is a YAML or JSON file that the user maintains. Loading and dumping it would lose its comments and layout, so the id is
inserted into the text at a position that the parser reports. The result is parsed again, and written only if nothing else has
changed.
"""

import re
from collections.abc import Iterable

import yaml

from kubeproof.conformance.operators.plan import read_plan
from kubeproof.conformance.operators.properties import GROUP_ID
from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.results.result import InvalidInput

OPTION = "--accept"
KEY = "accept"


def accept(file: str, groups: Iterable[str]) -> None:
    """Add groups to a plan, unless it has them. Raises InvalidInput."""
    plan = read_plan(file)
    new = [group for group in dict.fromkeys(groups) if group not in plan.accepted]
    for group in new:
        if not GROUP_ID.fullmatch(group):
            raise InvalidInput(OPTION, None, f"expected the id of a group, such as same_state-1a2b3c, got {group!r}")
    try:
        with open(file, encoding="utf-8-sig", newline="") as source:
            text = source.read()
        for group in new:
            before = yaml.safe_load(text)
            text = insert_group(text, group)
            accepted = before.get(KEY) or []
            if isinstance(accepted, str):
                accepted = [accepted]
            if yaml.safe_load(text) != before | {KEY: [*accepted, group]}:
                raise yaml.YAMLError
    except yaml.YAMLError, ValueError:
        raise InvalidInput(file, None, f"cannot change this file safely: add {', '.join(new)} to its list `{KEY}`") from None
    if new:
        with write_atomically(file, OPTION) as target:
            target.write(text.encode())


def insert_group(text: str, group: str) -> str:
    """Return the text of a plan with a group appended to `accept`, in whichever form the plan has that key."""
    root = yaml.compose(text, yaml.SafeLoader)
    assert isinstance(root, yaml.MappingNode)  # the plan has been read
    newline = "\r\n" if "\r\n" in text else "\n"
    key, value = next((pair for pair in root.value if pair[0].value == KEY), (None, None))
    item = f'"{group}"' if root.flow_style else group  # a plan in JSON stays JSON
    if key is None or value is None:
        if root.flow_style:
            return _insert(text, root.start_mark.index + 1, f'"{KEY}": [{item}], ')
        end = root.end_mark.index
        indent = " " * root.value[0][0].start_mark.column
        start = "" if text[:end].endswith("\n") else newline
        return _insert(text, end, f"{start}{indent}{KEY}:{newline}{indent}- {item}{newline}")
    if not isinstance(value, yaml.SequenceNode):  # It is null, or one group without a list.
        if GROUP_ID.fullmatch(value.value):
            item = f"{text[value.start_mark.index : value.end_mark.index]}, {item}"
        return f"{text[: value.start_mark.index]}{'' if value.value else ' '}[{item}]{text[value.end_mark.index :]}"
    if not value.value:
        return _insert(text, value.start_mark.index + 1, item)
    last = value.value[-1].end_mark.index
    if value.flow_style:
        return _insert(text, last, f", {item}")
    line_end = last + len(re.split(r"\r?\n", text[last:], maxsplit=1)[0])
    dash = re.findall(r"^ *- ", text[:last], re.MULTILINE)[-1]
    return _insert(text, line_end, f"{newline}{dash}{item}")


def _insert(text: str, index: int, new: str) -> str:
    return text[:index] + new + text[index:]
