"""Reads a helmfile for one environment: its layers, bases, values and templates.

Helm evaluates the templates, since it has the same language and most of the functions. It lacks those that run a program or
read a file, so a helmfile with them is `Unavailable`. The variables of this process are never read.
"""

import glob
import os
import re
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import read_text
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Refusal
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import Repository
from kubeproof.conformance.systems.kubernetes.inputs.gitops.helmfile_refusals import check_fields, make_refusal
from kubeproof.conformance.systems.kubernetes.inputs.gitops.templates import blame_helm, fill_go
from kubeproof.conformance.systems.kubernetes.inputs.helm.blanks import PLACEHOLDER
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import Unavailable
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.overlays import ADVICE
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Origin, Printed, read_documents
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import get_list, get_mapping, list_mappings, list_texts
from kubeproof.conformance.systems.kubernetes.inputs.remote.addresses import hide_credentials
from kubeproof.conformance.systems.kubernetes.inputs.remote.cache import is_download
from kubeproof.conformance.systems.kubernetes.inputs.remote.downloads import Copy
from kubeproof.conformance.systems.kubernetes.objects.references import Json

LAYER = re.compile(r"^(?=---\s*$)", re.MULTILINE)
ENVIRONMENTS = re.compile(r"^environments:.*\n(?:(?:[ #].*|\r)?\n)*", re.MULTILINE)
VARIABLE = re.compile(r'(?<=[{(\s])(env|requiredEnv) +"\w+"(?=[^{}\n]*\}\})')
ESCAPED = re.compile(r'\{\{-?\s*[`"][^`"]*\{\{')
"""A template that prints another one."""
IN_GIT = re.compile(r"git::(\w+://[^/]+/[^@?]+)@/?([^?]*)\??(.*)")
"""The repository, the path and the query of a remote file or chart."""
DEFERRED = {name: f"{{{{ .Release.{name} }}}}" for name in ("Name", "Namespace", "Chart")}
"""The fields of a release stay templates until that release is read."""


