"""No output replaces an input or a file of another kind, and each replaces its own earlier version."""

import gzip
import os
import re
import socket
import subprocess
from datetime import UTC, datetime
from pathlib import Path

import click
import pytest

import kubeproof
from kubeproof.conformance.cli.command import list_inputs
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.run.disk import output_kinds as kinds
from kubeproof.conformance.run.disk.replacing import Input, Output, require_replaceable
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.credentials import generate_certificate, write_kubeconfig
from tests.commands import run
from tools.manual.commands import list_commands

MANIFEST = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: web}\n"
TRACE = '{"format":"kubernetes-answers","version":1,"of":"api"}\n{"i":0,"method":"GET","path":"/api/v1/nodes/a","code":500}\n'
COMMANDS = {name: command for name, command in list_commands(cli) if not isinstance(command, click.Group)}
OPTIONS = [(name, option) for name, command in COMMANDS.items() for option in command.params if isinstance(option, click.Option)]
OUTPUTS = [(name, option) for name, option in OPTIONS if getattr(option, "writes", None)]
READ = {
    *("--apply", "--cacert", "--cert", "--cert-file", "--charts", "--cluster", "--etcd", "--key", "--key-file", "--kubeconfig"),
    *("--model", "--object", "--scheduler-config", "--scheduler-plugins", "--spec", "--story", "--trusted-ca-file", "--values"),
    "--samples",
}
FOLDERS = {"--out", "--tla", "--data", "--checkpoint"}
"""Their commands choose the names of the files, and check these themselves."""
USERS_FILES = {
    "web.yaml": f"# The shop.\n---\n{MANIFEST}",
    "web.json": '{"apiVersion": "v1", "kind": "ConfigMap"}',
    "config": "apiVersion: v1\nkind: Config\n",
    "values.yaml": "## Nothing is set.\n",
    "results.xml": MANIFEST,
    "pom.xml": '<?xml version="1.0"?>\n<project/>\n',
    "kubeproof.toml": 'manifests = ["."]\n',
    "accepted": '# Ticket 12.\n"same_answers: x" = "known"\n',
    "audit.ndjson": '{"kind":"Event","auditID":"1"}\n',
    "script.ndjson": TRACE.replace(',"code":500', ""),
    "counted.ndjson": '{"format":"kubernetes-answers","version":1,"requests":1}\n{"body":{"resources":{"requests":{}}}}\n',
    "pipeline.json": '{"kind": "Pipeline", "spec": {"runs": []}}',
    "audit.ndjson.gz": gzip.compress(b"{}").decode("latin-1"),
    "kubelet.txt": "I0102 10:00:00.000000 1 main.go:1] started\n",
    "model.py": "import kubeproof\n",
    "Makefile": "CC ?= cc\n\nall: build\n",
    "README.md": "# Shop\n\nIt sells.\n",
    "notes.txt": "Drain first.\nThen upgrade.\n",
    "token": "eyJhbGciOiJSUzI1NiJ9.e30.c2ln",
}


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(name, text):
    path = Path(name)
    path.parent.mkdir(exist_ok=True)
    path.write_bytes(text.encode("latin-1"))
    return path


def refuse(arguments, problem):
    """Run a command, which must exit with 3 before any result, and change no file."""
    before = {path: path.read_bytes() for path in Path().rglob("*") if path.is_file()}
    done = run(arguments.split(), Path.cwd())
    assert (done.returncode, done.stdout) == (3, "")
    assert problem in " ".join(done.stderr.split())
    assert {path: path.read_bytes() for path in Path().rglob("*") if path.is_file()} == before


# ---- all options


def test_each_option_that_names_a_path_says_whether_it_is_written():
    """Give a new option `writes=`, or add it to READ."""
    for name, option in OPTIONS:
        flag = option.opts[0]
        is_folder = option.metavar == "DIR"
        names_path = isinstance(option.type, click.Path | click.File) or re.search("FILE|DIR|RUN|PATH", option.metavar or "")
        if getattr(option, "writes", None) or (is_folder and flag in FOLDERS):
            continue
        assert flag != "--out", name
        if names_path:
            assert flag in READ, (name, flag)
            assert not re.search(r"\b(Write|Save|[Aa]lso write|to write)\b", option.help or ""), (name, flag)
            context = click.Context(COMMANDS[name])
            context.params = {option.name: "a"}
            assert [*list_inputs(context)] == [Input("a", flag)]


