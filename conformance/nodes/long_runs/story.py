"""Words the steps of a long run. Of the calm, it tells only those that change something, and only the first of those."""

from collections.abc import Sequence

from kubeproof.conformance.nodes.long_runs.calm import FIRST_LABEL
from kubeproof.conformance.nodes.long_runs.features import FIXED
from kubeproof.conformance.nodes.long_runs.members import READ, SERVED, TICK
from kubeproof.conformance.nodes.long_runs.properties import STALLS
from kubeproof.conformance.nodes.long_runs.run import Run
from kubeproof.conformance.nodes.long_runs.steps import Step
from kubeproof.conformance.nodes.long_runs.storm import WORK
from kubeproof.conformance.nodes.narration import describe_changes
from kubeproof.conformance.nodes.node import CAMPAIGN, HEARTBEAT, PROPOSE, RESTART
from kubeproof.conformance.systems.raft.model import member as model

CALM_STEPS_SHOWN = 12
"""At each end of a long calm."""
_EVENTS = {
    CAMPAIGN: "times out",
    TICK: "lets time pass",
    HEARTBEAT: "sends heartbeats",
    PROPOSE: "gets a command",
    READ: "gets a read",
    RESTART: "crashes and restarts",
    model.CHANGE: "is asked for the change {}",
    model.TRANSFER: "is asked to hand over to member {}",
    model.WRITE: "finishes a write",
    model.WRITTEN: "finishes a write",
    model.COMPACT: "compacts its log",
}
_CHANGES = {"v": "make member {} a voter", "l": "make member {} a non-voter", "r": "remove member {}"}


def describe_start(run: Run) -> str:
    """Describe the first membership, and the options that differ from the node's defaults."""
    cluster = run.cluster
    defaults = cluster.library.options
    first = next((step.before.membership for step in cluster.history if step.before.membership.voters), None)
    options = [
        name if value is True else f"{name}={str(value).lower()}"
        for name, value in cluster.features.options.items()
        if value != defaults.get(name) and name not in (*FIXED, "spares", "learners")
    ]
    text = f"the cluster starts with {first or 'no members'}"
    return f"{text}, and the options {', '.join(options)}" if options else text


def tell_story(run: Run, key: str) -> list[str]:
    """Return a sentence for each step up to a failure."""
    failure, last_label = run.failures[key]
    steps = run.list_steps(key)
    story = [describe_step(step) for step in steps if step.label < FIRST_LABEL]
    if last_label < FIRST_LABEL:
        return story
    story.append("the messages in flight are lost, and then the faults stop")
    if failure.property in STALLS and not run.cluster.features.trials:
        return story  # The calm only repeats what the failure explains.
    calm = [describe_step(step) for step in steps if step.label >= FIRST_LABEL and (_is_news(step) or step.label == last_label)]
    return [*story, *_abridge(calm)]


def _abridge(sentences: Sequence[str]) -> Sequence[str]:
    if len(sentences) <= 2 * CALM_STEPS_SHOWN + 1:
        return sentences
    omitted = f"({len(sentences) - 2 * CALM_STEPS_SHOWN:,} further steps)"
    return [*sentences[:CALM_STEPS_SHOWN], omitted, *sentences[-CALM_STEPS_SHOWN:]]


def _is_news(step: Step) -> bool:
    before = step.before.state
    after = step.after.state
    is_request = step.event is not None and step.name in _EVENTS and step.name not in (TICK, *WORK)
    return is_request or before[:2] != after[:2] or step.before.membership != step.after.membership


def describe_step(step: Step) -> str:
    """Return the cause of a step, and what it changes."""
    clauses = [_describe_cause(step), *describe_changes(step.member, step.before.state, step.after.state)]
    if step.before.membership != step.after.membership:
        clauses.append(f"now has {step.after.membership}")
    if any(message.type == SERVED for message in step.sends):
        clauses.append("serves a read")
    if len(clauses) > 1:
        clauses[-1] = f"and {clauses[-1]}"
    return f"member {step.member} {', '.join(clauses)}"


def _describe_cause(step: Step) -> str:
    if step.packet:
        return f"receives {step.packet.message.type} from member {step.packet.sender}"
    assert step.event
    name, argument = step.event
    if name == model.CHANGE and argument != "leave":
        return f"is asked to {' and '.join(_CHANGES.get(word[0], '{}').format(word[1:]) for word in str(argument).split())}"
    if name == model.TRANSFER and not argument:
        return "is asked to hand over to any member"
    if name in _EVENTS:
        return _EVENTS[name].format(argument)
    return f"takes the event {name}" if argument is None else f"takes the event {name} ({argument})"
