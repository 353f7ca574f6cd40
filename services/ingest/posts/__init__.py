"""Reads a second source of posts: a staff list, or a feed beside the main one."""
