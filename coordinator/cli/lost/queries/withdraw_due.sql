-- $1 a sealed period. Its released amounts get a seal that no result has, so no Sender pays them until the next release.
UPDATE leasehold_due SET seal = REPEAT('0', 64) WHERE run = $1
