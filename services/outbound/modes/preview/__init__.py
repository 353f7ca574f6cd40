"""The night without its last two steps: loads everyone, decides and admits their changes, and describes them."""
