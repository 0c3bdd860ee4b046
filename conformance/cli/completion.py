"""Tab completion for bash, zsh and fish.

Many arguments take either a shipped name, such as a scenario's, or a file. So known names are offered first, and files if none
matches. Importing this module registers that fallback with click.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

import click
from click.shell_completion import BashComplete, CompletionItem, FishComplete, ShellComplete, ZshComplete, add_completion_class

Complete = Callable[[click.Context, click.Parameter, str], list[CompletionItem]]


def make_completer(names: Callable[[], Iterable[str]]) -> Complete:
    """Return a callback for `shell_complete`. The names are loaded only when the user presses Tab."""

    def complete(_context: click.Context, _parameter: click.Parameter, incomplete: str) -> list[CompletionItem]:
        return [CompletionItem(name) for name in names() if name.startswith(incomplete)]

    return complete


class _OrFiles(ShellComplete):
    """Completes files where nothing else fits. Click's own classes complete no argument that may also be something else."""

    def get_completions(self, args: list[str], incomplete: str) -> list[CompletionItem]:
        return super().get_completions(args, incomplete) or [CompletionItem(incomplete, type="file")]


for shell in (BashComplete, FishComplete, ZshComplete):
    add_completion_class(type(shell.__name__, (_OrFiles, shell), {}))
