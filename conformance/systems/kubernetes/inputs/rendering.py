"""Renders Helm charts and kustomizations into manifests, by running the `helm` and `kustomize` on the PATH.

This lets `kubeproof manifests` take a repository as it is. The output comes with a function that traces each object back to its
source file (`locating`), and a failure becomes a one-line error with advice.

The input may be a stranger's pull request. So neither program gets plugins, a post-renderer, access to a cluster, or a reason
to download anything.
"""

from __future__ import annotations

import json
import os
import re
import shlex
import shutil
import subprocess
import tarfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from kubeproof.conformance.run.children import start_command
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.documents import Location, Printed
from kubeproof.conformance.systems.kubernetes.inputs.files import CHART
from kubeproof.conformance.systems.kubernetes.inputs.kustomizations import find_kustomization, read_parts
from kubeproof.conformance.systems.kubernetes.inputs.locating import SourceIndex, locate_in_chart

POLL_S = 0.2
ERROR_MAX = 400
"""A message quotes at most this many characters of a command's error output."""
ISOLATED = {"HELM_NO_PLUGINS": "1", "KUBECONFIG": os.devnull, "GIT_ALLOW_PROTOCOL": "none"}
WITHHELD = {
    "must specify --enable-helm": ("it has helmCharts, which kustomize would download", "--enable-helm"),
    "is not in or below": ("it reads a file outside of its folder", "--load-restrictor LoadRestrictionsNone"),
}
"""What kustomize says of a kustomization that Argo CD or Flux may build all the same, what that means, and the option for it."""
SCHEMA = "values.schema.json"
REMOTE_SCHEMA = re.compile(rb'"\$(?:ref|dynamicRef)"\s*:\s*"http|"\$(?:schema|id)"\s*:\s*"https?:(?!//json-schema\.org/)')


class Chart(NamedTuple):
    """The folder of a chart, and the files of values with which it is installed."""

    folder: str
    values: tuple[str, ...] = ()


def render_chart(chart: Chart, limits: Limits, further: Mapping[str, Any] | None = None, namespace: str | None = None) -> Printed:
    """Return the manifests of a chart. `further` values override those of its files. Raises InvalidInput and LimitReached."""
    folder = Path(chart.folder)
    file = str(folder / CHART)
    if not shutil.which("helm"):
        raise InvalidInput(file, None, "cannot be rendered: install helm on the PATH, or give the output of `helm template`")
    arguments = ["helm", "template", _format_path_argument(chart.folder)]
    for values_file in chart.values:
        arguments += ["--values", _format_path_argument(values_file)]
    if further:
        arguments += ["--values", "-"]
    if namespace:
        arguments.append(f"--namespace={namespace}")
    if any(REMOTE_SCHEMA.search(schema) for schema in _read_schemas(folder)):  # Helm would download what a schema refers to.
        arguments.append("--skip-schema-validation")
    try:
        text = _run(arguments, limits, ISOLATED, json.dumps(further).encode() if further else b"")
    except InvalidInput as error:
        problem = error.args[2]
        advice = "give the values that it needs with --values, or as `values` in kubeproof.toml"
        if "missing in charts/" in problem:
            advice = f"run `helm dependency build {shlex.quote(chart.folder)}` first"
        raise InvalidInput(file, None, f"helm cannot render it: {_shorten(problem)}; {advice}") from None
    return Printed(shlex.join(arguments), text, lambda kind, _, source: locate_in_chart(folder, kind, source))


