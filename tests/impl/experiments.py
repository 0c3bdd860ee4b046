"""Experiments whose outcome differs between releases with and without a row of the table of releases."""

from kubeproof.impl.release import KNOWN


class Experiments(dict):
    """A function of the release and its two outcomes, for each behaviour."""

    def add(self, behaviour, *, having, lacking):
        def register(function):
            self[behaviour] = function, having, lacking
            return function

        return register

    def check(self, behaviour):
        run, having, lacking = self[behaviour]
        since = behaviour.value.since
        assert run(since) == having
        assert run(KNOWN[KNOWN.index(since) - 1]) == lacking
