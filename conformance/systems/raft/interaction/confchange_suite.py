"""Runs the commands of etcd-io/raft's confchange tests against impl/raft, for `kubeproof interaction`.

These tests cover membership changes alone, without Raft nodes. A file starts with an empty progress tracker, applies `simple`,
`enter-joint` and `leave-joint` to it, and states the configuration that each must print.
"""

from kubeproof.conformance.systems.raft.interaction.datadriven import BadDirective, Directive, scan_bool
from kubeproof.impl.raft.confchange import Changer, ConfChangeError, ConfChangeSingle, Membership, conf_changes_from_string
from kubeproof.impl.raft.tracker import ProgressTracker, progress_lines

COMMANDS = frozenset({"simple", "enter-joint", "leave-joint"})

MAX_MEMBERS = 1000
"""The maximum number of members. It exceeds that of real clusters, and larger files would run for hours."""

_MAX_INFLIGHT = 10


class ConfChangeSuite:
    """One tracker for each file. Every directive increases the last index, even if it fails."""

    def __init__(self) -> None:
        self._tracker = ProgressTracker(_MAX_INFLIGHT)
        self._last_index = 0

    def handle(self, directive: Directive) -> str:
        """Apply a change, and return the new configuration and progress, or the error."""
        changer = Changer(self._tracker, self._last_index)
        self._last_index += 1
        try:
            changes = conf_changes_from_string(directive.input)
        except ValueError as error:
            return str(error)
        if len(changes) + len(self._tracker.progress) > MAX_MEMBERS:
            raise BadDirective(f"more than {MAX_MEMBERS} changes and members")
        if directive.command not in COMMANDS:
            return "unknown command"
        try:
            config, progress = _change(changer, directive, changes)
        except ConfChangeError as error:
            return str(error)
        self._tracker = self._tracker.with_config(config, progress)
        return f"{config}\n{progress_lines(progress)}"


def _change(changer: Changer, directive: Directive, changes: tuple[ConfChangeSingle, ...]) -> Membership:
    match directive.command:
        case "simple":
            return changer.simple(changes)
        case "enter-joint":
            auto_leave = bool(directive.arguments) and scan_bool(directive.get_value("autoleave"))
            return changer.enter_joint(auto_leave, changes)
    if changes:
        raise ConfChangeError("this command takes no input")
    return changer.leave_joint()
