"""Runs the shell commands with which users inject their own faults, such as those of `--custom-fault`.

Each command starts a fault and ends it, so it must not be stopped halfway: that would leave a part of the user's system paused or
dead. What it has started in the background, such as a restarted server, keeps running.
"""

import re
import subprocess
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress

from kubeproof.conformance.run.process.children import start_command
from kubeproof.conformance.run.process.interruption import defer_signals
from kubeproof.conformance.run.process.program_output import ProgramLog
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.credentials import conceal_output
from kubeproof.conformance.run.text.english import shortened

OPTION = "--custom-fault"
RECOVERY_FACTOR = 4
"""A system gets so many times its `--timeout` to recover from a fault."""
STALL_S = 0.75
"""A response that takes this long is the symptom of a fault."""


def demand_effect(name: str) -> Demand:
    """Return the demand that the clients notice a fault. A command that has hit the wrong process was not survived."""
    problem = f"the fault {name} changed nothing that a client could notice, so it has tested nothing"
    return Demand(DemandKind.VALUE, f"fault {name}", problem, "let its command hit a process that is in use, for some seconds")


def require_valid_commands(commands: Mapping[str, str]) -> None:
    """Raise InvalidInput unless each fault has a plain name and a command."""
    for name, command in commands.items():
        if not re.fullmatch(r"[\w.-]+", name):  # It may be the start of a command, with a password.
            raise InvalidInput(OPTION, None, "expected NAME=COMMAND with a name of letters, digits, '_', '.' and '-'")
        if not command.strip():
            raise InvalidInput(OPTION, None, f"expected NAME=COMMAND, got no command for {name}")


@contextmanager
def run_fault_command(
    name: str, command: str, limit_s: float, option: str = OPTION, stop_load: Callable[[], None] = lambda: None
) -> Iterator[subprocess.Popen[bytes]]:
    """Run a command during a block that waits for its end. Raises InvalidInput if the command has failed.

    After an error or an interruption, `stop_load` is called at once, and then the command gets `limit_s` to end.
    """
    words = ["/bin/sh", "-c", f"trap '' INT HUP; {command}"]  # A terminal sends Ctrl-C and its hangup to the command, too.
    log = ProgramLog()
    with ExitStack() as stack:
        stack.callback(log.abandon)
        try:
            with defer_signals(), log.open_pipe() as pipe:  # The fault may have begun before Popen returns.
                starting = start_command(words, leaves_children=True, stdin=subprocess.DEVNULL, stdout=pipe, stderr=pipe)
                shell = stack.enter_context(starting)
                stack.callback(_await_end, shell, limit_s)
            yield shell
        except BaseException:
            stop_load()
            raise
        if shell.returncode:
            last = conceal_output(log.read_latest()).strip().rpartition("\n")[2] or "it has printed nothing"
            raise InvalidInput(option, None, f"{name}: expected exit code 0, got {shell.returncode}: {shortened(last)}")


def _await_end(shell: subprocess.Popen[bytes], limit_s: float) -> None:
    with defer_signals(), suppress(subprocess.TimeoutExpired):  # A terminal that closes sends SIGHUP twice.
        shell.wait(limit_s)
