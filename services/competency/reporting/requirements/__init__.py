"""Who needs which training, and what meets each requirement. No I/O."""
