"""Finds the tests in a folder, runs them, and prints their results."""

import argparse
import time
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path
from textwrap import indent

from canopsis.cli.common import DONE, NOT_DONE, file_decoder, print_line, print_progress, read_text, show_json
from canopsis.cli.config_tests.file_site import FileSite
from canopsis.cli.config_tests.junit import CheckResult, build_junit
from canopsis.cli.dry_run_text import format_dry_run
from canopsis.cli.maintenance import times
from canopsis.core.dry_run.config_tests import find_failures, parse_test
from canopsis.core.dry_run.configuration import SiteConfiguration
from canopsis.core.dry_run.timeline import DryRunInput, run_dry
from canopsis.core.notifications.messages.wording import counted
from canopsis.core.notifications.readiness import DAYS
from canopsis.core.schedules.zones import zone_of
from canopsis.errors import InputError, SiteError
from canopsis.formats.config_as_code import TESTS, Located, as_list, documents_in, is_in_tests, items_in, list_folder
from canopsis.sources.sample_alerts import convert_samples

_TEST_SUFFIXES = (".yml", ".yaml")


def run(args: argparse.Namespace) -> int:
    folder = Path(args.folder)
    site = FileSite(_read_items(folder, args), _read_start(args))
    for warning in site.warnings:
        print_progress(f"warning: {warning}")

    results = [CheckResult(args.folder, "The items and their references are valid", site.errors)]
    if site.errors:
        print_progress("no test was run, because the configuration is not valid")
    else:
        results += [*_check_gaps(site, args), *_run_tests(folder, site, args)]
    if args.junit:
        _write_junit(Path(args.junit), results)
    _print_results(results, args)
    return NOT_DONE if any(result.failures for result in results) else DONE


def _read_items(folder: Path, args: argparse.Namespace) -> list[Located]:
    allowed = f"the folder that holds your configuration files and {TESTS}/"
    if not folder.is_dir():
        raise InputError("FOLDER", args.folder, allowed, problem="{value} is not a folder")
    try:
        items = [] if folder.resolve().name == TESTS else items_in([args.folder], file_decoder(args))
    except InputError as error:
        if not error.field.endswith(": id"):
            raise
        hint = f"{error} If this is a test, move it to a subfolder named {TESTS}."
        raise InputError(error.field, None, error.allowed, hint) from None
    if not items:
        raise InputError("FOLDER", args.folder, allowed, problem="no configuration was found in {value}")
    return items


def _read_start(args: argparse.Namespace) -> float:
    now = datetime.fromtimestamp(time.time())
    return times.read(args.gaps_from, "--gaps-from", now, now).timestamp()


def _check_gaps(site: FileSite, args: argparse.Namespace) -> Iterator[CheckResult]:
    gaps = [gap.as_problem().text() for gap in site.find_gaps()]
    if args.allow_gaps:
        for gap in gaps:
            print_progress(f"warning: {gap}")
    else:
        yield CheckResult(args.folder, f"Every rule reaches somebody for {DAYS} days", gaps)


def _run_tests(folder: Path, site: FileSite, args: argparse.Namespace) -> Iterator[CheckResult]:
    files = [
        path for path in list_folder(folder) if is_in_tests(path, folder) and path.suffix.lower() in _TEST_SUFFIXES
    ]
    if not files:
        print_progress(f"warning: there are no tests. Put them in YAML files in {folder / TESTS}/.")
    for path in files:
        tests = [test for document in documents_in(str(path), file_decoder(args)) for test in as_list(document)]
        if not tests:
            yield CheckResult(str(path), "The file has tests", ["It is empty. Add a test, or delete it."])
        for number, document in enumerate(tests, 1):
            name = str((isinstance(document, dict) and document.get("name")) or f"test {number}")
            test = {"timezone": site.zone} | document if site.zone and isinstance(document, dict) else document
            try:
                failures, timeline = _run_test(_with_payloads(test, path.parent, args), site.configuration, args)
            except (InputError, SiteError) as error:
                failures, timeline = [str(error)], ""
            yield CheckResult(str(path), name, failures, timeline)


def _with_payloads(test: object, folder: Path, args: argparse.Namespace) -> object:
    """Replace the ``payload_file`` of each alert with the file's text. Raises SiteError."""
    if not isinstance(test, dict) or not isinstance(test.get("alerts"), list):
        return test
    alerts = []
    for alert in test["alerts"]:
        if isinstance(alert, dict) and "payload_file" in alert and "payload" not in alert:
            others = {name: value for name, value in alert.items() if name != "payload_file"}
            alerts.append(others | {"payload": read_text(str(folder / str(alert["payload_file"])), args)})
        else:
            alerts.append(alert)
    return test | {"alerts": alerts}


def _run_test(document: object, configuration: SiteConfiguration, args: argparse.Namespace) -> tuple[list[str], str]:
    """Return the failures of a test, and its timeline. Raises InputError."""
    test = parse_test(document, configuration)
    given = DryRunInput(
        start=test.start,
        duration=test.seconds,
        events=convert_samples(test.alerts, start=test.start, mappers=configuration.mappers),
        actions=test.actions,
        read_entity=test.read_entity,
    )
    result = run_dry(configuration, given)
    timeline = format_dry_run(result, zone_of(test.timezone), verbose=args.verbose)
    return list(find_failures(test, result, configuration.directory)), timeline


def _write_junit(path: Path, results: list[CheckResult]) -> None:
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(build_junit(results))
    except OSError as error:
        raise SiteError(f"{path} cannot be written: {error.strerror or error}; choose another path") from None


def _print_results(results: list[CheckResult], args: argparse.Namespace) -> None:
    if args.json:
        show_json([result._asdict() for result in results])
        return
    for result in results:
        if result.failures or args.verbose:
            details = "\n\n".join(filter(None, ("\n".join(result.failures), result.timeline)))
            print_line(f"{'FAILED' if result.failures else 'passed'} {result.file}: {result.name}")
            if details:
                print_line(indent(details, "  ") + "\n")
    failed = sum(bool(result.failures) for result in results)
    print_line(f"{counted(len(results), 'check')}: {len(results) - failed} passed, {failed} failed")
