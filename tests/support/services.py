"""Fake chat and paging services on loopback. Each rejects the requests that its vendor documents as invalid."""

import html
import json
import re
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import datetime
from email.message import Message
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any, NamedTuple
from urllib.parse import parse_qsl, urlsplit
from xml.etree import ElementTree

import jsonschema

KEY = "S3CRET" + "k" * 26


class Request(NamedTuple):
    method: str
    path: str
    query: dict[str, str]
    headers: Message
    body: bytes


class ScriptedResponse(Exception):  # noqa: N818 - an answer, of any status
    """A scripted response. A string is sent unchanged, and any other body as JSON."""

    def __init__(self, status: int, content: object = "", headers: dict[str, str] | None = None):
        self.status, self.headers = status, headers or {}
        self.content = (content if isinstance(content, str) else json.dumps(content)).encode()


def demand(is_good: object, status: int, content: object):
    if not is_good:
        raise ScriptedResponse(status, content)


def json_of(request: Request, schema: dict[str, Any], status: int = 400, method: str = "POST") -> Any:
    demand(request.method == method, 405, f"{method} only")
    demand(request.headers.get_content_type() == "application/json", 415, "JSON only")
    body = json.loads(request.body)
    for error in jsonschema.Draft202012Validator(schema).iter_errors(body):
        raise ScriptedResponse(status, f"invalid_payload: {error.json_path}: {error.message[-200:]}")
    return body


def fields(required: dict[str, Any], **optional: Any) -> dict[str, Any]:
    known = required | optional
    return {"type": "object", "required": [*required], "properties": known, "additionalProperties": False}


def text(most: int = 1 << 30) -> dict[str, Any]:
    return {"type": "string", "minLength": 1, "maxLength": most}


def one_of(*values: object) -> dict[str, Any]:
    return {"enum": values}


def list_of(item: dict[str, Any], most: int = 1000) -> dict[str, Any]:
    return {"type": "array", "items": item, "maxItems": most}


def units(given: str) -> int:
    return len(given.encode("utf-16-le")) // 2


FLAG = {"type": "boolean"}


@dataclass
class Service:
    """Records displayed text and mentions. ``script`` overrides the next responses, where None means the default."""

    url: str = ""
    script: list[ScriptedResponse | None] = field(default_factory=list)
    seen: list[str] = field(default_factory=list)
    links: list[str] = field(default_factory=list)
    mentions: list[str] = field(default_factory=list)
    buttons: dict[str, str] = field(default_factory=dict)

    def settings(self) -> dict[str, Any]:
        return {"url": f"{self.url}/hooks/{KEY}"}

    def take(self, _request: Request) -> ScriptedResponse:
        raise AssertionError("each service has its own protocol")

    def answer(self, request: Request) -> ScriptedResponse:
        try:
            return (self.script and self.script.pop(0)) or self.take(request)
        except ScriptedResponse as refusal:
            return refusal

    @property
    def shown(self) -> str:
        return "\n".join(self.seen).replace("\N{ZERO WIDTH SPACE}", "")


class _Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        target, body = urlsplit(self.path), self.rfile.read(int(self.headers.get("Content-Length", 0)))
        request = Request(self.command, target.path, dict(parse_qsl(target.query)), self.headers, body)
        said = self.server.service.answer(request)
        self.send_response(said.status)
        for name, value in said.headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(said.content)

    do_GET = do_PUT = do_PATCH = do_POST  # noqa: N815 - the names are the library's

    def log_message(self, *_arguments: Any):
        return


@contextmanager
def serving(service: Service) -> Iterator[Any]:
    with HTTPServer(("127.0.0.1", 0), _Handler) as server:
        server.service, service.url = service, f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield service
        finally:
            server.shutdown()


