"""Training for the LMS, and the state of the connection to it."""
