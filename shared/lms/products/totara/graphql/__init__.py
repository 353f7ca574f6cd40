"""Driver ``totara-graphql``: writes accounts and job assignments through Totara's external API."""
