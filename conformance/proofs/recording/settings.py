"""The environment variables and files that a user's code reads.

Most are constants that select a variant, but the code does not say which. So a result names them as an assumption. It is known
to be false of those by which Kubernetes tells replicas apart, and of a file that a recorded function writes.
"""

import os
import re
from collections.abc import Iterable, Mapping, Sequence
from configparser import RawConfigParser
from pathlib import Path
from typing import Any, NamedTuple

from kubeproof.conformance.proofs.recording import calls
from kubeproof.models.logic.hypotheses import Hypothesis
from kubeproof.models.typed_store.assumptions import SAME_SETTINGS

_IDENTITY = re.compile(r"(MY_|K8S_|KUBE_|KUBERNETES_)?(POD|NODE|HOST)_?(NAME|IPS?|UID|INDEX)")
"""HOSTNAME, and the customary names for the fields of the downward API."""
_SYSTEM_FILES = ("/dev/random", "/dev/urandom", "/proc", "/sys", "/etc/hostname")
_FILE_QUERIES = (os.path.exists, os.path.isfile, os.path.isdir, Path.exists, Path.is_file, Path.is_dir, RawConfigParser.read)
_MODES = {"read_text": "r", "read_bytes": "r", "write_text": "w", "write_bytes": "w"}


class Setting(NamedTuple):
    """A use of an environment variable by its name, or of a file with the mode of `open`."""

    source: str | Path
    mode: str = "r"

    def __str__(self) -> str:
        if isinstance(self.source, Path):
            return f"the file {self.source.name}"
        return f"the environment variable {self.source}" if self.source else "the environment"

    @property
    def is_read(self) -> bool:
        """Whether the code learns anything about it. The mode `x` tells whether a file exists."""
        return any(letter in self.mode for letter in "rx+")

    @property
    def is_written(self) -> bool:
        """Whether the code may change it."""
        return any(letter in self.mode for letter in "wax+")

    @property
    def differs_between_processes(self) -> bool:
        """Whether it is known to be no constant."""
        if isinstance(self.source, Path):
            return any(map(self.source.is_relative_to, _SYSTEM_FILES))
        return _IDENTITY.fullmatch(self.source) is not None


def assume_constant(settings: Iterable[Setting]) -> tuple[Hypothesis, ...]:
    """Return the assumption about these settings, if there are any. It omits their values, which may be secret."""
    names = ", ".join(sorted({*map(str, settings)}))
    return (Hypothesis(SAME_SETTINGS.name, f"{SAME_SETTINGS.sentence}: {names}"),) if names else ()


def list_consulted_files(function: Any, arguments: Sequence[Any]) -> list[Setting]:
    """Return the files that a call looks at without `open`. Only the code outside recorded functions may make such a call."""
    if not any(getattr(function, "__func__", function) is query for query in _FILE_QUERIES):
        return []
    given = arguments[0] if arguments else calls.get_receiver(function)
    paths = given if isinstance(given, list | tuple) else [given]
    return [Setting(Path(path).resolve()) for path in paths if isinstance(path, str | Path)]


def find_setting(function: Any, arguments: Sequence[Any], keywords: Mapping[str, Any]) -> Setting | None:
    """Return the environment variable or the file that a call uses, if any."""
    receiver = calls.get_receiver(function)
    operands: list[Any] = [*arguments] if receiver is None else [receiver, *arguments]
    name = getattr(function, "__name__", "")
    if function is os.getenv or function is os.path.expandvars or any(each is os.environ for each in operands):
        key = arguments[0] if arguments else keywords.get("key")
        return Setting(key if isinstance(key, str) and name != "expandvars" else "")
    if function is open or (isinstance(receiver, Path) and name in ("open", *_MODES)):
        path = operands[0] if operands else keywords.get("file")
        if isinstance(path, str | Path):
            mode = _MODES.get(name) or (operands[1] if operands[1:] else keywords.get("mode", "r"))
            return Setting(Path(path).resolve(), mode)
    return None
