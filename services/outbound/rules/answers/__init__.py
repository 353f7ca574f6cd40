"""Answers for one person, in words, from the states that the outcomes also use."""
