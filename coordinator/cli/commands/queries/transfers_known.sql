-- $1 kind or '', $2 a released period or a transfer. A row if it is known. If sent transfers may be purged, it has their prefix.
SELECT CASE WHEN may_be_purged THEN sends || '/' || prefix END FROM lease.releases WHERE lease = $2::text AND $1::text IN ('', kind)
UNION ALL
SELECT NULL FROM lease.transfers WHERE lease = $2 AND $1 IN ('', kind)
