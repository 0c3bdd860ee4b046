"""What results say about a partial implementation: its features, and which of its differences the user has accepted.

What an implementation does not serve is neither right nor wrong. Engines skip the steps that need it, and put the properties
that it leaves unchecked outside their claim.
"""

from collections.abc import Iterable
from enum import IntEnum, StrEnum

from msgspec import UNSET, Struct, UnsetType

NOT_IMPLEMENTED = (405, 406, 415, 501)
"""The HTTP statuses with which a server says that it lacks a verb or a media type."""
NUMERIC_VERSIONS = "numeric resourceVersions"


class Support(StrEnum):
    """How an implementation serves a feature. Of several observations, the first of these counts."""

    DIFFERS = "differs"
    CONFORMS = "conforms"
    ABSENT = "absent"
    UNKNOWN = "unknown"
    """It may be served, but nothing of it could be compared."""


class Consequence(IntEnum):
    """What a difference does to a client, the worst first."""

    LOST_UPDATE = 0
    WRONG_OBJECT = 1
    FORM = 2

    @property
    def words(self) -> str:
        return self.name.lower().replace("_", " ")


class Feature(Struct, frozen=True):
    """A row in the table of an implementation's features."""

    name: str
    """A behaviour, a resource, or `RESOURCE: VERB`."""
    support: Support
    """`conforms`, `differs` or `absent`; `unknown` if nothing of it could be compared."""
    detail: str = ""
    """How it differs, or what shows that it is absent."""
    theme: str | UnsetType = UNSET
    """For recorded responses, the theme that has shown this, unless the everyday requests have."""


class AcceptedDifferences(Struct, frozen=True):
    """How a result compares with the file of `--accepted`."""

    file: str
    """That file."""
    accepted: list[str]
    """The keys of the differences that have occurred, and that it has."""
    new: list[str]
    """The keys of those that it lacks."""
    gone: list[str] = []
    """In a command's last result, its keys that no input has, although the work would have shown them."""
    is_updated: bool = False
    """Whether the file was written after this result."""
    too_wide: dict[str, list[str]] = {}
    """Its keys that would accept too much, and therefore accept nothing, each with the keys to write in its place."""


def merge_features(observations: Iterable[Feature]) -> list[Feature]:
    """Return one row for each name, those that differ first. Equal ones keep their order."""
    rows: dict[str, Feature] = {}
    for feature in sorted(observations, key=lambda feature: [*Support].index(feature.support)):
        rows.setdefault(feature.name, feature)
    return [*rows.values()]
