"""Finds the controllers of the reference that the `sender` of a design names."""

from kubeproof.conformance.designs.checker.calls import ACCOUNTS
from kubeproof.conformance.proofs.custom_file import DesignFile
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.cloud import attach_detach
from kubeproof.impl.controllers import all_controllers
from kubeproof.impl.controllers.role_aggregation import ROLE_AGGREGATION


def list_controllers() -> tuple[Controller, ...]:
    """Return the controllers that the reference runs in a cluster, and that need no cloud."""
    return *all_controllers(), ROLE_AGGREGATION, attach_detach.controller()


def find_controllers(found: DesignFile) -> list[Controller]:
    """Return those with the design's service account. Several share `node-controller`. Raises InvalidInput."""
    sender = found.design.sender
    name = sender.removeprefix(ACCOUNTS)
    known = list_controllers()
    if chosen := [each for each in known if each.name == name]:
        return chosen
    place = found.cite(found.design.origin)
    names = ", ".join(sorted({each.name for each in known}))
    problem = (
        f"sender: expected {ACCOUNTS}NAME with a controller that the reference runs, got {sender or 'none'}; it runs {names}"
    )
    raise InvalidInput(place.file, place.line, problem)
