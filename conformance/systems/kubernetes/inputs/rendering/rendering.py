"""Renders Helm charts and kustomizations into manifests, by running the `helm` and `kustomize` on the PATH.

This lets `kubeproof manifests` take a repository as it is. The output comes with a function that traces each object back to its
source file (`locating`), and a failure becomes a one-line error with advice.

The input may be a stranger's pull request. So neither program gets plugins, a post-renderer, access to a cluster, or a network
(programs/isolation.py).
"""

import json
import os
import re
import shlex
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

from kubeproof.conformance.run.disk.outputs import make_scratch_folder
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.machine import MachineFault
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.digests import digest_files, has_outputs, walk_files
from kubeproof.conformance.systems.kubernetes.inputs.helm import assignments
from kubeproof.conformance.systems.kubernetes.inputs.helm.assignments import Assignment
from kubeproof.conformance.systems.kubernetes.inputs.helm.chart_copies import ACTION, edit_chart, read_chart_files, rewrite_chart
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import (
    ChartStore,
    FailedDownload,
    Unavailable,
    complete_chart,
)
from kubeproof.conformance.systems.kubernetes.inputs.helm.end_marks import add_end_mark, remove_end_mark
from kubeproof.conformance.systems.kubernetes.inputs.helm.lookups import answer_lookups
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.kustomizations import Parts, find_kustomization, read_parts
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.overlays import ADVICE, Overlay, explain_remote
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Kustomized, Location, Printed
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import CHART
from kubeproof.conformance.systems.kubernetes.inputs.parsing.salvage import salvage_file
from kubeproof.conformance.systems.kubernetes.inputs.programs.health import explain_abort, find_kustomize
from kubeproof.conformance.systems.kubernetes.inputs.programs.isolation import UNREACHED_URL, identify_program
from kubeproof.conformance.systems.kubernetes.inputs.programs.running import (
    FailedRun,
    run_offline,
    run_program,
    shorten_complaint,
)
from kubeproof.conformance.systems.kubernetes.inputs.remote.cache import is_download
from kubeproof.conformance.systems.kubernetes.inputs.rendering.build_errors import (
    OTHER_KUBERNETES,
    name_versions,
    refuses_helm,
    shows_mistake,
)
from kubeproof.conformance.systems.kubernetes.inputs.rendering.capabilities import ASKS, Capabilities
from kubeproof.conformance.systems.kubernetes.inputs.rendering.confirming import confirm_run, report_fault
from kubeproof.conformance.systems.kubernetes.inputs.rendering.kept_renderings import render_once
from kubeproof.conformance.systems.kubernetes.inputs.rendering.locating import SourceIndex, locate_in_chart

WITHHELD = {
    "must specify --enable-helm": ("it has helmCharts, which kustomize would download", "--enable-helm"),
    "is not in or below": ("it reads a file outside of its folder", "--load-restrictor LoadRestrictionsNone"),
}
"""What kustomize says of a kustomization that Argo CD or Flux may build all the same, what that means, and the option for it."""
NEEDS_PLUGIN = "external plugins disabled"
NEEDS_OBJECT = re.compile("cannot merge or replace|nothing selected|no matches for|cannot be mapped")
"""What kustomize says if a generator, a replacement, a patch or a variable names an absent object."""
REFUSED_BY_CHART = "Error: execution error at ("
"""What Helm says of `required` and `fail`. Many correct charts refuse an upgrade in this way, and it shows that Helm works."""
MALFORMED = "failed parsing --set"
"""What Helm says of an option that it cannot parse. It then quotes a part, which may be the rest of a value after a comma."""
MISSING_DEPENDENCY = "missing in charts/ directory"
REPAIR_COMMAND = "install the programs, plugins and logins that it needs on this machine, or correct it"
GUESSED_RELEASE = "release-name"
"""The name that `helm template` gives a release by default."""
TEMPLATE_SUFFIXES = (".yaml", ".yml", ".tpl", ".txt")
SCHEMA = "values.schema.json"
WITHOUT_SCHEMAS = "--skip-schema-validation"
CALL = rb"(?:(?<=[{(|])|(?<=[-{(|=]\s))"
REQUIRED = re.compile(CALL + rb'required\s+(?:"(?:[^"\\]|\\.)*+"|`[^`]*+`|\((?:[^()]|\([^()]*+\))*+\)|\$\w+)')
FAIL = re.compile(CALL + rb"fail\b")