def render_kustomization(folder: str, limits: Limits) -> Printed:
    """Return the manifests of a kustomization. Raises InvalidInput and LimitReached."""
    file = str(find_kustomization(Path(folder)))
    program = ["kustomize", "build"] if shutil.which("kustomize") else ["kubectl", "kustomize"]
    arguments = [*program, _format_path_argument(folder)]
    command = shlex.join(arguments)
    advice = "render it yourself: pipe the output to `kubeproof manifests -`, or give a `command` in kubeproof.toml"
    parts = read_parts(Path(folder))
    if parts.remote:
        raise InvalidInput(file, None, f"it needs {parts.remote[0]}, and kubeproof downloads nothing; {advice}")
    if not shutil.which(program[0]):
        raise InvalidInput(file, None, f"cannot be rendered: install kustomize or kubectl on the PATH, or {advice}")
    try:
        text = _run(arguments, limits, ISOLATED)
    except InvalidInput as error:
        raise InvalidInput(file, None, _explain_failure(error.args[2], command, advice)) from None
    written = SourceIndex(parts.resources)
    return Printed(command, text, lambda kind, name, _: written.locate(kind, name) or Location(file, 1))


def _explain_failure(problem: str, command: str, advice: str) -> str:
    """Return why kustomize has failed, and what to do about it."""
    for complaint, (reason, option) in WITHHELD.items():
        if complaint in problem:
            return (
                f"{reason}; if you trust it, run `{command} {option} | kubeproof manifests -`, "
                "or give that build as a `command` in kubeproof.toml"
            )
    return f"kustomize cannot build it: {_shorten(problem)}; correct that, or {advice}"


def _shorten(problem: str) -> str:
    """Omit the middle of a long complaint. Go programs wrap their errors, so the cause is at the end."""
    if len(problem) <= ERROR_MAX:
        return problem
    half = ERROR_MAX // 2
    return f"{problem[:half]} ... {problem[-half:]}"


def run_command(command: str, limits: Limits) -> Printed:
    """Return the output of a user's command, which runs without a shell. Raises InvalidInput and LimitReached."""
    try:
        return Printed(command, _run(shlex.split(command), limits, {}))
    except InvalidInput as error:
        raise InvalidInput(command, None, _shorten(error.args[2])) from None
    except ValueError as error:
        raise InvalidInput(command, None, f"cannot run the command: {error}") from None


def _run(arguments: Sequence[str], limits: Limits, variables: Mapping[str, str], given: bytes = b"") -> bytes:
    pipe = subprocess.PIPE
    try:
        with start_command(arguments, stdin=pipe, stdout=pipe, stderr=pipe, env={**os.environ, **variables}) as process:
            output, errors = _communicate(process, given, limits)
    except OSError as error:
        raise InvalidInput(arguments[0], None, f"cannot run the command: {error.strerror}") from None
    if process.returncode:
        message = " ".join(errors.decode(errors="replace").split())
        message = message[max(0, message.find("Error: ")) :]  # Warnings come first.
        raise InvalidInput(arguments[0], None, f"the command exits with {process.returncode}: {message}")
    return output


def _communicate(process: subprocess.Popen[bytes], given: bytes | None, limits: Limits) -> tuple[bytes, bytes]:
    while True:
        limits.check()
        with suppress(subprocess.TimeoutExpired):
            return process.communicate(given, timeout=POLL_S)
        given = None  # It may be passed only once.


def _format_path_argument(path: str) -> str:
    """Prefix a relative path with "./". Otherwise it could be taken for a chart in a repository, a URL or an option."""
    return path if os.path.isabs(path) or path == "." else f"./{Path(path).as_posix()}"


def _read_schemas(folder: Path) -> Iterator[bytes]:
    """Yield the schemas of a chart and of its dependencies. What is unreadable is for Helm to report."""
    for name, _, files in os.walk(folder, followlinks=True):
        for file in files:
            with suppress(OSError, tarfile.TarError, EOFError):
                if file == SCHEMA:
                    yield Path(name, file).read_bytes()
                elif file.endswith(".tgz"):
                    yield from _read_packed_schemas(Path(name, file))


def _read_packed_schemas(path: Path) -> Iterator[bytes]:
    with tarfile.open(path) as archive:
        for member in archive:
            if member.name.endswith(SCHEMA) and (file := archive.extractfile(member)):
                yield file.read()
