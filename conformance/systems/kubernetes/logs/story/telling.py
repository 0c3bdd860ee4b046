"""The entry point of `kubeproof check --object`: reads the audit logs, and returns the story of each object with a name."""

from collections.abc import Iterable, Iterator
from datetime import UTC, datetime
from math import inf
from tempfile import SpooledTemporaryFile

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CheckedTrace, Recording
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.story import ObjectStory, StoryStep
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.logs.readers.audit import AuditReader
from kubeproof.conformance.systems.kubernetes.logs.readers.components.reader import ComponentLogs
from kubeproof.conformance.systems.kubernetes.logs.readers.sources import open_source
from kubeproof.conformance.systems.kubernetes.logs.story.causes import Chain, trace_causes
from kubeproof.conformance.systems.kubernetes.logs.story.index import WriteIndex
from kubeproof.conformance.systems.kubernetes.logs.story.lives import COMPONENT_AGENTS, Life, LifeStep, Lives
from kubeproof.conformance.systems.kubernetes.logs.story.names import (
    WantedObject,
    describe_object,
    find_object,
    spell_object,
    suggest_objects,
)
from kubeproof.conformance.systems.kubernetes.logs.story.requests import CLOCK_SKEW_S, ObjectName, read_maps, read_text
from kubeproof.conformance.systems.kubernetes.logs.story.sentences import describe_disruption, describe_step, name_sender
from kubeproof.conformance.systems.kubernetes.objects.fields import at

ANSWERED = "object_is_traced"
"""The claim of a story: the logs have the object, and if they show that it was deleted, they show by whom."""
NO_AUDIT_LOG = "expected an audit log, found none: no other log says who has sent a request"
SPOOL_MEMORY_BYTES = 32 << 20
_DUTIES = {
    "kube-scheduler": "preempts a pod to make room for one with a higher priority",
    "node-controller": "deletes the pods that do not tolerate a NoExecute taint, as on an unreachable node",
    "generic-garbage-collector": "deletes an object whose owners are deleted",
    "pod-garbage-collector": "deletes pods that have ended, and those of a deleted node",
    "horizontal-pod-autoscaler": "follows metrics, which `kubectl describe hpa` prints",
}


def tell_story(wanted: WantedObject, limits: Limits, recordings: Iterable[Recording]) -> CheckedTrace:
    """Return what the audit logs among some files say about an object. Raises InvalidInput."""
    with SpooledTemporaryFile(SPOOL_MEMORY_BYTES) as spool:
        index = WriteIndex(spool, wanted.name, limits)
        for path, chunks in recordings:
            source = open_source(path, chunks, ComponentLogs(), limits)
            if source and source.reader is AuditReader:
                index.read(source)
        if not index.events:
            raise InvalidInput("--object", None, NO_AUDIT_LOG)
        lives = Lives(index)
        name = find_object(wanted, index.list_names())
        found = lives.list_named(name) if name else []
        stories = [_tell_life(life, lives) for life in found]
    reasons = [story.summary for story in stories if not story.is_answered]
    if not stories:
        reasons = [_describe_absence(wanted, index)]
    account = Account(checked=[ANSWERED], gaps=[Gap(GapKind.UNSETTLED, reason) for reason in reasons])
    remarks = [f"the log runs from {_format_time(index.start)} to {_format_time(index.end)}", *index.remarks]
    files = [source.path for source in index.sources]
    return CheckedTrace(index.events, account, remarks=remarks, details=CheckDetails(stories=stories), files=files)


def _describe_absence(wanted: WantedObject, index: WriteIndex) -> str:
    text = f"the log has no write to {wanted.kind or 'an object named'} {wanted.name}"
    if wanted.namespace:
        text += f" in the namespace {wanted.namespace}"
    if similar := suggest_objects(wanted, index.list_names()):
        text += f"; it has {', '.join(similar)}"
    return text


def _tell_life(life: Life, lives: Lives) -> ObjectStory:
    deletion = life.find_deletion()
    chains = {step: trace_causes(step, lives) for step in (life.creation, deletion) if step}
    was_replaced = life is not lives.list_named(life.name)[-1]
    doubt = _describe_doubt(life, lives, was_replaced=was_replaced)
    return ObjectStory(
        object=spell_object(life.name),
        uid=life.uid,
        summary=doubt or _summarize(life, chains),
        is_answered=not doubt,
        deleted_by=deletion.write.user if deletion and not doubt else None,
        steps=[_tell_step(step, "it", chains.get(step)) for step in life.steps],
        not_shown=[*_list_omissions(life, chains, was_replaced=was_replaced)],
    )


def _tell_step(step: LifeStep, target: str = "", chain: Chain | None = None) -> StoryStep:
    write = step.write
    return StoryStep(
        time=datetime.fromtimestamp(write.ended, UTC).isoformat(timespec="microseconds"),
        user=write.user,
        impersonated=write.impersonated,
        user_agent=write.agent,
        address=write.address,
        action=step.action,
        outcome=step.outcome,
        object=spell_object(step.life.name),
        what=describe_step(step, target),
        file=write.file,
        line=write.line,
        is_routine=step.action == "report" and not describe_disruption(step, target),
        causes=[*map(_tell_step, chain.causes)] if chain else [],
        leads=[*map(_tell_step, chain.leads)] if chain else [],
    )