TEMPLATE = re.compile(r"(?<=[ (])[\w.-]+/((?:charts/[\w-]+/)*templates(?:/\w[\w.-]*)+)")
"""How Helm names the template at which it has failed."""
FIRST_TEMPLATE = f"templates/{'first/' * 30}revision.yaml"
"""Helm renders the deepest template first (`sortTemplates`), and all templates and dependencies share one `.Release`."""

OFFLINE_HELM = """#!/bin/sh
for word; do
  case "$word" in
    -f | -c | --short | --values | --namespace | --name-template | --generate-name | --api-versions | --kube-version) ;;
    --include-crds | --skip-tests | --no-hooks | --debug | --devel) ;;
    -* | *://*) echo "kubeproof does not pass $word to helm" >&2; exit 1 ;;
  esac
done
case "$1" in
  version) exec helm version --short ;;
  template)
    # kustomize would take an empty output for a chart without objects, but Helm always ends with a line break.
    output=$(shift; helm template $DEFAULT_HELM_OPTIONS "$@" $FURTHER_HELM_OPTIONS 2> "$0.errors" && echo .)
    code=$?
    case "$output" in *"\n.") printf %s "${output%.}"; exit ;; esac
    # kustomize reports any failure as an error of its own, so `confirming` needs to be told if Helm has named none.
    cat "$0.errors" >&2 && grep -Eq 'Error: |panic: |stack overflow' "$0.errors" ||
      echo "helm exits with $code, without a result or an error" >&2
    exit 1 ;;
esac
echo "kubeproof downloads nothing, but kustomize has called helm $*" >&2
exit 1
"""
"""Stands in for Helm when kustomize calls it, so that no chart is pulled, and no name of a release becomes an option."""


class FailedBuild(InvalidInput):
    """Helm or kustomize has failed."""

    files: tuple[str, ...] = ()
    """The files without which it may succeed."""
    causes: frozenset[Hashable] = frozenset()
    """What is equal for the same failure of another version."""
    doubt: MachineFault | None = None
    """Set if another version of the program might not fail. It is what to report if the base fails alike."""


def get_doubt(error: InvalidInput | None) -> MachineFault | None:
    """Return the fault that this machine may have, if an error may be due to the version of a program."""
    return error.doubt if isinstance(error, FailedBuild) else None


def _report_failure(file: str, line: int | None, problem: str, advice: str, suspects: Sequence[str]) -> FailedBuild:
    """Return a failure. `suspects` are the programs whose versions may have caused it."""
    if not suspects:
        return FailedBuild(file, line, problem, advice=advice)
    remark = f"this machine has {name_versions(suspects)}, and another version may not fail"
    failure = FailedBuild(file, line, f"{problem} ({remark})", advice=advice)
    fix = f"install the latest version of {' and '.join(suspects)}, or the one with which you deploy"
    failure.doubt = MachineFault(
        f"{file}: {problem}; the base fails alike, but {remark}", f"{fix}; if it fails too, correct the error"
    )
    return failure


class Chart(NamedTuple):
    """The folder or archive of a chart, and the files of values with which it is installed."""

    folder: str
    values: tuple[str, ...] = ()
    inline: tuple[str, ...] = ()
    """Values in YAML or JSON, which override those of the files."""
    options: tuple[str, ...] = ()
    """Further options of `helm template`."""
    release: str = GUESSED_RELEASE
    location: Location | None = None
    """Where the repository refers to the chart, if it is a remote one. Its objects count as written there."""
    fills_required: bool = False
    """Whether each value that a template requires, and that is empty, gets a placeholder."""
    emptied: tuple[str, ...] = ()
    """The templates that are taken to be empty."""
    revision: int = 1
    """The value of `.Release.Revision`."""
    lookups: str = ""
    """What `lookup` answers, from `index_objects`."""
    replaced: tuple[tuple[str, bytes], ...] = ()
    """Some files, by their paths within its folder, each with the text that it is taken to have."""
    assignments: tuple[Assignment, ...] = ()
    """The user's options `--set` and `--set-string`, which override all other values, and which no output may quote."""
    overriding: tuple[str, ...] = ()
    """The user's files of values for the chart of a deployer. Their texts are the last of `inline`."""
    capabilities: Capabilities | None = None
    """What it sees of its cluster. The default is what `helm template` assumes."""


