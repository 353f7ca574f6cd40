"""What differs between the kinds of hold: where their changes come from, their limits, and what a decision sets off."""
