"""Finds the release of a component for `kubeproof conform`, and what keeps a plan from running with it.

The cluster around a component is that of a modelled release. An older component needs other flags and another validation, and
ignores fields that its own API server would drop. None of that is its fault, so a plan that needs what it or the cluster lacks
is `unknown`.

To learn the release of the component, kubeproof first runs it with `--version`. With `--no-flags`, it does so only if the
executable has the name of the released one. A component that prints no version of Kubernetes is treated as a recent one. Older
releases differ as follows:

- Before 1.25: The result is `INVALID`, because the component's listeners cannot be turned off in the same way.
- Before 1.27: Jobs get the annotation that turns on tracking with finalizers.
- Before 1.28: `--controllers` is given the names that the controllers had then.
- Before 1.29: The node lifecycle controller and the taint eviction controller can only be replaced together.
- Before 1.32: The API server validates only the counters in a Job's status, and lets a pod's `qosClass` change.
- Before 1.34: A plan with devices is `UNKNOWN`.

A plan is also `UNKNOWN` if it uses a field that the release ignores by default, such as `successPolicy` before 1.31, unless the
command has `--feature-gates`. In all other respects, the API server is that of `--release`.

A plan with custom or external metrics is `UNKNOWN`. A plan is also `UNKNOWN` if it fails after the component has requested a
built-in API that the cluster does not serve, because that may be the cause.
"""

import os
import re
import subprocess
from collections.abc import Iterator
from contextlib import suppress
from functools import cache
from tempfile import TemporaryDirectory

from kubeproof.conformance.conform.configuration import find_configuration
from kubeproof.conformance.operators.harness.control_plane.replacement import AUTOSCALER, Replacement
from kubeproof.conformance.operators.harness.inputs import Operator
from kubeproof.conformance.run.process.program_output import read_answer
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.impl.control_plane.names import FURTHER_ACCOUNTS
from kubeproof.impl.release import FEATURES_SINCE, Older

VERSION_S = 30
DEVICES = "resource.k8s.io/v1"
UNSERVED_METRICS = {"Pods", "Object", "External"}


class Unsupported(Exception):
    """A plan needs something that the cluster or the component's release lacks."""


@cache
def read_minor(command: tuple[str, ...]) -> int | None:
    """Return the minor version that a command prints for `--version`, if any. Raises InvalidInput if that is too old."""
    from kubeproof.conformance.operators.harness.sandbox.environment import inherit_environment

    # A wrapper may ignore the flag and start the component, which must then find no cluster.
    words = [*command, f"--kubeconfig={os.devnull}", "--secure-port=0", "--version"]
    if find_configuration(command):
        words.append(f"--config={os.devnull}")
    with TemporaryDirectory() as home, suppress(OSError, subprocess.TimeoutExpired):
        environment = inherit_environment(has_own_network=False) | {"HOME": home, "KUBECONFIG": os.devnull}
        if found := re.search(rb"^Kubernetes v1\.(\d{1,3})\.", read_answer(words, environment, VERSION_S), re.MULTILINE):
            return _require_supported(command[0], int(found[1]))
    return None


def require_features(operator: Operator) -> None:
    """Raise Unsupported if the objects of a plan need what the component or the cluster lacks."""
    words = _list_words(operator)
    has_gates = any(word.replace("_", "-").startswith("--feature-gates") for word in operator.command)
    for feature, since in FEATURES_SINCE.items():
        is_lacking = operator.minor is not None and operator.minor < since
        if feature in words and is_lacking and (feature == DEVICES or not has_gates):
            raise Unsupported(f"the plan uses {feature}, which is on by default since 1.{since}, but not in 1.{operator.minor}")
    if AUTOSCALER in Replacement(operator).names and "metric" in words and (types := words & UNSERVED_METRICS):
        raise Unsupported(f"the cluster serves no metrics of the type {min(types)}")


def has_reference(operator: Operator) -> bool:
    """Whether the reference implements what a plan tests, so that the two can be compared."""
    return FURTHER_ACCOUNTS.keys().isdisjoint(operator.replaces) and DEVICES not in _list_words(operator)


def _require_supported(program: str, minor: int) -> int:
    if Older.UNSUPPORTED.applies(minor):
        problem = f"expected Kubernetes 1.{Older.UNSUPPORTED.until} or later, got 1.{minor}: {Older.UNSUPPORTED.sentence}"
        raise InvalidInput(program, None, problem)
    return minor


def _list_words(operator: Operator) -> set[str]:
    """Return the names of the fields and the texts in the objects of a plan, without those that users choose freely."""
    return {*_walk([manifest.value for manifest in operator.setup]), *_walk([step.value for step in operator.steps])}


def _walk(value: object, parent: str = "") -> Iterator[str]:
    """Yield each word alone and after its field, since some are a feature only in one place."""
    if isinstance(value, str):
        yield from (value, f"{parent}.{value}")
    elif isinstance(value, list):
        for child in value:
            yield from _walk(child, parent)
    elif isinstance(value, dict):
        if {"containers", "resources"} <= value.keys():
            yield "pod-level resources"
        for key in value.keys() - {"metadata", "name", "matchLabels", "data"}:
            yield from (key, f"{parent}.{key}")
            yield from _walk(value[key], key)
