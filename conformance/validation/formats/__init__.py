"""The files in which traces of a specification are written: JSON Lines, and the ITF of Quint and Apalache."""
