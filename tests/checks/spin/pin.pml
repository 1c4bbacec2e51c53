/* A pin's verdict in the application's database: two holders of one row, an editor, a cascade, a clock that expires and
 * extends pins at any moment, and a failover. Holder 0 has the lower fence. The coordinator is left out, so both holders
 * may believe that they have the lease.
 *
 *   -DNO_SLOT_LOCK        a pin does not wait for open edits
 *   -DNO_LOCKING_READ     the trigger looks for pins in its snapshot
 *   -DNO_LATE_EDIT        an edit after the expiry leaves the verdict alone
 *   -DNO_VERIFY           results commit without a look at the verdict
 *   -DNO_VERIFY_LOCK      verify reads the verdict without locking it
 *   -DNO_VISIBLE_SEAL     verify accepts a snapshot from before the seal
 *   -DNO_SUPERSEDE        a higher fence leaves the lower pin intact
 *   -DNO_STALE            a lower fence may pin after a higher one
 *   -DNO_DIGEST           close trusts the triggers alone
 *   -DNO_SERVER           a pin is valid on a promoted replica
 *   -DFENCED              adds a writer that no client sees, with holder 0's fence and a fenced table, and a revocation
 *   -DNO_TRIGGER          that table takes rows without a look at the verdict
 *   -DNO_TRIGGER_LOCK     its trigger reads the verdict without locking it
 *   -DNO_FORGETTING       the trigger's memory of a check outlives the transaction */
#include "rules.pml"

mtype = { none, intact, superseded, ended };

byte rate;                     /* the committed value that triggers guard */
bool has_cascaded;             /* a change that fires no trigger */
bool is_editing;               /* an open edit has share-locked the slot */
mtype verdict[2] = none;
bool is_listed[2];             /* in the slot */
bool is_unexpired[2];
bool is_verified[2];           /* an open result has share-locked the verdict */
bool is_edit_open[2];          /* an admitted edit has locked the verdict */
bool is_changed[2];            /* and has committed */
bool is_sealed[2], is_stored[2];
bool is_promoted;
bool is_written;               /* the writer's open transaction has share-locked verdict 0 */

#define is_shared(pin) (is_verified[pin] || pin == 0 && is_written)
#define is_free(pin) (!is_shared(pin) && !is_edit_open[pin])

#ifdef NO_SERVER
#define is_valid (verdict[_pid] == intact && !is_changed[_pid])
#else
#define is_valid (verdict[_pid] == intact && !is_changed[_pid] && server == is_promoted)
#endif

active [2] proctype holder() {
  byte seen;
  bool server, digest, is_snapshot_old, has_committed;

  if
  :: atomic { is_snapshot_old = true; seen = rate; printf("holder %d: reads rate %d before it pins\n", _pid, seen) }
  :: skip
  fi;
  atomic {
    _pid == 0 || is_free(0) ->
    if
#ifndef NO_STALE
    :: _pid == 0 && verdict[1] != none -> goto done
#endif
#ifndef NO_SUPERSEDE
    :: _pid == 1 && verdict[0] == intact -> verdict[0] = superseded
#endif
    :: else
    fi;
    verdict[_pid] = intact; is_unexpired[_pid] = true; server = is_promoted
  }
  atomic {
#ifndef NO_SLOT_LOCK
    !is_editing ->
#endif
    is_listed[_pid] = true; printf("holder %d: pins the row\n", _pid)
  }
  atomic { digest = has_cascaded; is_sealed[_pid] = true }
  if
  :: atomic { !is_snapshot_old -> seen = rate; printf("holder %d: reads rate %d\n", _pid, seen) }
  :: else
  fi;

#ifndef NO_VERIFY
  atomic {
    !is_edit_open[_pid] ->
    if
    :: !is_valid || !is_unexpired[_pid] -> goto closing
#ifndef NO_VISIBLE_SEAL
    :: is_snapshot_old -> goto closing
#endif
    :: else -> printf("holder %d: verifies\n", _pid)
    fi;
#ifndef NO_VERIFY_LOCK
    is_verified[_pid] = true
#endif
  }
#endif
  atomic {
    printf("holder %d: commits its result\n", _pid);
    must("BROKEN I7: a result commits over a row that has changed\n", seen == rate);
    must("BROKEN I9: a result commits after a higher fence has pinned its row\n", _pid == 1 || !is_sealed[1]);
    is_verified[_pid] = false; is_stored[_pid] = true; has_committed = true
  }

closing:
  atomic {
    is_free(_pid) ->
    if
#ifdef NO_DIGEST
    :: is_valid ->
#else
    :: is_valid && digest == has_cascaded ->
#endif
       printf("holder %d: closes its pin as unchanged\n", _pid);
       must("BROKEN I7: the basis has changed\n", digest == has_cascaded && (is_snapshot_old || seen == rate));
       must("BROKEN I7: the run ends as unchanged, but its result is gone\n", has_committed == is_stored[_pid])
    :: else
    fi;
    verdict[_pid] = ended
  }
done:
  skip
}

