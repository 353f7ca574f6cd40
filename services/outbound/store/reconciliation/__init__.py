"""What the LMS was seen to hold, and how that differs."""
