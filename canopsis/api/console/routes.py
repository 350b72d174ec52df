"""Serves the HTML page and static files of the web console, which is an ordinary client of the API."""

import hashlib
import mimetypes
import posixpath
import re
from functools import cache
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from flask import Response, render_template, request

import canopsis
from canopsis.api import compression
from canopsis.api.auth.sessions import COOKIE
from canopsis.api.console import manual
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import many, root_of
from canopsis.errors import RequestError

PAGE = "/console"
FILES = Path(canopsis.__file__).parent / "web"
SERVED_SUFFIXES = frozenset({".css", ".js", ".json", ".png", ".svg", ".webmanifest"})

_SOURCE_LANGUAGE = "en"
"""The language of the strings in the source code. Every other language has a translation file."""
_WORKER = "stream/worker.js"
_PUSH_WORKER = "push/service_worker.js"
_PUSH_WORKER_POLICY = "default-src 'none'; script-src 'self'; img-src 'self'; connect-src 'self' https:"
"""Acknowledgement links may use another name of the site than the one that the app was installed from."""
_STATIC_IMPORT = re.compile(r'^(?:import|export) [^;]*?from "(\.[^"]+)";', re.MULTILINE)
_SCREEN = re.compile(r'name: "([\w-]+)"[^{}]*?load: \(\) => import\("\./([^"]+)"\)')
_DEFAULT_SCREEN, _LIST_MODULE = "alarms", "lists/list.js"
_ALARM_DETAILS_MODULE = "alarms/detail.js"
_HOST = re.compile(r"[\w.-]+")

resource = Resource("console", service="console", prefix=PAGE)


@resource.get(
    "",
    "Show the console.",
    role=None,
    light=True,
    own_query=True,
    answer=str,
    media="text/html",
)
def page(call: Call) -> Response:
    """Return the console's HTML page. The query string holds UI state, which only the browser reads."""
    text = render_template(
        "console.html",
        language=request.accept_languages.best_match([_SOURCE_LANGUAGE, *languages()]) or _SOURCE_LANGUAGE,
        languages=[_SOURCE_LANGUAGE, *languages()],
        modules=modules_to_preload(request.args.get("screen", _DEFAULT_SCREEN), has_item="item" in request.args),
        styles=[name for name in names() if name.endswith(".css")],
        root=root_of(request.path),
        files=f"{root_of(request.path)}{PAGE[1:]}/{release()}",
        site_url=call.site.settings.url,
        has_session=COOKIE in request.cookies,
    )
    response = Response(text, content_type="text/html; charset=utf-8")
    response.headers["Content-Security-Policy"] = _content_security_policy()
    response.vary.update(("Accept-Language", "Cookie"))
    return compression.with_revalidation(response, hashlib.sha256(text.encode()).hexdigest()[:16])


@resource.get(
    "/<release>/<path:name>",
    "Show a file of the console.",
    role=None,
    light=True,
    segments={
        "release": "The version of the console's files, as given by its page.",
        "name": "Path of the file.",
    },
    shown=f"{PAGE}/{{release}}/{{name}}",
    answer=Any,
    media="*/*",
    answers={**compression.NOT_MODIFIED, 404: "There is no such file."},
)
def file(call: Call) -> Response:
    """Return a static file. If the URL has the current release hash, browsers may cache it indefinitely."""
    name = call.path["name"]
    if name not in names():
        raise RequestError(404, f"the console has no file {name}; reload the page", {"field": "name", "value": name})
    response = compression.send(read(name))
    if name == _WORKER:
        # A web worker obeys the Content-Security-Policy of its own script, not that of the page.
        response.headers["Content-Security-Policy"] = _content_security_policy()
    elif name == _PUSH_WORKER:
        response.headers["Content-Security-Policy"] = _PUSH_WORKER_POLICY
    if call.path["release"] == release():
        response.headers["Cache-Control"] = "public, max-age=31536000, immutable"
    return response


@resource.get(
    "/manual/<path:name>",
    "Show a page of the manual.",
    role=None,
    light=True,
    segments={"name": "The page, such as alarms.md, or a file that it links to."},
    shown=f"{PAGE}/manual/{{name}}",
    answer=str,
    media="*/*",
    answers={404: "There is no such page."},
)
def manual_page(call: Call) -> Response:
    name = call.path["name"]
    if name not in manual.names():
        raise RequestError(404, f"the manual has no page {name}; see its index", {"field": "name", "value": name})
    if not name.endswith(".md"):
        media = "image/png" if name.endswith(".png") else "text/plain; charset=utf-8"
        return Response((manual.FOLDER / name).read_bytes(), content_type=media)
    title, content = manual.render(name)
    text = render_template(
        "manual.html",
        title=title,
        content=content,
        contents=f"{root_of(request.path)}{PAGE[1:]}/manual/index.md",
        styles=[name for name in names() if name.endswith(".css")],
        files=f"{root_of(request.path)}{PAGE[1:]}/{release()}",
    )
    response = Response(text, content_type="text/html; charset=utf-8")
    response.headers["Content-Security-Policy"] = _content_security_policy()
    return response


@resource.get(
    "/manual-headings", "List the headings of the manual.", role=None, light=True, answer=manual.ManualHeading
)
def list_manual_headings(_call: Call) -> Response:
    return many(manual.list_headings())


def modules_to_preload(screen: str, *, has_item: bool = False) -> list[str]:
    """Return the JavaScript modules to preload when the web console opens on ``screen``."""
    modules = _with_imports("app.js") | _with_imports(_screen_modules().get(screen, _LIST_MODULE))
    if screen == "alarms" and has_item:
        # The link in a notification opens the details at once.
        modules |= _with_imports(_ALARM_DETAILS_MODULE)
    return sorted(modules)


@cache
def _screen_modules() -> dict[str, str]:
    return dict(_SCREEN.findall(read("screens.js").data.decode()))


@cache
def _with_imports(module: str) -> frozenset[str]:
    """Return a script and all that it imports statically, directly or not."""
    reached, waiting = {module}, [module]
    while waiting:
        name = waiting.pop()
        imports = _STATIC_IMPORT.findall(read(name).data.decode())
        new = {posixpath.normpath(posixpath.join(posixpath.dirname(name), module)) for module in imports} - reached
        reached |= new
        waiting += new
    return frozenset(reached)


@cache
def names() -> tuple[str, ...]:
    """Return the paths of the console's static files, relative to ``FILES``."""
    paths = (path for path in FILES.rglob("*") if path.suffix in SERVED_SUFFIXES)
    return tuple(sorted(path.relative_to(FILES).as_posix() for path in paths if path.name != "tsconfig.json"))


@cache
def release() -> str:
    """Return a hash of the console's static files, which is used in their URLs for cache busting."""
    return hashlib.sha256("".join(name + read(name).etag for name in names()).encode()).hexdigest()[:12]


def languages() -> list[str]:
    return [Path(name).stem for name in names() if name.startswith("languages/")]


@cache
def read(name: str) -> compression.StaticFile:
    """Read a static file of the console, and cache it for the life of the process."""
    media = mimetypes.guess_type(name)[0] or "text/plain"
    return compression.file_of(
        (FILES / name).read_bytes(), media if media == "image/png" else f"{media}; charset=utf-8"
    )


def _content_security_policy() -> str:
    """Return the Content-Security-Policy. It allows the console's files, and the live stream on another port."""
    host = urlsplit(request.host_url).hostname or ""
    stream = f" {host}:*" if _HOST.fullmatch(host) else ""
    return (
        f"default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'{stream}; "
        "manifest-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    )
