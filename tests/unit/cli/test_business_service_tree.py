"""``canopsis business-services tree`` stays small, however often members are shared."""

import json

import pytest

from canopsis.cli.main import main
from canopsis.client.apiclient import ApiResponse

CRITICAL = {"state": 2, "no_data": "", "maintenance": False, "handled": False, "redundancy_lost": False, "output": ""}
SHOP = {"shop": ["web", "api"], "web": ["db"], "api": ["db"], "db": []}


def serve(api, children):
    def respond(asked):
        members = [CRITICAL | {"name": x, "business_service": x} for x in children[asked.path.split("/")[-2]]]
        level = CRITICAL | {"members": members, "total": len(members)}
        return ApiResponse(200, "OK", json.dumps({"success": True, "data": [level]}).encode())

    api.respond = respond


def test_the_text_expands_a_shared_business_service_once(api, capsys):
    serve(api, SHOP)
    assert main(["business-services", "tree", "shop"]) == 0
    assert capsys.readouterr().out.splitlines() == [
        "shop: critical",
        "  web: critical",
        "    db: critical",
        "  api: critical",
        "    db: critical (see above)",
    ]
    assert len(api.asked) == len(SHOP)


def test_json_output_expands_a_shared_business_service_under_every_parent(api, capsys):
    serve(api, SHOP)
    assert main(["business-services", "tree", "shop", "--json"]) == 0
    database = CRITICAL | {"name": "db", "business_service": "db", "tree": CRITICAL | {"members": [], "total": 0}}
    assert [member["tree"]["members"] for member in json.loads(capsys.readouterr().out)["members"]] == [[database]] * 2
    assert len(api.asked) == len(SHOP)


def test_json_follows_a_deep_chain_and_stops_at_a_cycle(api, capsys):
    serve(api, {f"s{level}": [f"s{(level + 1) % 200}"] for level in range(200)})
    assert main(["business-services", "tree", "s0", "--json"]) == 0
    output = capsys.readouterr().out
    assert (output.count('"tree"'), output.count('"shown_above"')) == (199, 0)


@pytest.mark.full
def test_json_output_does_not_expand_shared_members_exponentially(api, capsys):
    children = {f"{side}{level}": [f"a{level + 1}", f"b{level + 1}"] for side in "ab" for level in range(40)}
    serve(api, children | {"a40": [], "b40": []})
    assert main(["business-services", "tree", "a0", "--json"]) == 0
    assert ('"shown_above"' in capsys.readouterr().out, len(api.asked)) == (True, 81)
