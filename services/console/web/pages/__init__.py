"""The console's web pages, with one module per topic."""
