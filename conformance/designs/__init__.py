"""Compares a user's design of a controller (models/typed_store) with programs. The proof of a design is in proofs/.

- checker/ checks each write of a real controller against the design, in an audit log or in a test of an operator.
- exploration/ explores a controller of the reference in every order, and passes its writes to that checker.
"""
