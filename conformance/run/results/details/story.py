"""The fields of a result of `kubeproof check --object`."""

from typing import Literal

from msgspec import Struct

StepAction = Literal["create", "bind", "change", "scale", "report", "evict", "delete", "remove"]
StepOutcome = Literal["done", "refused", "dry-run", "unknown"]


class StoryStep(Struct):
    """A request in an audit log to write an object."""

    time: str
    """When it ended, as in RFC 3339 and in UTC."""
    user: str
    """The authenticated user."""
    impersonated: str
    """The user as whom that one has acted, if any."""
    user_agent: str
    """The program, as it calls itself."""
    address: str
    """The first of its source addresses."""
    action: StepAction
    """`report` writes the status. With `remove`, a kubelet confirms the deletion of a pod."""
    outcome: StepOutcome
    """It is `unknown` after a timeout, or if a deleted collection may not have contained the object."""
    object: str
    """The object, as `--object` takes it."""
    what: str
    """Who did what, as a sentence."""
    file: str
    """The log."""
    line: int
    """The line in it."""
    is_routine: bool
    """Whether it writes a status that announces no disruption."""
    causes: list[StoryStep]
    """For the creation and the deletion, the write that has caused it, then the cause of that one, and so on."""
    leads: list[StoryStep]
    """Writes that may lie behind the last cause, although the log does not show that."""


class ObjectStory(Struct):
    """What audit logs say about one object, from its creation to its deletion."""

    object: str
    """The object, as `--object` takes it."""
    uid: str
    """Its uid, if the logs have it."""
    summary: str
    """What became of it, as a sentence."""
    is_answered: bool
    """False if the logs leave open whether it has existed, or who has deleted it."""
    deleted_by: str | None
    """The user who has deleted or evicted it, if the logs show one."""
    steps: list[StoryStep]
    """The requests, in their order."""
    not_shown: list[str]
    """What the logs do not show."""
