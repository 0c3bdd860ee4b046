"""Differential testing of the reference store (impl/store) against recorded responses of real etcd servers.

A file of the format `etcd-answers` has the requests of one sequential client, each with the full response. `kubeproof check`
replays the requests on the reference, and reports the first field that differs. That keeps the reference faithful, and tests a
replacement of etcd in the same way.

recorded.py defines the format, and reading.py reads it. convert.py and writing.py translate it to the reference's types and
back. checker.py takes the lines, replay.py sends them to the reference, and difference.py compares. After a difference,
journal.py takes back a refused write, and known_bugs.py names a bug that etcd has fixed.
"""

from kubeproof.conformance.systems.store.recorded_responses.checker import AnswersChecker, OtherAnswer
from kubeproof.conformance.systems.store.recorded_responses.reading import AnswersReader
from kubeproof.conformance.systems.store.recorded_responses.replay import CannotBeReplayed

__all__ = ["AnswersChecker", "AnswersReader", "CannotBeReplayed", "OtherAnswer"]
