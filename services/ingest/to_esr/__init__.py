"""Files sent to ESR about its feed: confirmations and requests for a full file."""
