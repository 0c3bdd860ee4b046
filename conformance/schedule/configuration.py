"""The configuration of a scheduler that users give to a command: a KubeSchedulerConfiguration, and plugins of their own."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.documents import read_documents
from kubeproof.impl.scheduler.configuration import API_VERSION, KIND, Configuration, read
from kubeproof.impl.scheduler.framework import Plugin
from kubeproof.impl.scheduler.framework.settings import InvalidConfiguration
from kubeproof.impl.scheduler.plugins import PLUGINS


@contextmanager
def configured(config: str | None, plugins: str | None, limits: Limits) -> Iterator[Configuration]:
    """Read a configuration, if there is one, and the plugins in a Python file. Raises InvalidInput.

    Without a configuration, all these plugins are enabled in addition to the default ones. Their module stays imported while the
    context lasts, and an error that they raise there names their line.
    """
    with ExitStack() as stack:
        own = _plugins(plugins, stack) if plugins else {}
        value = _read_value(config, limits) if config else _enabling(own)
        try:
            configuration = read(value, {**PLUGINS, **own})
        except InvalidConfiguration as error:
            raise InvalidInput(config or plugins or "", None, str(error)) from None
        yield configuration


def _read_value(path: str, limits: Limits) -> Any:
    values = [each.value for each in read_documents(path, limits)]
    if len(values) != 1:
        raise InvalidInput(path, None, f"expected one {KIND}, got {len(values) or 'an empty file'}")
    return values[0]


def _enabling(plugins: Mapping[str, type[Plugin]]) -> Any:
    everywhere = {"enabled": [{"name": name} for name in plugins]}
    return {"apiVersion": API_VERSION, "kind": KIND, "profiles": [{"plugins": {"multiPoint": everywhere}}]}


def _plugins(path: str, stack: ExitStack) -> Mapping[str, type[Plugin]]:
    """The classes in a file that are plugins, by their names."""
    from kubeproof.conformance.explore.own_file import MODULE, File  # it imports numpy, which would slow the start of serve

    if not path.endswith(".py"):
        raise InvalidInput(path, None, "expected a Python file, FILE.py")
    module = stack.enter_context(File(Path(path)).imported())
    classes = [each for each in vars(module).values() if isinstance(each, type) and each.__module__ == MODULE]
    plugins = {each.name: each for each in classes if issubclass(each, Plugin) and isinstance(getattr(each, "name", None), str)}
    if not plugins:
        raise InvalidInput(path, None, "expected a class that extends kubeproof.impl.scheduler.framework.Plugin and has a `name`")
    return plugins
