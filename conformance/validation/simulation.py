"""`kubeproof simulate --spec`: random runs of a specification, as traces for the tests of an implementation.

Each step first draws one of the enabled actions, and then its arguments, so that an action with many arguments does not crowd out
the others. The properties are evaluated after each step. The seed decides every choice, also that of the initial state.
"""

import re
from collections import Counter
from dataclasses import replace
from random import Random
from typing import NamedTuple

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.replay.simulation import Outcome, conclude, require_between, run_simulation
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.simulation import SimulationDetails
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.run import LineSink
from kubeproof.conformance.run.text.english import format_step_count
from kubeproof.conformance.validation.evaluation.properties import account_for_properties
from kubeproof.conformance.validation.events import Event, Header, Named, Step
from kubeproof.conformance.validation.formats.itf import format_itf
from kubeproof.conformance.validation.formats.ndjson import format_line
from kubeproof.conformance.validation.interpreter import Interpreter
from kubeproof.models.logic.specification import Specification

STEPS = 100
ITF_SUFFIX = ".itf.json"


def simulate_specification(
    name: str, spec: Specification, header: Header, *, seed: int, steps_max: int, out: str | None, limits: Limits
) -> Result:
    """Take random steps, and write them to `out`. `name` is what the user calls the specification.

    `{seed}` in `out` stands for the seed, and a name that ends in .itf.json selects ITF. Raises InvalidInput.
    """
    require_between("--events", steps_max, 1, 10**9)
    if out is not None:
        out = out.replace("{seed}", str(seed))
    plan = _Plan(spec, header, seed, steps_max, as_itf=out is not None and out.endswith(ITF_SUFFIX))
    file_name = re.sub(r"\W", "_", spec.name)
    claims = {id_: claim.sentence for id_, claim in spec.properties.items()}
    result = run_simulation(file_name, SimulationDetails(seed=seed, spec=name, claims=claims), plan.run_into, out, limits)
    return replace(result, subject=f"{name} seed {seed}")


class _Plan(NamedTuple):
    """All that decides the bytes of a run."""

    spec: Specification
    header: Header
    seed: int
    steps_max: int
    as_itf: bool

    def run_into(self, limits: Limits, file: LineSink | None) -> Outcome:
        """Run until a property is false, no action is enabled, or a limit is reached."""
        random = Random(self.seed)
        try:
            interpreter = Interpreter(self.spec, self.header, random.choice, is_released=True)
        except LimitReached as limit:
            return conclude(Account(gaps=[limit.make_gap()]), SimulationDetails(events=0), "")
        writer = _ItfWriter(self.spec, interpreter, file) if self.as_itf else _LineWriter(interpreter, file)
        account = Account()
        taken = Counter[str]()
        remarks = []
        try:
            while not interpreter.violations and taken.total() < self.steps_max:
                limits.check()
                step = _draw_step(interpreter, taken, random)
                if step is None:
                    remarks.append(f"no action is enabled after {format_step_count(taken.total())}")
                    break
                writer.add(step, interpreter.apply(step))
                taken[step.action] += 1
        except LimitReached as limit:
            account.gaps.append(limit.make_gap())
        writer.finish()
        account.extend(_account_for_properties(self.spec, interpreter.violations, taken))
        if broken := dict.fromkeys(name for claim in self.spec.properties.values() for name in interpreter.list_broken(claim)):
            remarks.append(f"the run breaks {', '.join(broken)}, so what assumes that was checked only until then")
        if never_taken := [action for action in self.spec.actions if action not in taken]:
            remarks.append(f"actions that this run has never taken: {', '.join(never_taken)}")
        return conclude(account, SimulationDetails(events=taken.total(), actions=dict(taken)), "; ".join(remarks))


def _draw_step(interpreter: Interpreter, taken: Counter[str], random: Random) -> Step | None:
    """Prefer the actions that were rarely taken. Otherwise crashes and timeouts, which are always enabled, allow no progress."""
    for action in sorted(interpreter.spec.actions, key=lambda action: random.expovariate(1 / (1 + taken[action]))):
        if steps := interpreter.list_steps(action):
            return random.choice(steps)
    return None


def _account_for_properties(spec: Specification, violations: Named, taken: Counter[str]) -> Account:
    true = [claim for name, claim in spec.properties.items() if name not in violations]
    account = account_for_properties(spec, true, [spec.actions[name] for name in taken])
    after = f"after {format_step_count(taken.total())}"
    account.findings += [Finding(name, f"{after}, {violations[name]}") for name in spec.properties if name in violations]
    return account


class _LineWriter:
    """Writes a header, and then a line for each step with all that it has changed."""

    def __init__(self, interpreter: Interpreter, file: LineSink | None) -> None:
        self._file = file
        self._write(interpreter.header())

    def add(self, step: Step, changed: Named) -> None:
        self._write(Event("", None, step.action, step.args, changed=changed, unchanged=True))

    def finish(self) -> None:
        """Do nothing, since each line is written immediately."""

    def _write(self, line: Header | Event) -> None:
        if self._file is not None:
            self._file.write(bytearray(f"{format_line(line)}\n", "utf-8"))


class _ItfWriter:
    """Collects whole states, and writes them as one JSON document."""

    def __init__(self, spec: Specification, interpreter: Interpreter, file: LineSink | None) -> None:
        self._spec = spec
        self._interpreter = interpreter
        self._file = file
        self._header = interpreter.header()
        self._steps: list[Step] = []
        self._states = [self._read_state()]

    def add(self, step: Step, _changed: Named) -> None:
        self._steps.append(step)
        self._states.append(self._read_state())

    def finish(self) -> None:
        if self._file is not None:
            self._file.write(bytearray(format_itf(self._spec, self._header, self._steps, self._states), "utf-8"))

    def _read_state(self) -> Named:
        return {symbol.name: self._interpreter.read(symbol.name) for symbol in self._spec.symbols if not symbol.rigid}
