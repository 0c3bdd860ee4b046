"""S11: quotas are never exceeded."""

from decimal import Decimal, InvalidOperation

from kubeproof.conformance.systems.kubernetes.logs.facts import Quota, Removal, Shown, Write
from kubeproof.conformance.systems.kubernetes.logs.history import History
from kubeproof.conformance.systems.kubernetes.logs.properties.property import Property

_SUFFIXES = {"n": "1e-9", "u": "1e-6", "m": "1e-3", "k": "1e3", "M": "1e6", "G": "1e9", "T": "1e12", "P": "1e15", "E": "1e18"}
_SUFFIXES |= {f"{letter}i": str(1024**power) for power, letter in enumerate("KMGTPE", 1)}


class QuotaNeverExceeded(Property):
    """A limit that was lowered, or that is new, may be below what is in use already."""

    id = "quota_never_exceeded"
    sentence = "What a ResourceQuota counts does not grow above its limit."
    about = "ResourceQuotas that change"
    resources = ("resourcequotas",)
    guard = ("admission", "reserve", "is_free")

    def __init__(self, history: History) -> None:
        super().__init__(history)
        self._quotas: dict[str, tuple[Quota, int]] = {}

    def changed(self, fact: Write | Shown) -> None:
        quota = fact.state
        if not isinstance(quota, Quota):
            return
        before, place = self._quotas.get(fact.uid, (None, 0))
        self.is_judged = self.is_judged or before is not None
        for resource, limit in quota.hard.items() if before else ():
            used, used_before = quota.used.get(resource, "0"), before.used.get(resource) if before else None
            if before is None or before.hard.get(resource) != limit or used_before in (None, used):
                continue
            if quantity(used) > max(quantity(limit), quantity(used_before or "0")):
                self.violated(
                    f"quota {fact.name} has a limit of {limit} {resource}, but {used} are used",
                    (place, f"{used_before} of {limit} {resource} are used"),
                    (fact.place, f"{used} of {limit} {resource} are used"),
                )
        self._quotas[fact.uid] = quota, fact.place

    def removed(self, fact: Write | Shown | Removal) -> None:
        self._quotas.pop(fact.uid, None)


def quantity(text: str) -> Decimal:
    """A quantity of the API, such as 500m or 2Gi; 0 if it is none."""
    number = text.rstrip("KMGTPEkmnui")
    try:
        return Decimal(number) * Decimal(_SUFFIXES.get(text[len(number) :], "1"))
    except InvalidOperation:
        return Decimal(0)
