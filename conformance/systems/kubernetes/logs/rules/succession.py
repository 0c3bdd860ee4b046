"""Checks each version of an object in logs against its previous one. These are the core guarantees of the API's storage.

- A write with a resourceVersion or a UID as precondition has met it, so no update is lost.
- No consistent read or list has returned the previous version after this one was committed.
- A deleted object does not change again, and a name is created only while it is free.
- UID and creationTimestamp stay, a deletionTimestamp is not removed, and the generation does not fall.
"""

from functools import partial

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import format_timestamp
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Request
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import Metadata
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version, is_first_step_of_deletion
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, choose_violated_property


class Succession(Rule):
    """Compares each version with the previous one under the same name."""

    on_heartbeat = ""

    def changed(self, version: Version, known: Version | None) -> None:
        write = version.write
        before = version.before
        life = version.life
        if write is not None and (write.expected or write.expected_uid):
            self._check_preconditions(version, write)
        for other in version.others:
            self._check_preconditions(version, other)
        if before is not None:
            if before.until >= version.at:
                self._report_listed(version, before)
            if (read := before.read) is not None:
                self.checked("list_consistent" if read.verb == "list" else "acknowledged_write_is_kept")
                if not self.clocks.has_write_since(read):
                    self.agenda.run_after(read, partial(self._check_read, read, before, version))
            if before.life is not life or version.change == facts.ADDED or before.change == facts.DELETED:
                self._check_creation(version, before)
        if life.removal is not None:
            self.violated(
                "no_change_after_delete",
                version.life,
                f"{version.what} with uid {life.uid} has resourceVersion {version.at} after its deletion at {life.removal.at}",
                (life.removal.place, "it is deleted"),
                (version.place, f"it has resourceVersion {version.at}"),
                is_certain=self.history.has_lost_nothing,
            )
        life.removal = version.typed if version.change == facts.DELETED else None
        if known is not None and known.object is not None and version.object is not None:
            self.checked("metadata_never_goes_back")
            old = known.object.metadata
            new = version.object.metadata
            if old.generation > new.generation or old.deletion_timestamp or old.creation_timestamp != new.creation_timestamp:
                self._check_metadata(version, known, old, new)

    def _check_preconditions(self, version: Version, write: Request) -> None:
        """Check that the object had the UID and the resourceVersion that an accepted write has sent."""
        if write.expected_uid and version.life.uid:
            if write.verb == "delete":
                self.checked("delete_hits_uid")
            if write.expected_uid != version.life.uid:
                reason = f"the {write.verb} of {version.what} with uid {write.expected_uid} affects uid {version.life.uid}"
                self.violated(
                    "delete_hits_uid", version.life, reason, (write.place, f"the precondition was uid {write.expected_uid}")
                )
        if write.expected in (0, version.at):
            return
        before = version.before
        if before is not None and write.verb == "delete" and before.at != write.expected and is_first_step_of_deletion(before):
            before = before.before
        if before is not None:
            self.checked("cas_no_lost_update")
            if before.at == write.expected and before.change != facts.DELETED:
                return
        accepted = write.place, f"the {write.verb} with resourceVersion {write.expected} is accepted and gets {version.at}"
        verb = f"{write.verb} {write.subresource}"
        if write.expected > version.at:
            self.violated(
                "cas_no_lost_update", version.life, f"{version.what}: {accepted[1]}, which is lower", accepted, variant=verb
            )
        elif before is not None and before.until >= write.expected:
            had = f"was deleted at {before.at}" if before.change == facts.DELETED else f"already had resourceVersion {before.at}"
            self.violated(
                "cas_no_lost_update",
                version.life,
                f"the {write.verb} of {version.what} with resourceVersion {write.expected} is accepted, but the object {had}",
                (before.place, f"{version.what} {had}"),
                accepted,
                is_certain=partial(self.history.has_lost_nothing, write.began),
                variant=verb,
            )

    def _report_listed(self, version: Version, before: Version) -> None:
        listed = before.listed or before.first
        what = "a list at" if listed.source == facts.LIST else "a get that requests at least"
        self.violated(
            "list_consistent",
            version.life,
            f"{what} resourceVersion {before.until} has {version.what} at {before.at}, "
            f"although it {_phrase(version)} at {version.at}",
            (version.typed.place, f"{version.what} {_phrase(version)} at resourceVersion {version.at}"),
            (listed.place, f"it is returned with resourceVersion {before.at}"),
            is_certain=self.history.has_lost_nothing,
        )

    def _check_read(self, read: Request, old: Version, new: Version) -> None:
        """Check that a consistent read which has returned the `old` version did not start after the `new` one was committed."""
        window = self.history.find_window(read)._replace(before=None)
        if window.after is None or window.after.at < new.at:
            return
        if read.verb != "list":
            self.history.note_lost_write(read.began)
        self.violated(
            "list_consistent" if read.verb == "list" else "acknowledged_write_is_kept",
            new.life,
            f"{new.what} has lost the write with resourceVersion {new.at}: a later {read.verb} returns {old.at}",
            (new.typed.place, f"{new.what} {_phrase(new)} at resourceVersion {new.at}"),
            (window.after.place, f"the store has reached {window.after.at} by {format_timestamp(window.after.ended)}"),
            (read.place, f"the {read.verb} that started at {format_timestamp(read.began)} returns {old.at}"),
            is_certain=lambda: self.clocks.confirms(window) and (read.verb != "list" or self.history.has_lost_nothing()),
        )

    def _check_creation(self, version: Version, before: Version) -> None:
        """Check that a name is created only while it is free, and that only a creation gives it to another object."""
        if before.change == facts.DELETED:
            self.checked("no_change_after_delete")
        lines = (
            (before.place, f"{before.what} has uid {before.life.uid or 'unknown'} at {before.at}"),
            (version.typed.place, f"it {_phrase(version)} at {version.at}"),
        )
        is_created = version.change == facts.ADDED
        is_same = before.life is version.life
        if is_created and before.exists and (is_same or version.is_direct):
            property_ = "acknowledged_write_is_kept" if version.write else choose_violated_property(version.typed)
            reason = f"{version.what} is created at resourceVersion {version.at}, although it exists"
        elif is_same or not version.is_direct or (version.change & facts.ADDED and not before.exists):
            return
        elif before.change == facts.DELETED:
            property_ = "no_change_after_delete"
            reason = f"{version.what} {_phrase(version)} after its deletion, and was not created again"
        else:
            property_ = "metadata_never_goes_back"
            reason = f"{version.what} changes its uid from {before.life.uid} to {version.life.uid}"
        self.violated(property_, version.life, reason, *lines, is_certain=self.history.has_lost_nothing)

    def _check_metadata(self, version: Version, known: Version, old: Metadata, new: Metadata) -> None:
        if new.generation < old.generation:
            self._report_metadata(version, known, "generation", old.generation, new.generation)
        if old.creation_timestamp != new.creation_timestamp:
            self._report_metadata(version, known, "creationTimestamp", old.creation_timestamp, new.creation_timestamp)
        # A second deletion with a shorter grace period moves the time, so only its removal is wrong.
        if old.deletion_timestamp and not new.deletion_timestamp:
            self._report_metadata(version, known, "deletionTimestamp", old.deletion_timestamp, new.deletion_timestamp)

    def _report_metadata(self, version: Version, known: Version, field: str, old: object, new: object) -> None:
        self.violated(
            "metadata_never_goes_back",
            version.life,
            f"the {field} of {version.what} changes from {old or 'none'} to {new or 'none'}",
            (known.place, f"it is {old or 'absent'} at resourceVersion {known.at}"),
            (version.place, f"it is {new or 'absent'} at resourceVersion {version.at}"),
            variant=field,
            is_certain=self.history.has_lost_nothing,
        )


def _phrase(version: Version) -> str:
    return {facts.ADDED: "was created", facts.DELETED: "was deleted"}.get(version.change, "was changed")
