"""A common interface to learning management systems, with a driver for each product."""
