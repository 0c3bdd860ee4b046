"""Writes a description for the user to complete, if their files leave too much of the control plane open.

    inventories    counts the machines in the files of installers that have no reader
    timers         finds the lines of these files that could set a timer
    drafting       the description, with a placeholder for each value that no file gives
    result         the answer that takes the place of a table

Nothing here decides a time or a pass. The user sees each value with its origin, and has to run the description to get a verdict.
"""
