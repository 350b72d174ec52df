"""The API reference: index, OpenAPI document and HTML page."""
