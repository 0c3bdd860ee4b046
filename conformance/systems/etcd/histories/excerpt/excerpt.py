"""Builds a small history that has the same violations as a very long one.

../long.py calls this after the compiled pass, and gives the result to the Python checker. If linearizability is in doubt, the
excerpt has the operations on the affected keys (answers.py). If watches or reads of past revisions are, it has those, with the
states of the store around their revisions (states.py). If nothing is in doubt, it is empty.
"""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.etcd.histories.compiled.confirm import Examined
from kubeproof.conformance.systems.etcd.histories.excerpt.answers import confirm_contradiction
from kubeproof.conformance.systems.etcd.histories.excerpt.objects import ObjectLoader
from kubeproof.conformance.systems.etcd.histories.excerpt.states import extract_timeline, extract_watches, has_guesses
from kubeproof.conformance.systems.etcd.histories.explain import Explanation
from kubeproof.conformance.systems.etcd.histories.linearizable import Linearizability
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.subjects import CAUSAL
from kubeproof.conformance.systems.etcd.histories.timeline import Timeline
from kubeproof.conformance.systems.etcd.histories.watches import Known


class Excerpt(NamedTuple):
    """The arguments for `judged`. Every guarantee that the whole history violates is violated here, too."""

    recording: Recording
    found: Linearizability
    explanation: Explanation | None
    known: Known


def build_excerpt(examined: Examined, paths: Sequence[str], unique_revisions: bool, limits: Limits) -> Excerpt | None:
    """Return the excerpt of a history that was read from `paths`, or None if no excerpt is known to suffice."""
    objects = ObjectLoader(examined, paths)
    recording = Recording((), (), (), None, unique_revisions, objects.locate, confirmed=(CAUSAL,))
    known = Known(Timeline(()), unique_revisions)
    if not examined.is_linearizable:
        wrong = None if examined.low else confirm_contradiction(examined, objects, limits)
        if wrong is None:
            return None
        # without an order, only the state of the first revision is known
        reads = objects.load_operations(examined.order.others[examined.order.first[1] : examined.order.first[2]])
        recording = recording._replace(
            operations=[*{id(op): op for op in (*wrong.operations, *reads) if not objects.is_stale(op)}.values()],
            stale_reads=[read for read in reads if objects.is_stale(read)],
        )
        linearizability = Linearizability(conflict=wrong.conflict)
        return Excerpt(recording, linearizability, wrong.explanation, known)
    if examined.high > examined.counts.last_answered:
        return None  # What has happened after the last response depends on all that each watch has delivered.
    reads = objects.load_operations(np.sort(examined.doubts.reads[1 : 1 + examined.doubts.reads[0]]))
    revisions = [read.request.range.revision or read.answer.revision for read in reads if read.request.range]
    if examined.low or reads:
        if has_guesses(examined):
            return None  # The states then depend on all requests without a response.
        low = min([*revisions, examined.low or revisions[0]])
        high = max([*revisions, examined.high])
        watches = extract_watches(examined, objects, low, high)
        delivered = [event.revision for watch in watches for response in watch.responses or () for event in response.events or ()]
        recording = recording._replace(
            operations=[read for read in reads if not objects.is_stale(read)],
            stale_reads=[read for read in reads if objects.is_stale(read)],
            watches=watches,
        )
        known = known._replace(timeline=extract_timeline(examined, objects, min([low, *delivered]), max([high, *delivered])))
    return Excerpt(recording, Linearizability(), None, known)
