"""`kubeproof init`: writes a first configuration for a user's repository, so that `kubeproof verify` works right away.

It looks for manifests, an operator, control planes, plans for components and traces, and names them in kubeproof.toml or
pyproject.toml. It only creates or appends, and never replaces what the user has written. With `--examples` it copies the inputs
of the README instead.
"""

from __future__ import annotations

import filecmp
import glob
import json
import os
import re
import shlex
import textwrap
import tomllib
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import groupby
from pathlib import Path
from typing import TYPE_CHECKING

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.table import print_text
from kubeproof.conformance.report.lines import make_printable
from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.repository.application_names import name_application

if TYPE_CHECKING:
    from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application

MANIFESTS = """\
# What `kubeproof verify` checks. The applications of a folder are discovered at each run.
# An entry may also have exclude, values, nodes, zones, events and the other options of `kubeproof manifests`.
manifests = [{ files = ["."] }]
"""
DOWNLOADS = """\
# With the next line, `kubeproof verify` downloads remote charts and bases from these hosts, with your credentials.
# download_from = {}
"""
FOUND = {
    "failover": "descriptions of control planes",
    "conform.controller-manager.plans": "test plans for a controller manager",
    "conform.scheduler.plans": "test plans for a scheduler",
    "check": "traces",
}
"""What the files under each key of the configuration are."""
FILES_SHOWN = 4
ESCAPED = re.compile(r"\[([*?[])\]")
"""A character of a file's name as glob.escape writes it."""
BALANCER_FILE = re.compile(r"haproxy.*\.cfg|keepalived.*\.conf")
EXAMPLES = Path(__file__).with_name("examples")
"""The inputs of the README."""


@click.command(cls=Command, manual="ci.md")
@click.option(
    "--examples", is_flag=True, help="Only write the folder `examples`: a design, a cluster, a chart, operators and traces."
)
def init(examples: bool) -> int:
    """Set up kubeproof in your repository. It finds your charts and manifests, and writes the configuration for `verify`.

    It looks for Helm charts, kustomizations and plain manifests, for the files of `failover` and `conform`, and for traces in
    the folder `traces`. If it finds an operator, it also writes a first test plan. The configuration goes into the table
    [tool.kubeproof] of pyproject.toml, or into kubeproof.toml if you have no such file.

    \b
    Example:
      kubeproof init && kubeproof verify
    """
    if examples:
        return _write_examples(Path(EXAMPLES.name))
    from kubeproof.conformance.commands.configuration import FILE, OWN_FILE, TABLE, read_project

    folder = Path()
    if read_project(folder) is not None:
        is_own = (folder / OWN_FILE).is_file()
        problem = f"{OWN_FILE} exists already" if is_own else f"{FILE} has a table {TABLE} already"
        raise click.ClickException(f"{problem}: run `kubeproof verify`")
    name = FILE if (folder / FILE).exists() else OWN_FILE
    text = ""
    applications, hosts = _survey_manifests(folder)
    if applications:
        text += MANIFESTS
        print_text([make_printable(f"found {description}") for description in _describe_applications(applications)])
        if hosts:
            text += DOWNLOADS.format(json.dumps(hosts))
            print_text([f"found charts or bases on {join_with_and(hosts)}; to check them, uncomment download_from in {name}"])
    for key, patterns in _find_inputs(folder).items():
        text += f"{key} = {json.dumps(patterns, ensure_ascii=False)}\n"
        shown = [ESCAPED.sub(r"\1", pattern) for pattern in patterns]
        print_text([make_printable(f"found {FOUND[key]}: {', '.join(shown)}")])
    text += _write_plan(folder, is_gitops=any(each.owner and not each.is_of_helmfile for each in applications))
    if tomllib.loads(text):  # A configuration that names nothing would fail.
        _append(folder / name, f"{TABLE}\n{text}" if name == FILE else text)
        print_text([f"wrote the configuration to {name}", "next: run `kubeproof verify`"])
        return 0
    print_text(["found nothing to check yet, such as manifests, a built operator or traces, so no configuration is written"])
    print_text(["next: add your files and run `kubeproof init` again, or run `kubeproof init --examples` to get some"])
    return 0


