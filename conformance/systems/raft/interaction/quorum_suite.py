"""Runs the commands of etcd-io/raft's quorum tests against impl/raft, for `kubeproof interaction`.

A test gives a majority or joint configuration with each voter's index or vote, and expects the committed index or the outcome.

Every result is verified by alternative computations: by counting, with the halves exchanged, as a joint configuration with itself
or with an empty one, and with the index of a lagging voter lowered. A line with `<--` reports each one that disagrees.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field

from kubeproof.conformance.systems.raft.interaction.datadriven import Argument, BadDirective, Directive, scan_unsigned
from kubeproof.impl.raft.quorum import INFINITY, JointConfig, MajorityConfig

COMMANDS = frozenset({"committed", "vote"})

MAX_VOTERS = 1000
"""The maximum number of voters. The chart of n voters has n lines and n columns."""

_NO_INFORMATION = 0
_NO = 1
_YES = 2
_VOTES = {"_": _NO_INFORMATION, "n": _NO, "y": _YES}


class QuorumSuite:
    """A stateless suite: each directive is independent."""

    def handle(self, directive: Directive) -> str:
        case = _read_case(directive.arguments)
        values = case.votes if directive.command == "vote" else case.indexes
        voters = case.joint.ids()
        if len(voters) > MAX_VOTERS:
            raise BadDirective(f"more than {MAX_VOTERS} voters")
        if len(values) != len(voters):
            return _describe_mismatch(voters, values)
        known = dict(zip(dict.fromkeys([*case.incoming, *case.outgoing]), values, strict=True))
        known = {voter: value for voter, value in known.items() if value != _NO_INFORMATION}
        if directive.command == "vote":
            return _run_vote(case, {voter: value == _YES for voter, value in known.items()})
        if directive.command == "committed":
            return _run_committed(case, known)
        raise BadDirective("unknown command of the quorum suite")


@dataclass(slots=True)
class _Case:
    """The arguments of a directive in the given order. Values belong to the distinct voters in that order."""

    incoming: list[int] = field(default_factory=list)
    outgoing: list[int] = field(default_factory=list)
    is_joint: bool = False
    indexes: list[int] = field(default_factory=list)
    votes: list[int] = field(default_factory=list)

    @property
    def joint(self) -> JointConfig:
        return JointConfig(MajorityConfig(self.incoming), MajorityConfig(self.outgoing))


def _read_case(arguments: Iterable[Argument]) -> _Case:
    case = _Case()
    for argument in arguments:
        if not argument.values:
            continue
        match argument.key:
            case "cfg":
                case.incoming += map(scan_unsigned, argument.values)
            case "cfgj":
                case.is_joint = True
                if argument.values != ("zero",):
                    case.outgoing += map(scan_unsigned, argument.values)
            case "idx":
                case.indexes += map(_scan_index, argument.values)
            case "votes":
                case.votes += map(_scan_vote, argument.values)
            case _:
                raise BadDirective(f"unknown argument {argument.key[:60]!r}")
    return case


def _scan_index(text: str) -> int:
    if text == "_":
        return _NO_INFORMATION
    index = scan_unsigned(text)
    if index == 0:
        raise BadDirective("expected an index above 0, or _ for no information")
    return index


def _scan_vote(text: str) -> int:
    if text not in _VOTES:
        raise BadDirective(f"expected y, n or _ as vote, got {text[:60]!r}")
    return _VOTES[text]


def _describe_mismatch(voters: MajorityConfig, values: list[int]) -> str:
    ids = " ".join(f"{voter}:{{}}" for voter in sorted(voters))
    return f"error: mismatched input (explicit or _) for voters map[{ids}]: [{' '.join(map(_show_index, values))}]"


def _run_vote(case: _Case, votes: Mapping[int, bool]) -> str:
    result = case.joint.vote_result(votes)
    exchanged = JointConfig(case.joint.outgoing, case.joint.incoming).vote_result(votes)
    alarm = f"{exchanged.name} <-- via symmetry\n" if case.is_joint and exchanged != result else ""
    return f"{alarm}{result.name}\n"


def _run_committed(case: _Case, acked: Mapping[int, int]) -> str:
    joint = case.joint
    if case.is_joint:
        committed = joint.committed_index(acked.get)
        others = _compute_with_halves_swapped(joint, acked)
    else:
        committed = joint.incoming.committed_index(acked.get)
        others = _compute_alternatives(joint.incoming, acked, committed)
    alarms = "".join(f"{_show_index(index)} <-- {method}\n" for method, index in others if index != committed)
    return f"{describe_indexes(joint.ids(), acked)}{alarms}{_show_index(committed)}\n"


def _compute_with_halves_swapped(joint: JointConfig, acked: Mapping[int, int]) -> Iterator[tuple[str, int]]:
    yield "via symmetry", JointConfig(joint.outgoing, joint.incoming).committed_index(acked.get)


def _compute_alternatives(config: MajorityConfig, acked: Mapping[int, int], committed: int) -> Iterator[tuple[str, int]]:
    """Yield the name and result of each alternative computation. All must give the same index."""
    yield "via alternative computation", compute_committed_by_counting(config, acked.get)
    yield "via zero-joint quorum", JointConfig(config).committed_index(acked.get)
    yield "via self-joint quorum", JointConfig(config, config).committed_index(acked.get)
    for voter in sorted(config):
        index = acked.get(voter, 0)
        if 0 < index < committed:  # a voter below the committed index may have any lower index
            for lower in (index - 1, 0):
                yield f"overlaying {voter}->{lower}", config.committed_index({**acked, voter: lower}.get)


def compute_committed_by_counting(config: MajorityConfig, acked: Callable[[int], int | None]) -> int:
    """Return the committed index by its definition: the largest acknowledged index that a majority has reached."""
    if not config:
        return INFINITY
    indexes = [acked(voter) or 0 for voter in config]
    reached = (index for index in indexes if sum(other >= index for other in indexes) > len(config) // 2)
    return max(reached, default=0)


def describe_indexes(voters: MajorityConfig, acked: Mapping[int, int]) -> str:
    """Draw a bar chart, in which a bar's length is the rank of the voter's index."""
    if not voters:
        return "<empty majority quorum>"
    size = len(voters)
    ordered = sorted(acked.get(voter, 0) for voter in voters)
    lines = [" " * size + "    idx\n"]
    for voter in sorted(voters):
        index = acked.get(voter, 0)
        length = ordered.index(index)
        bar = "x" * length + ">" + " " * (size - length) if voter in acked else "?" + " " * size
        lines.append(f"{bar} {index:5d}    (id={voter:x})\n")
    return "".join(lines)


def _show_index(index: int) -> str:
    return "∞" if index == INFINITY else str(index)
