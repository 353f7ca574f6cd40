"""A simulated Moodle 4.3 site, including the pitfalls of the real one."""
