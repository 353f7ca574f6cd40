"""Pages for tracking completions sent to ESR."""
