"""Routes to replay the past under a draft configuration, to follow the replay, and to read its result."""

from typing import Annotated, Any, cast

import msgspec
from flask import Response
from msgspec import Meta

from canopsis.api.auth import Identity
from canopsis.api.config_as_code.planning import DesiredConfig, Planner
from canopsis.api.http.body import MAX_BODY, body_of
from canopsis.api.http.call import Call
from canopsis.api.http.crud import DeletedItem
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import many, one
from canopsis.core.parameters import text
from canopsis.core.replay.report import MAX_PROBLEMS, ReplayProblem
from canopsis.core.schedules.schedule import Period
from canopsis.errors import RequestError
from canopsis.store import notifications
from canopsis.store.replay import runs
from canopsis.store.replay.runs import Replay
lazy from canopsis.api.replay import process
lazy from canopsis.api.replay.job import ReplayOrder

resource = Resource("replays", service="replays")

_DAY = 86_400
MAX_DAYS = notifications.KEPT // _DAY

_PATH = "/replays/<replay_id>"
_ON_REPLAY: dict[str, Any] = {
    "role": "operator",
    "segments": {"replay_id": "Id of the replay."},
    "answers": {404: "There is no such replay. Each is kept for a day."},
}


class DraftToReplay(DesiredConfig, kw_only=True):
    """A draft, as for a plan. Without items, only today's configuration is replayed."""

    days: Annotated[int, Meta(description="How many days of history to replay.", ge=1, le=MAX_DAYS)] = MAX_DAYS


class ReplayProblemQuery(msgspec.Struct, frozen=True):
    recipient: Annotated[str, text("Only those for which this recipient's pages differ, such as contact:ann.")] = ""


@resource.post(
    "/replays",
    "Start to replay the last days under a draft configuration; nothing is saved or sent.",
    role="operator",
    audited=False,
    body=body_of(DraftToReplay, limit=MAX_BODY),
    answer=Replay,
    answers={202: "The replay has started. Read it until its `status` is not `running`.", 409: "Another is running."},
)
def start(call: Call) -> Response:
    request: DraftToReplay = call.body
    planner = Planner(call, request)
    if refused := planner.plan().refused:
        first = refused[0]
        detail = f"the draft cannot be replayed; correct {first.kind} {first.id}: {first.reason}"
        raise RequestError(400, detail, {"field": "items", "refused": msgspec.to_builtins(refused)})
    replay = Replay(id=call.backend.new_id(), author=call.user)
    if other := call.ask(runs.start, replay):
        detail = f"a replay by {other.author} is running, and a site runs one at a time. Try again when it has ended"
        raise RequestError(409, detail, {"replay_id": other.id})
    span = Period(call.now - request.days * _DAY, call.now)
    process.launch(call.backend.database, ReplayOrder(replay.id, span, planner.build_draft()))
    return one(replay, 202)


@resource.get(_PATH, "Show the progress of a replay, and then its result.", answer=Replay, **_ON_REPLAY)
def show(call: Call) -> Response:
    replay = _find(call)
    if replay.result is not None and call.site.roles.reach(cast(Identity, call.identity), "workload:read") is not None:
        replay.result.hide_nights()
    return one(replay)


@resource.get(
    f"{_PATH}/problems",
    f"List the problems whose pages differ with the draft: the {MAX_PROBLEMS} most important.",
    query=ReplayProblemQuery,
    paged=True,
    answer=ReplayProblem,
    **_ON_REPLAY,
)
def list_problems(call: Call) -> Response:
    problems, recipient = call.ask(runs.read_problems, _find(call).id), call.query.recipient
    return many([problem for problem in problems if not recipient or recipient in problem.recipients])


@resource.delete(_PATH, "Stop a replay, or delete its result.", audited=False, answer=DeletedItem, **_ON_REPLAY)
def delete(call: Call) -> Response:
    replay = _find(call)
    call.ask(runs.delete, replay.id)
    return one(DeletedItem(replay.id))


def _find(call: Call) -> Replay:
    replay_id = call.path["replay_id"]
    replay = call.ask(runs.get, replay_id)
    if replay is None:
        detail = f"there is no replay {replay_id}; it was stopped, or is older than a day. Start a new one"
        raise RequestError(404, detail, {"field": "replay_id", "value": replay_id})
    return replay
