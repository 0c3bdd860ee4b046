"""Notes what each case of a test executes and opens, in pytest's process and in all Python processes below it.

Each Python process of a recorded run imports `start.py`. So only `plugin.py` may import more than the standard library.
"""
