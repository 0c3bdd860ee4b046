"""S18: a list without a version shows the latest state."""

from functools import partial

from kubeproof.conformance.systems.kubernetes.logs.facts import Listing, Write
from kubeproof.conformance.systems.kubernetes.logs.history import History
from kubeproof.conformance.systems.kubernetes.logs.properties.property import Property


class ListConsistent(Property):
    id = "list_consistent"
    sentence = "A list that asks for no resourceVersion shows every write that was answered before."
    about = "lists without a resourceVersion, and writes"
    guard = ("api", "list_consistent", "is_consistent")
    needs_order = False

    def __init__(self, history: History) -> None:
        super().__init__(history)
        self._listings: dict[int, Listing] = {}
        """Of the lists with lower versions, the one that began last, by clock."""
        self._last = ""
        self._write: Write | None = None
        """Of the writes with lower versions, the one that began last."""

    def listing(self, fact: Listing) -> None:
        latest = self._listings.get(fact.clock)
        if latest is None or fact.began > latest.began:
            self._listings[fact.clock] = fact
            self._last = max(self._last, fact.began)
        write = self._write
        self.is_judged = self.is_judged or write is not None
        if self.history.went_back_at and write and fact.began > self.history.went_back_at and write.began > fact.ended:
            self.violated(
                f"a list shows resourceVersion {fact.at} of the state before the restore",
                (fact.place, f"a list at resourceVersion {fact.at}"),
                (write.place, f"a later write gets only {write.at}"),
            )

    def write(self, fact: Write) -> None:
        self.is_judged = self.is_judged or bool(self._listings)
        if self._write is None or fact.began > self._write.began:
            self._write = fact
        if fact.ended >= self._last:
            return
        for listing in self._listings.values():
            if listing.at < fact.at and listing.began > fact.ended:
                self.violated(
                    f"a list shows resourceVersion {listing.at}, although a write with {fact.at} was answered before it began",
                    (fact.place, f"{fact.resource} {fact.name} gets resourceVersion {fact.at} at {fact.ended}"),
                    (listing.place, f"a list that began at {listing.began} shows {listing.at}"),
                    is_certain=partial(self.history.clocks.is_later, listing.began, listing.clock, fact.ended, fact.clock),
                )
