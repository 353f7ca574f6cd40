"""A simulated Totara 17.3 site, including the pitfalls of the real one."""
