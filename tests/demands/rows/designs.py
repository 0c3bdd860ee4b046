"""The exploration of a design, and the entry `designs` of kubeproof.toml."""

from tests.conformance.designs.exploration.expiry import FILES, LATE_LOG, SMALL
from tests.demands.table import Case, Demand, SameAs


def explore(options, exit_code, says=""):
    return Case(f"explore expiry.py --jobs 1 --set {SMALL} {options}", exit_code, FILES, says)


def verify(keys, exit_code, says=""):
    entry = f'[[designs]]\nfiles = "expiry.py"\nset = {{steps = 3, waits = 0}}\n{keys}'
    return Case("verify --jobs 1", exit_code, FILES | {"kubeproof.toml": entry}, says)


ROWS = {
    "explore --samples": Demand(
        explore("", 0),
        explore("--samples idle.yaml", 2, "never took the decision expire"),
        Case("explore register --samples idle.yaml", 3, FILES, "--samples"),
    ),
    "kubeproof.toml designs": SameAs("kubeproof.toml designs.files"),
    "kubeproof.toml designs.files": Demand(
        Case("verify --jobs 1", 0, {"kubeproof.toml": 'explore = "register"'}),
        Case("verify --jobs 1", 3, {"kubeproof.toml": 'explore = "register"\ndesigns = "expiry.py"'}, "expiry.py"),
        Case("verify --jobs 1", 3, {"kubeproof.toml": 'designs = "designs/*.py"'}, "designs/*.py"),
    ),
    "kubeproof.toml designs.logs": Demand(
        verify("", 0),
        verify(f'logs = "{LATE_LOG}"', 0, "job-expiry-late/report"),
        verify('logs = "audit/*.log"', 3, "audit/*.log"),
    ),
    "kubeproof.toml designs.samples": SameAs("explore --samples"),
    "kubeproof.toml designs.set": SameAs("explore --set"),
    "kubeproof.toml designs.forbid": SameAs("explore --forbid"),
    "kubeproof.toml designs.release": SameAs("explore --release"),
    "kubeproof.toml designs.cache_lag": SameAs("check --cache-lag"),
}
