"""``esrbridge completions``: the status of each completion, and operators' decisions on them."""
