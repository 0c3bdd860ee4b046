"""The flaws that released components are known to have, so that `conform` does not fail a component for behaving as released.

An excuse names one flaw, and has a cause: a function that decides whether a finding is an instance of that flaw. The cause is
tied to the object that is wrong, so another violation of the same property still fails. There are three groups:

- hazards/ has the flaws by which a release violates a property, mostly under a fault such as a stale cache.
- bugs/ has the known bugs, most of which need no fault. Only generated plans tolerate them.
- races.py has the races between two controllers, which only a whole cluster shows.

The other modules serve all groups:

- declaration.py makes an excuse of its cause.
- scene.py defines what a cause may look at, and applies excuses to the findings of a test.
- queries.py has the questions about a finding and its scene that several causes ask.
- consequences.py passes the excuse of a write on to the invariants that it violates.
"""
