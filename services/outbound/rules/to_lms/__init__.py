"""Training for the LMS, and when a process has room to write it."""
