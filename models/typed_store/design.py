"""A design: the kinds, decisions and properties that a user declares, and the decisions of its environment."""

from collections.abc import Callable, Collection, Iterator
from dataclasses import replace
from functools import partial
from typing import Any

from kubeproof.models.logic.actions import sentence_of
from kubeproof.models.logic.formulas import TRUE, Formula, LanguageError
from kubeproof.models.logic.signatures import read_annotations, read_parameters
from kubeproof.models.typed_store.decisions import (
    Actor,
    Decision,
    Ending,
    FaultClass,
    Handler,
    Hazard,
    Origin,
    Property,
    Trigger,
    Verb,
    Watch,
    find_origin,
)
from kubeproof.models.typed_store.kinds import Condition, Kind, Past, read_words, select
from kubeproof.models.typed_store.reconcile import Reconcile, record
from kubeproof.models.typed_store.scopes import is_never_collected
from kubeproof.models.typed_store.terms import (
    Exists,
    Field,
    Name,
    Object,
    ValueType,
    Variable,
    Version,
    check_condition,
    find_variables,
    walk,
)

Declaration = Callable[..., Any]
_UNSTATED = (Actor.CONTROLLER,)
"""The default of `by`, which is told from a choice of the user by its identity."""


class Design:
    """The design of one controller or of several, which `kubeproof prove` checks for any number of objects and leaders.

    `fenced` assumes that nothing is written between a live read and the next write of its decision. No cluster guarantees that.
    `sender` is the user name or user agent that the real controller has in an audit log.
    """

    def __init__(self, name: str, sentence: str = "", *, fenced: bool = False, sender: str = "") -> None:
        for option, text in {"name": name, "sentence": sentence, "sender": sender}.items():
            if not isinstance(text, str):
                raise LanguageError(f"{option}: expected one text, got {text!r}")
        self.name = name
        self.sentence = sentence
        self.is_fenced = fenced
        self.sender = sender
        self.origin = find_origin()
        self.kinds: dict[str, Kind] = {}
        self.decisions: dict[str, Decision] = {}
        """Those that the user has written. `list_decisions` adds the environment's."""
        self.properties: dict[str, Property] = {}
        self.goals: dict[str, Property] = {}
        self.unproven: list[str] = []
        """The names of the goals that a proof omits."""
        self.hazards: dict[str, Hazard] = {}
        """By the name of their property or goal."""
        self.watches: list[Watch] = []
        """Without any, the controller is assumed to notice every change, and a proof is conditional if that is unusual."""
        self._type_names = {Name.name}

    # ---- types

    def value(self, name: str, *choices: str) -> ValueType:
        """Declare a type of opaque values, such as addresses. With `choices` it is an enumeration, such as the phases."""
        if not all(isinstance(choice, str) and choice for choice in choices) or len(set(choices)) < len(choices):
            raise LanguageError(f'{name}: expected different texts, as in design.value("Phase", "Pending", "Bound")')
        return ValueType(self._take_type_name(name), choices)

    def kind(
        self,
        label: str,
        /,
        *,
        name: object = Name,
        namespaced: bool = False,
        cluster_scoped: bool = False,
        owner: Kind | None = None,
        users: Collection[str] | None = None,
        resource: str = "",
        selector: str = "",
        template: str = "",
        status_subresource: bool = True,
    ) -> Kind:
        """Declare a kind of Kubernetes objects.

        `name` is the type of their names. Unless they are `namespaced` or `cluster_scoped`, all are in one namespace.
        With an `owner`, they have a field of that name, and the garbage collector deletes them after their owner.
        `users` may "create" and "delete" them. Without `users`, a goal that needs such an object must survive its deletion.
        `resource`, `selector` and `template` say which real objects are meant, and how their names are made.
        """
        self.kinds[label] = Kind(
            self._take_type_name(label),
            name=name,
            namespaced=namespaced,
            cluster_scoped=cluster_scoped,
            owner=owner,
            users=users,
            resource=resource,
            selector=selector,
            template=template,
            status_subresource=status_subresource,
        )
        return self.kinds[label]

    def external(self, label: str, /, *, name: object = Name, owner: Kind | None = None, users: Collection[str] = ()) -> Kind:
        """Declare a kind of resources outside the cluster, such as buckets. An `owner` is only a tag: nothing collects them."""
        self.kinds[label] = Kind(
            self._take_type_name(label), name=name, namespaced=False, owner=owner, users=users, is_external=True
        )
        return self.kinds[label]

    def _take_type_name(self, name: str) -> str:
        if not isinstance(name, str) or not name.isidentifier():
            raise LanguageError(f"expected a name such as 'Claim', got {name!r}")
        if name in self._type_names:
            raise LanguageError(f"{self.name} already has a kind or type {name}")
        self._type_names.add(name)
        return name

    # ---- decisions

    def controller(
        self,
        function: Declaration | None = None,
        *,
        no_retry_after: Collection[str] = (),
        polls: bool = False,
        requeues: bool = False,
        reconciler: str = "",
    ) -> Any:
        """Declare a decision of a controller (decorator): what it reads, and what it then writes.

        The options matter only for goals. `no_retry_after` has the endings after which the controller waits for the next event:
        "error", "conflict" or "success". A decision that `polls` needs no event, since a timer or another controller takes it.
        After one that `requeues`, the code goes on or enqueues its object again. `reconciler` names one of several controllers.
        """
        endings = frozenset(map(Ending, read_words(no_retry_after, tuple(Ending), "no_retry_after")))
        for option, value in ("polls", polls), ("requeues", requeues):
            if not isinstance(value, bool):
                raise LanguageError(f"{option}: expected True or False, got {value!r}")
        if requeues and (polls or Ending.SUCCESS in endings):
            raise LanguageError('a decision that requeues neither polls nor has no_retry_after=["success"]: remove one of them')
        _check_reconciler(reconciler)
        if polls and endings:
            raise LanguageError("a decision that polls is always tried again: remove `polls` or `no_retry_after`")
        if function is None:
            return partial(self.controller, no_retry_after=endings, polls=polls, requeues=requeues, reconciler=reconciler)
        decision = self._declare_decision(function, Actor.CONTROLLER)
        self.decisions[decision.name] = replace(
            decision, no_retry_after=endings, polls=polls, requeues=requeues, reconciler=reconciler
        )
        return self.decisions[decision.name]

    def watch(
        self,
        kind: Kind,
        /,
        *,
        fields: Collection[str] | None = None,
        events: Collection[str] = tuple(Verb),
        where: Condition | None = None,
        enqueues: Kind | None = None,
        handler: Callable[[Any, Any], Formula] | None = None,
        reconciler: str = "",
    ) -> None:
        """Declare that the controller runs when an object of a kind changes. Without any watch, it has the usual ones.

        Its predicates are the `events` among "create", "update" and "delete", the `fields` of which an update must change one,
        and a condition `where` on the object. An event enqueues the object itself or its owner, unless it `enqueues` all objects
        of a kind, or those for which `handler(changed, enqueued)` holds. `reconciler` names one of several controllers.
        """
        if not isinstance(kind, Kind) or self.kinds.get(kind.label) is not kind:
            raise LanguageError(f"watch: expected a kind of this design ({', '.join(self.kinds)}), got {kind!r}")
        if kind.is_external:
            raise LanguageError(f"watch: {kind.label} is outside the cluster; give the decisions that read it polls=True")
        version = Version(kind.label.lower(), kind)
        condition = select(version, where, {})
        if _reads_others(condition, version):
            raise LanguageError("watch: `where` can read only the object of the event")
        verbs = tuple(map(Verb, read_words(events, tuple(Verb), "watch: events")))
        compared = None if fields is None else tuple(map(kind.get_field, read_words(fields, [*kind.fields], "watch: fields")))
        _check_reconciler(reconciler)
        mapping = None if enqueues is None and handler is None else self._read_handler(version, enqueues, handler)
        self.watches.append(Watch(version, condition, verbs, compared, find_origin(), mapping, reconciler))

    def _read_handler(self, version: Version, kind: Kind | None, function: Callable[[Any, Any], Formula] | None) -> Handler:
        if not isinstance(kind, Kind) or self.kinds.get(kind.label) is not kind:
            raise LanguageError(f"watch: enqueues: expected a kind of this design ({', '.join(self.kinds)}), got {kind!r}")
        target = Version(f"enqueued_{kind.label.lower()}", kind)
        if function is None:
            return Handler(target, TRUE)
        if not callable(function) or len(read_parameters(function)) != 2:
            raise LanguageError("watch: handler: expected a function such as `lambda secret, app: app.secret == secret.name`")
        condition = check_condition(function(Object(version), Object(target)), "watch: handler")
        if _reads_others(condition, version, target):
            raise LanguageError("watch: `handler` can read only the object of the event, and the one that it enqueues")
        return Handler(target, condition)

    def user(self, function: Declaration) -> Decision:
        """Declare something that any other client may do (decorator). Its reads are true when its next write is applied."""
        return self._declare_decision(function, Actor.USER)

    def _declare_decision(self, function: Declaration, actor: Actor) -> Decision:
        name = function.__name__
        if name in self.decisions:
            raise LanguageError(f"{self.name} already has a decision {name}")
        self.decisions[name] = self._record(function, actor, name, find_origin())
        return self.decisions[name]

    def _record(self, function: Declaration, actor: Actor, name: str, origin: Origin) -> Decision:
        return record(function, Reconcile(actor, self.kinds, is_fenced=self.is_fenced), name, origin)

    def list_decisions(self) -> list[Decision]:
        """Return what users, kubelets and the garbage collector do by the declarations of the kinds, and then the decisions."""
        implied = [
            self._record(function, actor, f"{verb} {kind.label}", kind.origin)
            for kind in self.kinds.values()
            for actor, verb, function in _list_implied(kind)
        ]
        return [*implied, *self.decisions.values()]

    # ---- properties

    def invariant(self, function: Declaration) -> Property:
        """Declare a condition that holds in every state, for all stored objects of the parameters' kinds (decorator)."""
        return self._declare_property(None, (), function)

    def goal(self, function: Declaration | None = None, *, proven: bool = True) -> Any:
        """Declare a condition that holds in the end, once users and faults stop (decorator). It is written like an invariant.

        Unless it is to be `proven`, only runs are checked for it. That suits a design which omits why its code stops writing.
        """
        if not isinstance(proven, bool):
            raise LanguageError(f"proven: expected True or False, got {proven!r}")
        if function is None:
            return partial(self.goal, proven=proven)
        goal = self.properties.pop(self._declare_property(None, (), function).name)
        if goal.past or any(isinstance(part, Exists) and part.is_past for part in walk(goal.condition)):
            raise LanguageError(f"{goal.name}: a goal is about the objects that are stored in the end, so it cannot use `.past`")
        self.goals[goal.name] = goal
        if not proven:
            self.unproven.append(goal.name)
        return goal

    def on_create(self, function: Declaration | None = None, *, by: Collection[str] = (Actor.CONTROLLER,)) -> Any:
        """Declare a condition for each creation (decorator). The first parameter is the new object."""
        return self._declare_rule(Verb.CREATE, by, function)

    def on_update(self, function: Declaration | None = None, *, by: Collection[str] = (Actor.CONTROLLER,)) -> Any:
        """Declare a condition for each update or patch (decorator). The first parameters are the object before and after it."""
        return self._declare_rule(Verb.UPDATE, by, function)

    def on_delete(self, function: Declaration | None = None, *, by: Collection[str] = _UNSTATED) -> Any:
        """Declare a condition for each deletion (decorator). The first parameter is the object that the request hits.

        Without `by`, a proof is conditional unless it also covers the garbage collector's deletions.
        """
        return self._declare_rule(Verb.DELETE, by, function)

    def hazard(
        self, function: object = None, /, *, when: Collection[str] = (FaultClass.STALE_CACHE,), cause: str = "", advice: str = ""
    ) -> Callable[[Property], Property]:
        """Declare that a fault is known to break the property or goal below (decorator), with the `cause` and an `advice`.

        `when` has some of "stale-cache", which includes a late write, "restart" and "error". A violation that needs such a fault
        is reported without failing the result. One that needs another fault, or none, still fails.
        """
        if function is not None or not all(isinstance(text, str) and text.strip() for text in (cause, advice)):
            raise LanguageError('hazard: expected two texts, as in @design.hazard(cause="its cache lags", advice="wait")')
        classes = frozenset(map(FaultClass, read_words(when, tuple(FaultClass), "hazard: when")))
        if not classes:
            raise LanguageError(f"hazard: when: expected at least one of {', '.join(FaultClass)}")
        return partial(self._declare_hazard, Hazard(classes, cause, advice, find_origin()))

    def _declare_hazard(self, hazard: Hazard, claim: Property) -> Property:
        if claim not in (*self.properties.values(), *self.goals.values()):
            raise LanguageError("hazard: expected a property or goal, so put it above a decorator such as `@design.invariant`")
        if claim.name in self.hazards:
            raise LanguageError(f"{claim.name} is already a hazard")
        self.hazards[claim.name] = hazard
        return claim

    def _declare_rule(self, verb: Verb, by: Collection[str], function: Declaration | None) -> Any:
        actors = tuple(map(Actor, read_words(by, (Actor.CONTROLLER, Actor.USER, Actor.COLLECTOR), "by")))
        declare = partial(self._declare_property, verb, actors, names_actors=by is not _UNSTATED)
        return declare if function is None else declare(function)

    def _declare_property(
        self, verb: Verb | None, actors: tuple[Actor, ...], function: Declaration, *, names_actors: bool = True
    ) -> Property:
        name = function.__name__
        if name in self.properties or name in self.goals:
            raise LanguageError(f"{self.name} already has a property {name}")
        annotations = read_annotations(function)
        parameters = [self._read_parameter(name, key, annotation) for key, annotation in annotations.items()]
        arguments = [Object(each) if isinstance(each, Version) else each for each in parameters]
        condition = check_condition(function(*arguments), name)
        if foreign := find_variables(condition) - set(parameters):
            raise LanguageError(f"{name}: {min(each.name for each in foreign)} is none of its parameters")
        past = frozenset(each for each in parameters if isinstance(each, Version) and isinstance(annotations[each.name], Past))
        trigger = None
        if verb is not None:
            trigger, parameters = _split_trigger(name, verb, actors, parameters)
            trigger = replace(trigger, names_actors=names_actors)
        self.properties[name] = Property(name, sentence_of(function), tuple(parameters), past, condition, trigger, find_origin())
        return self.properties[name]

    def _read_parameter(self, function: str, name: str, annotation: object) -> Version | Variable:
        kind = annotation.kind if isinstance(annotation, Past) else annotation
        if isinstance(kind, Kind) and self.kinds.get(kind.label) is kind:
            return Version(name, kind)
        if isinstance(annotation, ValueType):
            return Variable(name, annotation)
        raise LanguageError(f"{function}: annotate the parameter {name} with a kind or type of this design, as in {name}: Claim")


