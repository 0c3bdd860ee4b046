"""A configuration counts wherever in its repository a command is typed, and what it names must apply to something."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

import kubeproof
from tests.commands import run
from tests.conformance.cli.test_pull_requests import folder, git  # noqa: F401 (a fixture)
from tests.conformance.cli.test_repositories import write
from tests.conformance.systems.kubernetes.inputs.gitops.test_gitops import make_application
from tests.demands.workloads import BLOCKED, SERVICE, WEB, dump, make_web

ENTRY = 'manifests = [{files = "deploy", events = "install"}]\n'
RULE = '[invariants.three]\nresources = "deployments"\nalways = "object.spec.replicas == 3"\n'
MISSPELT = f'{RULE}namespaces = "shops"\n'


def commit():
    git("add", ".")
    git("commit", "-m", "Deploy")


def verify(command, place="."):
    done = run([*command.split(), "--jobs", "1"], Path(place).resolve())
    return done.returncode, " ".join(f"{done.stdout} {done.stderr}".split())


@pytest.mark.parametrize(
    ("place", "command"),
    [
        (".", "verify shop"),
        (".", "verify shop/deploy"),
        (".", "manifests shop/deploy --event install"),
        ("shop/deploy", "verify"),
        ("shop/deploy", "verify ."),
        ("shop/deploy", "manifests web.yaml --event install"),
    ],
)
def test_the_nearest_configuration_applies_with_its_own_paths(place, command):
    write({"shop/kubeproof.toml": f'{ENTRY}{RULE}applications = "deploy"', "shop/deploy/web.yaml": WEB})
    code, output = verify(command, place)
    assert (code, "[three]" in output) == (1, True)


@pytest.mark.parametrize("files", ["{here}/deploy", "deploy/web.yaml deploy/service.yaml"])
def test_an_application_keeps_its_name_however_its_files_are_given(files):
    write(
        {"kubeproof.toml": f'{ENTRY}{RULE}applications = "deploy"', "deploy/web.yaml": WEB, "deploy/service.yaml": dump(SERVICE)}
    )
    code, output = verify(f"manifests {files.format(here=Path.cwd())} --event install")
    assert (code, "[three]" in output) == (1, True)


def test_the_search_of_failovers_has_the_configuration_of_its_files():
    write({"shop/kubeproof.toml": """invariants.few = 'objects("pods").size() <= 0'""", "shop/web.yaml": dump(make_web(1))})
    code, output = verify("failover shop/web.yaml --search --no-suggestions --set fault=crash")
    assert (code, "[few]" in output) == (1, True)


def test_python_finds_the_configuration_and_returns_to_its_folder():
    write(
        {
            "shop/pyproject.toml": f"[tool.kubeproof]\n{ENTRY}{RULE.replace('[', '[tool.kubeproof.', 1)}",
            "shop/deploy/web.yaml": WEB,
        }
    )
    before = Path.cwd()
    assert [result.property for result in kubeproof.verify("shop", jobs=1)] == ["three"]
    assert Path.cwd() == before


def test_outputs_stay_where_the_command_line_names_them():
    write(
        {"kubeproof.toml": 'manifests = [{files = "deploy", events = "drain"}]', "deploy/web.yaml": BLOCKED, "docs/notes.txt": ""}
    )
    assert verify("verify --out runs --sarif a.sarif", "docs")[0] == 1
    assert any(Path("docs/runs").iterdir())
    [result] = json.loads(Path("docs/a.sarif").read_text())["runs"][0]["results"]
    assert result["locations"][0]["physicalLocation"]["artifactLocation"]["uri"] == "deploy/web.yaml"


def test_the_printed_run_is_found_from_where_the_command_was_typed():
    write({"shop/kubeproof.toml": 'out = "runs"\nmanifests = [{files = ".", events = "drain"}]', "shop/web.yaml": BLOCKED})
    output = verify("verify shop")[1]
    assert Path(output.partition("kubeproof replay ")[2].split()[0]).is_file()


@pytest.mark.parametrize("boundary", ["repository", "shared folder"])
def test_the_search_ends_at_a_boundary_and_nothing_is_checked_instead(boundary):
    write({"kubeproof.toml": ENTRY, "deploy/web.yaml": WEB, "inner/app/web.yaml": WEB})
    if boundary == "repository":
        Path("inner/.git").mkdir()
    else:
        Path("inner").chmod(0o1777)
    code, output = verify("verify", "inner/app")
    assert (code, "run `kubeproof init`" in output) == (3, True)


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give a file to another user")
def test_the_commands_of_a_stranger_above_are_not_run():
    write({"kubeproof.toml": 'manifests = [{command = "touch started"}]', "mine/web.yaml": WEB})
    os.chown("kubeproof.toml", 4242, -1)
    code, output = verify("verify", "mine")
    assert (code, "another user owns" in output, Path("started").exists()) == (3, True, False)
    os.chown("mine", 4242, -1)  # As in a container, whose user is not that of the checkout.
    verify("verify", "mine")
    assert Path("started").exists()


def test_files_of_two_configurations_are_refused():
    write({f"{name}/{file}": text for name in "ab" for file, text in (("kubeproof.toml", RULE), ("web.yaml", WEB))})
    code, output = verify("verify a b")
    assert (code, "two configurations" in output) == (3, True)


@pytest.mark.parametrize(
    ("command", "entries", "code"),
    [
        ("manifests . --event install", "", 2),
        ("manifests . --event install --exclude shop", "", 0),
        ("verify .", "", 2),
        ("verify", '{files = ".", events = "install"}', 2),
        ("verify", '{files = ".", events = "install", exclude = "shop"}', 0),
        ("verify", '{files = "shop", events = "install"}', 0),
    ],
)
def test_a_configuration_inside_a_checked_folder_is_not_passed_over(command, entries, code):
    write({"shop/kubeproof.toml": RULE, "shop/deploy/web.yaml": WEB, "other/web.yaml": dump(make_web(1, "other"))})
    if entries:
        write({"kubeproof.toml": f"manifests = [{entries}]"})
    actual, output = verify(command)
    assert (actual, "run `kubeproof verify shop`" in output) == (code, code == 2)


@pytest.mark.parametrize("entry", [ENTRY, ""], ids=["listed", "unlisted"])
def test_a_shared_invariant_may_be_idle_only_if_there_are_other_manifests(entry):
    write({"kubeproof.toml": entry + MISSPELT, "deploy/web.yaml": WEB})
    assert verify("manifests deploy/web.yaml --event install")[0] == verify("verify deploy")[0] == 2
    write({"deploy/shops.yaml": dump(make_web(3, "shops"))})
    assert verify("manifests deploy/web.yaml --event install")[0] == 0


@pytest.mark.parametrize("keys", ["", 'namespaces = "future"', 'events = "zone_loss"'])
def test_a_guard_for_an_absent_kind_passes(keys):
    guard = f'[invariants.quorum]\nresources = "statefulsets"\nalways = "readyPods.size() >= 2"\n{keys}'
    write({"kubeproof.toml": ENTRY + guard, "deploy/web.yaml": WEB})
    assert verify("verify")[0] == 0


def test_the_files_of_the_only_entry_must_check_what_is_required():
    write({"kubeproof.toml": f'{ENTRY}require = "drain_ends"', "deploy/web.yaml": WEB})
    assert verify("verify deploy")[0] == 2


@pytest.mark.parametrize(("pattern", "code"), [("deploy/demo-*", 0), ("deploy/demo", 2)])
def test_only_a_wildcard_may_exclude_future_applications(pattern, code):
    write({"kubeproof.toml": ENTRY.replace("}", f', exclude = "{pattern}"}}'), "deploy/web.yaml": WEB})
    assert verify("verify")[0] == code


def test_only_the_pull_request_that_adds_an_idle_invariant_fails():
    write({"kubeproof.toml": ENTRY, "deploy/web.yaml": WEB})
    git("init")
    commit()
    write({"kubeproof.toml": ENTRY + MISSPELT})
    code, output = verify("verify --base HEAD", "deploy")
    assert (code, "names the namespace shops" in output) == (2, True)
    commit()
    write({"deploy/web.yaml": dump(make_web(3))})
    assert verify("verify --base HEAD")[0] == 0


@pytest.mark.parametrize(("namespace", "code"), [("default", 0), ("defualt", 2)])
def test_an_invariant_about_several_applications_must_select_something(namespace, code):
    rule = f"""[invariants.few]\nnamespaces = "{namespace}"\nalways = 'objects("deployments").size() <= 2'"""
    owners = "".join(map(make_application, ("web", "api")))
    write({"kubeproof.toml": f'manifests = [{{files = ".", events = "install"}}]\n{rule}', "argo/apps.yaml": owners})
    write({"web/all.yaml": WEB, "api/all.yaml": WEB.replace("web", "api")})
    actual, output = verify("verify -v")
    assert (actual, "Application web" in output) == (code, True)


@pytest.mark.parametrize(
    ("kinds", "keys", "code"),
    [
        pytest.param(["StatefulSet"], "", 2, id="apart"),
        pytest.param(["StatefulSet"], 'applications = "deploy"', 2, id="unselected"),
        pytest.param(["Deployment"], "", 0, id="guard"),
        pytest.param(["Deployment", "StatefulSet"], "", 0, id="together"),
    ],
)
def test_an_invariant_must_see_what_it_asks_about_in_some_application(kinds, keys, code):
    other = [make_web(kind=kind) for kind in kinds]
    entries = 'manifests = [{files = "deploy", events = "install"}, {files = "other", events = "install"}]\n'
    rule = RULE.replace('"object.spec.replicas == 3"', """'objects("sts").all(s, s.spec.replicas >= object.spec.replicas)'""")
    write({"kubeproof.toml": entries + rule + keys, "deploy/web.yaml": WEB, "other/all.yaml": dump(*other)})
    actual, output = verify("verify")
    assert (actual, "checked in no application" in output) == (code, code == 2)


def test_a_time_limit_is_not_spent_on_loading_the_engine():
    program = (
        "import sys; from kubeproof.conformance.cli.main import cli; from kubeproof.conformance.commands.verify import job;"
        "limits = job.Limits; job.Limits = lambda *a, **k: print(*sys.modules) or limits(*a, **k);"
        "cli.main(['verify', '--jobs', '1'], standalone_mode=False)"
    )
    write({"kubeproof.toml": ENTRY, "deploy/web.yaml": WEB})
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert "kubeproof.conformance.manifests.checking" in done.stdout.partition("\n")[0].split()


def test_a_table_that_is_nested_too_deeply_is_invalid():
    write({"kubeproof.toml": f"manifests = [{{files = 'c', set = {{{'.'.join('a' * 2000)} = 1}}}}]"})
    code, output = verify("verify")
    assert (code, "nested too deeply" in output) == (3, True)


def test_a_name_that_is_no_utf_8_breaks_no_patch():
    write({"caf\udce9.yaml": BLOCKED})
    code, output = verify("manifests . --event drain")
    assert (code, "# merge into caf?.yaml" in output) == (1, True)
