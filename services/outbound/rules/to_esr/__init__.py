"""What is sent to ESR for a completion."""
