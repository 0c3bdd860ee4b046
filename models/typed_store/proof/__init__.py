"""Proves the properties of a design for all runs, with any number of objects and values.

A run is a finite set of versions, each with the time of its write, such that some step of the design has written each of them.
A property is proven by induction on the last write. That it held before is rarely enough, since the write may rest on a stale
version. So the prover asks where that came from: which step created the object, which first gave a field its value, and which
replaced a value that is no longer there. These are the lemmas. They are generated from the design, and are proven themselves.

Each answer names further versions, so this can go on for ever, and Z3 gets lost in it. Hence no query has a quantifier: we add
instances only for the versions that the solver's current model uses, the nearest first, until no model is left.

- symbols.py has the vocabulary, and steps.py says in it what a run is. Only these, and the choices in lemmas.py, are trusted.
- queries.py adds instances. lemmas.py has the lemmas with their obligations, and induction.py the proof of a property.
- Variants of a design share the proofs of lemmas. That also trusts induction.py to compare all premises of such a proof.
"""
