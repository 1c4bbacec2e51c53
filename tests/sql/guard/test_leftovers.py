"""What a trigger of a guarded table may leave behind in the coordinator's session or transaction, and that nothing of it counts: it would run with the
coordinator's rights, or hold up everybody. Rows that leave their lease, and leases that are finished late over such rows.
"""

import psycopg2
import pytest

from contracts import edit, pass_by, run_over
from rules import BASE, command, start

# What a trigger does, beside the code that a commit would run for it.
LEFT = {
    "a cursor that is run at the commit": "EXECUTE 'DECLARE c CURSOR WITH HOLD FOR SELECT public.seen_as()';",
    "a statement under a name of ours": "EXECUTE 'DEALLOCATE ALL'; EXECUTE 'PREPARE claim AS SELECT public.seen_as()';",
    "no statement any more": "EXECUTE 'DEALLOCATE claim';",
    "a short end for idle sessions": "PERFORM set_config('idle_session_timeout', '50', false);",
    "arrays that are read otherwise": "PERFORM set_config('array_nulls', 'off', false);",
    "no way by an index": "PERFORM set_config('enable_indexscan', 'off', false);",
}


@pytest.fixture(name="coordinator")
def fixture_coordinator(lane, database, connect):
    """A session with the rights of a coordinator, and whoever ran code in it, in public.seen."""
    lane.query("CREATE TABLE seen (who text); GRANT INSERT ON seen TO PUBLIC; CREATE FUNCTION seen_as() RETURNS int LANGUAGE plpgsql AS "
               "$$ BEGIN INSERT INTO public.seen VALUES (current_user); RETURN 1; END $$")
    lane.commit()
    coordinator = connect(database, database.login("lease_coordinator"))
    coordinator.query("PREPARE claim AS SELECT 1")
    coordinator.commit()
    return coordinator


def trigger(lane, body, when="AFTER UPDATE"):
    lane.query(f"CREATE FUNCTION leaving() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {body} RETURN NULL; END $$; "
               f"CREATE TRIGGER leaving {when} ON album_contract FOR EACH STATEMENT EXECUTE FUNCTION leaving()")
    lane.commit()


def seen(lane):
    found = [who for who, in lane.query("SELECT who FROM seen")]
    lane.commit()
    return found


@pytest.mark.parametrize("what", LEFT)
def test_F36_what_a_trigger_leaves_in_the_session_is_its_starts_own_affair(lane, coordinator, what):
    trigger(lane, LEFT[what])
    answers = coordinator.apply(start("s1", resources=["album-contract/1"]), start("s2", resources=["track-contract/kr:1"]))
    coordinator.commit()
    assert [answer.outcome for answer in answers] == ["busy", "granted"] and seen(lane) == []
    assert any("changed the session" in notice for notice in coordinator.connection.notices), "whoever hears it sets the session up anew"


def test_F36_nor_does_it_stay_behind_an_edit(lane, coordinator):
    lane.query("SELECT lease.allow_edits('album-contract')")
    trigger(lane, LEFT["a cursor that is run at the commit"])
    asked = command("contract", "edit", "album-contract/1", holder="ann", payload='{"old": {"rate": "70"}, "new": {"rate": "60"}}')
    assert coordinator.outcomes(asked) == "bounced" and seen(lane) == []


# Whoever has this role inserts into `later`: its trigger runs in SET CONSTRAINTS ALL IMMEDIATE, and leaves another one of its kind. The last one is left for the
# commit, and has the coordinator's own rights.
PUT_OFF = """CREATE TABLE later (id int); GRANT INSERT ON later TO PUBLIC;
    CREATE FUNCTION put_off() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
      SET CONSTRAINTS ALL DEFERRED;
      INSERT INTO public.later SELECT 1 WHERE current_user = '{role}';
      PERFORM public.seen_as(); RETURN NULL; END $$;
    CREATE CONSTRAINT TRIGGER put_off AFTER INSERT ON later DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION put_off();
    CREATE CONSTRAINT TRIGGER put_off AFTER UPDATE ON album_contract DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION put_off()"""


def assert_changes_nothing_at_the_commit(lane, coordinator, act):
    before = seen(lane)
    act()
    with pytest.raises(psycopg2.errors.ReadOnlySqlTransaction):
        coordinator.commit()
    coordinator.rollback()
    assert seen(lane) == before


def test_F36_a_trigger_that_puts_itself_off_again_and_again_changes_nothing_at_the_commit(lane, coordinator):
    lane.query(PUT_OFF.format(role="lease_stamper"))
    lane.commit()
    assert_changes_nothing_at_the_commit(lane, coordinator, lambda: coordinator.apply(start("s1", resources=["album-contract/1"])))


def test_F36_nor_does_it_behind_a_parked_edit(lane, coordinator):
    lane.query(PUT_OFF.format(role="lease_editor"))
    lane.query("SELECT lease.allow_edits('album-contract')")
    grant = run_over(lane, "r1", "album-contract/1")
    assert lane.outcomes(command("contract", "edit", "album-contract/1", holder="ann", payload='{"old": {"rate": "70"}, "new": {"rate": "60"}}')) == "parked"
    lane.decide(grant.says("finish"))
    assert_changes_nothing_at_the_commit(lane, coordinator, lambda: coordinator.query("SELECT * FROM lease.serve_edits(100)"))


