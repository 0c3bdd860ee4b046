"""Tries Helm, kustomize, git and ORAS on a trivial input, to tell whether they work on this machine.

They run in the working directory, as they do for a real input, since a version manager selects their versions by that.
"""

import errno
import re
import shutil
import signal
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.run.disk.outputs import make_scratch_folder
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.machine import FIXES, MORE_MEMORY, MachineFault, explain_exception, find_system_fix
from kubeproof.conformance.systems.kubernetes.inputs.programs.running import FailedRun, run_offline, shorten_complaint

OBJECT = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: trivial}\ndata:\n  text: |" + "\n    a line of text" * 2**13
"""It is long, so that a wrapper which limits the output fails on it, too."""
ABSENT = re.compile("not found|no such file")
SIGNAL_FIXES = {signal.SIGKILL: MORE_MEMORY, signal.SIGXFSZ: FIXES[errno.EFBIG]}


def find_kustomize() -> list[str]:
    """Return the command that builds a kustomization. kubectl stands in if only that is installed."""
    if not shutil.which("kustomize") and shutil.which("kubectl"):
        return ["kubectl", "kustomize"]
    return ["kustomize", "build"]


def _try_helm(folder: Path, limits: Limits) -> bool:
    (folder / "Chart.yaml").write_text("{apiVersion: v2, name: trivial, version: 1.0.0}")
    (folder / "templates").mkdir()
    (folder / "templates/object.yaml").write_text(OBJECT)
    return f"{OBJECT}\n".encode() in run_offline(["helm", "template", "--", "trivial", str(folder)], folder, limits)


def _try_kustomize(folder: Path, limits: Limits) -> bool:
    """`sortOptions` needs version 5. An older one rejects much that Flux and Argo CD build, so its errors prove nothing."""
    (folder / "kustomization.yaml").write_text("resources: [object.yaml]\nsortOptions: {order: fifo}")
    (folder / "object.yaml").write_text(OBJECT)
    return b"name: trivial\n" in run_offline([*find_kustomize(), str(folder)], folder, limits)


def _try_git(folder: Path, limits: Limits) -> bool:
    return run_offline(["git", "-c", "trivial.key=value", "config", "trivial.key"], folder, limits) == b"value\n"


def _try_oras(folder: Path, limits: Limits) -> bool:
    return b"sha256:" in run_offline(["oras", "push", "--oci-layout", f"{folder}/layout:trivial"], folder, limits)


class _Tool(NamedTuple):
    works: Callable[[Path, Limits], bool]
    source: str


TOOLS = {
    "helm": _Tool(_try_helm, "version 3 or later, https://helm.sh"),
    "kustomize": _Tool(_try_kustomize, "version 5 or later, https://kustomize.io"),
    "git": _Tool(_try_git, "https://git-scm.com"),
    "oras": _Tool(_try_oras, "https://oras.land"),
}


def try_program(name: str, limits: Limits) -> MachineFault | None:
    """Return why one of the `TOOLS` cannot process a trivial input now, or None if it can. Raises LimitReached."""
    tool = TOOLS[name]
    fix = f"install {name} on the PATH ({tool.source})"
    path = shutil.which(find_kustomize()[0] if name == "kustomize" else name)
    if path is None:
        return MachineFault(f"{name} is not installed", fix)
    fix += f" in place of {path}, or correct its settings; `kubeproof doctor` tries it"
    try:
        with make_scratch_folder() as folder:
            if tool.works(Path(folder), limits):
                return None
    except FailedRun as error:
        if folder in error.complaint and ABSENT.search(error.complaint):  # A snap or a container has its own /tmp.
            fix = f"set TMPDIR to a folder that {path} can see, or {fix}"
        # Without the random name of the folder, each attempt gives the same fault, which is reported once.
        problem = f"{name} fails even on a trivial input: {shorten_complaint(error.gist.replace(folder, '$TMPDIR'))}"
        return explain_abort(name, error) or MachineFault(problem, fix)
    except OSError as error:
        return explain_exception(error) or MachineFault(f"{name} cannot be tried: {error}", FIXES[errno.EROFS])
    return MachineFault(f"{name} exits with 0, but its output is incomplete even for a trivial input", fix)


def explain_abort(name: str, error: FailedRun) -> MachineFault | None:
    """Return the fault if the system has stopped a program. That may not happen for a trivial input, which needs less."""
    if fault := explain_signal(name, error.code):
        return fault
    if fix := find_system_fix(error.complaint or error.gist):
        return MachineFault(f"{name} has failed: {shorten_complaint(error.gist)}", fix)
    return None


def explain_signal(name: str, code: int | None) -> MachineFault | None:
    """Return the fault if the exit code of a program stands for a signal."""
    for number in signal.Signals:
        # A wrapper in a shell adds 128 to the signal. 129 is also how git rejects its arguments.
        if code in (-number, 128 + number) and code != 129:
            fix = SIGNAL_FIXES.get(number, f"run the job again; if this recurs, raise its limits, or reinstall {name}")
            return MachineFault(f"{name} was killed by {number.name}", fix)
    return None
