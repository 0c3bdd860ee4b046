"""Collects the confidential values that an operator may repeat in its output, or copy into other fields.

A plan may have real credentials, and operators log what they read. A record keeps all values, since verdicts and ids depend on
its objects and log lines. They are hidden only where a text is quoted, by `Record.conceal`.
"""

from typing import Any

from kubeproof.conformance.operators.harness.inputs import Operator
from kubeproof.conformance.operators.harness.record import OPERATOR, Record
from kubeproof.conformance.systems.kubernetes.objects.confidential import collect_values
from kubeproof.impl.apiserver.strategy import Object


def note_confidential(record: Record, operator: Operator) -> Record:
    """Return a record that knows the confidential values of its test."""
    setup = [manifest.value for manifest in operator.setup if manifest.value["kind"] != "CustomResourceDefinition"]
    secrets = [write.new for write in record.writes if write.key.resource == "secrets"]
    written = {write.key: write.new for write in record.writes if write.actor == OPERATOR and write.new}
    steps = [step.value for step in operator.steps]
    known = collect_values(
        [{"env": dict(operator.environment)}, *setup, *steps, *secrets, *map(_omit_programs, written.values())]
    )
    return record._replace(confidential=known)


def _omit_programs(value: Object) -> Object:
    """Return a workload without the programs that its name already tells, such as `redis` in redis-sample.

    A command is confidential, so that word would otherwise be hidden in every name.
    """
    words = value["metadata"].get("name", "").split("-")

    def omit(part: Any) -> Any:
        if isinstance(part, list):
            return [*map(omit, part)]
        if not isinstance(part, dict):
            return part
        match part:
            case {"image": _, "command": [program, *arguments]} if program in words:
                return part | {"command": arguments}
        return {key: omit(child) for key, child in part.items()}

    return value | {"spec": omit(value["spec"])} if "spec" in value else value
