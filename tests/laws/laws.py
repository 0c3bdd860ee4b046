"""Draws the combinations of a row, and checks its law. The commands run in this process, so that a row can patch them."""

from contextlib import chdir
from functools import cache, partial
from itertools import count
from subprocess import CompletedProcess

from click.testing import CliRunner
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from kubeproof.conformance.cli.main import cli
from tests.laws.table import Known

HOLDS, VIOLATED, UNKNOWN = range(3)
FAILS = (VIOLATED, UNKNOWN)
"""An invalid input would prove nothing."""


class LawBroken(AssertionError):
    """A combination has passed. The failure of a control is a plain AssertionError."""


def run_here(arguments, folder, patches):
    assert not patches, "use `open_patch` in `prepare`"
    with chdir(folder):
        done = CliRunner().invoke(cli, arguments, standalone_mode=False, catch_exceptions=False)
    return CompletedProcess(arguments, done.return_value or HOLDS, done.stdout, done.stderr)


class Bench:
    """Runs each case in a new folder."""

    def __init__(self, root):
        self._folders = (root / str(number) for number in count())

    def expect(self, case, codes, error=AssertionError):
        """Return the folder and the output of a case, which must have one of these exit codes."""
        folder = next(self._folders)
        done = case.run(folder, run_here)
        if done.returncode not in codes:
            raise error(f"exit code {done.returncode} in {folder}: kubeproof {case.command}\n{done.stdout}{done.stderr}")
        return folder, done.stdout


def draw_around(names, pool):
    """Return a strategy for one of the names, and a list in any order that has it and one or two others of a pool."""

    @st.composite
    def combine(draw):
        name = draw(st.sampled_from([*names]))
        others = st.lists(st.sampled_from([other for other in pool if other != name]), min_size=1, max_size=2, unique=True)
        return name, draw(st.permutations([name, *draw(others)]))

    return combine()


def repeat(check, draws, *strategies):
    # An example is short already, and shrinking it would run many more commands.
    settings(max_examples=draws, derandomize=True, database=None, phases=[Phase.generate])(given(*strategies)(check))()


def check_excuse(row, draws, root, servers):
    """With any one failure excused, another mistake still fails."""
    bench = Bench(root)
    plant = partial(row.plant, row.serve(root, servers)) if row.serve else row.plant

    @cache
    def establish(name):
        alone = plant([name])
        if row.way.withhold is None:
            known = Known(name, *bench.expect(alone, [HOLDS]))
            assert name.rpartition(": ")[2] in known.output, known.output
        else:
            known = Known(name, *bench.expect(row.way.withhold(alone, name), FAILS))
            bench.expect(row.way.grant(alone, known), [HOLDS])
        return known

    def check(combination):
        excused, names = combination
        bench.expect(row.way.grant(plant(names), establish(excused)), FAILS, LawBroken)

    repeat(check, draws, draw_around(row.excusable, row.mistakes))


def check_addition(row, draws, root, servers):
    """An input that does not pass still does not if healthy input is added."""
    bench = Bench(root)
    place = partial(row.place, row.serve(root, servers)) if row.serve else row.place

    @cache
    def control(names, placement, code):
        bench.expect(place(names, placement), [code])

    def check(combination, placement):
        failing, names = combination
        control((failing,), placement, VIOLATED if failing in row.violated else UNKNOWN)
        control(tuple(name for name in names if name != failing), placement, HOLDS)
        bench.expect(place(names, placement), FAILS, LawBroken)

    # What is unknown is lost more easily, so the first draw has that.
    repeat(check, draws, draw_around([*row.unknown, *row.violated], row.healthy), st.sampled_from([*row.placements]))