def _describe_doubt(life: Life, lives: Lives, *, was_replaced: bool) -> str:
    """Return why the log does not answer who has deleted an object, or "" if it does, or if nothing suggests a deletion."""
    name = describe_object(life.name)
    deletions = life.list_deletions()
    if life.has_existed and life.find_deletion():
        return ""
    if deletions:
        senders = " or ".join(dict.fromkeys(name_sender(step.write) for step in deletions))
        return f"{senders} may have deleted {name}, but the log does not show the effect of each request"
    if not life.has_existed:
        return f"the log has no accepted write to {name}"
    is_terminating = any(at(step.after, "metadata", "deletionTimestamp") for step in life.steps)
    first = next(step.write for step in life.steps if step.outcome == "done")
    last = life.steps[-1].write
    not_found = lives.index.not_found.get(life.name, -inf)
    # Clients often look for an object just before they create it, and another server's clock may put that after the creation.
    is_missing = not_found > first.ended + CLOCK_SKEW_S or (last.code == 404 and not last.subresource)
    if was_replaced or is_terminating or is_missing or life.list_done("remove"):
        return f"{name} was deleted, but the log does not have the request that started the deletion"
    for namespace in lives.list_named(ObjectName("namespaces", "", life.name.namespace)):
        for deletion in namespace.list_deletions():
            if first.precedes(deletion.write):
                return f"{describe_step(deletion)}, but the log does not show what became of {name}"
    return ""


def _summarize(life: Life, chains: dict[LifeStep, Chain]) -> str:
    deletion = life.find_deletion()
    disruptions = [step for step in life.list_done("report") if step.write.actor == "kubelet" and describe_disruption(step, "it")]
    accepted = [step for step in life.steps if step.outcome == "done"]
    main = deletion or (disruptions or life.list_done("create", "change", "scale") or accepted)[-1]
    text = f"at {_format_time(main.write.ended)}, {describe_step(main)}"
    if main in chains and chains[main].causes:
        text += f", because {describe_step(chains[main].causes[-1])}"
    return text if deletion else f"{text}; the log has no deletion of it"


def _list_omissions(life: Life, chains: dict[LifeStep, Chain], *, was_replaced: bool) -> Iterator[str]:
    """Yield what a reader may expect of a story, but the log does not show."""
    deletion = life.find_deletion()
    if main := deletion or life.creation:
        last = [main, *chains[main].causes][-1]
        if last.write.user.startswith("system:") or last.write.agent.startswith(COMPONENT_AGENTS):
            yield f"the log does not show why {describe_step(last)}{_name_owner(last)}"
            if last.action in ("delete", "scale") and last.life.name.resource != "nodes" and last.write.actor in _DUTIES:
                yield f"in general, {last.write.actor} {_DUTIES[last.write.actor]}"
    for step in life.earlier_deletions[-1:]:
        yield f"at {_format_time(step.write.ended)}, {describe_step(step, 'an earlier object with this name')}"
    has_responses = any(step.write.response for step in life.steps)
    if life.has_existed and not life.creation:
        yield _describe_missing_creation(life, has_responses=has_responses)
    if any(step.outcome == "done" and not step.is_certain for step in life.list_deletions()):
        yield "without the body of a deletion, the log does not show whether it was a dry run"
    if any(not step.write.has_query and not step.write.user.startswith("system:") for step in life.list_done("create", "change")):
        yield "this export omits the query of a request, so it does not show whether a creation or a change was a dry run"
    if not has_responses and not any(step.write.sent for step in life.steps):
        yield "the log has no bodies for this object, so it shows neither its owners nor what a write has changed"
    finalizers = at(life.state, "metadata", "finalizers")
    # The response to the removal of the last finalizer may still have it.
    if deletion and not was_replaced and isinstance(finalizers, list) and finalizers and life.steps[-1].action != "change":
        yield f"the log does not show the removal of its finalizers: {', '.join(map(str, finalizers))}"


def _name_owner(step: LifeStep) -> str:
    owners = read_maps(step.life.find_state(step.write), "metadata", "ownerReferences")
    if not owners or step.action == "create":
        return ""
    return f"; its owner is {read_text(owners[0], 'kind')} {read_text(owners[0], 'name')}"


def _describe_missing_creation(life: Life, *, has_responses: bool) -> str:
    text = "the log does not show who created it"
    if created := read_text(life.state, "metadata", "creationTimestamp"):
        return f"{text} at {created}"
    return text if has_responses else f"{text}: that may lie before the log, and a generated name is only in the response"


def _format_time(seconds: float) -> str:
    return f"{datetime.fromtimestamp(seconds, UTC):%Y-%m-%d %H:%M:%S} UTC"
