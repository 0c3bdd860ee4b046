"""Loads a user's KubeSchedulerConfiguration and custom scheduler plugins, for `kubeproof schedule` and `serve`.

The configuration is the same file that kube-scheduler takes. Plugins are Python classes in a file that extend the reference
scheduler's `Plugin`, so that users can try out a filter or a score without building a scheduler. Mistakes in either are
reported as invalid input.
"""

from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any, NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import read_documents
from kubeproof.impl.scheduler.configuration import API_VERSION, KIND, Configuration, read
from kubeproof.impl.scheduler.framework import Plugin
from kubeproof.impl.scheduler.framework.settings import InvalidConfiguration
from kubeproof.impl.scheduler.plugins import PLUGINS


class Loaded(NamedTuple):
    """A configuration, and the names of the user's plugins, which it need not enable."""

    configuration: Configuration
    custom: tuple[str, ...]


@contextmanager
def load_configuration(config: str | None, plugins: str | None, limits: Limits) -> Iterator[Loaded]:
    """Read a configuration, if there is one, and the plugins in a Python file. Raises InvalidInput.

    Without a configuration, all these plugins are enabled in addition to the default ones. Their module stays imported while the
    context lasts, and an error that they raise there names their line.
    """
    with ExitStack() as stack:
        custom = {} if plugins is None else _import_plugins(plugins, stack)
        value = _enable_all(custom) if config is None else _read_value(config, limits)
        try:
            configuration = read(value, {**PLUGINS, **custom})
        except InvalidConfiguration as error:
            raise InvalidInput(config or plugins or "", None, str(error)) from None
        yield Loaded(configuration, tuple(custom))


def _read_value(path: str, limits: Limits) -> Any:
    values = [document.value for document in read_documents(path, limits)]
    if len(values) != 1:
        raise InvalidInput(path, None, f"expected one {KIND}, got {len(values) or 'an empty file'}")
    return values[0]


def _enable_all(plugins: Mapping[str, type[Plugin]]) -> Any:
    """Return a configuration that adds these plugins to the default profile."""
    everywhere = {"enabled": [{"name": name} for name in plugins]}
    return {"apiVersion": API_VERSION, "kind": KIND, "profiles": [{"plugins": {"multiPoint": everywhere}}]}


def _import_plugins(path: str, stack: ExitStack) -> Mapping[str, type[Plugin]]:
    """Import a Python file, and return the plugin classes that it defines, by name."""
    from kubeproof.conformance.explore.own_file import MODULE, File  # it imports numpy, which would slow the start of serve

    if not path.endswith(".py"):
        raise InvalidInput(path, None, "expected a Python file, FILE.py")
    module = stack.enter_context(File(Path(path)).import_temporarily())
    classes = [value for value in vars(module).values() if isinstance(value, type) and value.__module__ == MODULE]
    plugins = {cls.name: cls for cls in classes if issubclass(cls, Plugin) and isinstance(getattr(cls, "name", None), str)}
    if not plugins:
        raise InvalidInput(path, None, "expected a class that extends kubeproof.impl.scheduler.framework.Plugin and has a `name`")
    return plugins