class Slack(Service):
    """docs.slack.dev: incoming webhooks, text objects, buttons, and header, section and actions blocks."""

    PLAIN = (
        fields({"type": one_of("plain_text"), "text": text(150)}, emoji=FLAG),
        fields({"type": one_of("plain_text", "mrkdwn"), "text": text(3000)}, emoji=FLAG),
    )
    FIELD = fields({"type": one_of("plain_text", "mrkdwn"), "text": text(2000)}, emoji=FLAG)
    BUTTON = fields(
        {"type": one_of("button"), "text": fields({"type": one_of("plain_text"), "text": text(75)})},
        url=text(3000),
        style=one_of("primary", "danger"),
    )
    BLOCKS = (
        fields({"type": one_of("section"), "fields": list_of(FIELD, 10)}),
        fields({"type": one_of("actions"), "elements": list_of(BUTTON, 25)}),
        fields({"type": one_of("header"), "text": PLAIN[0]}),
        fields({"type": one_of("section"), "text": PLAIN[1]}),
    )

    def take(self, request: Request) -> ScriptedResponse:
        demand(request.path == f"/hooks/{KEY}", 404, "no_service")
        schema = fields({"text": text(40_000)}, blocks=list_of({"anyOf": [*self.BLOCKS]}, 50), unfurl_links=FLAG)
        post = json_of(request, schema)
        texts = [block["text"]["text"] for block in post["blocks"] if "text" in block]
        texts += [block_field["text"] for block in post["blocks"] for block_field in block.get("fields", ())]
        buttons = [element for block in post["blocks"] for element in block.get("elements", ())]
        self.buttons = {button["text"]["text"]: button["url"] for button in buttons}
        self.links += self.buttons.values()
        for posted_text in (post["text"], *texts):
            self.mentions += re.findall(r"<([!@][^>]*)>", posted_text)
            self.links += map(html.unescape, re.findall(r"<(http[^|>]*)", posted_text))
        self.seen += map(html.unescape, texts)
        return ScriptedResponse(200, "ok")


class Mattermost(Service):
    """developers.mattermost.com: incoming webhooks. Like the server, it finds mentions in all text that is no code."""

    ACTION = fields({"id": text(), "name": text(), "integration": fields({"url": text()})}, style=one_of("primary"))
    ATTACHMENT = fields({"actions": list_of(ACTION)}, color=text())

    def take(self, request: Request) -> ScriptedResponse:
        demand(request.path == f"/hooks/{KEY}", 400, {"id": "web.incoming_webhook.invalid.app_error"})
        post = json_of(request, fields({"text": text(4000)}, channel=text(), attachments=list_of(self.ATTACHMENT)))
        actions = [action for attachment in post.get("attachments", ()) for action in attachment["actions"]]
        self.buttons = {action["name"]: action["integration"]["url"] for action in actions}
        # The server converts Slack's links in all of the text, code included.
        post["text"] = re.sub(r"<([^<|]+)\|([^>]+)>", r"[\2](\1)", post["text"])
        demand(post.get("channel", "ops") == "ops", 404, {"id": "web.incoming_webhook.channel.app_error"})
        parts = re.split(r"(?m)^ {0,3}```+ *$", re.sub(r"<!(channel|here|all)>", r"@\1", post["text"]))
        for prose in parts[::2]:
            self.links += re.findall(r"(?<!\\)\]\(([^()]*)\)", prose)
            plain = re.sub(r"\\([!-/:-@\[-`{-~])|&#\d+;", lambda found: found[1] or html.unescape(found[0]), prose)
            self.mentions += re.findall(r"(?<![A-Za-z0-9])@\w+", plain)
            self.seen.append(plain)
        self.seen += parts[1::2]
        return ScriptedResponse(200, "ok")


class Teams(Service):
    """learn.microsoft.com: the trigger "When a Teams webhook request is received", and Adaptive Cards 1.2."""

    COLOR = one_of("Default", "Accent", "Good", "Warning", "Attention")
    RUN = fields(
        {"type": one_of("TextRun"), "text": text()}, weight=one_of("Bolder"), size=one_of("Medium"), color=COLOR
    )
    BLOCK = fields({"type": one_of("RichTextBlock"), "inlines": list_of(RUN)}, spacing=one_of("None", "Small"))
    CARD = fields(
        {"$schema": text(), "type": one_of("AdaptiveCard"), "version": one_of("1.2"), "body": list_of(BLOCK)},
        actions=list_of(fields({"type": one_of("Action.OpenUrl"), "title": text(), "url": text()})),
        msteams=fields({"width": one_of("Full")}),
    )

    def settings(self) -> dict[str, Any]:
        return {"url": f"{self.url}/workflows/1/triggers/manual/paths/invoke?api-version=1&sig={KEY}"}

    def take(self, request: Request) -> ScriptedResponse:
        demand(request.query.get("sig") == KEY, 401, {"error": {"code": "AuthorizationFailed"}})
        demand(len(request.body) <= 28_000, 413, {"error": {"code": "RequestEntityTooLarge"}})
        kind = one_of("application/vnd.microsoft.card.adaptive")
        attachment = fields({"contentType": kind, "contentUrl": one_of(None), "content": self.CARD})
        (sent,) = json_of(request, fields({"type": one_of("message"), "attachments": list_of(attachment)}))[
            "attachments"
        ]
        self.seen += [run["text"] for block in sent["content"]["body"] for run in block["inlines"]]
        self.buttons = {action["title"]: action["url"] for action in sent["content"]["actions"]}
        self.links += self.buttons.values()
        return ScriptedResponse(202)


