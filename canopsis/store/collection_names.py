"""Names that the record of shifts needs. It cannot import their own modules, because those call it on each change."""

RULES = "rules"
USERS = "users"

DELETED_USER = "deleted_user"
TOOL = "tool"
