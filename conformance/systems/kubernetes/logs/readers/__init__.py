"""Each reader turns the lines of one kind of log into facts."""
