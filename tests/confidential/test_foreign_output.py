"""What a foreign program has printed is quoted without its credentials, also where no input of inputs.py leads."""

import pytest

from kubeproof.conformance.conform.apiserver.client import conceal_status
from kubeproof.conformance.record.etcd.member_log import find_last_words
from kubeproof.conformance.run.credentials import conceal_output
from kubeproof.conformance.run.fault_commands import run_fault_command
from kubeproof.conformance.run.verdict import InvalidInput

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
        ("{AutomountServiceAccountToken:nil}", "{AutomountServiceAccountToken:nil}"),
        ("mysql://kine@tcp(db:3306)/state", "mysql://kine@tcp(db:3306)/state"),
        ("panic: tocommit(7) is out of range [lastIndex(3)]", "panic: tocommit(7) is out of range [lastIndex(3)]"),
    ],
)
def test_only_the_credential_is_hidden(text, expected):
    assert conceal_output(text) == expected


def test_the_last_words_of_a_store():
    assert find_last_words(f"starting\n{PANIC}\ngoroutine 1\n") == CONCEALED


def test_the_error_of_an_api_server():
    assert conceal_status({"code": 500, "message": PANIC}) == {"code": 500, "message": CONCEALED}


def test_the_output_of_a_command_that_injects_a_fault():
    with pytest.raises(InvalidInput) as error, run_fault_command("restart", f"echo {PANIC}; exit 1", 10) as shell:
        shell.wait()
    assert str(error.value).endswith(CONCEALED)