def test_no_option_replaces_an_input_or_a_manifest(monkeypatch):
    write("a.yaml", MANIFEST)
    assert len(OUTPUTS) > 60
    for name, option in OUTPUTS:
        command = COMMANDS[name]
        flag = option.opts[0]
        monkeypatch.setattr(command, "callback", lambda **_: pytest.fail("the work has started"))
        cases = {} if flag == "--accepted" else {None: "it has YAML"}
        for other in command.params:
            if isinstance(other, click.Argument) or (other.opts[0] in READ and not getattr(other, "writes", None)):
                context = click.Context(command)
                context.params = {other.name: "a.yaml"}
                if any(list_inputs(context)):
                    cases[other.name] = "it is the input a.yaml"
        for other, problem in cases.items():
            context = click.Context(command)
            context.params = {option.name: "./a.yaml", other: "a.yaml"}
            with pytest.raises(InvalidInput, match=f"^{flag}: refusing to replace ./a.yaml: {problem}"):
                command.invoke(context)


# ---- the decision


def test_no_kind_of_output_replaces_the_files_of_a_user():
    for name, text in USERS_FILES.items():
        write(name, text)
        for kind in vars(kinds).values():
            if isinstance(kind, kinds.OutputKind) and kind is not kinds.ACCEPTED:
                with pytest.raises(InvalidInput, match=f"refusing to replace {name}: it has .*, and not {re.escape(kind.noun)}"):
                    require_replaceable([Output("--out", name, kind)])


@pytest.mark.parametrize(
    ("kind", "name", "text"),
    [
        (kinds.JUNIT, "out", '\xef\xbb\xbf<?xml version="1.0"?>\n<!-- pytest -->\n<testsuites>\n</testsuites>'),
        (kinds.JUNIT, "results.xml", "earlier"),
        (kinds.JUNIT, "a.yaml", ""),
        (kinds.SARIF, "trivy.json", '{\n  "version": "2.1.0",\n  "runs": [\n'),
        (kinds.SARIF, "lint", '{"version":"2.1.0","$schema":"http://json.schemastore.org/sarif-2.1.0","properties":{'),
        (kinds.RESPONSES, "long", '{"format":"kubernetes-answers","version":1,"kubernetes":"v1.34.3"}\n{"i":0,"body":'),
        (kinds.DIFF, "fix", "diff --git a/web.yaml b/web.yaml\n"),
        (kinds.SUMMARY, "summary.txt", "### kubeproof passed: 1 check\n\n"),
        (kinds.RESPONSES, "mine.ndjson", TRACE),
        (kinds.ETCD_TRACE, "mine", '{"meta":{"server":"3.6.4"}}\n{"i":0}\n'),
    ],
)
def test_an_earlier_output_is_replaced_also_in_an_input_folder(kind, name, text):
    write(name, text)
    require_replaceable([Output("--out", name, kind)], [Input(".")])


@pytest.mark.parametrize("link", [os.symlink, os.link])
def test_a_link_does_not_hide_an_input(link):
    page = write("site/index.html", "<!DOCTYPE html>\n<title>Shop</title>\n").absolute()
    link(page, "page.html")
    output = Output("--report", "page.html", kinds.PAGE)
    require_replaceable([output], [Input("other")])
    with pytest.raises(InvalidInput, match=r"page\.html: it is the input site/index\.html of --values"):
        require_replaceable([output], [Input("site/index.html", "--values")])
    with pytest.raises(InvalidInput, match="it is in the input folder site;"):
        require_replaceable([output], [Input("site")])
    with pytest.raises(InvalidInput, match=r"^--junit: site/index\.html is also the file of --report"):
        require_replaceable([output, Output("--junit", "site/index.html", kinds.JUNIT)])


def test_a_committed_page_is_replaced_only_if_kubeproof_has_written_it():
    write("index.html", "<!doctype html>\n<title>Shop</title>\n")
    write("report.html", "<!doctype html>\n<title>kubeproof passed</title>\n")
    subprocess.run("git init -q && git add .", shell=True, check=True)
    require_replaceable([Output("--report", "report.html", kinds.PAGE)])
    with pytest.raises(InvalidInput, match="git tracks it"):
        require_replaceable([Output("--report", "index.html", kinds.PAGE)])


def test_devices_and_the_summary_of_a_job_are_always_written(monkeypatch):
    for path in ("/dev/null", "/dev/stdout"):
        require_replaceable([Output("--junit", path, kinds.JUNIT), Output("--sarif", path, kinds.SARIF)], [Input(path)])
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", str(write("step_summary_1", "# Build\n\nok\n").absolute()))
    require_replaceable([Output("--summary", "step_summary_1", kinds.SUMMARY)])


# ---- commands, kubeproof.toml and Python


