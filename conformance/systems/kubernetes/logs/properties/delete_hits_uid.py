"""S14: a deletion hits the object that it was meant for."""

from kubeproof.conformance.systems.kubernetes.logs.facts import Deletion
from kubeproof.conformance.systems.kubernetes.logs.properties.property import Property


class DeleteHitsUid(Property):
    id = "delete_hits_uid"
    sentence = "A deletion with the precondition of a uid deletes only the object with this uid."
    about = "deletions with the precondition of a uid"
    guard = ("api", "delete", "uid_precondition")
    needs_order = False

    def deletion(self, fact: Deletion) -> None:
        self.is_judged = True
        if fact.uid != fact.wanted:
            self.violated(
                f"a deletion of {fact.name} with uid {fact.wanted} deletes the object with uid {fact.uid}",
                (fact.place, f"the precondition was uid {fact.wanted}"),
            )
