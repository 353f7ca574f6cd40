"""What a person's account should show, and who owns each of its fields."""
