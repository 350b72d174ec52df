"""Notification rules, and what follows from them.

``paging`` decides whom to page and when, ``recipients`` resolves addresses to people and receivers, ``messages``
composes the text, and ``why`` explains the result.
"""
