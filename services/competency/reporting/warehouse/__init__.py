"""The requirements and training of a trust's tables, and the rows behind each closed month."""