@dataclass
class State:
    """A helmfile in an environment. Its methods raise InvalidInput and LimitReached."""

    file: Path
    environment: str
    repository: Repository
    overrides: Json
    """The values from the helmfile that includes it."""
    fields: Json = field(default_factory=dict)
    values: Json = field(default_factory=dict)
    releases: list[tuple[Json, Origin]] = field(default_factory=list)
    sources: list[Path] = field(default_factory=list)
    assumptions: list[str] = field(default_factory=list)
    refusals: list[Refusal] = field(default_factory=list)
    is_legacy: bool = False
    """Whether it needs a helmfile before version 1, for which each file was a template."""

    def load(self, file: Path) -> None:
        """Add the layers of a file. Each is rendered with the values of those before it."""
        self.values = merge_values(self.values, self.overrides)
        text = self._read(file)
        if file.suffix != ".gotmpl" and "{{" in text:
            self._detect_legacy(file, text)
        if file.suffix != ".gotmpl" and not self.is_legacy:
            self._add_layers(file, text)
            return
        line = 0
        for layer in LAYER.split(text):
            if "{{" in layer:  # Before version 1, a layer also got the values of its own environments.
                for block in ENVIRONMENTS.findall(layer):
                    with suppress(InvalidInput):
                        self._add_layers(file, self.evaluate(block))
            self._add_layers(file, self.evaluate("\n" * line + layer))
            line += layer.count("\n")

    def evaluate(self, template: Any, release: Json = DEFERRED) -> Any:
        """Return a value with its templates evaluated."""
        environment = {"Name": self.environment, "Values": self.values}
        parameters = {
            "Values": self.values,
            "StateValues": self.values,
            "Environment": environment,
            "Release": release,
            "Namespace": "",
        }
        try:
            result = fill_go(template, parameters, self.repository.limits)
        except Unavailable:
            raise
        except InvalidInput as error:
            otherwise = self.make_unavailable("a template needs a function or value that only helmfile has")
            raise blame_helm(error, str(self.file), None) or otherwise from None
        if "<no value>" in str(result):
            raise self.make_unavailable("a template needs a value that the repository lacks")
        return result

    def read_values(self, entries: Iterable[Any], release: Json = DEFERRED, *, is_optional: bool = False) -> Json:
        """Return the merged values of a list of files, patterns and mappings."""
        values: Json = {}
        for entry in entries:
            if not isinstance(entry, str):
                values = merge_values(values, get_mapping(entry))
                continue
            for file in self.find_files(entry, is_optional=is_optional):
                text = self._read(file)
                for value, _ in self._parse(file, self.evaluate(text, release) if file.suffix == ".gotmpl" else text):
                    values = merge_values(values, value)
        return values

    def find_files(self, pattern: str, *, is_optional: bool = False) -> list[Path]:
        """Return the files of the repository that fit a pattern, or the download of a URL."""
        if "://" in pattern:
            return [self.download(pattern)]
        names = [] if "\0" in pattern else sorted(glob.glob(pattern, root_dir=self.file.parent))
        paths = [Path(os.path.relpath(self.file.parent / name)) for name in names]
        files = [path for path in paths if path.is_file() and self.is_in_repository(path)]
        if not files and not is_optional:
            raise self.make_unavailable(f"it needs {pattern.rpartition('@')[2]}, which the repository lacks")
        return files

    def download(self, url: str) -> Path:
        """Return the copy of a remote file or folder."""
        downloads = self.repository.store.downloads

        def fetch(limits: Limits) -> Copy:
            if found := IN_GIT.fullmatch(url):
                return downloads.fetch_commit(found[1], dict(parse_qsl(found[3])).get("ref", ""), limits).enter(found[2])
            return downloads.fetch_file(url, limits)

        otherwise = self.make_unavailable(f"it needs {hide_credentials(url)}, which the repository lacks")
        copy = self.repository.download(fetch, url, otherwise)
        self.assumptions += copy.assumptions
        return copy.path

    def is_in_repository(self, path: Path) -> bool:
        """Whether a path leads to something that git has, or would add. For a remote helmfile, that is a download."""
        if is_download(self.file):
            return is_download(path.resolve())
        return path.resolve().is_relative_to(self.repository.checkout.root.resolve()) and not self.repository.is_ignored(path)

    def make_unavailable(self, problem: str) -> Unavailable:
        """Return the error for what only helmfile itself can render."""
        return Unavailable(str(self.file), None, f"{problem}; {ADVICE}")

    def _detect_legacy(self, file: Path, text: str) -> None:
        try:
            layers = self._parse(file, text)
        except InvalidInput as error:
            self.is_legacy = True
            problem = f"since version 1, helmfile evaluates no templates here; rename the file to {file.name}.gotmpl"
            self.refusals.append(make_refusal(str(file), error.line, "template", problem))
            return
        if any(_has_escaped_path(layer) for layer, _ in layers):
            self.is_legacy = True
            self.assumptions.append(f"{file} is for a helmfile before version 1, since its paths have escaped templates")

    def _add_layers(self, file: Path, text: str) -> None:
        for layer, origin in self._parse(file, text):
            self.refusals += check_fields(layer, origin)
            for pattern in list_texts(layer, "bases"):
                for base in self.find_files(pattern):
                    if base not in self.sources:
                        self.load(base)
            self.fields = merge_values(self.fields, layer, appends=True)
            for index, release in enumerate(list_mappings(layer, "releases")):
                self.releases.append((release, Origin(str(file), origin.find_line("releases", index), is_rendered=True)))
            environment = get_mapping(self.fields, "environments", self.environment)
            entries = [*get_list(self.fields, "values"), *get_list(environment, "values"), self.overrides]
            self.values = self.read_values(entries, is_optional=tolerates_missing(environment))

    def _read(self, file: Path) -> str:
        self.sources.append(file)
        text = read_text(str(file), self.repository.limits).decode(errors="replace")
        if VARIABLE.search(text):
            self.assumptions.append(f"the environment variables of {file} are unset, or are any text if they are required")
        return VARIABLE.sub(lambda call: '""' if call[1] == "env" else f'"{PLACEHOLDER}"', text)

    def _parse(self, file: Path, text: str) -> list[tuple[Json, Origin]]:
        documents = read_documents(Printed(str(file), text.encode(errors="replace")), self.repository.limits)
        return [(get_mapping(value), origin) for value, origin in documents]


def _has_escaped_path(layer: Json) -> bool:
    """Whether the path of a chart or of values must be evaluated twice: with the whole file, and then for its release."""
    paths = []
    for release in (*list_mappings(layer, "releases"), *map(get_mapping, get_mapping(layer, "templates").values())):
        paths += [release.get("chart"), *get_list(release, "values"), *get_list(release, "secrets")]
    return any(isinstance(path, str) and ESCAPED.search(path) for path in paths)


def tolerates_missing(value: Json) -> bool:
    """Whether a release or environment skips the files of values that do not exist."""
    return value.get("missingFileHandler") in ("Warn", "Info", "Debug")


def merge_values(earlier: Any, later: Any, *, appends: bool = False) -> Any:
    """Merge mappings, and if it `appends`, also lists. A null stays, since it removes a default of the chart."""
    if isinstance(earlier, dict) and isinstance(later, dict):
        return earlier | {name: merge_values(earlier.get(name), part, appends=appends) for name, part in later.items()}
    if appends and isinstance(earlier, list) and isinstance(later, list):
        return [*earlier, *later]
    return later
