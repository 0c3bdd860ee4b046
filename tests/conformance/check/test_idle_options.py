"""`check` refuses an option that its input cannot take, and says what to do about one that has applied to nothing."""

import pytest

from tests.commands import run
from tests.conformance.systems.kubernetes.logs.test_kinship import make_etcd_log


def make_history(function, value):
    return "".join(f"{{:process 1, :type :{type_}, :f :{function}, :value {value}}}\n" for type_ in ("invoke", "ok"))


@pytest.mark.parametrize(
    ("history", "options", "refusal"),
    [
        (make_history("read", "nil"), "--merge --model register", "no --merge with --model"),
        (make_history("read", "nil"), "--merge --initial-value 0", "no --merge with --initial-value"),
        (make_history("acquire", "nil"), "--initial-value 0", "cannot start with that value"),
        (make_history("txn", "[[:append 1 1]]"), "--initial-value 0", "cannot start with that value"),
    ],
)
def test_an_option_that_a_history_cannot_take_is_refused(tmp_path, history, options, refusal):
    (tmp_path / "history.edn").write_text(history)
    done = run(["check", "history.edn", *options.split()], tmp_path)
    assert done.returncode == 3
    assert refusal in done.stdout + done.stderr


def test_a_path_of_a_model_takes_no_option_of_a_trace(tmp_path):
    run(["explore", "register-two-servers", "--out", "saved", "--jobs", "1"], tmp_path)
    path = next((tmp_path / "saved").rglob("*.ndjson"))
    for option in "--rules etcd", "--model register":
        done = run(["check", str(path), *option.split()], tmp_path)
        assert done.returncode == 3
        assert "with steps of the model" in done.stdout


def test_the_advice_for_an_idle_option_is_about_that_option(tmp_path):
    (tmp_path / "etcd.log").write_text(make_etcd_log(1))
    done = run(["check", "etcd.log", "--cache-lag", "5s"], tmp_path)
    assert "add an audit log, or remove it" in done.stdout
    assert "--require" not in done.stdout
