-- $1 limit. The periods that wait for an approval, and are not late yet. The oldest comes first.
SELECT kind || '/' || lease FROM lease.awaited_approvals ORDER BY late_at, kind, lease LIMIT $1::bigint
