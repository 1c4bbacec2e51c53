SET LOCAL ROLE lease_owner;

-- While a hold stays, a Sender's worker postpones the transfer's row in the outbox, and the coordinator hears nothing of it.
-- But a stop reaches the application's database only when that row is forwarded. So the worker first asks what was stopped.

-- A worker comes to each row within 15 minutes, or else the row is forwarded.
CREATE OR REPLACE FUNCTION lease.stop_notice() RETURNS interval
LANGUAGE sql IMMUTABLE AS $$ SELECT interval '30 minutes' $$;

-- The answer to a report of `holds`. It is NULL if every row must be forwarded: after a great many stops, and after a restore or
-- an adoption, since the coordinator may then lack transfers that are on hold.
CREATE OR REPLACE FUNCTION lease.stopped_holds(p_kind text, p_at timestamptz) RETURNS jsonb
LANGUAGE plpgsql AS $$
DECLARE
  names_max constant int := 100;
  v_since constant timestamptz := p_at - lease.stop_notice();
  v_names constant text[] := ARRAY(SELECT s.lease FROM lease.recent_stop s WHERE s.kind = p_kind AND s.at > v_since LIMIT names_max + 1);
BEGIN
  IF cardinality(v_names) > names_max
     OR EXISTS (SELECT FROM lease.identity i WHERE i.jumped_at > v_since)
     OR EXISTS (SELECT FROM lease.adopted_outbox a WHERE a.adopted_at > v_since) THEN
    RETURN NULL;
  END IF;
  RETURN jsonb_build_object('stopped', v_names);
END
$$;

RESET ROLE;
