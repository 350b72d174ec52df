"""When certificates are issued, how supplied ones are validated, and the order of a CA rotation."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
from ansible_collections.canopsis.canopsis.plugins.module_utils.canopsis_certificates import (
    STEPS,
    HostCertificate,
    RenewalPolicy,
    Step,
    ca_expiry_warning,
    extract_pem_blocks,
    missing_names,
    plan,
    problems,
    rotation,
)

NOW = datetime(2026, 3, 1, tzinfo=UTC)
ASKED = RenewalPolicy(NOW, window=timedelta(30), lifetime=timedelta(397), ca_ends=NOW + timedelta(1000))
NAMES = ("n1", "10.0.0.1")
PERIODS = tuple(ASKED.periods(NOW - timedelta(10)))
GOOD = HostCertificate(frozenset(NAMES), *PERIODS[0], "ours", periods=PERIODS)
WANTED = {"n1": NAMES}


def whys(leaf: HostCertificate | None, asked: RenewalPolicy = ASKED) -> list[str]:
    """Return the reasons for issuing the host's certificate."""
    return [step.why for step in plan(WANTED, {"n1": leaf}, "ours", asked)]


def test_a_valid_certificate_is_not_reissued():
    assert whys(GOOD) == []


@pytest.mark.parametrize(
    ("leaf", "why"),
    [
        (None, "there is none"),
        (replace(GOOD, matches=False), "its key does not match"),
        (replace(GOOD, issuer="theirs"), "another authority signed it"),
        (replace(GOOD, issuer=""), "another authority signed it"),
        (replace(GOOD, names=frozenset({"n1"})), "it does not name 10.0.0.1"),
        (replace(GOOD, names=frozenset()), "it does not name n1, 10.0.0.1"),
        (replace(GOOD, periods=PERIODS[:1]), "its renewals do not follow tls_days and tls_renewal_days"),
    ],
)
def test_a_missing_or_invalid_certificate_is_reissued_with_a_reason(leaf, why):
    assert whys(leaf) == [why]


def test_a_series_is_kept_after_its_first_certificate_has_expired():
    assert whys(GOOD, replace(ASKED, now=NOW + timedelta(500))) == []


def test_the_renew_option_reissues_valid_certificates():
    assert whys(GOOD, replace(ASKED, renew=True)) == ["renewal was requested"]


def test_adding_a_host_plans_only_its_own_certificate():
    wanted = {"n1": NAMES, "n2": ("n2",)}
    assert plan(wanted, {"n1": GOOD}, "ours", ASKED) == [Step("n2", "there is none")]


def test_only_a_rebuilt_host_gets_a_new_certificate():
    asked = replace(ASKED, blank=frozenset({"n2"}))
    steps = plan({"n1": NAMES, "n2": NAMES}, {"n1": GOOD, "n2": GOOD}, "ours", asked)
    assert steps == [Step("n2", "its host is new")]


def test_a_host_removed_from_the_inventory_is_ignored():
    assert plan(WANTED, {"n1": GOOD, "gone": None}, "ours", ASKED) == []


@pytest.mark.parametrize(
    ("names", "asked", "missing"),
    [
        ({"n1"}, ["n1"], []),
        ({"n1"}, ["N1"], []),
        ({"*.example.com"}, ["n1.example.com"], []),
        ({"*.example.com"}, ["n1.sub.example.com"], ["n1.sub.example.com"]),
        ({"*.example.com"}, ["example.com"], ["example.com"]),
        ({"n1"}, ["n2", "n1", "10.0.0.1"], ["n2", "10.0.0.1"]),
    ],
)
def test_name_matching_ignores_case_and_supports_wildcards(names, asked, missing):
    assert missing_names(replace(GOOD, names=frozenset(names)), asked) == missing


