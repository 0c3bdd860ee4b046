"""What a foreign program has printed is quoted without its credentials, also where no input of inputs.py leads."""

import re
from itertools import product

import pytest

from kubeproof.conformance.conform.apiserver.client import conceal_status
from kubeproof.conformance.record.etcd.member_log import find_last_words
from kubeproof.conformance.run.process.fault_commands import run_fault_command
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text import credentials
from kubeproof.conformance.run.text.credentials import NAME_END, conceal_output
from tests.timing import count_lines

PANIC = "panic: cannot open postgres://kine:hunter22@db/state"
CONCEALED = "panic: cannot open postgres://kine:<hidden>@db/state"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (PANIC, CONCEALED),
        (CONCEALED, CONCEALED),
        ("mysql://kine:a@b@tcp(db)/state by ops@example.com", "mysql://kine:<hidden>@tcp(db)/state by ops@example.com"),
        ("error: kine:hunter22@tcp(db:3306)/state", "error: kine:<hidden>@tcp(db:3306)/state"),
        ("panic: {User:kine Password:hunter22 Token:abc}", "panic: {User:kine Password:<hidden> Token:<hidden>}"),
        ('panic: Config{User:"kine", Password:"hunter 22"}', 'panic: Config{User:"kine", Password:"<hidden>"}'),
        ('login failed, password: "hunter22"', 'login failed, password: "<hidden>"'),
        ("exec: mysql --user kine --password hunter22 failed", "exec: mysql --user kine --password <hidden> failed"),
        ("k3s agent --token x --debug", "k3s agent --token <hidden> --debug"),
        ("run -db.password 'hunter 22' --api-key \"a b\" now", "run -db.password <hidden> --api-key <hidden> now"),
        ('{"cmd":"run --token \\"a b\\" now"}', '{"cmd":"run --token <hidden> now"}'),
        ("Command '['join', '--token', 'hunter22']' failed", "Command '['join', '--token', <hidden>]' failed"),
        ('args ["--password","hunter22","-v"]', 'args ["--password",<hidden>,"-v"]'),
        ("Server=db;Uid=kine;Pwd=hunter22;Database=state", "Server=db;Uid=kine;Pwd=<hidden>;Database=state"),
        ("UID=kine;PWD={a;b}}c};APP=x", "UID=kine;PWD=<hidden>;APP=x"),
        ("PWD=/srv OLDPWD=/", "PWD=/srv OLDPWD=/"),
        ("--token is required", "--token is required"),
        ("--token-file /etc/token --password --debug", "--token-file /etc/token --password --debug"),
        ("the bootstrap-token expired", "the bootstrap-token expired"),
        ("{AutomountServiceAccountToken:nil}", "{AutomountServiceAccountToken:nil}"),
        ("mysql://kine@tcp(db:3306)/state", "mysql://kine@tcp(db:3306)/state"),
        ("panic: tocommit(7) is out of range [lastIndex(3)]", "panic: tocommit(7) is out of range [lastIndex(3)]"),
    ],
)
def test_only_the_credential_is_hidden(text, expected):
    assert conceal_output(text) == expected
    assert conceal_output(expected) == expected


def test_the_value_of_each_confidential_name_is_hidden():
    words = re.findall("[a-z]+", NAME_END)
    joined = map("".join, product(["", *words], ["", "-", "_", "."], words))
    names = [*filter(re.compile(NAME_END).fullmatch, joined)]
    assert {"token", "passphrase", "tls.key", "client_secret"} < {*names}
    assert [name for name in names if conceal_output(f"{name.title()}=hunter22") != f"{name.title()}=<hidden>"] == []


@pytest.mark.parametrize(
    ("form", "credential"),
    [
        ("-----BEGIN PRIVATE KEY-----{}-----END ", "\nMIIE" * 200),
        ("postgres://kine:{}@db", "x" * 1000),
        ("kine:{}@tcp(db)", "x" * 200),
        ("kine:{}@unix(db)", "x" * 200),
        ("{}", "eyJhbGciOiJ9.abc.def"),
        (f"K10{'0' * 64}::{{}}", "server:hunter22"),
        ("Bearer {}", "hunter22"),
        ("Basic {}", "hunter22"),
        ("/exec?command={}", "hunter22"),
        ("Pwd={}", "hunter22"),
        (f"--{'x' * 60}token {{}}", "hunter22"),
        (f"{' ' * 99}{'x' * 60}token: {{}}", "hunter22"),
        (f"{' ' * 1000}token: {{}}", "hunter22"),
        ("AUTHOR\u0130ZAT\u0131ON={}", "hunter22"),
        ("pa\u017fsword={}", "hunter22"),
    ],
    ids=lambda text: text.strip()[:12],
)
def test_a_credential_is_hidden_anywhere_in_a_long_text(form, credential):
    # The key is a false cue, and the letter after it is longer in lower case.
    for distance in range(0, 420, 7):
        template = f"key \u0130{'.' * distance}\n{form}\n" * 2
        assert conceal_output(template.replace("{}", credential)) == template.replace("{}", "<hidden>")


@pytest.mark.parametrize("filler", ["x", "x\n", " x", "-x", ":", "2026-01-01T00:00:00Z the leader has changed\n"])
def test_the_work_does_not_grow_with_the_text_around_a_credential(filler, monkeypatch):
    short, long = (f"{filler * count} {PANIC} {filler * count}" for count in (300, 3_000))
    conceal_output(PANIC)  # The first use compiles the forms.
    assert count_lines(lambda: conceal_output(long)) == count_lines(lambda: conceal_output(short))
    # This form matches any character, so it counts those at which the forms are tried.
    monkeypatch.setattr(credentials, "CREDENTIAL", "((?s:.))")
    assert conceal_output(long).count("<hidden>") == conceal_output(short).count("<hidden>") > 0


def test_the_last_words_of_a_store():
    assert find_last_words(f"starting\n{PANIC}\ngoroutine 1\n") == CONCEALED


def test_the_error_of_an_api_server():
    assert conceal_status({"code": 500, "message": PANIC}) == {"code": 500, "message": CONCEALED}


def test_the_output_of_a_command_that_injects_a_fault():
    with pytest.raises(InvalidInput) as error, run_fault_command("restart", f"echo {PANIC}; exit 1", 10) as shell:
        shell.wait()
    assert str(error.value).endswith(CONCEALED)
