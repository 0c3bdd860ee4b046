"""Says in a sentence what each guard of a shipped specification requires, for users who meet its name in a result.

guards.toml has a table for each specification. A key is the name of a guard, or ACTION.GUARD if actions use that name for
different conditions.
"""

import tomllib
from functools import cache
from pathlib import Path


@cache
def load_guard_sentences() -> dict[str, dict[str, str]]:
    """Return the sentences by specification and key."""
    return tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))


def get_guard_sentence(spec: str, action: str, guard: str) -> str:
    """Return the sentence of a guard, or nothing if it has none."""
    sentences = load_guard_sentences().get(spec, {})
    return sentences.get(f"{action}.{guard}") or sentences.get(guard, "")
