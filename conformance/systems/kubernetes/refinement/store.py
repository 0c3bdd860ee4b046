"""Connects a refinement mapping to the explored clusters of model/, which are the system `control-plane`.

A mapping (see abstraction.py) follows a sequence of writes, but the explorer yields unordered transitions. Here the API servers
keep a log of all writes in their state. So for each transition, `build_store_mapping` replays the earlier log into a fresh
mapping, and then has it map the new writes. A request is served within one step, so each of these writes is due to that
request, or to what others do in between.
"""

import json
from collections.abc import Iterable, Sequence
from functools import cache
from itertools import chain
from math import inf
from typing import NamedTuple

from kubeproof.conformance.explore.system import Event, Message, Model, Step, Transition
from kubeproof.conformance.refinement.maps import First, OtherSystems, Reading, RefinementMap
from kubeproof.conformance.systems.kubernetes.model.api import FIRST_VERSION, Api, Changes, Got, Sent, Stored
from kubeproof.conformance.systems.kubernetes.model.manager import Managing
from kubeproof.conformance.systems.kubernetes.model.programs import Asked, Program, Programs, Suspended
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, is_deleted, name, namespace, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import Write, identify_actor
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import (
    STUTTER,
    Abstraction,
    MappedStep,
    freeze,
    intern_state,
    intern_step,
)
from kubeproof.impl.apiserver.storage.objects import decoded
from kubeproof.impl.client.requests import Resource


class ApiServerStep(NamedTuple):
    """A step of the API servers: the state after it, its request if it has one, and the bodies of the messages that it sends."""

    state: Stored
    sent: Sent | None = None
    sends: Sequence[object] = ()
    is_normalized: bool = False
    sender: int | None = None
    """The component that has sent the request."""

    def shows(self, revision: int) -> str:
        """Return the resourceVersion that clients get for an object of this revision."""
        return str(FIRST_VERSION if self.is_normalized else revision)

    @property
    def observed(self) -> list[float]:
        """The latest revision in the cache of each API server. Server 0 does not lag."""
        return [inf, *[FIRST_VERSION + 1 + max(numbers, default=-1) for numbers in self.state.seen]]


class StoreAbstraction(Abstraction):
    """A mapping whose steps are `ApiServerStep`. It may also map the steps of other components, such as a controller."""

    def list_uncovered_components(self, programs: Sequence[Program]) -> list[str]:  # noqa: ARG002
        """Return what the specification does not cover of the components."""
        return []

    def lacks_for_goals(self, programs: Sequence[Program]) -> list[str]:  # noqa: ARG002
        """Return what the liveness theorems need, and these components lack."""
        return []

    def covers(self, program: Program) -> bool:  # noqa: ARG002
        """Whether the specification also describes a component."""
        return False

    def explain_other(self, taken: Transition) -> MappedStep:  # noqa: ARG002
        """Map a step of a component that the specification `covers`."""
        return STUTTER


def build_store_mapping(mapping_class: type[StoreAbstraction]) -> RefinementMap:
    """Return the RefinementMap for a mapping class, as catalogue.py lists it. An extra first step creates the initial objects."""

    def leaves_out(model: Model) -> list[str]:
        if not isinstance(model.system, Programs):
            return [OtherSystems.than("control-plane")]
        abstraction = mapping_class(_decode((_list_initial_objects(_find_api(model.system)),)))
        return abstraction.list_uncovered_components(model.system.programs) or abstraction.list_uncovered()

    def read(model: Model, taken: Iterable[Transition]) -> Reading:
        assert isinstance(model.system, Programs)
        api = _find_api(model.system)
        programs = model.system.programs
        decode = cache(_decode)
        initial_objects = _list_initial_objects(api)
        api_index = programs.index(api)
        setup = api_index, None, Event("set up"), Step(api.initial())
        covered_components = [index for index, program in enumerate(programs) if mapping_class(()).covers(program)]
        steps = [step for step in taken if step[0] in (api_index, *covered_components)]
        logs = sorted({step.state.log for *_, step in (setup, *steps) if isinstance(step.state, Stored)}, key=repr)
        # These are the distinct writes of all explored behaviours.
        writes = [*{repr(write): write for log in logs for write in decode((initial_objects, *log))}.values()]
        shared_mapping = mapping_class(writes)

        @cache
        def explain(transition: Transition) -> MappedStep:
            component, before, cause, (after, sends, *_) = transition
            if not isinstance(after, Stored):
                return shared_mapping.explain_other(transition) if component in covered_components else STUTTER
            body = cause.body if isinstance(cause, Message) else None
            sent = body.request if isinstance(body, Asked) and isinstance(body.request, Sent) else None
            abstraction = mapping_class(writes)
            past = list[Write]()
            if isinstance(before, Stored):
                past = decode((initial_objects, *before.log))
                abstraction.resume(past, ApiServerStep(before, sent))
            log = _unmerge(api, before, after) if api.is_normalized and isinstance(before, Stored) else after.log
            new = decode((initial_objects, *log))[len(past) :]
            if sent:
                new = [write._replace(actor=identify_actor(sent.agent), request=sent.to_request()) for write in new]
            bodies = [message.body for message in sends]
            sender = body.caller if isinstance(body, Asked) else None
            return abstraction.take(new, ApiServerStep(after, sent, bodies, api.is_normalized, sender))

        world = shared_mapping.build_world({*map(explain, (setup, *steps))})
        start = First(intern_state(freeze(shared_mapping.compute_state())), frozenset())
        return Reading(world, [start], steps, lambda step: intern_step(explain(step)), [setup], progress=mapping_class.progress)

    def lacks_for_goals(model: Model) -> list[str]:
        assert isinstance(model.system, Programs)
        return mapping_class(()).lacks_for_goals(model.system.programs)

    return RefinementMap(mapping_class.specification, leaves_out, read, lacks_for_goals)


