"""Texts that the server renders are translated with the console's catalogues."""

import pytest

from canopsis.api.ack_links import texts as ack_link_texts
from canopsis.base.translations import load_catalogue, translate
from canopsis.core.incidents import texts as major_incident_texts
from canopsis.core.reports import incident_texts, report_texts
from canopsis.core.status_pages import texts as status_page_texts
from canopsis.core.text import LANGUAGES
from canopsis.notifiers.phones import twiml


@pytest.mark.parametrize("language", [language for language in LANGUAGES if language != "en"])
@pytest.mark.parametrize(
    "module", [ack_link_texts, status_page_texts, major_incident_texts, incident_texts, report_texts, twiml]
)
def test_every_text_has_a_translation_with_the_same_number_of_list_items(module, language):
    catalogue, translated = load_catalogue(language), translate(module.ENGLISH, language)
    for name, text in module.ENGLISH.items():
        assert text in catalogue or f"{text} [{name}]" in catalogue
        assert translated[name].count("|") == text.count("|")


def test_the_same_english_word_can_have_different_translations_by_context():
    french = translate({"acknowledged": "Acknowledged", "step_ack": "Acknowledged"}, "fr")
    assert french == {"acknowledged": "Acquittement", "step_ack": "Acquittée"}


def test_a_text_without_a_translation_stays_in_english():
    assert translate({"greeting": "Good morning"}, "fr") == {"greeting": "Good morning"}


def test_a_call_is_in_english_if_its_catalogue_is_missing():
    assert twiml.speak("Down", "missing") == twiml.speak("Down", "en")