def _describe_applications(applications: Sequence[Application]) -> Iterator[str]:
    """Yield a line for each application, with the reason if it cannot be rendered, and one for all test values of a chart."""
    for folder, group in groupby(applications, lambda each: each.chart.folder if each.is_test and each.chart else ""):
        if folder:
            files = format_count(len([*group]), "file")
            yield f"{files} of test values in {Path(folder, 'ci')}; the chart is rendered and checked with each of them, too"
        else:
            for application in group:
                obstacle = f", but cannot check it yet: {application.error}" if application.error else ""
                yield _describe_application(application) + obstacle


def _describe_application(application: Application) -> str:
    if application.is_of_helmfile:
        return f"what helmfile deploys as {name_application(application.name)}"
    if application.owner:
        return f"what Flux or Argo CD deploys as {name_application(application.name)}"
    if application.chart:
        return f"the Helm chart {application.name}"
    if application.kustomization:
        return f"the kustomization {application.name}"
    files = join_with_and(application.files) if len(application.files) <= FILES_SHOWN else f"{len(application.files):,} files"
    return f"manifests in {files}" if application.name == "." and files else f"the manifests of {application.name}"


def _survey_manifests(root: Path) -> tuple[list[Application], list[str]]:
    """Return today's applications that may have pods, and the hosts of their remote inputs. None of these is contacted."""
    from kubeproof.conformance.manifests.applications.discovery import discover
    from kubeproof.conformance.manifests.settings import Settings
    from kubeproof.conformance.systems.kubernetes.inputs.gitops.helmfile import find_helmfiles
    from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import ChartStore, list_chart_folders, list_missing
    from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import search_folder

    if not (find_helmfiles([str(root)], Limits()) or search_folder(root, Limits())):
        return [], []
    store = ChartStore()
    found = discover(Settings(files=[str(root)]), Limits(), store)
    for folder in {folder for each in found if each.chart for folder in list_chart_folders(Path(each.chart.folder))}:
        for wanted in list_missing(folder):
            with suppress(InvalidInput):
                store.find(wanted, Limits(), str(folder))
    return [each for each in found if each.may_have_pods() and not each.part_of], sorted(store.downloads.hosts.unlisted)


def _find_inputs(root: Path) -> dict[str, list[str]]:
    """Return the patterns of control planes, plans and traces, by their keys. Say why a file that resembles one is omitted."""
    from kubeproof.conformance.cli import wrong_files
    from kubeproof.conformance.operators.plan import read_plan
    from kubeproof.conformance.outages.inputs.reading import read_spec
    from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import read_tree

    keys = {
        wrong_files.CONTROL_PLANE: "failover",
        wrong_files.CONTROLLER_PLAN: "conform.controller-manager.plans",
        wrong_files.SCHEDULER_PLAN: "conform.scheduler.plans",
    }
    found: dict[str, list[str]] = {}
    parts = []
    tree = read_tree(root, Limits())
    for path in map(str, (*tree.files, *[file for file in tree.others if BALANCER_FILE.search(file.name)])):
        kind = wrong_files.recognise(path, Limits())
        if kind is wrong_files.PLANE_PART:
            parts.append(path)
        if kind is None or kind not in keys:
            continue
        try:
            if kind is wrong_files.CONTROL_PLANE:
                read_spec([path], Limits())
            else:
                read_plan(path)
        except InvalidInput as error:
            print_text([make_printable(f"{path} looks like {kind.noun}, but is not added: {error}")])
        else:
            found.setdefault(keys[kind], []).append(glob.escape(path))
    if parts:  # Nothing tells which of these files belong to one cluster.
        advice = "describe the cluster in a YAML file that lists them under `from` (`kubeproof help failover.md`)"
        print_text([make_printable(f"found settings of a control plane in {join_with_and(parts)}; to check them, {advice}")])
    if traces := _find_traces(root):
        found["check"] = traces
    return found


def _find_traces(root: Path) -> list[str]:
    """Return a pattern for each suffix in the folder `traces` whose files are all traces, and the other traces by name."""
    from kubeproof.conformance.check.check import detect_format

    traces = {path for path in root.glob("traces/*") if detect_format(str(path), Limits())}
    patterns = set()
    for path in traces:
        pattern = f"traces/*{glob.escape(path.suffix)}"
        if not path.suffix or not traces.issuperset(root.glob(pattern)):
            pattern = glob.escape(str(path))
        patterns.add(pattern)
    return sorted(patterns)


