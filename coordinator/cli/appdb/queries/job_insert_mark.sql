-- Records a run that has no record as mixed, so that its next attempt discards first.
INSERT INTO leasehold_job (run, part, fence, commits, state) VALUES ($1, '', $2, 0, 'mixed')