def _check_reconciler(name: object) -> None:
    if not isinstance(name, str):
        raise LanguageError(f"reconciler: expected a name such as 'issuer', got {name!r}")


def _reads_others(condition: Formula, *versions: Version) -> bool:
    return bool(find_variables(condition) - set(versions)) or any(isinstance(part, Exists) for part in walk(condition))


def _split_trigger(
    name: str, verb: Verb, actors: tuple[Actor, ...], parameters: list[Version | Variable]
) -> tuple[Trigger, list[Version | Variable]]:
    """Return the trigger that the first parameters stand for, and the other parameters."""
    count = 2 if verb is Verb.UPDATE else 1
    versions = [each for each in parameters[:count] if isinstance(each, Version)]
    if len(versions) < count or versions[0].kind is not versions[-1].kind:
        example = "old: Claim, new: Claim" if verb is Verb.UPDATE else "claim: Claim"
        raise LanguageError(f"{name}: expected the written object first, as in ({example})")
    old = None if verb is Verb.CREATE else versions[0]
    new = None if verb is Verb.DELETE else versions[-1]
    return Trigger(verb, versions[0].kind, actors, old, new), parameters[count:]


def _list_implied(kind: Kind) -> Iterator[tuple[Actor, str, Declaration]]:
    def choose_fields(do: Reconcile, verb: str) -> dict[str, object]:
        return {field.name: _choose_value(do, field) for field in kind.fields.values() if verb in field.users}

    def create(do: Reconcile) -> None:
        identity = {field.name: do.any(field.type) for field in kind.identity}
        do.create(kind, **identity, **choose_fields(do, "create"))

    def update(do: Reconcile) -> None:
        do.update(do.get(kind), **choose_fields(do, "update"))

    def delete(do: Reconcile) -> None:
        do.delete(do.get(kind), precondition="resourceVersion")

    def collect(do: Reconcile) -> None:
        assert kind.owner is not None
        dependent = do.get(kind)
        do.removed(kind.owner, uid=dependent.owner)
        do.delete(dependent, precondition="uid")

    def collect_misplaced(do: Reconcile) -> None:
        """The collector looks for an owner only in the namespace of its dependent."""
        assert kind.owner is not None
        dependent = do.get(kind)
        do.get(kind.owner, lambda owner: owner.namespace != dependent.namespace, uid=dependent.owner)
        do.delete(dependent, precondition="uid")

    def end_grace_period(do: Reconcile) -> None:
        """This may follow the deletion immediately, as it does for a pod that has no node or has ended."""
        assert kind.grace is not None
        do.update(do.get(kind, None, live=False, deleting=True, **{kind.grace.name: True}), **{kind.grace.name: False})

    if "create" in kind.users:
        yield Actor.USER, "create", create
    if any("update" in field.users for field in kind.fields.values()):
        yield Actor.USER, "update", update
    if "delete" in kind.users:
        yield Actor.USER, "delete", delete
    if kind.grace is not None:
        yield Actor.KUBELET, "end the grace period of", end_grace_period
    if kind.owner is not None and not kind.is_external and not is_never_collected(kind):
        yield Actor.COLLECTOR, "collect", collect
        if "namespace" in kind.fields and "namespace" in kind.owner.fields:
            yield Actor.COLLECTOR, "collect misplaced", collect_misplaced


def _choose_value(do: Reconcile, field: Field) -> object:
    value = do.any(field.type, optional=not field.required)
    return value if field.key_type is None else {do.any(field.key_type): value}
