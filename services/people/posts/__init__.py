"""Joins the posts from a second source to the people in the feed."""
