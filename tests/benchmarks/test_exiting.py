"""How the programs of benchmarks/ end."""

import signal

import pytest

from benchmarks.exiting import run_and_exit
from kubeproof.conformance.run.results.result import InvalidInput


def reject():
    raise InvalidInput("plan.yaml", 2, "expected a list")


@pytest.mark.parametrize(("main", "code", "error"), [(lambda: 1, 1, ""), (reject, 3, "plan.yaml:2: expected a list\n")])
def test_a_program_keeps_its_exit_code_unless_its_input_is_bad(main, code, error, capsys):
    with pytest.raises(SystemExit) as ended:
        run_and_exit(main)
    assert (ended.value.code, capsys.readouterr().err) == (code, error)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
def test_a_signal_lets_a_program_stop_its_servers(number):
    stopped = []

    def main():
        try:
            signal.raise_signal(number)
        finally:
            stopped.append("server")

    with pytest.raises(SystemExit, match="130"):
        run_and_exit(main)
    assert stopped == ["server"]
