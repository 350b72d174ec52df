"""The list of people, which shows and changes a contact and its login as one record."""
