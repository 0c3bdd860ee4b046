"""Finds the changed templates of a chart that no rendering reaches, so that an edit of a disabled budget does not pass as `same`.

A template is not reached if it gives no object with any values. A changed line is not reached if the values of each rendering
fail a condition around it, or around each use of the named template that has it. If a condition cannot be evaluated, Helm
decides: the line counts as not reached if the template's former text gives the same objects.

Helm's answer can be wrong in both directions. A rewrite that changes no output counts as not reached. A line wrongly counts as
reached if another change of the same template has an effect, or if the chart generates random values.
"""

import os
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from difflib import SequenceMatcher
from functools import cached_property
from itertools import accumulate
from pathlib import Path

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.digests import walk_files
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import list_chart_folders
from kubeproof.conformance.systems.kubernetes.inputs.helm.template_conditions import Context, Template, Values
from kubeproof.conformance.systems.kubernetes.inputs.mending.placeholders import read_values
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Printed, read_documents, read_mappings
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import CHART, get_mapping, list_mappings, read_manifests
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import Chart, render_chart
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.apiserver.patches.merge import merged

TEMPLATES = "templates"
COMMENTS = (b"#", b"{{/*", b"{{- /*")


def find_chart_folder(file: Path) -> Path | None:
    """Return the chart of which a file is a template that may give objects."""
    if file.name == "NOTES.txt" or not file.is_file():
        return None
    return next((each.parent for each in file.parents if each.name == TEMPLATES and (each.parent / CHART).is_file()), None)


def explain_unreached(
    file: Path,
    folder: Path,
    former: Path,
    readers: Sequence[Application],
    others: Sequence[Application],
    limits: Limits,
    *,
    is_same: bool,
) -> InvalidInput | None:
    """Return the reason if the `readers` of the chart in a folder miss a changed template, or a changed line of it.

    `former` is the file in the base. The `others` may have its objects, too: they are in the base, or are deployed by a reader.
    `is_same` says that all readers render the same objects as in the base.
    """
    rendered = [reader for reader in readers if not (reader.error and reader.is_test)]
    charts = [reader.chart for reader in rendered if reader.chart and not reader.error]
    if not charts or len(charts) < len(rendered):  # A failed build, or one through kustomize, does not tell what it reaches.
        return None
    renderings = [_Rendering(chart, folder) for chart in charts]
    text = file.read_bytes()
    old_text = former.read_bytes() if former.is_file() else b""
    template = Template(text)

    def list_needs(offset: int) -> list[str]:
        return min((each.list_needs(template.find_context(offset)) for each in renderings), key=len)

    def is_in_doubt(context: Context) -> bool:
        is_possible = not all(each.list_needs(context) for each in renderings)
        return is_possible and not any(each.surely_reaches(context) for each in renderings)

    lines = [*_list_changed_lines(old_text, text)]
    missed = ((number, needs) for number, offset in lines if (needs := list_needs(offset)))
    if lines and not file.name.startswith("_") and not _has_objects(file, folder, [*readers, *others]):
        needs = (b"kind:" in text and list_needs(text.index(b"kind:"))) or next(missed, (0, []))[1]
        return InvalidInput(str(file), None, f"it has changed, but gives no object with any values; {_advise(needs)}")
    for number, needs in missed:
        return InvalidInput(str(file), number, f"this line has changed, but no values reach it; {_advise(needs)}")
    doubtful = next((number for number, context in _list_changed_contexts(old_text, text) if is_in_doubt(context)), None)
    if doubtful and (is_same or all(_renders_alike(reader, file, old_text, limits) for reader in rendered)):
        problem = "it has changed in a conditional part, but that changes no object with any values"
        return InvalidInput(str(file), doubtful, f"{problem}; {_advise(['the values for which it matters'])}")
    return None


def _advise(needs: Sequence[str]) -> str:
    wanted = join_with_and(needs) if needs else "the values that enable it"
    return f"to check it, set {wanted} in a file ci/NAME-values.yaml of the chart, or in the values that you deploy"


def _list_changed_lines(old: bytes, new: bytes) -> Iterator[tuple[int, int]]:
    """Yield the number and an offset of each new line that is no comment, and of each line after which others are removed."""
    before, after = old.splitlines(keepends=True), new.splitlines(keepends=True)
    starts = [0, *accumulate(map(len, after))]
    for action, old_first, old_end, first, end in SequenceMatcher(None, before, after).get_opcodes():
        if action == "delete" and any(map(_has_effect, before[old_first:old_end])):
            yield max(first, 1), max(starts[first] - 1, 0)
        elif action != "equal":
            for index in range(first, end):
                if _has_effect(after[index]):
                    yield index + 1, starts[index + 1] - len(after[index].lstrip())


def _list_changed_contexts(old: bytes, new: bytes) -> Iterator[tuple[int, Context]]:
    """Yield the contexts of the added lines and then of the removed ones, each with a line's number in the new text."""
    before, after = old.splitlines(keepends=True), new.splitlines(keepends=True)
    changes = [change for change in SequenceMatcher(None, before, after).get_opcodes() if change[0] != "equal"]
    added = [(index + 1, index) for _, _, _, first, end in changes for index in range(first, end)]
    removed = [(max(first, 1), index) for _, old_first, old_end, first, _ in changes for index in range(old_first, old_end)]
    for text, lines, places in (new, after, added), (old, before, removed):
        template = Template(text)
        starts = [0, *accumulate(map(len, lines))]
        for number, index in places:
            if _has_effect(lines[index]):
                yield from ((number, context) for context in template.list_contexts(starts[index], starts[index + 1]))


