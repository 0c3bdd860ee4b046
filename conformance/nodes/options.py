"""Decides which settings of a Raft scenario are passed on to a third-party node as its options.

Scenarios are written for the reference model (`Setup`). Some of their settings concern only the environment, such as message
loss; some only the reference supports; the rest, such as `pre_vote`, configure the node. A scenario may add options that are
specific to one implementation under `node_options`, which `validate_node_options` validates.
"""

import json
from collections.abc import Collection, Mapping
from dataclasses import fields

from kubeproof.conformance.nodes.protocol import COUNT_MAX, Option
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import explain_unknown_key
from kubeproof.conformance.systems.raft.model.setup import Setup

ENVIRONMENT_SETTINGS = (
    *("members", "messages", "drops", "duplicates", "lossy", "symmetry", "recovery"),
    *("client", "reads", "read_retries", "stops", "partitions", "bugs"),
)
"""Settings that no node depends on."""
BUDGETS = ("terms", "proposals", "crashes", "heartbeats", "endless_heartbeats", "transfers", "changes", "compactions")
"""Budgets, which the harness counts. A node that has one as an option is told it, as it may offer the event only then."""
REFERENCE_ONLY = ("vote_request_after_write", "comeback", "unaware", "leaving", "opening")
"""Options that only the reference has."""

Options = dict[str, int | bool]


def collect_all_options(setup: Setup) -> Options:
    """Return all options that a node needs to take the same steps as the reference in this setup."""
    refuse(setup, (*REFERENCE_ONLY, "stops", "partitions"), "only the reference supports it")
    return {name: value for name, value in _read_fields(setup).items() if name not in (*ENVIRONMENT_SETTINGS, *REFERENCE_ONLY)}


def collect_budgets(setup: Setup, defaults: Mapping[str, Option]) -> Options:
    """Return the budgets that a node with these options takes."""
    # The node gets one more term: it must offer the campaign that the bound cuts off, to have it counted.
    budgets: Options = {name: getattr(setup, name) for name in BUDGETS}
    budgets["terms"] = setup.terms + 1
    return {name: value for name, value in budgets.items() if type(defaults.get(name)) is type(value)}


def collect_changed_options(setup: Setup) -> Options:
    """Return the options that differ from the defaults, except budgets."""
    defaults = _read_fields(Setup())
    return {name: value for name, value in collect_all_options(setup).items() if value != defaults[name] and name not in BUDGETS}


def refuse(setup: Setup, names: Collection[str], why: str) -> None:
    """Raise InvalidInput if the setup has any of these."""
    for name in names:
        if getattr(setup, name):
            raise InvalidInput(name, None, f"expected none: {why}")


def validate_node_options(own: Mapping[str, Option], defaults: Mapping[str, Option]) -> None:
    """Raise InvalidInput unless the node has each of these options, with a default of the same type."""
    for name, value in own.items():
        field = f"node_options.{name}"
        if name not in defaults:
            raise InvalidInput(
                field, None, explain_unknown_key(name, defaults) if defaults else "expected none: the node has no options"
            )
        if type(value) is not type(defaults[name]) or (isinstance(value, int) and not 0 <= value <= COUNT_MAX):
            expected = {bool: "true or false", int: "a number from 0", str: "text"}[type(defaults[name])]
            raise InvalidInput(field, None, f"expected {expected}, got {json.dumps(value)}")


def _read_fields(setup: Setup) -> Options:
    return {field.name: getattr(setup, field.name) for field in fields(Setup)}
