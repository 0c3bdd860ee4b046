"""The excerpt of a long history that shows what is in doubt."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import Verdict
from kubeproof.conformance.systems.etcd.histories.compiled.confirm import Examined
from kubeproof.conformance.systems.etcd.histories.excerpt.answers import contradiction
from kubeproof.conformance.systems.etcd.histories.excerpt.objects import Objects
from kubeproof.conformance.systems.etcd.histories.excerpt.states import has_guesses, timeline, watches_about
from kubeproof.conformance.systems.etcd.histories.explain import Explanation
from kubeproof.conformance.systems.etcd.histories.linearizable import Linearizability
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.subjects import CAUSAL
from kubeproof.conformance.systems.etcd.histories.timeline import Timeline
from kubeproof.conformance.systems.etcd.histories.watches import Known


class Excerpt(NamedTuple):
    """What `judged` takes. All promises that the whole history breaks are broken here, too."""

    recording: Recording
    found: Linearizability
    explanation: Explanation | None
    known: Known


def excerpt_of(found: Examined, paths: Sequence[str], unique_revisions: bool, limits: Limits) -> Excerpt | None:
    """The excerpt of a history that was recorded in some files; None if none is known to be enough."""
    objects = Objects(found, paths)
    recording = Recording((), (), (), None, unique_revisions, objects.place, confirmed=(CAUSAL,))
    known = Known(Timeline(()), unique_revisions)
    if not found.is_linearizable:
        wrong = None if found.low else contradiction(found, objects, limits)
        if wrong is None:
            return None
        # without an order, only the state of the first revision is known
        reads = objects.operations(found.order.others[found.order.first[1] : found.order.first[2]])
        recording = recording._replace(
            operations=[*{id(each): each for each in (*wrong.operations, *reads) if not objects.is_stale(each)}.values()],
            stale_reads=[each for each in reads if objects.is_stale(each)],
        )
        linearizability = Linearizability(Verdict.VIOLATED, conflict=wrong.conflict)
        return Excerpt(recording, linearizability, wrong.explanation, known)
    if found.high > found.counts.last_answered:
        return None  # what has happened then depends on all that each watch shows
    reads = objects.operations(np.sort(found.doubts.reads[1 : 1 + found.doubts.reads[0]]))
    revisions = [each.request.range.revision or each.answer.revision for each in reads if each.request.range]
    if found.low or reads:
        if has_guesses(found):
            return None  # what is known of them depends on all requests without an answer
        low = min([*revisions, found.low or revisions[0]])
        high = max([*revisions, found.high])
        watches = watches_about(found, objects, low, high)
        shown = [event.revision for watch in watches for each in watch.responses or () for event in each.events or ()]
        recording = recording._replace(
            operations=[each for each in reads if not objects.is_stale(each)],
            stale_reads=[each for each in reads if objects.is_stale(each)],
            watches=watches,
        )
        known = known._replace(timeline=timeline(found, objects, min([low, *shown]), max([high, *shown])))
    return Excerpt(recording, Linearizability(Verdict.HOLDS), None, known)