def render_chart(
    chart: Chart,
    limits: Limits,
    further: Mapping[str, Any] | None = None,
    namespace: str | None = None,
    store: ChartStore | None = None,
) -> Printed:
    """Return the manifests of a chart. `further` values override those of its files. Raises InvalidInput and LimitReached."""
    folder = Path(chart.folder)
    store = store or ChartStore()
    if further:
        chart = chart._replace(inline=(*chart.inline, json.dumps(further)))
    if namespace:
        chart = chart._replace(options=(*chart.options, f"--namespace={namespace}"))
    with make_scratch_folder() as scratch:
        whole = complete_chart(folder, Path(scratch, "chart"), store, limits)
        if chart.emptied:
            whole = edit_chart(whole, Path(scratch, "emptied"), {os.path.relpath(name, folder): b"" for name in chart.emptied})
        if chart.replaced:
            whole = edit_chart(whole, Path(scratch, "replaced"), dict(chart.replaced))
        if chart.fills_required:
            whole = _fill_required(whole, Path(scratch, "filled"))
        key = repr((chart._replace(folder="", location=None, replaced=()), digest_files([whole, *map(Path, chart.values)])))
        if key not in store.renderings:
            if has_outputs(whole):  # Helm loads each file of a chart, and rejects a large one.
                whole = edit_chart(whole, Path(scratch, "inputs"), {})
            if chart.revision > 1:
                whole = _set_revision(whole, Path(scratch, "revised"), chart.revision)
            if chart.lookups:
                whole = answer_lookups(whole, Path(scratch, "answered"), chart.lookups)
            run = partial(_run_helm, chart, whole, Path(scratch), limits)
            store.renderings[key] = render_once(partial(_describe_chart, chart, key), run)
    command = shlex.join(["helm", "template", _format_path_argument(chart.folder)])
    return Printed(
        command,
        store.renderings[key],
        lambda kind, _name, _namespace, source: chart.location or locate_in_chart(folder, kind, source),
    )


def _fill_required(chart: Path, copy: Path) -> Path:
    """Return a copy of a chart without schemas, in which `required` has a default and `fail` does nothing."""

    def relax(action: re.Match[bytes]) -> bytes:
        return FAIL.sub(b'and "" ', REQUIRED.sub(b'default "placeholder"', action[0]))

    texts = {}
    for file in walk_files(chart):
        path = file.relative_to(chart)
        if "templates" in path.parts:
            texts[path.as_posix()] = ACTION.sub(relax, file.read_bytes())
        elif file.name == SCHEMA:
            texts[path.as_posix()] = b"{}"
    return edit_chart(chart, copy, texts)


def _set_revision(chart: Path, copy: Path, revision: int) -> Path:
    """Return a copy of a chart or archive that sets its own revision, for which `helm template` has no option."""
    return rewrite_chart(
        chart, copy, lambda _, text: text, {FIRST_TEMPLATE: b'{{ $_ := set .Release "Revision" %d }}' % revision}
    )


def _run_helm(chart: Chart, whole: Path, scratch: Path, limits: Limits) -> bytes:
    """Render a chart, of which `whole` is a copy with all dependencies."""
    file, line = chart.location or (str(Path(chart.folder, CHART)), None)
    capabilities = chart.capabilities
    if capabilities and any(map(ASKS.search, read_chart_files(whole))):
        capabilities = seen = capabilities.add_definitions(whole, limits)
        whole = rewrite_chart(whole, scratch / "restricted", lambda _, text: seen.restrict(text))
    own = [option for option in chart.options if not any(each.replaces(option) for each in chart.assignments)]
    arguments = ["helm", "template", *(capabilities.list_options() if capabilities else ()), *own]
    for values_file in _write_values(chart, capabilities, scratch):
        # Helm reads this option as CSV, so an unquoted comma would start another file or a URL.
        arguments += ["--values", '"' + _format_path_argument(values_file).replace('"', '""') + '"']

    def run(folder: Path, assigned: Iterable[Assignment] = chart.assignments) -> bytes:
        command = [*arguments, *[each.option for each in assigned]]
        operands = ["--", chart.release, _format_path_argument(str(folder))]
        return _skip_remote_schemas(lambda options: run_offline([*command, *options, *operands], scratch, limits))

    try:
        output = _render_marked(run, add_end_mark(whole, scratch / "marked"))
        return confirm_run(partial(run, whole), ["helm"], limits, file, line) if output is None else output
    except FailedRun as error:
        if chart.assignments and MALFORMED in error.complaint:
            raise InvalidInput("--set", None, assignments.EXPECTED) from None
        complaint = _quote_error(error, chart.assignments, partial(run, whole))
        raise _explain_failed_chart(chart, whole, error, complaint, file, line) from None


