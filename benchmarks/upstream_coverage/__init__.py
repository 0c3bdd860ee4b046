"""Measures which statements of Kubernetes' controllers and scheduler have run while the reference explained their writes.

    python -m benchmarks.upstream_coverage measure [--jobs N] PROGRAMS SOURCES
    python -m benchmarks.upstream_coverage run [--jobs N] PROGRAMS RESULTS [CASE...]
    python -m benchmarks.upstream_coverage report SOURCES RESULTS [PACKAGE...]

PROGRAMS has the instrumented programs, and SOURCES is Go's module cache. `measure` runs all cases and prints the figures. The
other two commands do that in parts. CASE and PACKAGE are patterns with the wildcards of a shell. RESULTS accumulates, so a case
that has been explained runs again only if it changes. Use a new folder to compare everything with a changed reference.

The reference behaves as the release that the programs report. `go`, etcd and a kube-apiserver of that version must be on the
PATH. Only the cases of the cloud use the last two; the others run against the reference's API server.

plans.py, probe.py, decisions.py and cloud/ make cases, counters.py runs them and keeps their counters, and statements.py finds
those in the source. aggregation.py adds metrics and failed discovery to the harness. packages.txt lists the measured packages,
and packages.tsv is the table that the last measurement printed.

To get the PROGRAMS, make a Go module that requires k8s.io/kubernetes v1.36.3 and replaces its staging modules with v0.36.3. Give
it four main packages, each in a folder with the name of its program:

- `kube-controller-manager` and `kube-scheduler` have the main file of that folder of upstream's cmd/. They must also call
  `os.Exit` on SIGUSR1, as tools/real_cluster/cloud_manager/main.go does.
- `cloud-controller-manager` has the files of tools/real_cluster/cloud_manager/.
- `scheduler-decisions` has the Go files of tests/impl/scheduler/original/, and its releases/1.36.go.

Build them with `-mod=mod -cover -covermode=atomic`, and with `./...` and the lines of packages.txt in `-coverpkg`. With
`-ldflags -X`, set `gitVersion` to v1.36.3, `gitMajor` to 1 and `gitMinor` to 36, in both k8s.io/component-base/version and
k8s.io/client-go/pkg/version.

A write may be explained by a cache as old as its case. Omitted writes and the findings of rules do not disqualify a case. Some
cases cannot count, since they differ in what is not modelled or have no write. `run` exits with 1 if any further case does not.

Every statement of the packages is counted, even if it only logs or needs a feature gate that is off. The scheduler's queue, cache
and framework runtime are not measured, nor are its plugins for devices and for groups of pods. The probes were written for
statements of 1.34.3 that nothing else ran. The cases mostly wait for real timers, and take about 50 minutes.

`run` prints what rules find, with the id of a known bug. Other findings are states that no controller repairs
(findings/generated-plans.md), or come from a probe that turns a controller off or writes in place of a CSI driver. In
`attachments/moving`, Kubernetes attaches a disk to a second node after a failed detachment (impl/cloud/__init__.py).

The autoscaler's resource metrics, the timers and ranges of nodes, the period of the tokens' cleaner, ties between hints, the
moment at which a node's list of volumes changes, and the scheduler's sample of nodes are read from the write. Custom and
external metrics are compared in probes, but not in scripts. The cloud manager is compared by its converged objects and its calls
to the provider. Scores and queueing hints are compared in `scheduler-decisions`, without an API server.
"""
