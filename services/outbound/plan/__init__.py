"""Plan mode: what the bridge would do is shown first, and then approved in stages."""