def _write_values(chart: Chart, capabilities: Capabilities | None, scratch: Path) -> Iterator[str]:
    """Yield the files with a chart's values. These may have templates, which ask for capabilities through `tpl`."""

    def write(name: str, text: bytes) -> str:
        (scratch / name).write_bytes(capabilities.restrict(text) if capabilities else text)
        return str(scratch / name)

    for number, file in enumerate(chart.values):
        text = b""
        with suppress(OSError):  # Helm reports that, and it alone may read a pipe.
            text = Path(file).read_bytes() if os.path.isfile(file) else b""
        yield write(f"file-{number}.yaml", text) if ASKS.search(text) else file
    for number, inline in enumerate(chart.inline):
        yield write(f"values-{number}.yaml", inline.encode(errors="replace"))


def _quote_error(error: FailedRun, assigned: Sequence[Assignment], run: Callable[[Iterable[Assignment]], bytes]) -> str:
    """Return what may be said of an error. Templates can alter a secret in any way, so only a run without secrets is quoted."""
    masked = [each.mask() for each in assigned]
    if masked == [*assigned]:
        return str(error.args[2])
    templates = TEMPLATE.findall(error.complaint)[:1]
    try:
        run(masked)
    except FailedRun as other:
        if TEMPLATE.findall(other.complaint)[:1] == templates:
            return assignments.MASKS.sub(assignments.HIDDEN, other.args[2])
    return "it fails with a value of --set or --set-string; its error may contain that value, so read it with `helm template`"


def _explain_failed_chart(
    chart: Chart, whole: Path, error: FailedRun, complaint: str, file: str, line: int | None
) -> FailedBuild:
    advice = "give the values that it needs with --values, or as `values` in kubeproof.toml"
    if chart.inline or chart.assignments:
        advice = "correct the chart, or the values with which it is deployed"
    if MISSING_DEPENDENCY in error.complaint:
        advice = "put that chart into the folder charts/, or give the dependency a `repository`"
    is_helm_refused = _is_refused(error, whole, (), has_release=True)
    has_release = bool(chart.capabilities and chart.capabilities.release.is_known)
    is_default_refused = not is_helm_refused and _is_refused(error, whole, chart.options, has_release=has_release)
    if is_default_refused or OTHER_KUBERNETES in error.complaint:
        advice = "name a version of Kubernetes that the chart supports with --release, or as `release` in kubeproof.toml"
    suspects = ["helm"] if is_helm_refused or not shows_mistake(error.complaint) else []
    failure = _report_failure(file, line, f"helm cannot render it: {shorten_complaint(complaint)}", advice, suspects)
    templates = [Path(chart.folder, name) for name in TEMPLATE.findall(error.args[2])[:1]]
    failure.files = tuple(str(path) for path in templates if os.path.isfile(path) and not path.name.startswith("_"))
    # The user's cluster may have a version that the chart supports, so a refusal of the default one is no old error.
    failure.causes = frozenset([object() if is_default_refused else read_complaint(error.args[2])])
    return failure


def _is_refused(error: FailedRun, chart: Path, options: Sequence[str], *, has_release: bool = False) -> bool:
    """Whether a chart has refused the version of Helm, or a version of Kubernetes that the user has not named."""
    has_release |= any(option.startswith("--kube-version") for option in options)
    return refuses_helm(error.complaint, read_chart_files(chart, TEMPLATE_SUFFIXES), has_release=has_release)


def _render_marked(run: Callable[[Path], bytes], marked: Path) -> bytes | None:
    """Return the output for a chart with an end mark, or None if it is doubtful. Raises FailedRun if the chart itself refuses."""
    try:
        return remove_end_mark(run(marked))
    except FailedRun as error:
        if error.complaint.startswith(REFUSED_BY_CHART):
            raise
    return None


