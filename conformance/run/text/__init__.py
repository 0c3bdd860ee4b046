"""The wording that all messages share.

english.py has the grammar, and long_values.py shortens values. story.py and renaming.py serve counterexamples. credentials.py
recognizes secrets, terminal.py disarms control sequences in users' text, and progress.py shows what a command is doing.
"""
