"""MongoDB through pymongo: one module per collection, writes as data, versioned migrations."""
