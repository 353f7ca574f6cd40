"""Start and monitor the servers and processes under test."""
