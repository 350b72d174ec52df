"""The releases whose sites must upgrade to this checkout."""

# The first three had no version number, so they are named by their database version.
SCHEMA_1, SCHEMA_6, SCHEMA_10, RELEASE_1_1, RELEASE_1_2 = "schema-1", "schema-6", "schema-10", "1.1.0", "1.2.0"

COMMITS = {
    SCHEMA_1: "82a1854",
    SCHEMA_6: "7970308",
    SCHEMA_10: "5e6e166",
    RELEASE_1_1: "4f1d65b1",
    RELEASE_1_2: "474d3fb2",
}
