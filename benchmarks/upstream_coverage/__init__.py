"""Measures which statements of Kubernetes' controllers and scheduler have run while the reference explained their writes.

    python -m benchmarks.upstream_coverage measure PROGRAMS SOURCES
    python -m benchmarks.upstream_coverage run PROGRAMS RESULTS [CASE...]
    python -m benchmarks.upstream_coverage report SOURCES RESULTS [PACKAGE...]

PROGRAMS has the instrumented programs, and SOURCES is Go's module cache. `measure` runs all cases and prints the figures. The
other two commands do that in parts. CASE and PACKAGE are patterns with the wildcards of a shell. RESULTS accumulates, so a case
that has been explained runs again only if it changes.

plans.py, probe.py, decisions.py and cloud/ make cases, counters.py runs them and keeps their counters, statements.py finds those
in the source, and tables.py has the tables of what never ran. aggregation.py adds metrics and failed discovery to the harness.

To get the `PROGRAMS`, make a Go module that requires k8s.io/kubernetes v1.34.3 and replaces its staging modules with v0.34.3.
The main packages of `kube-controller-manager` and `kube-scheduler` run upstream's commands, and call `os.Exit` on SIGUSR1, as
cloud/manager/main.go does, which is the main package of `cloud-controller-manager`.
`scheduler-decisions` has the Go files of `tests/impl/scheduler/original`, with `releases/1.34.go`.
Build each with `-cover -covermode=atomic`, and with its main package and those below in `-coverpkg`. Set `gitVersion` of
k8s.io/component-base/version and k8s.io/client-go/pkg/version with `-ldflags -X`. That takes about 15 minutes of processor time.

The tables in reasons/ list what has not run, by function. Their reasons are model-labelled. Statements leave the denominator if
they only log, count a metric or record an Event, if no input or caller leads to them, or if they need other feature gates. Error
handling that a failed request can reach stays in it. Of 40 random rows that take statements out of the denominator, a second
model found 39 right by upstream's source (blind).

packages.tsv has the figures of each package, and their sum. Its rows of `endpointslice*`, `api/v1/pod` and the controllers
`endpointslice`, `namespace*`, `serviceaccount`, `volume/attachdetach*` and `volume/persistentvolume` rest on the 78 cases that
concern them, on kube-controller-manager alone. The others rest on 454 of 533 cases. Some cases cannot count, since they differ
in what is not modelled or have no write. `run` exits with 1 if any further case does not count.

A write may be explained by a cache as old as its case. Omitted writes and the findings of rules do not disqualify a case. `run`
keeps the cases that its folder already has, so those of packages.tsv are compared with different versions of the reference. Use
a new folder to compare everything again.

`run` prints what rules find, with the id of a known bug. Other findings are states that no controller repairs
(docs/findings/generated-plans.md), or come from a probe that turns a controller off or writes in place of a CSI driver.

The autoscaler's resource metrics, the timers and ranges of nodes, the period of the tokens' cleaner, ties between hints, the
moment at which a node's list of volumes changes, and the scheduler's sample of nodes are read from the write. Custom and
external metrics are compared. The cloud manager is compared by its converged objects and its calls to the provider. Scores and
queueing hints are compared in `scheduler-decisions`, without an API server.
"""