@pytest.mark.parametrize(
    ("leaf", "problem"),
    [
        (replace(GOOD, matches=False), "tls_key is not the key of tls_certificate"),
        (replace(GOOD, begins=NOW + timedelta(1)), "tls_certificate is not valid before 2026-03-02"),
        (replace(GOOD, ends=NOW), "tls_certificate expired on 2026-03-01"),
        (replace(GOOD, names=frozenset({"n1"})), "tls_certificate does not name 10.0.0.1"),
        (
            replace(GOOD, issuer=""),
            "the chain in tls_certificate does not end at a certificate in tls_ca_file, which must hold the root CA",
        ),
    ],
)
def test_each_defect_of_a_supplied_certificate_is_reported(leaf, problem):
    assert problems(WANTED, {"n1": leaf}, NOW) == [f"n1: {problem}"]


def test_all_certificate_problems_are_reported_together():
    bad = replace(GOOD, matches=False, issuer="", ends=NOW)
    reported_problems = problems({"n1": NAMES, "n2": NAMES}, {"n1": bad, "n2": bad}, NOW)
    assert len(reported_problems) == 6
    assert {line.partition(":")[0] for line in reported_problems} == {"n1", "n2"}


def test_a_valid_supplied_certificate_has_no_problems():
    assert problems(WANTED, {"n1": GOOD}, NOW) == []


@pytest.mark.parametrize(
    ("step", "authorities", "action"),
    [
        # The flags say which CAs exist: the current, the next and the previous one.
        ("", (False, False, False), "create"),
        ("", (True, False, False), ""),
        ("", (True, True, False), ""),
        ("", (True, False, True), ""),
        ("trust", (True, False, False), "add"),
        ("trust", (True, True, False), ""),
        ("sign", (True, True, False), "switch"),
        ("sign", (True, False, True), ""),
        ("retire", (True, False, True), "retire"),
        ("retire", (True, False, False), ""),
    ],
)
def test_each_ca_rotation_step_acts_only_if_it_is_not_already_done(step, authorities, action):
    assert rotation(step, *authorities) == action


@pytest.mark.parametrize(
    ("step", "authorities", "advice"),
    [
        *((step, (False, False, False), f"run site.yml without tls_ca_step={step}") for step in STEPS if step),
        ("trust", (True, False, True), "run tls_ca_step=retire first"),
        ("sign", (True, False, False), "run tls_ca_step=trust first"),
        ("retire", (True, True, False), "run tls_ca_step=sign first"),
    ],
)
def test_a_ca_rotation_step_out_of_order_is_rejected(step, authorities, advice):
    with pytest.raises(ValueError, match=advice):
        rotation(step, *authorities)


def test_a_ca_far_from_expiry_gives_no_warning():
    assert ca_expiry_warning(ASKED) == ""


def test_a_ca_that_expires_before_its_certificates_gives_a_warning():
    note = ca_expiry_warning(replace(ASKED, ca_ends=NOW + timedelta(396)))
    assert note.startswith("the authority expires on 2027-04-01: change it with tls_ca_step=trust")


def test_an_expired_ca_is_rejected():
    with pytest.raises(ValueError, match=r"expired on 2026-03-01: remove authority\.pem"):
        ca_expiry_warning(replace(ASKED, ca_ends=NOW))


def block(kind: str, text: str = "QQ==") -> str:
    """Return a block of PEM."""
    return f"-----BEGIN {kind}-----\n{text}\n-----END {kind}-----\n"


@pytest.mark.parametrize("kind", ["PRIVATE KEY", "EC PRIVATE KEY", "RSA PRIVATE KEY", "ENCRYPTED PRIVATE KEY"])
def test_keys_and_certificates_are_extracted_separately_from_a_pem_file(kind):
    text = "subject=n1\n" + block("CERTIFICATE", "b25l") + block(kind) + block("CERTIFICATE", "dHdv")
    assert extract_pem_blocks(text, key=True) == block(kind)
    assert extract_pem_blocks(text, key=False) == block("CERTIFICATE", "b25l") + block("CERTIFICATE", "dHdv")


@pytest.mark.parametrize("text", ["", "no PEM", block("CERTIFICATE REQUEST"), "-----BEGIN CERTIFICATE-----\nQQ=="])
def test_other_and_incomplete_pem_blocks_are_ignored(text):
    assert extract_pem_blocks(text, key=False) == ""
    assert extract_pem_blocks(text, key=True) == ""
