"""People's accounts and jobs, and how they came by them."""
