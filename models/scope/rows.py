"""The format of the tables of fields.

A table maps the name of an API type, such as batch.v1.Job, to its rows, and each row to its fields. Those are words: one that
ends with a colon is the path to the next ones, as in "spec: parallelism completions status: succeeded". A field stands for all
below it. It has several rows if, say, its value is modelled and a hypothesis excludes changes.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from kubeproof.models.logic import Hypothesis


@dataclass(frozen=True, slots=True)
class Modelled:
    """The specification has a symbol or an action for what the field means."""


@dataclass(frozen=True, slots=True)
class Irrelevant:
    """No value of the field, and no change, makes a property false."""

    reason: str


Row = Modelled | Irrelevant | Hypothesis
Table = Mapping[str, Mapping[Row, str]]

MODELLED = Modelled()
UNREAD = Irrelevant("No decision in the model depends on it.")
REPORT = Irrelevant("It only reports a state, and no decision in the model depends on it.")
OTHERS_DELETE = Irrelevant("It only decides whether and when others delete the object, and the model allows that at any time.")
DELAYS_REMOVAL = Irrelevant("It only delays the removal of the object, and the model allows any delay.")

POD = "core.v1.Pod"
NODE = "core.v1.Node"
SERVICE = "core.v1.Service"


def list_paths(words: str) -> Iterator[str]:
    """Yield the fields of a row, such as spec.parallelism."""
    prefix = ""
    for word in words.split():
        if word.endswith(":"):
            prefix = f"{word[:-1]}."
        else:
            yield prefix + word
