"""Joins what the services know of one person, for their page, its route and its command."""
