"""What only the Run of a test can say: that a request had to succeed, and what a server has sent to its store.

In other logs a failure proves nothing, since a fault may have been active. readers/trials.py collects these facts, and
rules/trials.py checks them.
"""

from dataclasses import dataclass, field
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts.objects import Fields


class Required(Fields, frozen=True):
    """The mark of a request that had to succeed. A watch had to deliver the `version`, and a write had to keep it."""

    form: str
    version: int = 0


class Delivery(NamedTuple):
    """How far a watch has come. It `is_listing` until the bookmark that ends a streaming list."""

    reached: int = 0
    is_listing: bool = False


class Trial(NamedTuple):
    """The response to a marked request, or the end of a marked watch."""

    place: int
    required: Required
    server: str
    resource: str
    verb: str
    code: int
    body: Any
    uri: str = ""
    delivery: Delivery = Delivery()


class StoreTraffic(Fields, frozen=True):
    """How many requests a server has sent on its watches of etcd."""

    server: str
    etcd_version: str
    watch_requests: int
    progress_requests: int


class EarlyDeletion(NamedTuple):
    """The response to a deletion that has the version of an earlier write, with the places of both."""

    name: str
    version: int
    written: int
    deleted: int


@dataclass(slots=True)
class Trials:
    """Those facts of all Runs. The traffic is by the place of its line."""

    requests: list[Trial] = field(default_factory=list)
    traffic: dict[int, StoreTraffic] = field(default_factory=dict)
    rejected_effects: set[int] = field(default_factory=set)
    """The revisions that are reported as the effect of a rejected write or a dry run."""
    early_deletions: dict[str, EarlyDeletion] = field(default_factory=dict)
    """The first one of each resource. From then on, the version in such a response does not tell when the object was removed."""
