"""A bad path, a number out of range or an invisible character gets the exit code 3, and a line that says what is expected."""

import pytest

from tests.commands import run

LONG = "x" * 300
POD = "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec:\n  containers: [{name: a, image: a}]\n"
ZONES = "zones: {a: {control-plane: 3}}\nfailures: []\n"
VERIFY = "verify --no-shipped"
SPACE = "a no-break space (U+00A0)"


@pytest.mark.parametrize(
    ("command", "name", "text", "message"),
    [
        (VERIFY, "kubeproof.toml", f'check = "{LONG}"', "kubeproof.toml:1: `check`: xxx"),
        (VERIFY, "kubeproof.toml", f'check = "{LONG}/*.log"', "no file matches this pattern"),
        (f"explore {LONG}", "a", "", "expected a scenario's file"),
        (VERIFY, "kubeproof.toml", 'check = ""', "kubeproof.toml:1: `check`: expected a path, got an empty text"),
        ("failover a", "a", f'{ZONES}from: [""]', "a:3: entry 1 of `from`: expected a path, got an empty text"),
        (VERIFY, "kubeproof.toml", 'manifests = {files = "a", helm = 5}', "expected at most 4, got 5"),
        ("failover a", "a", ZONES + "stories: {b: [{crash: cp-1, every: 1m, times: 31}]}", "expected at most 30, got 31"),
        (VERIFY, "kubeproof.toml", '\ncheck =\xa0"a"', f"kubeproof.toml:2: not valid TOML: expected a plain space, got {SPACE}"),
        ("manifests a", "a", POD.replace("kind: ", "kind:\xa0"), f"a:2: expected a plain space, got {SPACE}"),
        ("manifests a", "a", POD.replace("containers:", "containers\xa0:"), f"line 5 has {SPACE}"),
        ("failover a", "a", "zones\xa0: {}", f"a:1: expected a plain space, got {SPACE}"),
        ("explore a.yaml", "a.yaml", "system:\xa0register", f"a.yaml:1: expected a plain space, got {SPACE}"),
        ("manifests a", "a", POD.replace("spec", "\0spec"), "a:4: expected JSON or YAML: found a NUL byte"),
        ("explore a.yaml", "a.yaml", "system: register\n\0", "a.yaml:2: expected YAML: found a NUL byte"),
    ],
    ids=lambda value: ascii(value[:20]),
)
def test_invalid_input_is_named(tmp_path, command, name, text, message):
    (tmp_path / name).write_text(text)
    done = run([*command.split(), "--jobs", "1"], tmp_path)
    assert done.returncode == 3
    assert message in " ".join((done.stdout + done.stderr).split())
