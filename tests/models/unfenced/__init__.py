"""This file makes the folder a package for pytest, which then stops the servers of the fixture `plane` after its last test."""
