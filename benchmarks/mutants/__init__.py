"""Mutation testing of impl/ against the checks of `kubeproof verify --shipped` (`make mutants`).

Only the checks that execute the mutated line run. A mistake is found if a property, a refinement or a recording fails, or a
check crashes. Another number of states or another Run of a seed is listed as `changed`, and does not count.

Most generated mutants are harmless. So unsafe.tsv has 101 that are model-labelled as breaking safety, 78 from a generated sample
and 23 written ones, all chosen from impl/ alone. Each gets 60 s, so the speed of the machine can change the score.
This command tries them on the default release. Without `--cover`, it reuses the last measurement of what each check
executes, which is right only while impl/ and the checks are unchanged.

    python -m benchmarks.mutants --cover --table benchmarks/mutants/unsafe.tsv

main_job.py tells for each mistake of such a table whether `make verify` reports a violation. It needs no measurement.
upstream.tsv has real, fixed bugs of etcd and Kubernetes, each with its public reference. upstream_drawn.tsv has twenty more,
which were drawn from release notes, changelogs and commits in the order of a hash. upstream_controllers.tsv has twenty of the
controllers and the scheduler, which were drawn likewise from release notes. That a line reproduces its bug is model-labelled, and
some do so only approximately. blind.tsv has 30 model-labelled safety mistakes, which were written from impl/ and models/ alone.
harmless.tsv has ten edits that should violate no property. A measurement makes these trials much shorter.

    python -m benchmarks.mutants.main_job benchmarks/mutants/upstream.tsv --full
    python -m benchmarks.mutants.coverage --quick
    python -m benchmarks.mutants.main_job benchmarks/mutants/harmless.tsv --covered

drawn.tsv scores `make verify`, and with `--own-tests` the tests. It is drawn with seed 1825429881, in turn from the 13 packages,
without six mutants that are model-labelled as changing nothing.

    python -m benchmarks.mutants.coverage --quick
    python -m benchmarks.mutants --table benchmarks/mutants/drawn.tsv --seconds 200

Lost wake-ups measure the checks of liveness. lost_wakeups.tsv has twenty chosen ones, and fresh_wakeups.tsv a seeded sample of
the other 107.

    python -m benchmarks.mutants.coverage explore/scripted
    python -m benchmarks.mutants --table benchmarks/mutants/fresh_wakeups.tsv --seconds 25

conditions.py measures which outcomes of conditions the corpus, all real traces and the main job take in the controllers and in
the scheduler. real_answers.py tries a seeded sample of the controllers' mutants on the real traces alone.

    python -m benchmarks.mutants.conditions --missed
    python -m benchmarks.mutants.real_answers --seed 2
"""