class Discord(Service):
    """discord.com/developers/docs: Execute Webhook, the limits of embeds, and allowed mentions."""

    IDS = list_of({"type": "string", "pattern": "^[0-9]+$"}, 100)
    MESSAGE = fields(
        {"content": text()},
        embeds=list_of(fields({"description": text()}, color={"type": "integer", "maximum": 0xFFFFFF}), 10),
        allowed_mentions=fields({}, parse=list_of(one_of("everyone", "users", "roles")), users=IDS, roles=IDS),
    )

    def settings(self) -> dict[str, Any]:
        return {"url": f"{self.url}/api/webhooks/1/{KEY}"}

    def take(self, request: Request) -> ScriptedResponse:
        demand(request.path == f"/api/webhooks/1/{KEY}", 401, {"message": "Invalid Webhook Token", "code": 50027})
        demand(request.query.get("thread_id", "7") == "7", 400, {"message": "Unknown Channel", "code": 10003})
        post = json_of(request, self.MESSAGE)
        descriptions = [embed["description"] for embed in post.get("embeds", ())]
        sizes = [units(description) for description in descriptions]
        fits = units(post["content"]) <= 2000 and max(sizes, default=0) <= 4096 and sum(sizes) <= 6000
        demand(fits, 400, {"message": "Invalid Form Body", "code": 50035})
        self._find_mentions(post)
        for written in (post["content"], *descriptions):
            parts = written.split("```")
            for prose in parts[::2]:
                unescaped = re.sub(r"\\[^\w\s]|\\_", "", prose)
                self.links += re.findall(r"\[[^\[\]]*\]\((https?://[^()\s]*)\)", unescaped)
                self.seen.append(re.sub(r"\\([^\w\s]|_)", r"\1", prose))
            self.seen += parts[1::2]
        return ScriptedResponse(200, {"id": "1300"}) if request.query.get("wait") == "true" else ScriptedResponse(204)

    def _find_mentions(self, post: dict[str, Any]):
        allowed = post.get("allowed_mentions", {"parse": ["everyone", "users", "roles"]})
        kinds = allowed.get("parse", ())
        demand(not any(allowed.get(kind) for kind in kinds), 400, {"message": "Invalid Form Body", "code": 50035})
        if "everyone" in kinds:
            self.mentions += re.findall("@(?:everyone|here)", post["content"])
        for sign, number in re.findall(r"<@([!&]?)(\d+)>", post["content"]):
            kind = "roles" if sign == "&" else "users"
            if kind in kinds or number in allowed.get(kind, ()):
                self.mentions.append(f"@{sign}{number}")


