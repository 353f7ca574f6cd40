"""What a person needs: requirements, compliance, starters, months and the board pack."""
