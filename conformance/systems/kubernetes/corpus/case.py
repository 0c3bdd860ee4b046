"""The cases of the corpus and their recordings, as files have them.

An object is named as `Pod/web-0`. One with a generated name is `Pod/web-~2`, the second with that prefix. The objects and patches
of a case have placeholders for whatever differs between runs, which normal_form.py lists.
"""

import re
from collections.abc import Iterator
from typing import Annotated, Any, Literal

from msgspec import Meta, Struct

from kubeproof.conformance.systems.kubernetes.corpus.families import FAMILIES

Object = dict[str, Any]

STEP_S = 16
"""The length of a step. It lets the first backoff of a Job's pod expire, which takes 10 seconds."""
STEPS_MAX = 9
COLD_STEPS = (0, 5)
"""The components are stopped during the actions of these steps, so they start on a given state."""
REFUSAL_S = 4
"""For so long after the actions of its step does a refusal hold, unless it lasts."""
SPAN_MAX_S = 3600
"""No recording of a case takes longer, even on a busy machine."""
Time = Annotated[float, Meta(ge=10**9, le=4 * 10**9)]
DELETE_OPTIONS = {"gracePeriodSeconds": "--grace-period", "propagationPolicy": "--cascade"}
"""The options that a deletion may have, with their flags in kubectl."""
_CASE_NAME = re.compile(r"[\w .:-]*")
_NAMESPACE = re.compile(r"zzns|z[0-9]{3,15}")
_OBJECT_NAME = re.compile(r"[\w{][\w.:~{} -]*")
"""It may have placeholders, and becomes a part of a path."""
_SORT_OF_WRITE = re.compile(r"(CREATE|UPDATE|DELETE)(\.[a-z]+){1,2}")


class _Action(Struct, frozen=True, tag_field="do", omit_defaults=True, forbid_unknown_fields=True):
    pass


class Create(_Action, frozen=True, tag="create"):
    """Creates an object, and then writes its status, if it has one."""

    object: Object

    @property
    def kind(self) -> str:
        """The kind of the object."""
        return str(self.object.get("kind"))


class Patch(_Action, frozen=True, tag="patch"):
    """Sends a JSON merge patch."""

    kind: str
    name: str
    patch: Object
    subresource: Literal["", "status", "resize"] = ""


class Delete(_Action, frozen=True, tag="delete"):
    """Deletes an object with these DeleteOptions."""

    kind: str
    name: str
    options: dict[str, int | str] = {}

    def __post_init__(self) -> None:
        if not self.options.keys() <= DELETE_OPTIONS.keys():
            raise ValueError(f"options: expected only {' and '.join(DELETE_OPTIONS)}")


class Bind(_Action, frozen=True, tag="bind"):
    """Binds a pod to a node, as a scheduler would."""

    kind: Literal["Pod"]
    name: str
    node: str


class Evict(_Action, frozen=True, tag="evict"):
    """Asks for the eviction of a pod."""

    kind: Literal["Pod"]
    name: str


class Refuse(_Action, frozen=True, tag="refuse"):
    """Makes the API server forbid one sort of the components' writes, such as `CREATE.pods` or `UPDATE.jobs.status`.

    It replaces an earlier refusal. One that `lasts` holds until the components are stopped.
    """

    what: str
    lasts: bool = False


Action = Create | Patch | Delete | Bind | Evict | Refuse
Answer = int | list[int | str]
"""The code of a response. For an invalid object, that code and the fields which the response names."""


class Case(Struct, frozen=True):
    """The actions of each step."""

    name: str
    family: str
    steps: list[list[Action]]

    def __post_init__(self) -> None:
        if self.family not in FAMILIES:
            raise ValueError(f"family: expected one of {', '.join(FAMILIES)}")
        if not 0 < len(self.steps) <= STEPS_MAX:
            raise ValueError(f"steps: expected 1 to {STEPS_MAX} steps")
        kinds = FAMILIES[self.family].kinds
        if any(not isinstance(action, Refuse) and action.kind not in kinds for actions in self.steps for action in actions):
            raise ValueError(f"steps: expected objects of the kinds {', '.join(kinds)}")


class Moments(Struct, frozen=True, omit_defaults=True, forbid_unknown_fields=True):
    """The times of a step, in seconds since 1970."""

    start: Time
    """When its actions began."""
    end: Time
    """When it was observed."""
    up: Time | None = None
    """In a cold step, when the components began to work."""
    recovery: Time | None = None
    """When a refusal ended, if one did within the step."""


class Observation(Struct, frozen=True, omit_defaults=True, forbid_unknown_fields=True):
    """What has happened in a step."""

    answers: list[Answer] = []
    """The answer to each action."""
    changes: dict[str, Object | None] = {}
    """The normal form of each object that has changed, or None if it is gone."""
    created: dict[str, int] = {}
    """The number of new objects of each kind. It includes those that are gone again."""
    events: list[str] = []
    """The Events that a kind of object has for the first time, such as `Job Warning BackoffLimitExceeded`."""
    last_writes: dict[str, float] = {}
    """The time of the last write to each kind, in seconds after the start of the step."""


class Recording(Case, frozen=True):
    """A case with what real programs have done. Each step has its moments and its observation."""

    namespace: str
    """It is replaced wherever it stands in an object, so it must be no word."""
    clock: list[Moments]
    observations: list[Observation]

    def __post_init__(self) -> None:
        super().__post_init__()
        for field, text, pattern, expected in self._list_names():
            if not pattern.fullmatch(text):
                raise ValueError(f"{field}: expected {expected}")
        if [len(observation.answers) for observation in self.observations] != [*map(len, self.steps)]:
            raise ValueError("observations: expected one for each step, with an answer for each action")
        prefixes = tuple(f"{kind}/" for kind in FAMILIES[self.family].kinds)
        if not all(key.startswith(prefixes) for observation in self.observations for key in observation.changes):
            raise ValueError(f"changes: expected keys that begin with {', '.join(prefixes)}")
        times = [time for moments in self.clock for time in (moments.start, moments.up, moments.end) if time]
        if len(self.clock) != len(self.steps) or times != sorted(times) or times[-1] - times[0] > SPAN_MAX_S:
            raise ValueError(f"clock: expected the times of each step, in their order and within {SPAN_MAX_S} seconds")

    def _list_names(self) -> Iterator[tuple[str, str, re.Pattern[str], str]]:
        """Yield each field that holds a name, with its text, its pattern, and that pattern in words."""
        yield "name", self.name, _CASE_NAME, "only letters, digits, spaces and the characters _.:-"
        yield "namespace", self.namespace, _NAMESPACE, "zzns, or a z and 3 to 15 digits"
        for step, actions in enumerate(self.steps):
            for number, action in enumerate(actions):
                field = f"steps[{step}][{number}]"
                if isinstance(action, Refuse):
                    yield (
                        f"{field}.what",
                        action.what,
                        _SORT_OF_WRITE,
                        "CREATE, UPDATE or DELETE and a resource, as in CREATE.pods",
                    )
                elif not isinstance(action, Create):
                    yield f"{field}.name", action.name, _OBJECT_NAME, "the name of an object, such as web-0 or web-~1"


def is_accepted(answer: Answer) -> bool:
    """Whether the API server has carried out an action."""
    return isinstance(answer, int) and answer < 300
