"""The state of the failover model.

items.py interns the objects, symmetry.py gives them canonical names, and state.py is the state made of them. roster.py adds the
machines that an administrator changes by hand.
"""
