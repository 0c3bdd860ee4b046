"""The lowest layer of the harness: what every engine needs to read input and to report a verdict. It knows no system.

- Traces: run.py reads and writes a Run, kubeproof's own trace file. ndjson.py and packed.py read JSON Lines, also compressed.
  event_lines.py finds events inside other logs (log_lines.py) by their signatures.py, and notes the rest in skipped_lines.py.
  common_lines.py has its fast ways.
  format.py is the interface of trace checkers. simulation.py and difference.py serve simulations and their replay.
- Results: engines report findings.py, gaps.py and demands.py, from which decision.py derives the Result of verdict.py, with its
  details/ and properties.py. unmet.py has the demands that concern finished results.
  names.py and configuration.py word mistakes in the input, and internal_errors.py our own.
  renaming.py puts the user's names into steps and pictures. english.py and long_values.py serve all messages.
- The process: limits.py, children.py, orphans.py, interruption.py, collector.py, terminal.py, platforms.py and extras.py.
- The disk: files.py, cache.py, compiling.py and unfinished.py. outputs.py and tracked.py tell our files from the user's.
"""
