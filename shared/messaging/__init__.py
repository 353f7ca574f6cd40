"""Messages, their routing, and the broker protocol with its implementations."""