inline meet(pin) {
  if
#ifdef NO_LOCKING_READ
  :: snapshot[pin] && verdict[pin] == intact ->
#else
  :: is_listed[pin] && verdict[pin] == intact ->
#endif
     if
     :: is_unexpired[pin] -> goto rollback
     :: else
     fi;
#ifndef NO_LATE_EDIT
     atomic { !is_shared(pin) -> is_edit_open[pin] = verdict[pin] == intact }
#endif
  :: else
  fi
}

active proctype editor() {
  bool snapshot[2];

  atomic { snapshot[0] = is_listed[0]; snapshot[1] = is_listed[1]; printf("editor: begins\n") }
  is_editing = true;
  meet(0);
  meet(1);
  printf("editor: updates the rate\n");
  if
  :: atomic {
       rate++; is_changed[0] = is_edit_open[0]; is_changed[1] = is_edit_open[1]; printf("editor: commits rate %d\n", rate)
     }
  :: skip
  fi;
rollback:
  atomic { is_editing = false; is_edit_open[0] = false; is_edit_open[1] = false }
}

active proctype cascade() {
  atomic { has_cascaded = true; printf("cascade: deletes a covered row\n") }
}

/* The replica has the pins, but not the latest results. Open results end with the primary. */
active proctype failover() {
  atomic {
    !is_shared(0) && !is_shared(1) -> is_promoted = true; is_stored[0] = false; is_stored[1] = false;
    printf("failover: a lagging replica is promoted\n")
  }
}

active proctype clock() {
end:
  do
  :: atomic { is_unexpired[0] -> is_unexpired[0] = false; printf("clock: pin 0 expires\n") }
  :: atomic { is_unexpired[1] -> is_unexpired[1] = false; printf("clock: pin 1 expires\n") }
  :: atomic { verdict[0] == intact && !is_unexpired[0] -> is_unexpired[0] = true; printf("holder 0: extends its pin\n") }
  :: atomic { verdict[1] == intact && !is_unexpired[1] -> is_unexpired[1] = true; printf("holder 1: extends its pin\n") }
  od
}

#ifdef FENCED
/* It gets the fence once the pin is sealed, and writes in any number of statements and transactions. */
active proctype writer() {
  byte seen;
  bool remembers, has_rows;

end_unsealed:
  atomic { is_sealed[0] -> seen = rate; printf("writer: reads rate %d\n", seen) }
end:
  do
  :: atomic {
#ifndef NO_TRIGGER
       remembers || !is_edit_open[0] && verdict[0] == intact && !is_changed[0] && is_unexpired[0] ->
#endif
#ifndef NO_TRIGGER_LOCK
       is_written = is_written || !remembers;
#endif
       remembers = true; has_rows = true; printf("writer: inserts a row\n")
     }
  :: atomic {
       has_rows ->
       if
       :: printf("writer: commits\n");
          must("BROKEN I9: a row commits after its pin has ended\n", verdict[0] == intact);
          must("BROKEN I7: a row commits over a rate that has changed\n", seen == rate)
       :: printf("writer: rolls back\n")
       fi;
#ifndef NO_FORGETTING
       remembers = false;
#endif
       has_rows = false; is_written = false
     }
  od
}

active proctype operator() {
end:
  atomic { verdict[0] == intact && is_free(0) -> verdict[0] = ended; printf("operator: revokes pin 0\n") }
}
#endif
