"""Notifications of what needs attention: by e-mail, in a chat channel, or by webhook."""