def _write_plan(folder: Path, *, is_gitops: bool) -> str:
    """Write a first plan for the repository's operator, or say why there is none. Return its lines for the configuration."""
    from kubeproof.conformance.operators.scaffold import PLAN, SETUP, NoPlan, generate_first_plan

    try:
        plan = generate_first_plan(folder)
    except NoPlan as reason:
        print_text([make_printable(f"no test of an operator is set up: {reason}")])
        return ""
    if plan is None:
        return ""
    # A repository that deploys a cluster has the manifests of many controllers, and seldom builds one of them.
    if is_gitops and not plan.is_built_here:
        why = f"Flux or Argo CD deploys this repository, and it has no {plan.executable}, so it seems to build none"
        print_text([f"no test of an operator is set up: {why}"])
        return ""
    print_text([make_printable(f"found an operator, which `kubeproof verify` can test with {PLAN}")])
    if not (folder / PLAN).exists():
        if plan.setup and not (folder / SETUP).exists():
            _append(folder / SETUP, plan.setup)
            print_text([f"wrote {SETUP}, with the objects that the samples need"])
        _append(folder / PLAN, plan.text)
        if plan.why_no_steps:
            print_text([make_printable(f"wrote {PLAN} without steps, since {plan.why_no_steps}")])
            print_text([f"to do in {PLAN}: add steps that make the operator work, in place of the comments below `steps`"])
        else:
            print_text([f"wrote {PLAN}, which installs the operator, and creates and changes its samples"])
        for note in plan.notes:
            print_text([make_printable(f"to do in {PLAN}: {note}")])
    if obstacle := _find_obstacle(folder / PLAN, folder / plan.executable):
        print_text([make_printable(f"the entry `operators` is not enabled, since it would fail: {obstacle}")])
        print_text([make_printable(f"after that, run `kubeproof operator {PLAN} -- {shlex.quote(plan.executable)}`")])
        return textwrap.indent(plan.configuration, "# ")
    trial = f"`kubeproof operator {PLAN}` tests {plan.executable}"
    print_text([make_printable(f"{trial}; it first runs the plan without faults, and stops if the operator does not work in it")])
    return plan.configuration


def _find_obstacle(plan: Path, executable: Path) -> str | None:
    """Return why the test of an operator cannot start yet."""
    from kubeproof.conformance.operators.plan import read_plan

    try:
        read_plan(str(plan))
    except InvalidInput as error:
        return str(error)
    return None if executable.is_file() else f"build {executable} first"


def _write_examples(folder: Path) -> int:
    """Copy the examples that are missing. A file that exists is kept, since the user may have edited it."""
    edited = []
    try:
        folder.mkdir(exist_ok=True)
        for source in sorted(EXAMPLES.rglob("*.*")):
            target = folder / source.relative_to(EXAMPLES)
            if "__pycache__" in target.parts:
                continue
            if not os.path.lexists(target):
                with write_atomically(str(target), "init") as file:  # A fragment would later pass for the user's version.
                    file.write(source.read_bytes())
            elif not (target.is_file() and filecmp.cmp(source, target, shallow=False)):
                edited.append(str(target))
    except OSError as error:
        raise click.ClickException(f"cannot write {error.filename or folder}: {error.strerror}") from error
    names = ", ".join(sorted(path.name for path in EXAMPLES.iterdir() if path.name != "__pycache__"))
    print_text([f"the folder {folder} now has {names}; try `kubeproof manifests {folder}/chart.yaml`"])
    print_text([f"kept your version of {path}; to get the original, delete it and run this again" for path in edited])
    return 0


def _append(path: Path, text: str) -> None:
    """Append text to a file after a blank line, with the line ends of that file, or create the file."""
    before = path.read_bytes() if path.exists() else b""
    newline = "\r\n" if before.partition(b"\n")[0].endswith(b"\r") else "\n"
    if before:
        text = ("\n" if before.endswith(b"\n") else "\n\n") + text
    with write_atomically(str(path), "init") as file:
        file.write(before + text.replace("\n", newline).encode())
