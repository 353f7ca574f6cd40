"""Who starts in a period, what training they bring, and what they still need."""
