"""Fills in the template of an ApplicationSet with the parameters of a generator.

Without `goTemplate`, `{{name}}` is replaced by a parameter. With it, each text is a Go template with Sprig's functions. Simple
ones need no program. Anything else is left to Helm, which has the same language and functions.
"""

import json
import re
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

from kubeproof.conformance.run.disk.outputs import make_scratch_folder
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.gitops.simple_templates import evaluate_simple
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import Unevaluated
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import read_documents
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import CHART
from kubeproof.conformance.systems.kubernetes.inputs.rendering.build_errors import name_versions
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import Chart, get_doubt, render_chart
from kubeproof.conformance.systems.kubernetes.objects.references import Json

ACTION = re.compile(r"\{\{([^{}]*)\}\}")
UNKNOWN_LANGUAGE = re.compile(r"""function "\w+" not defined|parse error at |range can't iterate over \d""")
"""What Helm says of a function or syntax that it lacks. Other errors come from the values that only the deployer has."""
IN_NO_HELM = re.compile(
    r'function "(?:normalize|slugify|env|expandenv|requiredEnv|exec|envExec|isFile|isDir|readFile|readDir|readDirEntries'
    r'|getOrNil|sprigGet|setValueAtPath|fetchSecretValue|expandSecretRefs)" not defined|unexpected <define>'
)
"""What fails on every machine: the own functions of Argo CD and helmfile, and a definition within the one around each text."""


def fill_plain(template: Any, parameters: Json) -> Any:
    """Return a template with its parameters replaced. Unknown ones stay as they are."""
    flat = dict(flatten(parameters))
    return _map_texts(template, lambda text: ACTION.sub(lambda found: flat.get(found[1].strip(), found[0]), text))


def fill_go(template: Any, parameters: Json, limits: Limits) -> Any:
    """Return a template with each text evaluated. Raises InvalidInput and LimitReached."""
    results: dict[str, str | None] = {}
    _map_texts(template, lambda text: results.setdefault(text, evaluate_simple(text, parameters)))
    if rest := [text for text, result in results.items() if result is None]:
        results.update(zip(rest, _evaluate_with_helm(rest, parameters, limits), strict=True))
    return _map_texts(template, results.__getitem__)


def blame_helm(error: InvalidInput, file: str, line: int | None) -> Unevaluated | None:
    """Return the error of a template in `file`, if `fill_go` might not have failed with another version of Helm."""
    if not get_doubt(error) or not UNKNOWN_LANGUAGE.search(error.gist) or IN_NO_HELM.search(error.gist):
        return None
    name = re.search(r'function "(\w+)" not defined', error.gist)
    lacking = f"the function {name[1]}" if name else "some syntax"
    problem = f"this machine has {name_versions(['helm'])}, which does not know {lacking} that a template uses"
    return Unevaluated(file, line, problem, advice="install the latest version of helm; if it fails too, correct the template")


def flatten(value: Any, name: str = "") -> Iterator[tuple[str, str]]:
    """Yield each scalar in a value as text, with a name such as `cluster.zones.0`."""
    if isinstance(value, list):
        value = dict(enumerate(value))
    if isinstance(value, dict):
        for key, child in value.items():
            yield from flatten(child, f"{name}.{key}" if name else str(key))
    else:
        yield name, value if isinstance(value, str) else json.dumps(value)


def _evaluate_with_helm(texts: Sequence[str], parameters: Json, limits: Limits) -> list[str]:
    definitions = "".join(f'{{{{define "{number}"}}}}{text}{{{{end}}}}' for number, text in enumerate(texts))
    calls = "".join(f'- {{{{include "{number}" .Values.given | toJson}}}}\n' for number in range(len(texts)))
    with make_scratch_folder() as folder:
        Path(folder, CHART).write_text("{apiVersion: v2, name: template, version: 1.0.0}")
        Path(folder, "templates").mkdir()
        Path(folder, "templates/texts.yaml").write_text(f"{definitions}\ntexts:\n{calls}", "utf-8")
        printed = render_chart(Chart(folder), limits, {"given": parameters})
    return [*next(read_documents(printed, limits)).value["texts"]]


def _map_texts(value: Any, change: Callable[[str], object]) -> Any:
    if isinstance(value, dict):
        return {change(name): _map_texts(child, change) for name, child in value.items()}
    if isinstance(value, list):
        return [_map_texts(child, change) for child in value]
    return change(value) if isinstance(value, str) else value
