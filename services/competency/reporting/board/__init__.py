"""What a board reads: stored and imported months as XmR charts, and the monthly pack."""
