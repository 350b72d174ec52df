"""The recorder caches the rules that apply to an alert."""

from canopsis.core.notifications.paging import recording
from tests.unit.core.notifications.paging.site import ANN, WEB, Site, rule


def test_each_team_is_still_paged_when_the_cache_of_routes_is_full(monkeypatch):
    monkeypatch.setattr(recording, "MAX_CACHED_ROUTES", 1)
    site = Site(rule(after=0, to=["alarm:team"]))
    sent = site.check("a", team="ann") + site.check("b", team="web") + site.check("c", team="ann")
    assert sent == [f"a opened > {ANN}", f"b opened > {WEB}", f"c opened > {ANN}"]