def test_the_first_match_of_a_pattern_is_kept():
    write("a.yaml", MANIFEST)
    write("b.yaml", MANIFEST)
    refuse("verify --sarif a.yaml b.yaml", "--sarif: refusing to replace a.yaml: it has YAML, and not SARIF")


def test_commands_replace_what_they_have_written():
    write("kubeproof.toml", 'check = ["*.ndjson"]\nsimulate = [{ system = "raft", events = 20, out = "run.ndjson" }]\n')
    write("a.ndjson", TRACE)
    for arguments, code in {
        "verify --jobs 1 --junit 1 --sarif 2 --report 3 --summary 4": 1,
        "export run.ndjson --format itf --out 5": 0,
        "export run.ndjson --format shiviz --out 6": 0,
        "simulate --spec lease --events 3 --out 7": 0,
        "simulate --spec lease --events 3 --out 8.itf.json": 0,
        "spec lease --tla .": 0,
    }.items():
        assert [run(arguments.split(), Path.cwd()).returncode for _ in range(2)] == [code, code], arguments
    refuse("check a.ndjson --sarif 1", "it has JUnit XML, and not SARIF")


def test_the_command_of_serve_may_name_what_the_server_writes():
    write("config", kinds.KUBECONFIG_MARK)
    write("run", "")
    arguments = "serve --api-only --kubeconfig config --out run -- grep -q token config run"
    assert run(arguments.split(), Path.cwd()).returncode == 0
    write("run", "./operator")
    refuse("serve --out run -- sh run", "it is the input run")


def test_files_whose_names_a_command_chooses_are_kept():
    write("a.ndjson", TRACE)
    write("lease.tla", "---- MODULE lease ----\nEXTENDS Naturals\n====\n")
    write("crash.log", "panic\n")
    write("configmaps.ndjson", TRACE)
    refuse("spec lease --tla .", "refusing to replace lease.tla")
    for arguments, name in {
        "conform elector --out . -- false": "crash.log",
        "conform apiserver --out . --store false -- false": "configmaps.ndjson",
    }.items():
        done = run(arguments.split(), Path.cwd())
        assert (done.returncode, f"refusing to replace {name}" in " ".join(done.stdout.split())) == (3, True)


def test_a_saved_plan_is_kept_when_it_is_an_input():
    step = "{apply: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}, optional: true}"
    plan = write("difference-1.yaml", f"replaces: [replicaset-controller]\nnodes: 1\nsetup: []\nsteps:\n- {step}\n")
    require_replaceable([Output("--out", str(plan), kinds.PLAN)])
    arguments = f"conform cluster {plan} --generate 1 --out . --kubeconfig config".split()
    with socket.socket() as unused:  # It does not listen, so any request would fail with another message.
        unused.bind(("127.0.0.1", 0))
        identity = generate_certificate("127.0.0.1", datetime.now(UTC))
        write_kubeconfig(Path("config"), {"a": f"https://127.0.0.1:{unused.getsockname()[1]}"}, identity.certificate, "token")
        done = run(arguments, Path.cwd())
    assert (done.returncode, f"it is the input {plan}" in " ".join(done.stdout.split())) == (3, True)


def test_the_inputs_of_the_configuration_are_kept():
    write("real/a.ndjson", '{"kubeproof":"run","version":1,"system":"etcd","source":"kubeproof record etcd"}\n')
    write("results.xml", "")
    write("kubeproof.toml", 'check = ["results.xml"]\n')
    refuse("verify --junit results.xml", "it is the input results.xml of kubeproof.toml")
    write("kubeproof.toml", 'check = ["real/*.ndjson"]\nsimulate = [{ system = "raft", out = "real/a.ndjson" }]\n')
    problem = "`out` of simulate[0] in kubeproof.toml: refusing to replace real/a.ndjson: it is the input real/a.ndjson"
    refuse("verify", problem)
    with pytest.raises(InvalidInput, match=re.escape(problem)):
        kubeproof.verify()


def test_functions_refuse_as_commands_do():
    write("a.yaml", MANIFEST)
    write("a.ndjson", TRACE)
    write("kubeproof.toml", 'release = "1.34"\n')
    with pytest.raises(InvalidInput, match="it has YAML"):
        kubeproof.simulate(out="a.yaml")
    with pytest.raises(InvalidInput, match=r"it is the input a\.yaml"), kubeproof.serve("a.yaml", out="a.yaml"):
        pytest.fail("the server has started")
    with pytest.raises(InvalidInput, match=r"it is the input kubeproof\.toml"):
        kubeproof.check("a.ndjson", accepted="kubeproof.toml", update_accepted=True)
    assert Path("a.yaml").read_text() == MANIFEST
