"""The options of `kubeproof operator`: how many faults a test has, which tests run, how long they wait, and where.

`Options` is what a campaign (campaign.py) takes. The *patience* is how long a test waits for an idle operator to act,
for example on a timer.
"""

import os
import re
import shlex
import shutil
from collections.abc import Callable, Sequence
from typing import NamedTuple

from kubeproof.conformance.operators.harness.surroundings import Surroundings
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.workers.executor import Executor

PATIENCE_S = 5.0


def split_command(command: str | Sequence[str | os.PathLike[str]]) -> list[str]:
    """Return the words of a command. A string is split as by a shell, but no shell runs it. Raises InvalidInput."""
    try:
        return shlex.split(command) if isinstance(command, str) else [os.fspath(word) for word in command]
    except ValueError as error:
        raise InvalidInput("command", None, f"{error}: {command}") from None


class Options(NamedTuple):
    """The options of `kubeproof operator`. `progress` is given a line whenever a test has ended."""

    faults: int = 1
    service_account: str | None = None
    patience_s: float = PATIENCE_S
    only: re.Pattern[str] | None = None
    replay: str | None = None
    out: str | None = None
    jobs: int | None = None
    cluster: Executor | None = None
    resume: bool = False
    progress: Callable[[str], None] | None = None
    surroundings: Surroundings = Surroundings()
    release: str | None = None
    """It takes the place of the plan's."""
    default_release: str | None = None
    """The release of a plan that names none."""
    upgrade_from: tuple[str, ...] = ()
    """The command of an older version."""
    spec: str | None = None
    """The design, as FILE.py[:NAME], that must explain each write of the operator."""

    @property
    def has_pairs(self) -> bool:
        """Whether tests with two faults are wanted."""
        return self.faults > 1 or " + " in (self.replay or "")

    def name_release(self, of_plan: str | None) -> str | None:
        """Return the release of the cluster in which a plan runs, if the user has named one."""
        return self.release or of_plan or self.default_release

    def require_valid(self) -> None:
        """Raise InvalidInput for a value that is out of range."""
        if self.faults not in (1, 2):
            raise InvalidInput("faults", None, f"expected 1 or 2, got {self.faults}")
        if not 0.1 <= self.patience_s <= 3600:
            raise InvalidInput("patience", None, f"expected 0.1 to 3600 seconds, got {self.patience_s}")
        if self.jobs is not None and self.jobs < 1:
            raise InvalidInput("jobs", None, f"expected at least 1, got {self.jobs}")
        if self.upgrade_from and not shutil.which(self.upgrade_from[0]):
            raise InvalidInput("--upgrade-from", None, f"expected an executable, got {self.upgrade_from[0]!r}")
        for flag, value in {"--service-account": self.service_account, "--replay": self.replay}.items():
            if value == "":  # An unset variable in a script must not select the default.
                raise InvalidInput(flag, None, "expected a name, got an empty one")
        if self.only and self.replay:
            raise InvalidInput("replay", None, "expected the name of a test, or a pattern of names, not both")