def read_complaint(text: str) -> frozenset[Hashable]:
    """Return the words of a program's error, without the folders and numbers that differ between versions. It gives no more."""
    text = re.sub(r"\b0x[\da-f]+", "", text)
    return frozenset(word for part in text.split() for word in re.findall(r"[A-Za-z]\w*", part.rpartition("/")[2]))


def render_kustomization(folder: str, limits: Limits) -> Printed:
    """Return the manifests of a kustomization. Raises InvalidInput and LimitReached."""
    file = str(find_kustomization(Path(folder)))
    parts = read_parts(Path(folder))
    return _locate_objects(_run_kustomize(folder, parts, [], file, None, limits), parts, Location(file, 1))


def render_overlay(overlay: Overlay, root: Path, location: Location, limits: Limits, helm_options: Sequence[str] = ()) -> Printed:
    """Return the manifests of an overlay, which may read any file below `root`. Raises InvalidInput and LimitReached."""
    parts = overlay.parts
    whole_root = root.resolve()
    for path in (*parts.folders, *parts.resources, *parts.others):
        if not path.is_relative_to(whole_root) and not overlay.remote.has(path) and os.path.exists(path):
            raise InvalidInput(*location, f"expected files of the repository, got {path}")
    with make_scratch_folder() as name:
        scratch = Path(name).resolve()
        mirror = scratch / "mirror"
        folder = overlay.write_mirror(mirror)
        remaining = read_parts(folder) if parts.remote or overlay.emptied else parts
        if remaining.remote:
            raise overlay.report_remote(remaining.remote[0], location)
        options = ["--load-restrictor=LoadRestrictionsNone"]
        if parts.charts:
            helm = scratch / "helm"
            helm.write_text(OFFLINE_HELM)
            helm.chmod(0o700)
            options += ["--enable-helm", f"--helm-command={helm}"]
        try:
            printed = _run_kustomize(str(folder), remaining, options, *location, limits, str(mirror), helm_options)
        except InvalidInput as error:
            if overlay.omission and NEEDS_OBJECT.search(str(error.__cause__)):
                raise overlay.omission.error from None
            raise
    return _locate_objects(printed, parts, location)


def _run_kustomize(
    folder: str,
    parts: Parts,
    options: Sequence[str],
    file: str,
    line: int | None,
    limits: Limits,
    mirror: str = "",
    helm_options: Sequence[str] = (),
) -> Printed:
    if parts.remote:
        raise Unavailable(file, line, explain_remote(parts.remote[0]), advice=ADVICE)
    program = find_kustomize()
    arguments = [*program, _format_path_argument(folder), *options]
    command = shlex.join(arguments).replace(mirror, "")
    try:
        run = partial(_build, arguments, helm_options, limits, file, line)
        return Printed(command, render_once(partial(_describe_build, program[0], Path(folder), options, helm_options), run))
    except FailedRun as error:
        if unreached := UNREACHED_URL.search(error.args[2]):
            raise Unavailable(file, line, explain_remote(unreached[1]), advice=ADVICE) from error
        if NEEDS_PLUGIN in error.args[2]:
            raise Unavailable(file, line, "it needs a plugin of kustomize", advice=ADVICE) from error
        problem, advice = _explain_failure(error.args[2].replace(mirror, ""), command)
        absent = [path for path in parts.others if not os.path.exists(path) and str(path) in error.args[2]]
        names = {os.path.relpath(str(path).removeprefix(mirror)): str(path) for path in (*parts.resources, *absent)}
        causes = [(name, cause) for name, path in names.items() for cause in salvage_file(path, limits).errors]
        programs = [program[0], "helm"] if parts.charts else [program[0]]
        is_refused = any(_is_refused(error, path, helm_options, has_release="kubeVersion" in each) for path, each in parts.charts)
        is_mistake = causes or (shows_mistake(error.complaint) and not is_refused)
        failure = _report_failure(file, line, problem, advice, [] if is_mistake else programs)
        failure.files = tuple(dict(causes))
        if any(map(is_download, failure.files)):
            advice = "check what its URL and your proxy deliver, and run the job again"
            raise FailedDownload(file, line, f"a downloaded resource is malformed, so {problem}", advice=advice) from None
        failure.causes = frozenset(causes) or frozenset([read_complaint(error.args[2])])
        raise failure from error


