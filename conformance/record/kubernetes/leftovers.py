"""Words what a cleanup has left on a server, each object with the command of kubectl that removes it."""

import shlex
import sys
from collections.abc import Sequence
from contextlib import suppress
from typing import NamedTuple

from kubeproof.conformance.record.kubernetes.kubeconfig import Access
from kubeproof.conformance.run.text.progress import hide_progress
from kubeproof.impl.client.requests import collection_of

RELEASE = '{"metadata":{"finalizers":null}}'
PIPE = "|"
"""In a command, this starts the arguments of a second kubectl, which reads the output of the first."""


class Leftover(NamedTuple):
    """Something that the server has not confirmed to be gone. Each of its `commands` has arguments of kubectl.

    If it `is_minor`, the run has deleted all that it may: a namespace waits for the objects of others, or Events remain.
    """

    path: str
    reason: str
    commands: Sequence[Sequence[str]]
    is_minor: bool = False


def name_resource(path: str) -> str:
    """Return how kubectl calls the resource of an object or a collection."""
    resource = collection_of(path)[0]
    group = resource.group_version.split("/")[2] if resource.group_version.startswith("/apis/") else ""
    return ".".join(filter(None, (resource.plural, group)))


def make_commands(path: str, *, has_finalizers: bool) -> list[list[str]]:
    """Return the commands that remove an object."""
    resource, namespace = collection_of(path)
    target = [f"{name_resource(path)}/{path.rpartition('/')[2]}", *(["-n", namespace] if namespace else [])]
    # No kubelet may exist that would confirm the end of a pod.
    deletion = ["delete", *target, "--ignore-not-found", "--wait=false", *(["--force"] if resource.plural == "pods" else [])]
    return [deletion, ["patch", *target, "--type=merge", "-p", RELEASE]] if has_finalizers else [deletion]


def make_release(*selection: str) -> list[str]:
    """Return the command that removes the finalizers of the objects which some arguments of `kubectl get` select."""
    return ["get", *selection, "-o", "json", PIPE, "patch", "-f", "-", "--type=merge", "-p", RELEASE]


def print_leftovers(access: Access, leftovers: Sequence[Leftover]) -> None:
    """Print them as a script for the shell. This cannot wait for a result, since an interrupted command has none."""
    if not leftovers:
        return
    kubectl = shlex.join(["kubectl", *access.flags])
    lines = [f"Warning: objects may remain at {access.url}. These commands remove them:"]
    for leftover in leftovers:
        lines.append(f"  # {leftover.path}: {leftover.reason}")
        for command in leftover.commands:
            words = (f"| {kubectl}" if word == PIPE else shlex.quote(word) for word in command)
            lines.append(f"  {kubectl} {' '.join(words)}")
    # The names of others' objects come from the server, and the terminal may be gone after SIGHUP.
    with hide_progress(), suppress(OSError):
        print(*("".join(filter(str.isprintable, line)) for line in lines), sep="\n", file=sys.stderr, flush=True)