class GoogleChat(Service):
    """developers.google.com/workspace/chat: spaces.messages.create, and cards with paragraphs and buttons."""

    BUTTON = fields({"text": text(), "onClick": fields({"openLink": fields({"url": text()})})})
    WIDGETS = (
        fields({"textParagraph": fields({"text": text()})}),
        fields({"buttonList": fields({"buttons": list_of(BUTTON) | {"minItems": 1}})}),
    )
    CARD = fields({"sections": list_of(fields({"widgets": list_of({"anyOf": [*WIDGETS]}, 100) | {"minItems": 1}}))})
    MESSAGE = fields({"cardsV2": list_of(fields({"card": CARD}, cardId=text()))}, text=text(), fallbackText=text())

    def settings(self) -> dict[str, Any]:
        return {"url": f"{self.url}/v1/spaces/AAAA/messages?key=k&token={KEY}"}

    def take(self, request: Request) -> ScriptedResponse:
        demand(request.query.get("token") == KEY, 403, {"error": {"code": 403, "status": "PERMISSION_DENIED"}})
        demand(len(request.body) <= 32_000, 400, {"error": {"code": 400, "status": "INVALID_ARGUMENT"}})
        post = json_of(request, self.MESSAGE)
        self.mentions += re.findall(r"<(users/[^>]+)>", post.get("text", ""))
        sections = [section for card in post["cardsV2"] for section in card["card"]["sections"]]
        self.buttons = {}
        for widget in (widget for section in sections for widget in section["widgets"]):
            for button in widget.get("buttonList", {}).get("buttons", ()):
                self.buttons[button["text"]] = button["onClick"]["openLink"]["url"]
            paragraph = widget.get("textParagraph", {}).get("text", "")
            self.links += re.findall(r'<a href="([^"]*)"', paragraph)
            self.seen.append(html.unescape(re.sub(r"<[^>]*>", "", paragraph.replace("<br>", "\n"))))
        self.links += self.buttons.values()
        return ScriptedResponse(200, {"name": "spaces/AAAA/messages/m1", "thread": {"name": "spaces/AAAA/threads/t1"}})


class Telegram(Service):
    """core.telegram.org/bots/api: sendMessage, and its HTML style."""

    MESSAGE = fields(
        {"chat_id": {"type": ["string", "integer"]}, "text": text(), "parse_mode": one_of("HTML")},
        message_thread_id={"type": "integer"},
        link_preview_options=fields({"is_disabled": FLAG}),
        reply_markup=fields({"inline_keyboard": list_of(list_of(fields({"text": text(), "url": text()})))}),
    )

    def settings(self) -> dict[str, Any]:
        return {"url": self.url, "token": f"123:{KEY}", "chat": -100123}

    def take(self, request: Request) -> ScriptedResponse:
        self.demand(request.path == f"/bot123:{KEY}/sendMessage", 401, "Unauthorized")
        sent = json_of(request, self.MESSAGE)
        if str(sent["chat_id"]) == "-123":
            upgraded = {"ok": False, "error_code": 400, "parameters": {"migrate_to_chat_id": -100123}}
            return ScriptedResponse(400, upgraded | {"description": "Bad Request: group chat was upgraded"})
        self.demand(str(sent["chat_id"]) == "-100123", 400, "Bad Request: chat not found")
        self.demand(sent.get("message_thread_id", 7) == 7, 400, "Bad Request: message thread not found")
        rows = sent.get("reply_markup", {}).get("inline_keyboard", ())
        buttons = {button["text"]: button["url"] for row in rows for button in row}
        self.demand(all("." in urlsplit(url).netloc for url in buttons.values()), 400, "BUTTON_URL_INVALID")
        # Telegram replaces control characters with spaces. The XML parser would reject them.
        tree = ElementTree.fromstring("<all>{}</all>".format(re.sub(r"[\0-\x08]", " ", sent["text"])))  # noqa: S314
        self.demand(
            all(element.tag in ("b", "pre", "a") and not len(element) for element in tree), 400, "can't parse entities"
        )
        self.demand(0 < units("".join(tree.itertext())) <= 4096, 400, "Bad Request: message is too long")
        self.seen.append("".join(tree.itertext()))
        self.buttons = buttons
        self.links += buttons.values()
        outside_code = [element.text for element in tree if element.tag != "pre"] + [
            element.tail or "" for element in tree
        ]
        self.mentions += re.findall(r"@\w+", " ".join(outside_code))
        return ScriptedResponse(200, {"ok": True, "result": {"message_id": len(self.seen), "text": self.seen[-1]}})

    @staticmethod
    def demand(is_good: object, code: int, description: str):
        demand(is_good, code, {"ok": False, "error_code": code, "description": description})


@dataclass
class Pager(Service):
    """``alerts`` has the key, the status and the urgency of each alert that was ever opened."""

    alerts: list[list[str]] = field(default_factory=list)

    def settings(self) -> dict[str, Any]:
        return {"url": self.url, "key": KEY}

    def act(self, key: str, status: str, urgency: str = ""):
        live = [alert for alert in self.alerts if alert[0] == key and alert[1] != "closed"]
        if status != "open":
            for alert in live:
                alert[1] = status
        elif not live:
            self.alerts.append([key, status, urgency])

    def unacknowledge(self, key: str):
        for alert in self.alerts:
            if alert[:2] == [key, "acknowledged"]:
                alert[1] = "open"

    @property
    def live_alerts(self) -> list[list[str]]:
        return [alert for alert in self.alerts if alert[1] != "closed"]

    def set_urgency(self, key: str, urgency: str):
        for alert in self.alerts:
            if alert[0] == key and alert[1] != "closed":
                alert[2] = urgency