def _build(arguments: Sequence[str], helm_options: Sequence[str], limits: Limits, file: str, line: int | None) -> bytes:
    """Return the output of kustomize. It writes that to a file, so that its own exit code vouches for all of it."""
    with make_scratch_folder() as scratch:

        def run(*options: str) -> bytes:
            build = partial(
                run_offline, [*arguments, *options], Path(scratch), limits, DEFAULT_HELM_OPTIONS=" ".join(helm_options)
            )
            return _skip_remote_schemas(lambda added: build(FURTHER_HELM_OPTIONS=" ".join(added)))

        target = Path(scratch, "output.yaml")
        with suppress(FailedRun, FileNotFoundError):
            run(f"--output={target}")
            if (output := target.read_bytes()).endswith(b"\n"):
                return output
        programs = ["kustomize", "helm"] if "--enable-helm" in arguments else ["kustomize"]
        return confirm_run(run, programs, limits, file, line)


def _describe_chart(chart: Chart, key: str) -> object:
    """Return all that the output of Helm depends on; or None if values come from a pipe, of which the `key` has no digest."""
    return (key, _describe_program("helm")) if all(map(os.path.isfile, chart.values)) else None


def _describe_build(program: str, folder: Path, options: Sequence[str], helm_options: Sequence[str]) -> object:
    """Return all that the output of kustomize depends on, wherever its files are; or None if that is not known."""
    parts = read_parts(folder)
    if not parts.is_complete:
        return None
    programs = [program, "helm"] if parts.charts else [program]
    flags = [option.partition("=")[0] for option in options]  # Their values are constant, or temporary paths.
    digests = [(file.name, digest_files([file])) for file in parts.list_files()]
    return [*map(_describe_program, programs)], [*flags, *helm_options], digests, len(parts.outside)


def _describe_program(name: str) -> object:
    return identify_program(name), os.environ.get("HELM_NAMESPACE")


def _skip_remote_schemas(run: Callable[[Sequence[str]], bytes]) -> bytes:
    """Render with no further option for Helm, and then without schemas if one refers to a URL. Helm before 3.16 cannot."""
    try:
        return run([])
    except InvalidInput as error:
        if not UNREACHED_URL.search(error.args[2]):
            raise
    return run([WITHOUT_SCHEMAS])


def _locate_objects(printed: Printed, parts: Parts, default: Location) -> Printed:
    written = SourceIndex(parts.resources)

    def trace(kind: str, name: str, namespace: str | None, rendered: str) -> Kustomized | None:
        origin = written.find_origin(kind, name, namespace)
        return Kustomized(origin.text, rendered, default) if origin else None

    return printed._replace(locate=lambda kind, name, namespace, _: written.locate(kind, name, namespace) or default, trace=trace)


def _explain_failure(problem: str, command: str) -> tuple[str, str]:
    """Return why kustomize has failed, and what to do about it."""
    for complaint, (reason, option) in WITHHELD.items():
        if complaint in problem:
            return reason, (
                f"if you trust it, run `{command} {option} | kubeproof manifests -`, "
                "or give that build as a `command` in kubeproof.toml"
            )
    # It first tries each folder as a file, and reports that failure, too.
    problem = problem.rpartition("accumulating resources: ")[2].rpartition("is a directory': ")[2].replace(f"{Path.cwd()}/", "")
    return f"kustomize cannot build it: {shorten_complaint(problem)}", f"correct that, or {ADVICE}"


def run_command(command: str, limits: Limits) -> Printed:
    """Return the output of a user's command, which runs without a shell. Raises InvalidInput and LimitReached."""
    try:
        output = run_program(shlex.split(command), limits, {})
    except FailedRun as error:
        if error.code and (fault := explain_abort(error.args[0], error)):
            raise report_fault(fault, command) from None
        raise InvalidInput(command, None, shorten_complaint(error.args[2]), advice=REPAIR_COMMAND) from None
    except ValueError as error:
        raise InvalidInput(command, None, f"cannot run the command: {error}") from None
    if not output.strip():  # A pipeline hides the failure of all its programs but the last.
        raise InvalidInput(command, None, "expected manifests, but the command prints nothing", advice=REPAIR_COMMAND)
    return Printed(command, output)


def _format_path_argument(path: str) -> str:
    """Prefix a relative path with "./". Otherwise it could be taken for a chart in a repository, a URL or an option."""
    return path if os.path.isabs(path) or path == "." else f"./{Path(path).as_posix()}"
