"""Edits the text of a file of accepted differences with tomlkit, and keeps the user's comments, order, quotes and line ends.

tomlkit's own `del` drops the comments of an entry with it, so entries are removed by copying what stays.
"""

import tomllib
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress

import tomlkit
from tomlkit.items import Array, Comment, Item, Trivia

HEADING = "# The differences that kubeproof accepts. Replace a text by your reason: --update-accepted keeps it."
REMOVED = "# No longer accepted:"
BOM = "\ufeff"


def update_text(text: str, added: Mapping[str, str], removed: Collection[str], lists: Mapping[str, Sequence[str]]) -> str:
    """Return valid TOML without the `removed` keys, with further reasons at its end, and with these lists.

    A removed reason stays as a comment, since the user may have written it, and needs it again if the difference returns.
    """
    body = text.removeprefix(BOM).replace("\r\n", "\n") or HEADING
    document = tomlkit.TOMLDocument(parsed=True)  # It then appends each item as it is, and moves no blank line.
    for key, item in tomlkit.parse(body.removesuffix("\n") + "\n").body:
        if key is not None and key.key in removed:
            for comment in _list_comments(key.key, item):
                document.add(Comment(Trivia(comment=comment)))
        else:
            document.append(key, item)
    for name in sorted(added):
        document[name] = added[name]
    for name, features in lists.items():
        present = document.setdefault(name, tomlkit.array())
        if {*present} != {*features}:
            document[name] = _update_list(present, features)
    updated = BOM * text.startswith(BOM) + document.as_string()
    return updated.replace("\n", "\r\n") if "\r\n" in text else updated


def read_removed(text: str) -> dict[str, str]:
    """Return the reasons that `update_text` has left as comments."""
    removed: dict[str, object] = {}
    for line in text.split("\n"):
        if line.lstrip().startswith(REMOVED):
            with suppress(ValueError, RecursionError):  # The user may edit a comment in any way.
                removed |= tomllib.loads(line.partition(REMOVED)[2].strip())
    return {key: reason for key, reason in removed.items() if isinstance(reason, str)}


def _list_comments(key: str, item: Item) -> list[str]:
    """Return what stays of a removed entry: its reason or the comments within its list, and the comment after it."""
    if isinstance(item, Array):
        inner = _update_list(item, ()).as_string().split("\n")[1:-1]
    else:
        inner = [f"{REMOVED} {tomlkit.dumps({key: item.unwrap()})}"]
    return [comment.strip() for comment in (*inner, item.trivia.comment) if comment]


def _update_list(present: Array, features: Sequence[str]) -> Array:
    """Return a list with a line for each of these features, and with all comments of the present one."""
    text = present.multiline(True).as_string()
    for feature in present:
        if feature not in features:
            text = text.replace(f"\n    {feature.as_string()},", "\n")
    updated = tomlkit.array(text)
    updated.extend(sorted({*features} - {*present}))
    return updated.multiline(True)