def _renders_alike(reader: Application, file: Path, former: bytes, limits: Limits) -> bool:
    """Whether a chart is known to give the same objects if only this template has its former text. Raises LimitReached."""
    assert reader.chart
    path = Path(os.path.relpath(file, reader.chart.folder))
    if os.pardir in path.parts:
        return False

    def render(chart: Chart) -> list[Json]:
        printed = render_chart(chart, limits, None, reader.namespace, reader.store)
        return [manifest.value for manifest in read_manifests([printed], limits)]

    try:
        return render(reader.chart) == render(reader.chart._replace(replaced=((path.as_posix(), former),)))
    except InvalidInput:
        return False


def _has_effect(line: bytes) -> bool:
    return bool(line.strip()) and not line.lstrip().startswith(COMMENTS)


def _has_objects(file: Path, folder: Path, applications: Sequence[Application]) -> bool:
    """Whether a template gives an object. Helm names that of a dependency after its alias, so only the end of that path tells."""
    ending = f"/{file.relative_to(folder).as_posix()}"
    for application in applications:
        for manifest in (*(application.manifests or ()), *application.handed_over, *application.definition):
            source = manifest.origin.source or ""
            is_of_dependency = "/charts/" in source and TEMPLATES not in Path(manifest.origin.file).parts
            if os.path.relpath(manifest.origin.file) == str(file) or (is_of_dependency and source.endswith(ending)):
                return True
    return False


class _Rendering:
    """A chart with its values, as the templates in `folder` see it. That is the chart's own folder, or that of a dependency."""

    def __init__(self, chart: Chart, folder: Path) -> None:
        self._chart = chart
        self._folder = folder
        self._root = Path(os.path.relpath(chart.folder))

    def list_needs(self, context: Context, above: Collection[str] = ()) -> list[str]:
        """Return what the values lack to reach a place. Those in a named template are reached through one of its uses."""
        if self._scope is None or context.definition in above:
            return []
        values, needs = self._scope
        needs = [*needs, *context.list_needs(values)]
        if context.definition:
            uses = [use for name, use in self._mentions if name == context.definition]
            choices = [self.list_needs(use, (*above, context.definition)) for use in uses]
            fewest: list[str] = min(choices, key=len, default=[])
            needs += fewest
        return [*dict.fromkeys(needs)]

    def surely_reaches(self, context: Context, above: Collection[str] = ()) -> bool:
        """Whether the values show that no condition keeps Helm from a place."""
        values, needs = self._scope or (None, [])
        if needs or context.definition in above or (context.conditions and not (values and context.is_met(values))):
            return False
        uses = [use for name, use in self._mentions if name == context.definition] if context.definition else []
        return not uses or any(self.surely_reaches(use, (*above, context.definition)) for use in uses)

    @cached_property
    def _mentions(self) -> list[tuple[str, Context]]:
        folders = {self._folder, *list_chart_folders(self._root)}
        files = [file for folder in sorted(folders) for file in walk_files(folder / TEMPLATES)]
        return [mention for file in files for mention in Template(file.read_bytes()).mentions]

    @cached_property
    def _scope(self) -> tuple[Values, list[str]] | None:
        """The values of the folder's templates, and what they lack for the folder to be rendered. It is None if unknown."""
        if any(option.startswith("--set") for option in self._chart.options):
            return None
        values = Values(_merge_values(self._chart), open_keys=[*map(_get_key, _list_dependencies(self._root))])
        metadata = next(iter(read_mappings(self._folder / CHART)), {})
        if self._folder == self._root or metadata.get("type") == "library":
            return values, []
        entries = [entry for entry in _list_dependencies(self._root) if entry.get("name") == metadata.get("name")]
        if len(entries) != 1:
            return None
        key = _get_key(entries[0])
        given = get_mapping(values.tree, key) | {"global": get_mapping(values.tree, "global")}
        own = Values(merged(read_values(Chart(str(self._folder))), given), f"{key}.")
        condition = str(entries[0].get("condition")).partition(",")[0]
        with suppress(LookupError):
            if values.look_up(condition) is False:
                return own, [f"`{condition}: true`"]
        return own, []


def _merge_values(chart: Chart) -> Json:
    values = read_values(chart)
    for text in chart.inline:
        with suppress(InvalidInput):
            for document in read_documents(Printed("values", text.encode(errors="replace")), Limits()):
                values = merged(values, get_mapping(document.value))
    return values


def _list_dependencies(folder: Path) -> list[Json]:
    files = (folder / CHART, folder / "requirements.yaml")
    return [entry for file in files for document in read_mappings(file) for entry in list_mappings(document, "dependencies")]


def _get_key(dependency: Json) -> str:
    return str(dependency.get("alias") or dependency.get("name"))
