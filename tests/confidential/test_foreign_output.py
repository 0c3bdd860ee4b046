"""What a foreign program has printed is quoted without its credentials, also where no input of inputs.py leads."""

import pytest

from kubeproof.conformance.conform.apiserver.client import conceal_status
from kubeproof.conformance.record.etcd.member_log import find_last_words
from kubeproof.conformance.run.process.fault_commands import run_fault_command
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.credentials import conceal_output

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


def test_the_last_words_of_a_store():
    assert find_last_words(f"starting\n{PANIC}\ngoroutine 1\n") == CONCEALED


def test_the_error_of_an_api_server():
    assert conceal_status({"code": 500, "message": PANIC}) == {"code": 500, "message": CONCEALED}


def test_the_output_of_a_command_that_injects_a_fault():
    with pytest.raises(InvalidInput) as error, run_fault_command("restart", f"echo {PANIC}; exit 1", 10) as shell:
        shell.wait()
    assert str(error.value).endswith(CONCEALED)
