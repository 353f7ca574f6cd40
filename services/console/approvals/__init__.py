"""The list of what waits for a yes or a no. It is a view of the tasks."""
