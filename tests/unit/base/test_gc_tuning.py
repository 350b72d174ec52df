import gc

from canopsis.base.gc_tuning import tune_garbage_collector


def test_garbage_collector_runs_less_often_but_stays_enabled():
    before = gc.get_threshold()
    try:
        tune_garbage_collector()
        assert gc.isenabled()
        assert gc.get_threshold()[0] > before[0]
        assert gc.get_freeze_count() > 0
    finally:
        gc.unfreeze()
        gc.set_threshold(*before)