def _find_api(system: Programs) -> Api:
    """Return the API servers."""
    return next(program for program in system.programs if isinstance(program, Api))


def list_requests(taken: Transition) -> list[Sent]:
    """Return the API requests that a component sends in a step."""
    requests = [message.body.request for message in taken[3].sends if isinstance(message.body, Asked)]
    return [request for request in requests if isinstance(request, Sent)]


def list_cached(state: object, resource: Resource) -> list[Object]:
    """Return the objects in a manager's cache, which does not change during a sync."""
    idle = state.before if isinstance(state, Suspended) else state
    if not isinstance(idle, Managing) or idle.workers is None:
        return []
    return [json.loads(text) for _, text in dict(idle.workers.view).get(resource, ())]


def list_known(busy: Suspended, resource: Resource, kind: str) -> list[Object]:
    """Return the objects as a manager knows them in the midst of a sync: its cache, updated by the responses so far."""
    known = {uid(value): value for value in list_cached(busy, resource)}
    for body in [reply.answer.body for reply in busy.answers if isinstance(reply.answer, Got)]:
        if body.get("kind") == f"{kind}List":
            known = {uid(value): value for value in body["items"]}
        elif body.get("kind") == kind:
            known[uid(body)] = body
    return [*known.values()]


def format_object_path(write: Write) -> str:
    """Return the key of a written object, such as pods/default/web."""
    return "/".join(filter(None, (write.kind, namespace(write.value), name(write.value))))


def sets_deletion_timestamp(write: Write) -> bool:
    """Whether an object gets its deletion timestamp. One of the first objects may have it from the start."""
    return write.new is not None and is_deleted(write.new) and (write.creates or write.deletes)


def _list_initial_objects(api: Api) -> Changes:
    return tuple(sorted(api.first.items()))


def _unmerge(api: Api, before: Stored, after: Stored) -> tuple[Changes, ...]:
    """Return the log of `before`, extended by the difference to `after`. A normalized state has merged its log into one entry."""
    old, new = ({**api.first, **dict(chain(*state.log))} for state in (before, after))
    return *before.log, tuple([(key, new.get(key)) for key in sorted(old | new) if old.get(key) != new.get(key)])


def _decode(log: tuple[Changes, ...]) -> list[Write]:
    """Return the writes of a log. A record of an allocated address gets a name, and its key as its UID."""
    writes = list[Write]()
    objects = dict[str, Object | None]()
    for revision, changes in enumerate(log, FIRST_VERSION):
        for key, data in changes:
            _, _, kind, *path = key.split("/")
            new = decoded(data.encode(), revision) if data else None
            if new is not None:
                new["metadata"] = {"uid": key} | new["metadata"] | {"name": "".join(path[-1:])}
            old = objects.get(key)
            is_replaced = old and new and uid(old) != uid(new)  # in a normalized state
            pairs = [(old, None), (None, new)] if is_replaced else [(old, new)]
            writes += [Write("", kind, *pair, revision=revision) for pair in pairs]
            objects[key] = new
    return writes
