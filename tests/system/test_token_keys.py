"""Coordinators that work side by side know each other's token key: with another one, each would call the other's holders stale."""
import secrets

from waiting import eventually


def refused(place, **keys):
    one = place.coordinator(**keys).start(wait=False)
    eventually(lambda: "token_key_differs" in one.log_text(), 60, "it says why it does not begin")
    assert one.get("/readyz")[0] != 200
    one.stop()


def test_none_begins_beside_another_unless_both_accept_each_others_key(small_place):
    """The way that a key is changed: first everybody accepts the new one, then they derive with it."""
    old, new = small_place.token_key, secrets.token_hex(32)
    first = small_place.coordinator().start()
    refused(small_place, token_key=new)
    refused(small_place, token_key=new, token_key_previous=old)      # the first one would not accept what it gives out
    second = small_place.coordinator(token_key_previous=new).start()
    assert first.stop()
    third = small_place.coordinator(token_key=new, token_key_previous=old).start()
    assert second.stop()
    small_place.coordinator(token_key=new).start()
    third.stop()


def test_a_mark_stays_whatever_runs_in_a_users_table(small_place):
    """What an edit fires may lock and unlock as it likes, so that the session that it runs in keeps nothing."""
    small_place.database.query("CREATE TABLE public.contract (id int PRIMARY KEY, rate numeric); INSERT INTO public.contract VALUES (1, 70);"
                               "SELECT lease.guard_table('public.contract', 'contract', ARRAY['rate']); SELECT lease.allow_edits('contract')")
    small_place.coordinator().start()
    small_place.database.query("SELECT lease.ask_edit('contract/1', '{\"rate\": \"60\"}', '{\"rate\": \"70\"}')")
    eventually(lambda: small_place.database.value("SELECT rate = 60 FROM public.contract"), 30, "the edit is made")
    refused(small_place, token_key=secrets.token_hex(32))
