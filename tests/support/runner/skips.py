"""Before a release, a test that could not run counts as a failure."""


def fail_if_skipped(report):
    """Turn pytest's report of a skip into a failure that gives the reason."""
    if report.skipped:
        reason = report.longrepr[2] if isinstance(report.longrepr, tuple) else "Expected to fail"
        report.outcome = "failed"
        report.longrepr = f"{reason}\nThe release run needs every test to run and pass."
        vars(report).pop("wasxfail", None)
    return report
