"""Charts and kustomizations: finds them in a repository, and runs the commands that make manifests of them."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput, shortened
from kubeproof.conformance.systems.kubernetes.inputs.documents import Printed, read_documents
from kubeproof.conformance.systems.kubernetes.inputs.files import CHART, KUSTOMIZATIONS

DEPTH_MAX = 4
NOT_OWN = ("node_modules", "vendor", "testdata", "site-packages")
WORKLOAD = re.compile(rb"^kind: *[\"']?(?:Deployment|StatefulSet|DaemonSet)\b", re.MULTILINE)
POLL_S = 0.2


def rendered(command: str, limits: Limits) -> Printed:
    """The output of a command, which runs without a shell. Raises InvalidInput and LimitReached."""
    try:
        process = subprocess.Popen(shlex.split(command), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    except (OSError, ValueError) as error:
        raise InvalidInput(command, None, f"cannot run the command: {getattr(error, 'strerror', error)}") from None
    with process:
        try:
            output, errors = _output(process, limits)
        finally:
            process.kill()
    if process.returncode:
        said = shortened(" ".join(errors.decode(errors="replace").split()))
        raise InvalidInput(command, None, f"the command exits with {process.returncode}: {said}")
    return Printed(command, output)


def _output(process: subprocess.Popen[bytes], limits: Limits) -> tuple[bytes, bytes]:
    while True:
        limits.check()
        with suppress(subprocess.TimeoutExpired):
            return process.communicate(timeout=POLL_S)


def rendering_commands(root: Path) -> list[str]:
    """A command for each chart in a repository, and for each kustomization that has workloads and is no other's base."""
    charts, kustomizations = [], {}
    for name, inner, files in os.walk(root):
        folder = Path(name).relative_to(root)
        is_last = CHART in files or len(folder.parts) >= DEPTH_MAX
        inner[:] = [] if is_last else sorted(each for each in inner if each not in NOT_OWN and not each.startswith("."))
        if CHART in files and _read(root / folder / CHART).get("type") != "library":
            charts.append(folder)
        elif own := next((each for each in KUSTOMIZATIONS if each in files), None):
            value = _read(root / folder / own)
            parts = [each for key in ("resources", "bases", "components") for each in _list(value.get(key))]
            kustomizations[folder] = [Path(os.path.normpath(folder / str(each))) for each in parts]
    bases = {part for parts in kustomizations.values() for part in parts}
    tops = [each for each in kustomizations if each not in bases and any(_workloads(root, each, kustomizations, set()))]
    kustomize = ["kustomize", "build"] if shutil.which("kustomize") else ["kubectl", "kustomize"]
    return [
        *[shlex.join(["helm", "template", _argument(each)]) for each in charts],
        *[shlex.join([*kustomize, _argument(each)]) for each in tops],
    ]


def _argument(folder: Path) -> str:
    """Helm takes charts/web for a chart of a repository, unless it starts with a dot."""
    return f"./{folder.as_posix()}" if folder.parts else "."


def _list(value: Any) -> list[Any]:
    return value if isinstance(value, list) else []


def _read(path: Path) -> dict[str, Any]:
    """What is wrong with such a file is for Helm or kustomize to say."""
    with suppress(InvalidInput):
        return next((each.value for each in read_documents(str(path), Limits()) if isinstance(each.value, dict)), {})
    return {}


def _workloads(root: Path, part: Path, kustomizations: dict[Path, list[Path]], seen: set[Path]) -> Iterator[bool]:
    """For each file of a kustomization, whether it has a workload. What is fetched from elsewhere may have one."""
    if part in kustomizations:
        for each in kustomizations[part] if part not in seen else ():
            yield from _workloads(root, each, kustomizations, seen | {part})
    else:
        yield not (root / part).is_file() or bool(WORKLOAD.search((root / part).read_bytes()))
