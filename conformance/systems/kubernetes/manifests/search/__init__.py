"""The searches of a world, what follows from them, and names for what they have found."""
