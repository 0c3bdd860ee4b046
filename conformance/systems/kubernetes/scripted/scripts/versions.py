"""Scripts that test how the API server identifies objects and states: by uids, resource versions and the tokens of pages.

Each function in SCRIPTS builds one test case (../script.py) for the rules of rules/versions.py.
"""

from collections.abc import Iterator
from urllib.parse import urlencode

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.rules import versions
from kubeproof.conformance.systems.kubernetes.scripted.objects import HOLD
from kubeproof.conformance.systems.kubernetes.scripted.script import Action, Decide, Script, Send, create, delete, patch, send
from kubeproof.conformance.systems.kubernetes.scripted.scripts.api import add_label, make_preconditions
from kubeproof.conformance.systems.kubernetes.scripted.scripts.collisions import cache
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.requests import CONFIG_MAPS, SECRETS, Resource

NAMES = "abcdefg"
CHOSEN = "chosen"
"""The label of some of the listed objects. Those between them make the server read on to fill a page."""
PAGE_SIZE = 2


def successors() -> Script:
    """Objects are created, changed and replaced, and new ones name the uid of another, as a restored manifest does."""

    def change_and_copy(resource: Resource) -> Iterator[Send]:
        yield create(resource, "it")
        yield add_label(resource, "it", "patched")
        yield send("PUT", resource, "it", {"metadata": {"name": "it"} | HOLD})
        yield create(resource, "copy", metadata=make_preconditions(resource, "it", "uid"))
        yield from (delete(resource, "copy"), create(resource, "copy"), add_label(resource, "it", "again"))

    rules = versions.new_objects_have_new_uids, versions.versions_increase
    return Script(rules, [], [*change_and_copy(CONFIG_MAPS), *change_and_copy(SECRETS)])


def pages() -> Script:
    """Lists are read in pages, with and without a selector, while objects are changed, created and deleted behind each page."""

    def read_page(query: dict[str, object]) -> Send:
        url = f"{CONFIG_MAPS.path('default', '')}?{urlencode(query | {'limit': PAGE_SIZE})}"
        return Send((lambda _objects: Request.to("GET", url, {"user-agent": "user"}),))

    def read_list(round_: str, **query: object) -> Iterator[Action]:
        def read_next(history: History) -> Action:
            token = at(next(body for body in reversed(history.responses) if "items" in body), "metadata", "continue")
            return read_page(query | {"continue": token}) if token else Send(())

        yield read_page(query)
        yield create(CONFIG_MAPS, f"z-{round_}", metadata={"labels": {CHOSEN: "yes"}})
        yield from (patch(CONFIG_MAPS, "g", data={"round": round_}), delete(CONFIG_MAPS, "f"), Decide(read_next))
        yield from (create(CONFIG_MAPS, "f"), delete(CONFIG_MAPS, f"z-{round_}"))
        yield from (Decide(read_next) for _ in range(len(NAMES) // PAGE_SIZE))

    def read_lists(place: str) -> Iterator[Action]:
        yield from read_list(f"all-{place}")
        yield from read_list(f"chosen-{place}", labelSelector=CHOSEN)

    setup = [*(create(CONFIG_MAPS, name) for name in NAMES), *(add_label(CONFIG_MAPS, name, CHOSEN) for name in "adeg")]
    # The first page comes from the watch cache, unless that is behind.
    actions = [*read_lists("cached"), cache(is_behind=True), add_label(CONFIG_MAPS, "a", "late"), *read_lists("stored")]
    return Script([versions.pages_are_one_snapshot], setup, actions)


SCRIPTS = successors, pages
