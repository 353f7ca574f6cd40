"""Pages about accounts in the LMS: matching, differences and the connection."""