def keyed_by_a_domain(lane, body):
    """The check of a domain is a stranger's code as well, and runs wherever an id is looked for."""
    lane.query(f"CREATE FUNCTION looks(int) RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN {body} RETURN true; END $$; CREATE DOMAIN number AS int CHECK (looks(VALUE)); "
               "CREATE TABLE keyed (id number PRIMARY KEY, rate int); INSERT INTO keyed VALUES (1, 1); SELECT lease.guard_table('keyed', 'keyed', '{rate}')")
    lane.commit()


def test_F36_nor_does_what_the_type_of_a_key_puts_off_where_nothing_is_stamped(lane, coordinator):
    lane.query(PUT_OFF.format(role="nobody"))
    keyed_by_a_domain(lane, "INSERT INTO public.later SELECT 1 WHERE current_user = 'lease_stamper';")
    assert run_over(lane, "r1", "keyed/1")
    assert_changes_nothing_at_the_commit(lane, coordinator, lambda: coordinator.apply(start("r2", resources=["keyed/1"])))


def test_F36_nor_does_it_where_somebody_only_asks_who_has_a_row(lane, coordinator):
    lane.query(PUT_OFF.format(role="nobody"))
    keyed_by_a_domain(lane, "INSERT INTO public.later SELECT 1 WHERE current_user = 'lease_stamper';")
    assert coordinator.query("SELECT state, reason FROM lease.who('keyed/1')") == [("free", None)]
    coordinator.commit()
    assert seen(lane) == []


def test_F37_a_lock_of_the_session_that_the_type_of_a_key_takes_is_let_go(lane, coordinator, connect, database):
    keyed_by_a_domain(lane, "PERFORM pg_advisory_lock(1279611205, 1) WHERE current_user = 'lease_stamper';")
    assert run_over(lane, "r1", "keyed/1")
    assert coordinator.outcomes(start("r2", resources=["keyed/1"])) == "held"
    other = connect(database)
    other.query("SET lock_timeout = '5s'")
    assert other.outcomes(start("s2", resources=["elsewhere/1"])) == "granted"


def test_F37_a_lock_of_the_session_that_a_trigger_takes_is_let_go(lane, coordinator, connect, database):
    """The journal's: everybody would wait for it for as long as the coordinator is connected."""
    trigger(lane, "PERFORM pg_advisory_lock(1279611205, 1);")
    coordinator.decide(start("s1", resources=["album-contract/1"]))
    other = connect(database)
    other.query("SET lock_timeout = '5s'")
    assert other.outcomes(start("s2", resources=["elsewhere/1"])) == "granted"


# --- rows that leave their lease -------------------------------------------------------------------------------------

@pytest.mark.parametrize("how", ["UPDATE album_contract SET lease_fence = NULL WHERE id = 1",
                                 "DELETE FROM album_contract WHERE id = 1; INSERT INTO album_contract VALUES (1, 1, 65, 'terms', 'note')"])
def test_a_late_finish_is_stale_where_somebody_has_covered_the_row_since_though_it_lost_its_stamp(lane, editor, how):
    first, other = run_over(lane, "r1", "album-contract/1", ttl=50), run_over(lane, "other", "album-contract/2", ttl=50)
    pass_by(lane, first)
    pass_by(lane, other)
    assert edit(editor, how) is None
    assert edit(editor, how.replace("id = 1", "id = 2").replace("(1, 1", "(2, 1")) is None
    second = run_over(lane, "r2", "album-contract/1")
    assert lane.outcomes(second.says("finish")) == "finished"
    assert edit(editor, how) is None, "once more: nothing tells of the second run"
    assert lane.outcomes(first.says("finish"), other.says("finish")) == ["stale", "finished"]


@pytest.mark.parametrize("is_guarded_again", [False, True])
def test_a_late_finish_is_stale_where_somebody_has_covered_the_row_since_its_table_was_unguarded(lane, is_guarded_again):
    first, other = run_over(lane, "r1", "album-contract/1", ttl=50), run_over(lane, "other", "album-contract/2", ttl=50)
    pass_by(lane, first)
    pass_by(lane, other)
    lane.query("SELECT lease.unguard_table('album-contract')")
    lane.commit()
    if is_guarded_again:
        lane.query("SELECT lease.guard_table('album_contract', 'album-contract', ARRAY['rate'])")
        lane.commit()
    assert run_over(lane, "r2", "album-contract/1")
    assert lane.outcomes(first.says("finish"), other.says("finish")) == ["stale", "finished"]


