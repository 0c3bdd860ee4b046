"""What kubeproof writes to the disk.

- files.py writes an output. replacing.py decides whether it may replace a file, and outputs.py tells our files from the user's,
  both with output_kinds.py and tracked.py.
- cache.py locates the cache. It has the machine code of compiling.py, and the results of kept.py and unfinished.py.
- program_files.py tells whether saved work is still that of the same program of the user.
"""
