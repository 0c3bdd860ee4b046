"""Explains a fault-free run that cannot get through its plan: where the cause probably is, and what to change there."""

import re
from collections.abc import Iterator

from kubeproof.conformance.operators.harness.record import Record
from kubeproof.conformance.operators.oracles import HOW_TO_ALLOW, format_harmful_denials
from kubeproof.conformance.operators.plan import Plan
from kubeproof.conformance.operators.reconciles import HOW_TO_DEFINE, UNKNOWN_KIND
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items

NODE_FIELD = re.compile(r"(node|\w+Node)(Name)?s?")
WEBHOOK_DENIAL = re.compile(r"admission webhook .* denied the request")


def explain_dead_end(plan: Plan, service_account: str | None, record: Record) -> InvalidInput:
    """Return the error for such a run. After a denial by RBAC it points at the role, unless the plan is evidently wrong."""
    _, step, message, _ = record.ending
    where = plan.file
    line = plan.lines[step - 1] if step else None
    advice = []
    if node := _find_missing_node(plan, record):
        advice.append(f"the cluster has no node {node}, so add the step `- add-node: {{name: {node}}}` before step {step}")
    if UNKNOWN_KIND.search(message):
        advice.append(HOW_TO_DEFINE)
    if denied := join_with_and(format_harmful_denials(record.denied)):
        message = f"RBAC denies the operator to {denied}; {message}"
        role = _find_main_role(plan, service_account)
        if role and not advice:
            where, line = role.origin.file, None if role.origin.is_rendered else role.origin.line
        advice.append(f"{HOW_TO_ALLOW}, such as the {role.value['kind']} {role.name}" if role else HOW_TO_ALLOW)
    if not advice and WEBHOOK_DENIAL.search(message):
        advice.append(
            f"change the object of step {step}, or add what the webhook requires to an earlier step or to `setup`; "
            "if the rejection is intended, give the step `optional: true`"
        )
    return InvalidInput(where, line, f"without any fault, {record.conceal(message)}", advice=record.conceal("; ".join(advice)))


def _find_missing_node(plan: Plan, record: Record) -> str | None:
    """Return a node that a rejected step names, and that the cluster has never had."""
    reason, step, message, _ = record.ending
    if reason != "step-rejected" or not WEBHOOK_DENIAL.search(message):
        return None
    present = {f"node-{number}" for number in range(1, plan.nodes + 1)}
    present |= {manifest.name for manifest in plan.setup if manifest.value["kind"] == "Node"}
    present |= {write.key.name for write in record.writes if write.key.resource == "nodes"}
    # A field such as `node` may also have a role or a size, so the webhook must have named its value.
    rejection = message.partition("denied the request")[2]
    return next((name for name in _list_nodes(plan.steps[step - 1].value) if name not in present and name in rejection), None)


def _list_nodes(value: object, field: str = "") -> Iterator[str]:
    if isinstance(value, dict):
        for name, child in value.items():
            yield from _list_nodes(child, str(name))
    elif isinstance(value, list):
        for child in value:
            yield from _list_nodes(child, field)
    elif isinstance(value, str) and value and NODE_FIELD.fullmatch(field):
        yield value


def _find_main_role(plan: Plan, service_account: str | None) -> Manifest | None:
    """Return the role of a service account that has the most rules."""
    account = (service_account or "").rpartition("/")[2]
    bound = [
        (at(manifest.value, "roleRef", "kind"), at(manifest.value, "roleRef", "name"))
        for manifest in plan.setup
        if any(at(subject, "name") == account for subject in items(manifest.value, "subjects"))
    ]
    roles = [manifest for manifest in plan.setup if (manifest.value["kind"], manifest.name) in bound]
    return max(roles, key=lambda role: len(items(role.value, "rules")), default=None)
