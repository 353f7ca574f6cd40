"""A large trust's ordinary night, with a real catalogue's size."""
