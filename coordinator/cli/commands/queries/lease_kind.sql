-- $1 type. A row if that is a kind of lease, and not known as a resource type. Operators' holds are no evidence.
SELECT k.kind
  FROM lease.kinds AS k
 WHERE k.kind = $1::text AND k.mode <> 'edit'
   AND NOT EXISTS (SELECT FROM lease.kinds AS c WHERE c.covers = $1)
   AND NOT EXISTS (SELECT FROM lease.who($1 || '/0') AS w WHERE w.named = 'row')
   AND NOT EXISTS (SELECT FROM lease.resources AS r
                    WHERE r.resource > $1 || '/' AND r.resource < $1 || '0' AND r.kind <> 'maintenance')
