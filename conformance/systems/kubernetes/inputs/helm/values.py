"""Discovers the keys that a Helm chart's values can have, and passes extra values to a `helm template` command.

`kubeproof manifests` needs both to suggest a fix as chart values (`manifests/explanations/values.py`). Keys come from
`values.yaml`, from `.Values.a.b` in the templates, and from subcharts, whether packed or not. This is best effort: what cannot
be read just yields no keys.
"""

import json
import re
import shlex
import tarfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from io import BytesIO
from pathlib import Path
from typing import Any, NamedTuple

from kubeproof.conformance.run.disk.outputs import make_scratch_folder
from kubeproof.conformance.systems.kubernetes.inputs.digests import walk_files
from kubeproof.conformance.systems.kubernetes.inputs.helm.chart_copies import ACTION
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import CHART, list_mappings, list_texts
from kubeproof.conformance.systems.kubernetes.inputs.parsing.yaml_bodies import NotYaml, convert_to_json

Key = tuple[str, ...]
Files = Mapping[str, bytes]
"""The files of a chart, by their paths in it."""
MENTION = re.compile(rb"\.Values((?:\.\w+)+)")
ANY_MENTION = re.compile(rb"\.Values\b((?:\.\w+)*)")
FIELD = re.compile(rb'(?<=[."`])[\w-]+')
SUFFIXES = (".yaml", ".yml", ".tpl", ".txt", ".tgz")
DEPTH_MAX = 6
"""The greatest depth of keys, and of nested charts."""
BYTES_MAX = 5_000_000


class Mentions(NamedTuple):
    """The keys and fields in the files of a chart."""

    paths: set[Key]
    """What its templates take from `.Values`. The empty key stands for all values."""
    fields: set[str]
    """The names that they look up in anything else, such as `tag` within `with .Values.image`."""
    declared: set[Key]
    """The keys of `read_keys`."""


def read_keys(chart: Path) -> dict[Key, Any]:
    """Return the keys of a chart and its subcharts with their defaults. One that only a template mentions has None."""
    return dict(_list_keys(_read_files(chart)))


def read_mentions(chart: Path) -> Mentions:
    """Return what a chart and its subcharts say about their values."""
    files = _read_files(chart)
    charts = [*_list_charts(files, ())]
    found = Mentions(set(), set(), {key for key, _ in _list_keys(files)})
    for prefix, own in charts:
        found.paths.update((*prefix, *switch.strip().split(".")) for switch in _list_switches(own))
        # Subcharts may include its named templates with their own values, and any chart may include those of a library.
        is_library = all(Path(path).name.startswith("_") for path in own if path.startswith("templates/"))
        including = [other for other, _ in charts if is_library or other[: len(prefix)] == prefix]
        for path, text in own.items():
            if path.startswith("charts/"):
                continue
            actions = b" ".join(ACTION.findall(text))
            found.fields.update(map(bytes.decode, FIELD.findall(ANY_MENTION.sub(b"", actions))))
            for mention in ANY_MENTION.findall(actions):
                key = tuple(mention.decode().split(".")[1:])
                if key[:1] == ("global",):
                    found.paths.update((*other, *key) for other, _ in charts)
                else:
                    found.paths.update((*other, *key) for other in (including if b"define" in actions else [prefix]))
    return found


def _list_switches(files: Files) -> Iterator[str]:
    """Yield the keys that turn the dependencies of a chart on and off."""
    for entry in _list_dependencies(files):
        yield from filter(None, str(entry.get("condition") or "").split(","))
        yield from (f"tags.{tag}" for tag in list_texts(entry, "tags"))


def _list_dependencies(files: Files) -> list[dict[str, Any]]:
    return [
        entry for name in (CHART, "requirements.yaml") for entry in list_mappings(_parse(files.get(name, b"")), "dependencies")
    ]


def _read_files(chart: Path) -> Files:
    try:
        if chart.is_file():
            return _unpack(chart.read_bytes())
        paths = [path for path in walk_files(chart) if path.suffix in SUFFIXES]
        return {path.relative_to(chart).as_posix(): path.read_bytes() for path in sorted(paths)}
    except OSError:
        return {}


def find_chart(command: str) -> Path | None:
    """Return the chart on this machine that a command renders, if it is `helm template`."""
    program, *arguments = shlex.split(command)
    if Path(program).stem != "helm" or "template" not in arguments:
        return None
    paths = [Path(argument) for argument in arguments if not argument.startswith("-") and "=" not in argument]
    for path in reversed(paths):
        if (path / CHART).is_file() or (path.suffix == ".tgz" and path.is_file()):
            return path
    return None


@contextmanager
def add_values(command: str, values: Mapping[str, Any]) -> Iterator[str]:
    """Yield a `helm template` command whose last file of values has these."""
    with make_scratch_folder() as folder:
        file = Path(folder, "values.json")
        file.write_text(json.dumps(values))
        yield shlex.join([*shlex.split(command), "--values", str(file)])


def _list_charts(files: Files, prefix: Key) -> Iterator[tuple[Key, Files]]:
    """Yield the subcharts of a chart and then itself, each with the key under which its values are."""
    if len(prefix) < DEPTH_MAX:
        dependencies = _list_dependencies(files)
        for subchart in _list_subcharts(files):
            name = _parse(subchart.get(CHART, b"")).get("name")
            for alias in [entry.get("alias", name) for entry in dependencies if entry.get("name") == name] or [name]:
                yield from _list_charts(subchart, (*prefix, str(alias)))
    yield prefix, files


def _list_keys(files: Files) -> Iterator[tuple[Key, Any]]:
    """Yield a chart's keys with their defaults. A key may come several times, and then the last default wins."""
    for prefix, own in _list_charts(files, ()):
        for path, text in own.items():
            if path.startswith("templates/"):
                yield from [((*prefix, *mention.decode().split(".")[1:]), None) for mention in MENTION.findall(text)]
        yield from _flatten(_parse(own.get("values.yaml", b"")), prefix)


def _list_subcharts(files: Files) -> Iterator[Files]:
    folders: dict[str, dict[str, bytes]] = {}
    for path, text in files.items():
        if path.startswith("charts/"):
            name, _, rest = path.removeprefix("charts/").partition("/")
            if rest:
                folders.setdefault(name, {})[rest] = text
            elif name.endswith(".tgz"):
                yield _unpack(text)
    yield from folders.values()


def _unpack(data: bytes) -> Files:
    files = {}
    with suppress(tarfile.TarError, OSError, EOFError), tarfile.open(fileobj=BytesIO(data)) as archive:
        for member in archive:
            if member.isfile() and member.name.endswith(SUFFIXES) and (file := archive.extractfile(member)):
                files[member.name.partition("/")[2]] = file.read(BYTES_MAX)
    return files


def _parse(text: bytes) -> dict[Any, Any]:
    with suppress(NotYaml, RecursionError):
        value = json.loads(convert_to_json(text))
        if isinstance(value, dict):
            return value
    return {}


def _flatten(values: Mapping[Any, Any], prefix: Key) -> Iterator[tuple[Key, Any]]:
    for name, value in values.items():
        key = (*prefix, str(name))
        yield key, value
        if isinstance(value, dict) and len(key) < DEPTH_MAX:
            yield from _flatten(value, key)