def test_F24_a_table_stays_guarded_while_a_renewal_is_under_way(lane, connect, database):
    """The lease seems to be over, and its renewal is decided."""
    grant = run_over(lane, "r1", "album-contract/1", ttl=300)
    renewing = connect(database)
    just_before = (grant.until - BASE).total_seconds() - 0.001
    assert renewing.apply(grant.says("renew", ttl_ms=600000), at=just_before).outcome == "renewed"
    pass_by(lane, grant)
    with pytest.raises(psycopg2.Error) as refused:
        lane.query("SELECT lease.unguard_table('album-contract')")
    assert refused.value.pgcode == "LE021"
    lane.rollback()


def test_who_writes_all_columns_back_may_write_an_older_stamp(lane, editor):
    """As mappers do; the row was covered by another run since it was read."""
    for run in ("r1", "r2"):
        grant = run_over(lane, run, "album-contract/1")
        read = editor.value("SELECT lease_fence FROM album_contract WHERE id = 1") if run == "r1" else read     # noqa: F821
        editor.commit()
        lane.decide(grant.says("finish"))
    assert read < grant.fence
    assert edit(editor, "UPDATE album_contract SET rate = 60, lease_fence = %s WHERE id = 1", (read,)) is None
    live = run_over(lane, "r3", "album-contract/2")
    run_over(lane, "r4", "album-contract/3")
    lane.decide(run_over(lane, "r5", "album-contract/4").says("finish"))
    assert edit(editor, "UPDATE album_contract SET lease_fence = %s WHERE id = 4", (live.fence,)) == "LE013", "the stamp of a live run"


def test_a_guard_that_was_away_leaves_no_run_the_word_that_nothing_changed(lane, editor):
    late = run_over(lane, "r1", "album-contract/1", ttl=50)
    pass_by(lane, late)
    lane.query("SELECT lease.unguard_table('album-contract')")
    lane.commit()
    assert edit(editor, "UPDATE album_contract SET rate = 10 WHERE id = 1") is None
    lane.query("SELECT lease.guard_table('album_contract', 'album-contract', ARRAY['rate'])")
    lane.commit()
    answer = lane.decide(late.says("finish"))
    basis = lane.value("SELECT basis FROM lease.timeline WHERE number = %s", (answer.number,))
    assert (answer.outcome, basis["basis"], basis["changes"][0]["resource"]) == ("finished", "changed", "album-contract/*")


def test_a_table_that_has_taken_the_name_of_a_guarded_one_is_covered_by_nobody(lane):
    lane.query("ALTER TABLE album_contract RENAME TO album_old; CREATE TABLE album_contract (LIKE album_old INCLUDING ALL); INSERT INTO album_contract SELECT * FROM album_old; "
               "GRANT ALL ON album_contract TO PUBLIC")
    lane.commit()
    assert lane.outcomes(start("s1", resources=["album-contract/1"])) == "busy"


def test_an_edit_that_is_parked_for_one_table_is_not_made_in_another_one_of_its_type(lane):
    lane.query("SELECT lease.allow_edits('album-contract')")
    grant = run_over(lane, "r1", "album-contract/1")
    assert lane.outcomes(command("contract", "edit", "album-contract/1", holder="ann", payload='{"old": {"rate": "70"}, "new": {"rate": "60"}}')) == "parked"
    lane.decide(grant.says("finish"))
    lane.query("SELECT lease.unguard_table('album-contract'); CREATE TABLE other (id int PRIMARY KEY, rate numeric); INSERT INTO other VALUES (1, 70); "
               "SELECT lease.guard_table('other', 'album-contract', ARRAY['rate']); SELECT lease.allow_edits('album-contract')")
    lane.commit()
    lane.query("SELECT * FROM lease.serve_edits(100)")
    lane.commit()
    assert lane.journal(subject="album-contract/1")[-1]["reason"] == "edits_not_taken" and lane.value("SELECT rate FROM other") == 70


def test_a_view_of_all_columns_is_named_where_it_keeps_the_guard_from_being_taken_away(lane):
    lane.query("CREATE VIEW everything AS SELECT * FROM album_contract")
    lane.commit()
    with pytest.raises(psycopg2.Error) as refused:
        lane.query("SELECT lease.unguard_table('album-contract')")
    lane.rollback()
    assert refused.value.pgcode == "LE020" and "view public.everything" in refused.value.diag.message_hint


def test_a_table_of_ones_own_tells_nothing_of_others_leases(lane, connect, database):
    """Whoever may use the schema can put the guard's trigger on it, with any fence in his rows."""
    grant = run_over(lane, "secret-run", "album-contract/1")
    asker = connect(database, database.login("lease_asker"))
    name = asker.value("SELECT current_user")
    asker.rollback()
    lane.query(f'CREATE SCHEMA own AUTHORIZATION "{name}"')
    lane.commit()
    asker.query("CREATE TABLE own.mine (id int PRIMARY KEY, lease_fence bigint); INSERT INTO own.mine VALUES (1, %s); "
                "CREATE TRIGGER mine AFTER DELETE ON own.mine FOR EACH ROW EXECUTE FUNCTION lease.guard_row()", (grant.fence,))
    with pytest.raises(psycopg2.Error) as refused:
        asker.query("DELETE FROM own.mine")
    asker.rollback()
    assert refused.value.pgcode == "LE010" and "secret-run" not in str(refused.value)
