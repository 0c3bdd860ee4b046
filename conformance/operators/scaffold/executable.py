"""Finds the file to which a repository builds its operator, for the command of a first plan.

kubebuilder builds `bin/manager`, but many projects rename that. The same folder also has tools, such as controller-gen, and the
project's other programs, such as a CLI.
"""

import os
import re
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from kubeproof.conformance.operators.installation import AUXILIARY

MANAGER = "bin/manager"
BUILT = ("bin/*", "build/*", "build/bin/*", "build/_output/bin/*", "_output/bin/*", "out/*", "dist/*", "bin/*/*")
GO_BUILD = re.compile(r"^\t.*\bbuild\b.* -o[ =](?:\./)?([\w./-]+)(?:\s|$)", re.MULTILINE)
"""A recipe of a Makefile whose output has no variable."""
OPERATOR = re.compile(r"manager|controller|operator")
TOOL = re.compile(
    r"-gen\b|kustomize|envtest|lint|^go[a-z]*$|ginkgo|operator-sdk|kubebuilder|helm|kubectl|kube-apiserver|crd-ref-docs|ctl$"
    r"|^(kind|etcd|opm|yq|jq|ko|addlicense|mockery)(-|$)|\.[a-z]+$"
)


def find_executable(root: Path, command: Sequence[object] = ()) -> str:
    """Return the operator if it is built, or else the path at which it will be. `command` is that of its container."""
    names = ["manager", *(Path(str(program)).name for program in command[:1]), root.resolve().name]
    outputs = _list_outputs(root)
    paths = [path.relative_to(root).as_posix() for pattern in BUILT for path in sorted(root.glob(pattern))]
    built = [path for path in dict.fromkeys((*paths, *outputs, *names)) if _is_executable(root / path)]
    path = _choose(built, names) or _choose(outputs, names)
    # In a module of Go, a program that is no tool is likely to be the project's own.
    others = [path for path in built if not TOOL.search(Path(path).name)]
    if not path and len(others) == 1 and (root / "go.mod").is_file():
        [path] = others
    path = path or MANAGER
    return path if "/" in path else f"./{path}"


def _choose(paths: Sequence[str], names: Sequence[str]) -> str | None:
    """Return the first path with one of these names, or else one whose name suggests an operator."""
    named = [path for name in names for path in paths if Path(path).name == name]
    likely = [path for path in paths if OPERATOR.search(Path(path).name) and not TOOL.search(Path(path).name)]
    return next(iter([*named, *sorted(likely, key=lambda path: bool(AUXILIARY.search(path)))]), None)


def _list_outputs(root: Path) -> list[str]:
    """Return the files in the repository that its Makefile builds with Go."""
    with suppress(OSError):
        found = GO_BUILD.findall((root / "Makefile").read_text(errors="replace"))
        return [path for path in found if not path.startswith(("/", "..")) and not path.endswith("/")]
    return []


def _is_executable(path: Path) -> bool:
    return os.path.isfile(path) and os.access(path, os.X_OK)
