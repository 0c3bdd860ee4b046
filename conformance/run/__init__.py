"""The lowest layer of the harness: what every engine needs to read input and to report a verdict. It knows no system.

run.py     reads and writes a Run, kubeproof's own trace file
limits.py  the limits of time and memory, and the number of processors
reading/   files of events as users have them: compressed, in archives, or inside other logs
settings/  what users name in options and in configuration files
results/   findings, gaps and demands, and the verdict that follows from them
replay/    random simulations, and their replay from a Run
text/      the wording that all messages share
process/   signals, child processes and the garbage collector
disk/      output files and caches
"""
