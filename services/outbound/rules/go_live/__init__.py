"""What a plan says about each change."""
