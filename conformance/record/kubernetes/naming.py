"""Chooses the names that replace the namespaces of request scripts, and with them those of their cluster-scoped objects.

All names of a recording start with one prefix, by which a user finds what a killed recorder has left. A label would not do: it
would change the responses, and a script may remove it.
"""

import re
from itertools import count
from random import SystemRandom

from kubeproof.conformance.record.kubernetes.story import RequestScript

LETTERS = "ghjkmnpqrstvwxyz"
"""No UID contains these, so a name does not occur in a response by accident. A name of letters is valid wherever another is."""
PART_MAX = 52
"""The lowest limit of a name, which is that of a CronJob. Longer ones may also be shortened, or not fit into a label."""
NAME_MAX = 253


class Naming:
    """The names of one recording. Threads can share it."""

    def __init__(self) -> None:
        self.prefix = f"kubeproof{_draw(5)}"
        self._numbers = count()

    def choose(self, script: RequestScript) -> str:
        """Return a new name. If a longer one could change a response, it has the length of the script's, and lacks the prefix."""
        suffix = "".join(LETTERS[int(digit, 16)] for digit in f"{next(self._numbers):03x}")
        name = self.prefix + suffix
        name += _draw(len(script.namespace) - len(name))
        return _draw(len(script.namespace)) if _may_exceed_limit(script, name) else name


def _may_exceed_limit(script: RequestScript, name: str) -> bool:
    if len(name) == len(script.namespace):
        return False
    words = {word for line in script.lines for word in re.findall(r"[\w.-]+", line.text) if script.namespace in word}
    renamed = [word.replace(script.namespace, name) for word in words]
    return any(len(word) > NAME_MAX or any(name in part and len(part) > PART_MAX for part in word.split(".")) for word in renamed)


def _draw(length: int) -> str:
    return "".join(SystemRandom().choices(LETTERS, k=length))
