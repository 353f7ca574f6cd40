"""The hold: the one mechanism for changes that wait for an operator."""
