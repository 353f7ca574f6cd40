"""The readiness report: a go-live plan that is made from spreadsheets and a copy of the LMS, and then summarised."""
