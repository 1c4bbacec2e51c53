SELECT subject, since, 'the topic is missing or an ACL denies reading it, so '
                       || CASE WHEN subject LIKE '%.events' THEN 'no command of its kind is decided' ELSE 'all kinds are held up' END AS cause,
       NULL AS command,
       lease.choice('if it is missing; if Kafka has lost its data, first see "Move to a new Kafka cluster" in the manual, '
                    'or commands can be lost', 'leasectl topics apply')
       || lease.choice('if it exists, to find the ACL that is lacking', 'leasectl doctor') AS choices
  FROM lease.stalls WHERE problem = 'no_topic' ORDER BY since, subject
