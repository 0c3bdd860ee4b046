"""Checks proof obligations again with cvc5, for `kubeproof prove --second-opinion`.

A proof is only as sound as its solver. cvc5 gets each obligation as SMT-LIB text, so it shares nothing with Z3 but our
translation of the formulas. It is an optional dependency, and imported only when it is used.
"""

from importlib.util import find_spec
from math import ceil

from kubeproof.conformance.run.process.extras import format_install_command
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.models.logic.deadline import Timeout

WORK_PER_S = 100_000
"""The resource units of cvc5 in a second of work."""
HOW_TO_GET_IT = f"the second opinion needs cvc5: {format_install_command('second-opinion')}"


def require_cvc5() -> str:
    """Return the name and version of cvc5. Raises InvalidInput if it is not installed."""
    if find_spec("cvc5") is None:
        raise InvalidInput("--second-opinion", None, HOW_TO_GET_IT)
    import cvc5

    return f"cvc5 {cvc5.__version__}"


def check_satisfiability(script: str, limit_s: float) -> bool | None:
    """Return whether an SMT-LIB script is satisfiable, or None after so many seconds of work. Other text raises."""
    import cvc5

    class Listener(cvc5.Terminator):  # type: ignore[misc]
        def terminate(self) -> bool:
            return False  # Python handles signals only while it runs, and cvc5 passes the KeyboardInterrupt on.

    manager = cvc5.TermManager()
    solver = cvc5.Solver(manager)
    solver.setTerminator(Listener())
    timeout = Timeout()
    solver.setOption("rlimit-per", str(ceil(limit_s * WORK_PER_S)))
    solver.setOption("tlimit-per", str(timeout.milliseconds))
    solver.setOption("full-saturate-quant", "true")
    parser = cvc5.InputParser(solver)
    parser.setStringInput(cvc5.InputLanguage.SMT_LIB_2_6, script, "obligation")
    symbols = parser.getSymbolManager()
    answer = "unknown"
    while not (command := parser.nextCommand()).isNull():
        answer = str(command.invoke(solver, symbols)).strip() or answer
    if answer not in ("sat", "unsat"):
        timeout.check()
    return {"sat": True, "unsat": False}.get(answer)
