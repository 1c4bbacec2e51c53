-- $1 topic: what is known of its partitions, as partition_judge_place and partition_judge_record ask for it
SELECT partition, partitions, next_offset, last_offset, last_timestamp, last_checksum
  FROM lease.partitions
 WHERE topic = $1::text
 ORDER BY partition
