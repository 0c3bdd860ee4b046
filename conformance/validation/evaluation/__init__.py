"""Executes a specification over the elements of a trace, in one state that changes in place.

trace.py resolves the names of a trace, and initial.py builds its first state in the tables of tables.py; constraints.py asks Z3
about the values that stay open. compiler.py turns formulas into Python, with normal_form.py and planner.py. On that rest
transitions.py for actions and properties.py for properties. matching.py takes the steps that fit an event.
majorities.py has the elements of a sort of majorities, without listing them.
"""
