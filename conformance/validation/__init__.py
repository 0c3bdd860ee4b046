"""Trace validation: whether some run of a specification explains a trace (Cirstea et al., arXiv 2404.16075), and the reverse.

Read events.py for what a trace can say, and then checking.py, which uses the folders in this order:

    formats/       read and write events as JSON Lines and ITF
    evaluation/    resolves their names, and takes the steps that fit them
    search/        chooses among those steps, or asks Z3
    explanation/   names the line, the guard and the values of a rejection

translation.py checks the runs that a reader of a real format has made. In the other direction, interpreter.py executes a
specification over the elements that instances.py chooses, and simulation.py writes random runs.
"""
