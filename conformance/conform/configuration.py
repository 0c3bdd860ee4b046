"""A scheduler's `--config`, adapted to the tests. With that flag it ignores `--kubeconfig`, and would find the user's cluster."""

from __future__ import annotations

import json
from collections.abc import Sequence

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.documents import read_documents

FLAG = "--config"
KIND = "KubeSchedulerConfiguration"
DEFAULT_PROFILE = "default-scheduler"


def find_configuration(command: Sequence[str]) -> str | None:
    """Return the file that the last `--config` of a command names."""
    found = None
    for word, following in zip(command, (*command[1:], ""), strict=True):
        flag, equals, value = word.partition("=")
        if flag == FLAG:
            found = value if equals else following
    return found


def adapt_configuration(file: str) -> str:
    """Return the file's text with the kubeconfig of a test, and with a profile for pods that name none. Raises InvalidInput."""
    match [each.value for each in read_documents(file, Limits())]:
        case [{"kind": kind} as configuration] if kind == KIND:
            adapted = {**configuration, "clientConnection": {"kubeconfig": "{kubeconfig}", "qps": 1000, "burst": 1000}}
        case _:
            raise InvalidInput(file, None, f"expected one {KIND}")
    profiles = adapted.get("profiles") or []
    if not (isinstance(profiles, list) and all(isinstance(each, dict) for each in profiles)):
        raise InvalidInput(file, None, "profiles: expected a list of profiles")
    if profiles and all(each.get("schedulerName", DEFAULT_PROFILE) != DEFAULT_PROFILE for each in profiles):
        adapted["profiles"] = [*profiles, {**profiles[0], "schedulerName": DEFAULT_PROFILE}]
    return json.dumps(adapted)
