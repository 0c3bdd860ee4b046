"""Lists all options and keys of the commands with a verdict, from the declarations that the commands themselves read."""

import click
from msgspec import inspect

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.commands.manifests.options import ManifestsOptions
from kubeproof.conformance.commands.options import Options
from kubeproof.conformance.commands.verify.project import Project
from kubeproof.conformance.operators.plan import KEYS
from kubeproof.conformance.operators.plan.deploy import DEPLOY_KEYS
from kubeproof.conformance.operators.plan.steps import MODIFIERS
from kubeproof.conformance.outages.inputs.description import Description
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.kubernetes.invariants.reading import InvariantTable

COMMANDS = {**cli.commands, **{f"conform {name}": command for name, command in cli.commands["conform"].commands.items()}}
FILES = {"kubeproof.toml": Project, "description": Description, "scenario": Scenario}
"""The files whose keys are options, too."""
PLAN_KEYS = (*KEYS, *(f"deploy.{key}" for key in DEPLOY_KEYS), *(f"steps.{key}" for key in MODIFIERS))
"""Those of an operator's plan, whose reader has no Struct."""


def list_commands():
    """Return the names of the commands with a verdict."""
    return [name for name, command in COMMANDS.items() if any("--junit" in parameter.opts for parameter in command.params)]


def list_options():
    """Yield names such as `check --always` and `check files`."""
    for name in list_commands():
        yield from (f"{name} {parameter.opts[0]}" for parameter in COMMANDS[name].params)


def list_flags_by_field(options):
    """Return the fields of a class of options for which its own command has a flag, in the singular and in the plural."""
    package = options.__module__.split(".")[3].replace("election_timers", "failover")  # The timers are flags of `failover`.
    parameters = [parameter for name, command in COMMANDS.items() if name.split()[0] == package for parameter in command.params]
    flags = [parameter.opts[0] for parameter in parameters if isinstance(parameter, click.Option)]
    return {*[parameter.name for parameter in parameters], *[flag.removeprefix("--").replace("-", "_") for flag in flags]}


def list_keys(type_, path, listed):
    """Yield the path of each key within a type. A table that several keys take is listed once, and a key with a flag as that."""
    match type_:
        case inspect.StructType() if type_.cls not in listed:
            listed.add(type_.cls)
            flags = list_flags_by_field(type_.cls) if issubclass(type_.cls, Options | ManifestsOptions) else ()
            for field in type_.fields:
                if field.name not in flags:
                    inner = (*path, field.encode_name)
                    yield inner
                    yield from list_keys(field.type, inner, listed)
        case inspect.CollectionType():
            yield from list_keys(type_.item_type, path, listed)
        case inspect.DictType():
            yield from list_keys(type_.value_type, path, listed)
        case inspect.UnionType():
            for alternative in type_.types:
                yield from list_keys(alternative, path, listed)


def list_declared():
    """Return all options, and keys such as `kubeproof.toml accept.event`."""
    declared = [*list_options()]
    for file, type_ in FILES.items():
        declared += [f"{file} {'.'.join(path)}" for path in list_keys(inspect.type_info(type_), (), set())]
    # The name of an invariant may stand for an expression or for this table, so Project declares no type for it.
    declared += [
        f"kubeproof.toml {'.'.join(path)}" for path in list_keys(inspect.type_info(InvariantTable), ("invariants",), set())
    ]
    declared += [f"plan {key}" for key in PLAN_KEYS]
    return declared
