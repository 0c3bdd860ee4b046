"""Evaluates the conditions of transactions on given records. The specification decides whether those are the newest."""

from kubeproof.conformance.systems.etcd.histories.exchanges import Compare
from kubeproof.conformance.systems.etcd.histories.operations import Condition, Pair
from kubeproof.conformance.systems.store.recorded_responses import recorded

_RESULTS = ("EQUAL", "GREATER", "LESS", "NOT_EQUAL")
_OPERANDS = {"VERSION": "version", "CREATE": "create_revision", "MOD": "mod_revision", "VALUE": "value", "LEASE": "lease"}


class RangeCompare(Compare):
    """A condition on all keys up to `end`, whose target and relation may be numbers that etcd does not know."""

    end: str = ""

    def holds(self, pair: Pair | None) -> bool:
        """Compare one key. etcd finds an unknown target equal, and an unknown relation true (compareKV)."""
        if pair is None and self.target == "VALUE":
            return False
        if self.relation not in _RESULTS:
            return True
        return super().holds(pair) if self.target in _OPERANDS else self.relation == "EQUAL"


def convert_compare(compare: recorded.Compare) -> Condition:
    """Convert any compare that etcd accepts."""
    target = _name_enum(compare.target, tuple(_OPERANDS))
    given = getattr(compare, _OPERANDS[target]) if target in _OPERANDS else 0
    return RangeCompare(
        compare.key, target=target, relation=_name_enum(compare.result, _RESULTS), given=given, end=compare.range_end
    )


def _name_enum(value: str | int, names: tuple[str, ...]) -> str:
    return names[value] if isinstance(value, int) and 0 <= value < len(names) else str(value)


def get_range_end(condition: Condition) -> str:
    """Return the end of the compared range, or "" for one key."""
    return condition.end if isinstance(condition, RangeCompare) else ""


def get_expected_revision(condition: Condition) -> int | None:
    """Return the mod revision that a condition requires, if it requires one."""
    if not isinstance(condition, Compare):
        return None if condition.expected_version else condition.expected_revision
    return int(condition.given) if condition.target == "MOD" and condition.relation in (0, "EQUAL") else None


def requires_absence(condition: Condition) -> bool:
    """Return whether a condition is the usual test that one key does not exist."""
    if not isinstance(condition, Compare):
        return not (condition.expected_revision or condition.expected_version)
    is_zero = condition.relation in (0, "EQUAL") and condition.given == 0
    return is_zero and condition.target in ("CREATE", "MOD", "VERSION") and not get_range_end(condition)
