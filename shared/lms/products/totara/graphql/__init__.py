"""Driver ``totara-graphql``: accounts and job assignments by Totara's external API."""