class PagerDuty(Pager):
    """developer.pagerduty.com: Events API v2, "Send an Alert Event"."""

    PAYLOAD = fields(
        {"summary": text(1024), "source": text(), "severity": one_of("critical", "error", "warning", "info")},
        timestamp=text(),
        component=text(),
        group=text(),
        custom_details={"type": "object"},
    )
    EVENT = fields(
        {"routing_key": text(32), "event_action": one_of("trigger", "acknowledge", "resolve"), "dedup_key": text(255)},
        payload=PAYLOAD,
        client=text(),
        links=list_of(fields({"href": text()}, text=text())),
    )

    def take(self, request: Request) -> ScriptedResponse:
        demand(request.path == "/v2/enqueue", 404, "Not Found")
        demand(len(request.body) <= 512_000, 400, {"status": "invalid event"})
        event = json_of(request, self.EVENT)
        demand(event["routing_key"] == KEY, 400, "Invalid routing key")
        if event["event_action"] == "trigger":
            demand("payload" in event, 400, {"status": "invalid event", "errors": ["'payload' is missing"]})
            payload = event["payload"]
            demand(datetime.fromisoformat(payload["timestamp"]).tzinfo, 400, {"status": "invalid event"})
            self.seen += [payload["summary"], *payload["custom_details"].values()]
            self.links += [link["href"] for link in event["links"]]
            self.act(event["dedup_key"], "open", payload["severity"])
            self.set_urgency(event["dedup_key"], payload["severity"])
        else:
            self.act(event["dedup_key"], {"acknowledge": "acknowledged", "resolve": "closed"}[event["event_action"]])
        return ScriptedResponse(
            202, {"status": "success", "message": "Event processed", "dedup_key": event["dedup_key"]}
        )


class Jsm(Pager):
    """developer.atlassian.com: the Integration Events API of Jira Service Management."""

    ALERT = fields(
        {"message": text(130)},
        alias=text(512),
        description=text(15_000) | {"minLength": 0},
        entity=text(512),
        source=text(100),
        tags=list_of(text(50), 20),
        priority=one_of("P1", "P2", "P3", "P4", "P5"),
    )

    def take(self, request: Request) -> ScriptedResponse:
        demand(request.headers["Authorization"] == f"GenieKey {KEY}", 401, {"message": "Could not authenticate"})
        if (request.method, request.path) == ("GET", "/v2/alerts/requests/43a29c5c"):
            return ScriptedResponse(200, {"data": {"success": True, "status": "Created alert"}})
        if match := re.fullmatch(r"/v2/alerts/([^/]+)/(acknowledge|unacknowledge|close)", request.path):
            json_of(request, fields({}, source=text(100), note=text(25_000)), 422)
            # Otherwise JSM accepts the request, and then looks up the alert by id.
            if request.query == {"identifierType": "alias"} and match[2] == "unacknowledge":
                self.unacknowledge(match[1])
            elif request.query == {"identifierType": "alias"}:
                self.act(match[1], {"acknowledge": "acknowledged", "close": "closed"}[match[2]])
        elif match := re.fullmatch(r"/v2/alerts/([^/]+)/priority", request.path):
            change = json_of(request, fields({"priority": self.ALERT["properties"]["priority"]}), 422, "PUT")
            if request.query == {"identifierType": "alias"}:
                self.set_urgency(match[1], change["priority"])
        else:
            demand(request.path == "/v2/alerts", 404, {"message": "No handler found"})
            alert = json_of(request, self.ALERT, 422)
            title, description = (html.unescape(re.sub(r"<[^>]*>", "", alert[x])) for x in ("message", "description"))
            self.seen += [title, description]
            self.links += re.findall(r"(?m)^https://\S+", description)
            self.act(alert["alias"], "open", alert["priority"])
        return ScriptedResponse(202, {"result": "Request will be processed", "took": 0.1, "requestId": "43a29c5c"})
