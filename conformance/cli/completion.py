"""Tab completion for bash, zsh and fish.

Ids and settings come from the glossary (manual.py), since importing the models would take seconds. Files are offered where no
name matches.
"""

import glob
import os
import shlex
from collections.abc import Callable, Iterable
from functools import partial

import click
from click.shell_completion import BashComplete, CompletionItem, FishComplete, ShellComplete, ZshComplete, add_completion_class

from kubeproof.conformance.cli import manual

Complete = Callable[[click.Context, click.Parameter, str], list[CompletionItem]]


def make_completer(names: Callable[[], Iterable[str]], *, or_files: bool = False) -> Complete:
    """Return a callback for `shell_complete`. The names are loaded only when the user presses Tab."""

    def complete(_context: click.Context, _parameter: click.Parameter, incomplete: str) -> list[CompletionItem]:
        items = _select(names(), incomplete)
        if items and or_files:  # Bash offers either words or its own files, but never both.
            paths = sorted(glob.glob(f"{glob.escape(incomplete)}*"))
            # Bash would insert the others without quotes.
            items += [CompletionItem(path + "/" if os.path.isdir(path) else path) for path in paths if shlex.quote(path) == path]
        return items

    return complete


def make_id_completer(kind: str, *pages: str, or_files: bool = False) -> Complete:
    """Return a callback that completes the ids of a kind in some pages of the manual, or in all."""
    return make_completer(partial(manual.list_ids, kind, *pages), or_files=or_files)


def complete_scenario(context: click.Context, parameter: click.Parameter, incomplete: str) -> list[CompletionItem]:
    """Complete a scenario or its file, or one more setting after `--set`."""
    if context.params.get("settings") and (settings := complete_setting(context, parameter, incomplete)):
        return settings
    names = [entry.ids[0] for entry in manual.list_scenarios()]
    return make_completer(lambda: names, or_files=True)(context, parameter, incomplete)


def complete_setting(context: click.Context, _parameter: click.Parameter, incomplete: str) -> list[CompletionItem]:
    """Complete KEY=VALUE for the scenarios on the command line."""
    # While an option lacks its value, click leaves the arguments unassigned.
    scenarios = ["failover"] if context.command.name == "failover" else context.params.get("scenarios") or context.args
    return select_settings(manual.list_settings(scenarios), incomplete)


def select_settings(settings: Iterable[manual.Entry], incomplete: str) -> list[CompletionItem]:
    """Return the keys that match, or the values of the only one. With several values, a shell adds no space after KEY=."""
    key = "".join(incomplete.partition("=")[:2])
    matching = {f"{entry.ids[0]}=": entry for entry in settings if f"{entry.ids[0]}=".startswith(key)}
    if len(matching) != 1:
        return _select(matching, incomplete)
    [(key, entry)] = matching.items()
    return _select([key + value for value in _list_values(entry)], incomplete)


def _list_values(setting: manual.Entry) -> list[str]:
    cells = setting.cells
    default = cells.get("default", "")
    if "choices" in cells:
        return cells["choices"].split(", ")
    if default in ("true", "false"):
        return ["true", "false"]
    if default.isdigit():
        return [default, str(int(default) + 1)]
    return [""]


def _select(names: Iterable[str], incomplete: str) -> list[CompletionItem]:
    return [CompletionItem(name) for name in dict.fromkeys(names) if name.startswith(incomplete)]


class _OrFiles(ShellComplete):
    """Completes files where nothing else fits. Click's own classes complete no argument that may also be something else."""

    def get_completions(self, args: list[str], incomplete: str) -> list[CompletionItem]:
        return super().get_completions(args, incomplete) or [CompletionItem(incomplete, type="file")]


class _Bash(_OrFiles, BashComplete):
    """Bash splits KEY=VALUE into three words, and replaces only the last (COMP_WORDBREAKS)."""

    def get_completions(self, args: list[str], incomplete: str) -> list[CompletionItem]:
        words: list[str] = []
        for word in (*args, incomplete):
            if words and (word == "=" or words[-1].endswith("=")):
                words[-1] += word
            else:
                words.append(word)
        items = super().get_completions(words[:-1], words[-1])
        if words[-1] == incomplete:
            return items
        return [CompletionItem(item.value.rpartition("=")[2], item.type) for item in items]


class _Fish(_OrFiles, FishComplete):
    pass


class _Zsh(_OrFiles, ZshComplete):
    pass


def register_shells() -> None:
    """Replace click's completion for each shell."""
    for shell in (_Bash, _Fish, _Zsh):
        add_completion_class(shell)
