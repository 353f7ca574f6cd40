"""One package for each LMS product. Only ``shared.lms.registry`` imports them."""
