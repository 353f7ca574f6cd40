"""The four outcomes, and the people who miss them."""
