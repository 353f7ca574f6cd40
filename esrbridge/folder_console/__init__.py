"""The console of a one-shot folder, which also runs the folder's nights while it is open."""
