"""Writes a case as the steps that a user would take."""

import shlex
from collections.abc import Iterator

from kubeproof.conformance.systems.kubernetes.corpus.case import (
    COLD_STEPS,
    DELETE_OPTIONS,
    REFUSAL_S,
    STEP_S,
    Action,
    Bind,
    Case,
    Create,
    Delete,
    Evict,
    Patch,
    Refuse,
)
from kubeproof.conformance.systems.kubernetes.corpus.families import FAMILIES, KINDS
from kubeproof.conformance.systems.kubernetes.corpus.normal_form import encode
from kubeproof.conformance.systems.kubernetes.objects.confidential import conceal


def describe_case(case: Case) -> Iterator[str]:
    """Yield the lines of all steps."""
    components = ", ".join(FAMILIES[case.family].components)
    for step, actions in enumerate(case.steps):
        yield f"Step {step}:"
        if step in COLD_STEPS[1:]:
            yield f"  Stop {components}."
        yield from (f"  {describe_action(action)}" for action in actions)
        if step in COLD_STEPS:
            yield f"  Start {components}."
        yield f"  Wait {STEP_S} seconds."


def describe_action(action: Action) -> str:
    """Return a command of kubectl, or a sentence if it has none."""
    match action:
        case Create():
            value = conceal(action.object, kind=action.kind) | {"apiVersion": KINDS[action.kind].api_version}
            command = f"kubectl create -f - <<< {shlex.quote(encode(value))}"
            return f"{command}  # and then write this status" if value.get("status") and value["kind"] != "Node" else command
        case Patch():
            subresource = f" --subresource {action.subresource}" if action.subresource else ""
            patch = shlex.quote(encode(conceal(action.patch, kind=action.kind)))
            return f"kubectl patch {action.kind.lower()} {shlex.quote(action.name)}{subresource} --type merge -p {patch}"
        case Delete():
            flags = [f"{DELETE_OPTIONS[name]}={str(value).lower()}" for name, value in action.options.items()]
            force = ["--force"] if action.options.get("gracePeriodSeconds") == 0 else []
            return shlex.join(["kubectl", "delete", action.kind.lower(), action.name, "--wait=false", *flags, *force])
        case Bind():
            return f"Bind the pod {action.name} to the node {action.node}."
        case Evict():
            return f"Evict the pod {action.name}."
        case Refuse():
            operation, _, resource = action.what.partition(".")
            duration = "until they stop" if action.lasts else f"for {REFUSAL_S} seconds"
            return f"Forbid the components to {operation.lower()} {resource.replace('.', '/')}, {duration}."
