"""Chats: each gets the text of an alarm as text, which mentions nobody."""
