"""The oracles of `kubeproof check LOG --spec NAME`. A specification may have several."""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.logs.specifications.caches import adapt_oracle
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import VersionOracle, WriteOracle
from kubeproof.conformance.systems.kubernetes.oracles.deciding import ORACLES

OF_WRITES: tuple[WriteOracle, ...] = (*map(adapt_oracle, ORACLES),)
OF_VERSIONS: tuple[VersionOracle, ...] = ()
