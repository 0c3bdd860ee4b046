"""Rewrites the KubeSchedulerConfiguration that a user passes to the scheduler under test in `kubeproof conform`.

With `--config`, kube-scheduler ignores `--kubeconfig`, and could connect to the user's real cluster. So the tests use a copy
whose `clientConnection` points to the test's cluster. If the file has only custom profiles, the first is also registered as
`default-scheduler`, so that it schedules the pods of the plans.
"""

import json
from collections.abc import Sequence

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import read_documents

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
    match [document.value for document in read_documents(file, Limits())]:
        case [{"kind": kind} as configuration] if kind == KIND:
            adapted = {**configuration, "clientConnection": {"kubeconfig": "{kubeconfig}", "qps": 1000, "burst": 1000}}
        case _:
            raise InvalidInput(file, None, f"expected one {KIND}")
    profiles = adapted.get("profiles") or []
    if not (isinstance(profiles, list) and all(isinstance(profile, dict) for profile in profiles)):
        raise InvalidInput(file, None, "profiles: expected a list of profiles")
    if profiles and all(profile.get("schedulerName", DEFAULT_PROFILE) != DEFAULT_PROFILE for profile in profiles):
        adapted["profiles"] = [*profiles, {**profiles[0], "schedulerName": DEFAULT_PROFILE}]
    return json.dumps(adapted)
