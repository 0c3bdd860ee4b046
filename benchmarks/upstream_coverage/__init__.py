"""Measures which statements of Kubernetes' controllers and scheduler have run while the reference explained their writes.

    python -m benchmarks.upstream_coverage run PROGRAMS RESULTS [CASE...]
    python -m benchmarks.upstream_coverage report SOURCES RESULTS [PACKAGE...]

PROGRAMS has the instrumented programs, and SOURCES is Go's module cache (benchmarks/README.md). CASE and PACKAGE are patterns
with the wildcards of a shell. RESULTS accumulates, so a case that has been explained runs again only if it changes.

plans.py, probe.py, decisions.py and cloud/ make cases, counters.py runs them and keeps their counters, statements.py finds those
in the source, and tables.py has the tables of what never ran. aggregation.py adds metrics and failed discovery to the harness.
"""
