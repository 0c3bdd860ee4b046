"""Limits that users give as a number of pods or as a percentage of them (apimachinery, pkg/util/intstr)."""


def pods_of_limit(limit: int | str | None, total: int, *, rounds_up: bool) -> int:
    """How many pods a limit allows out of a total. No limit is 0."""
    if not isinstance(limit, str):
        return limit or 0
    hundredths = int(limit.removesuffix("%")) * total
    return -(-hundredths // 100) if rounds_up else hundredths // 100
