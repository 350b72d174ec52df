"""English and French texts of the page on which a notification's recipient acknowledges an alarm.

The page runs no JavaScript, so it cannot use the translations of the web console.
"""

# ruff: noqa: RUF001 - French uses the typographic apostrophe

from __future__ import annotations

from collections.abc import Mapping

Texts = Mapping[str, str]

ENGLISH: Texts = {
    "ok": "OK",
    "warning": "Warning",
    "critical": "Critical",
    "unknown": "Unknown",
    "started": "Started {duration} ago",
    "team": "Team: {team}",
    "followers": "Related alarms: {count}. Your action covers them too.",
    "acknowledged_by": "{author} acknowledged it earlier. That does not cover everything that is active now.",
    "snoozed_by": "Snoozed by {author}.",
    "acting_as": "You are acting as {name}.",
    "your_name": "Your name (optional)",
    "sent_to": "This link was sent to {name}.",
    "acknowledge": "Acknowledge",
    "snooze_for": "Or snooze for",
    "open_console": "Open in Canopsis",
    "minutes": "{count} min",
    "hours": "{count} h",
    "days": "{count} days",
    "nothing_changed": "Nothing was changed",
    "done_ack": "Acknowledged by {author}.",
    "done_snooze": "Snoozed for {duration} by {author}.",
    "invalid": "This link is not valid: it is incomplete, altered or revoked. Log in to Canopsis instead.",
    "expired": "This link has expired. Use a newer message, or log in to Canopsis.",
    "used_to_ack": "This link was already used: {author} acknowledged the alarm.",
    "used_to_snooze": "This link was already used: {author} snoozed the alarm.",
    "user_disabled": "The account {name} is disabled. Ask an administrator.",
    "recipient_deleted": "This link was sent to {name}, which has been deleted. Log in to Canopsis instead.",
    "not_allowed": "{name} is not allowed to act on this alarm. Ask an administrator.",
    "resolved": "This alarm is resolved. There is nothing to do.",
    "already_acknowledged": "{author} has already acknowledged this alarm.",
    "already_snoozed": "{author} has already snoozed this alarm.",
    "unavailable": "Canopsis could not confirm the request. The link still works: try again in a moment.",
    "try_again": "Try again",
}

FRENCH: Texts = {
    "ok": "OK",
    "warning": "Alerte",
    "critical": "Critique",
    "unknown": "Inconnu",
    "started": "Début il y a {duration}",
    "team": "Équipe : {team}",
    "followers": "Alarmes liées : {count}. Votre action s’y applique aussi.",
    "acknowledged_by": "{author} l’a acquittée plus tôt. Cela ne couvre pas tout ce qui est actif maintenant.",
    "snoozed_by": "Mise en veille par {author}.",
    "acting_as": "Vous agissez en tant que {name}.",
    "your_name": "Votre nom (facultatif)",
    "sent_to": "Ce lien a été envoyé à {name}.",
    "acknowledge": "Acquitter",
    "snooze_for": "Ou mettre en veille pendant",
    "open_console": "Ouvrir dans Canopsis",
    "minutes": "{count} min",
    "hours": "{count} h",
    "days": "{count} jours",
    "nothing_changed": "Rien n’a été modifié",
    "done_ack": "Acquittée par {author}.",
    "done_snooze": "Mise en veille pendant {duration} par {author}.",
    "invalid": "Ce lien n’est pas valide : il est incomplet, modifié ou révoqué. Connectez-vous à Canopsis.",
    "expired": "Ce lien a expiré. Utilisez un message plus récent, ou connectez-vous à Canopsis.",
    "used_to_ack": "Ce lien a déjà servi : {author} a acquitté l’alarme.",
    "used_to_snooze": "Ce lien a déjà servi : {author} a mis l’alarme en veille.",
    "user_disabled": "Le compte {name} est désactivé. Contactez un administrateur.",
    "recipient_deleted": "Ce lien a été envoyé à {name}, qui n’existe plus. Connectez-vous à Canopsis.",
    "not_allowed": "{name} n’a pas le droit d’agir sur cette alarme. Contactez un administrateur.",
    "resolved": "Cette alarme est résolue. Il n’y a rien à faire.",
    "already_acknowledged": "{author} a déjà acquitté cette alarme.",
    "already_snoozed": "{author} a déjà mis cette alarme en veille.",
    "unavailable": "Canopsis n’a pas pu confirmer la demande. Le lien reste valide : réessayez dans un instant.",
    "try_again": "Réessayer",
}

LANGUAGES: Mapping[str, Texts] = {"en": ENGLISH, "fr": FRENCH}


def format_duration(seconds: float, texts: Texts) -> str:
    """Format a duration in minutes, hours or days, rounded down and at least one minute."""
    minutes = max(int(seconds // 60), 1)
    if minutes < 60:
        return texts["minutes"].format(count=minutes)
    if minutes < 48 * 60:
        return texts["hours"].format(count=minutes // 60)
    return texts["days"].format(count=minutes // (24 * 60))
