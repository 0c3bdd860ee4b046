"""Hides the confidential values in the events of a Run, before they are printed, exported or drawn.

A Run may hold such values, as that of `kubeproof serve --keep-values` does. In a Run that is neither of Kubernetes nor of its
store, only the texts of errors are changed: a field called `command` or `token` is what the reader wants to see there.
"""

import json
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from msgspec import structs

from kubeproof.conformance.run.run import Event, Header
from kubeproof.conformance.run.text.credentials import conceal_output
from kubeproof.conformance.systems.etcd.stored_objects import replace_stored_objects
from kubeproof.conformance.systems.kubernetes.objects.confidential import HIDES_VALUES, Concealer, collect_values, conceal

SYSTEMS = ("apiserver", "kubernetes", "manifests", "failover")
STORES = ("etcd",)
ERRORS = ("reason", "err", "error", "unknown")
OMITTED_STEP = "<hidden, since it may quote a confidential value of a sample; `kubeproof replay -v` prints the step>"


def conceal_events(header: Header, events: Sequence[Event]) -> list[Event]:
    """Return the events of the Run with this header without confidential values."""
    if _has_real_samples(header):  # Users vary these values, so no filter could find them in a sentence.
        return [structs.replace(event, args={"sentence": OMITTED_STEP}) for event in events]
    events = [structs.replace(event, args=_conceal_errors(event.args)) for event in events]
    if header.system in STORES:
        hide = Concealer().hide
        return [structs.replace(event, args=replace_stored_objects(event.args, hide)) for event in events]
    if header.system not in SYSTEMS:
        return [*events]
    concealer = Concealer(known=collect_values(event.args for event in events), shows_config_maps=True, shows_annotations=True)
    return [
        structs.replace(event, args=event.args and {name: _conceal(name, value, concealer) for name, value in event.args.items()})
        for event in events
    ]


def _has_real_samples(header: Header) -> bool:
    """Whether this is a Run of a design in which an earlier version has kept confidential values, or hints that may have some."""
    samples = header.options.get("samples")
    if header.options.get(HIDES_VALUES) or not isinstance(samples, list):
        return False
    hints = [value for each in samples if isinstance(each, dict) for key, value in each.items() if key.startswith("x-")]
    return not all(isinstance(hint, bool) for hint in hints) or conceal(samples) != samples


def _conceal_errors(args: dict[str, Any] | None) -> dict[str, Any] | None:
    """Hide the credentials in the arguments with the text of a panic or an error, which the Run of any system may have."""

    def conceal_error(value: Any) -> Any:
        if isinstance(value, dict):
            return {name: conceal_output(text) if isinstance(text, str) else text for name, text in value.items()}
        return conceal_output(value) if isinstance(value, str) else value

    return args and {name: conceal_error(value) if name in ERRORS else value for name, value in args.items()}


def _conceal(name: str, value: Any, concealer: Concealer) -> Any:
    """Conceal an argument. A body that is no JSON is hidden as a whole, like the response of a webhook with its encoded patch."""
    match name, value:
        case _, "":
            return value
        case "body", {"base64": str(encoded)}:
            return concealer.hide(encoded)
        case "body", str():
            with suppress(ValueError, RecursionError):
                decoded = json.loads(value)
                concealed = concealer.conceal(decoded)
                return value if concealed == decoded else json.dumps(concealed)
            return concealer.hide(value)
        case "text", str():
            return concealer.hide(value)
    return concealer.conceal(value, (name,))
