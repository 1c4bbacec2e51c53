asyncapi: 3.0.0
info:
  title: Leasehold
  version: 0.10.0
  description: >-
    Fenced leases over Kafka. Producers send commands; every command is answered by exactly one record of lease.results
    (or, if it cannot be identified, kept in lease.dead-letters). Commands are CloudEvents 1.0 in structured or binary
    mode; output records use binary mode, attributes in ce_* headers. Topic names may have a common
    prefix. The topics here are the table in common/topics.c, which `leasectl topics` creates.

defaultContentType: application/json

channels:
  settlement.events:
    address: settlement.events
    title: Commands for settlement runs
    description: >-
      Keyed by subject: the lease; for a command over many items, their holder. Its records carry tokens, so it is as secret as
      lease.grants.
    messages:
      command: {$ref: '#/components/messages/command'}
    bindings:
      kafka:
        partitions: 12
        topicConfiguration:
          unclean.leader.election.enable: "false"
          cleanup.policy: [delete]
          retention.ms: 604800000
          max.message.bytes: 1048588
          compression.type: uncompressed
        bindingVersion: 0.5.0
  cleanup.events:
    address: cleanup.events
    title: Commands for cleanup items
    description: >-
      Keyed by subject: the lease; for a claim, the worker; for a command over many items, their holder. As secret as lease.grants.
    messages:
      command: {$ref: '#/components/messages/command'}
    bindings:
      kafka:
        partitions: 12
        topicConfiguration:
          unclean.leader.election.enable: "false"
          cleanup.policy: [delete]
          retention.ms: 604800000
          max.message.bytes: 1048588
          compression.type: uncompressed
        bindingVersion: 0.5.0
  file-write.events:
    address: file-write.events
    title: Commands for runs that write files
    description: >-
      Keyed by subject: the lease; for a command over many items, their holder. As secret as lease.grants.
    messages:
      command: {$ref: '#/components/messages/command'}
    bindings:
      kafka:
        partitions: 12
        topicConfiguration:
          unclean.leader.election.enable: "false"
          cleanup.policy: [delete]
          retention.ms: 604800000
          max.message.bytes: 1048588
          compression.type: uncompressed
        bindingVersion: 0.5.0
  delivery.events:
    address: delivery.events
    title: Commands for deliveries
    description: >-
      Keyed by subject: the lease; for a claim, the worker; for a command over many items, their holder. As secret as lease.grants.
    messages:
      command: {$ref: '#/components/messages/command'}
    bindings:
      kafka:
        partitions: 12
        topicConfiguration:
          unclean.leader.election.enable: "false"
          cleanup.policy: [delete]
          retention.ms: 604800000
          max.message.bytes: 1048588
          compression.type: uncompressed
        bindingVersion: 0.5.0
  share-ratio.events:
    address: share-ratio.events
    title: Commands for share ratio changes
    description: >-
      Keyed by subject: the lease; for a command over many items, their holder. As secret as lease.grants.
    messages:
      command: {$ref: '#/components/messages/shareRatioCommand'}
    bindings:
      kafka:
        partitions: 12
        topicConfiguration:
          unclean.leader.election.enable: "false"
          cleanup.policy: [delete]
          retention.ms: 604800000
          max.message.bytes: 1048588
          compression.type: uncompressed
        bindingVersion: 0.5.0
  contract.events:
    address: contract.events
    title: Edits of rows that leases cover
    description: >-
      Keyed by subject: the row, <type>/<id>. As secret as the row data.
    messages:
      command: {$ref: '#/components/messages/command'}
    bindings:
      kafka:
        partitions: 12
        topicConfiguration:
          unclean.leader.election.enable: "false"
          cleanup.policy: [delete]
          retention.ms: 604800000
          max.message.bytes: 1048588
          compression.type: uncompressed
        bindingVersion: 0.5.0
  maintenance.events:
    address: maintenance.events
    title: Maintenance holds
    description: >-
      Keyed by subject: the lease. Only operators should write to it. As secret as lease.grants.
    messages:
      command: {$ref: '#/components/messages/command'}
    bindings:
      kafka:
        partitions: 12
        topicConfiguration:
          unclean.leader.election.enable: "false"
          cleanup.policy: [delete]
          retention.ms: 604800000
          max.message.bytes: 1048588
          compression.type: uncompressed
        bindingVersion: 0.5.0
  lease.renewals:
    address: lease.renewals
    title: Renewals of any kind
    description: >-
      Keyed by subject: the lease; for a renewal of many, their holder. Separate from other commands, so that a backlog of starts
      cannot make a live run expire.
      As secret as lease.grants.
    messages:
      renewal: {$ref: '#/components/messages/renewal'}
    bindings:
      kafka:
        partitions: 12
        topicConfiguration:
          unclean.leader.election.enable: "false"
          cleanup.policy: [delete]
          retention.ms: 604800000
          max.message.bytes: 1048588
          compression.type: uncompressed
        bindingVersion: 0.5.0
  lease.results:
    address: lease.results
    title: Results and events
    description: >-
      Keyed by subject: the lease; for a result about a claim or about many items, the worker. Items that a command over many finished,
      failed or released also have their own record. Readers skip records with the header lease_mark and drop
      a record whose lease_number is not above the last one they saw in that partition.
    messages:
      result: {$ref: '#/components/messages/result'}
      mark: {$ref: '#/components/messages/mark'}
    bindings:
      kafka:
        partitions: 12
        topicConfiguration:
          unclean.leader.election.enable: "false"
          cleanup.policy: [delete]
          retention.ms: 604800000
          max.message.bytes: 1048576
        bindingVersion: 0.5.0
  lease.grants:
    address: lease.grants
    title: Grants with their tokens
    description: Keyed by holder. Only holders may read it.
    messages:
      grant: {$ref: '#/components/messages/grant'}
      mark: {$ref: '#/components/messages/mark'}
    bindings:
      kafka:
        partitions: 12
        topicConfiguration:
          unclean.leader.election.enable: "false"
          cleanup.policy: [delete]
          retention.ms: 86400000
          max.message.bytes: 1048576
        bindingVersion: 0.5.0
  lease.state:
    address: lease.state
    title: Current lease states
    description: >-
      Keyed by <kind>/<lease>, compacted. Keys that begin with ~mark are the latest checkpoints of each output partition, and
      the first and last records of each rebuild.
    messages:
      state: {$ref: '#/components/messages/state'}
      mark: {$ref: '#/components/messages/mark'}
    bindings:
      kafka:
        partitions: 12
        topicConfiguration:
          unclean.leader.election.enable: "false"
          cleanup.policy: [compact]
          min.compaction.lag.ms: 60000
          max.message.bytes: 1048576
        bindingVersion: 0.5.0
  lease.dead-letters:
    address: lease.dead-letters
    title: Dead letters
    description: >-
      Key, value and headers of the original byte for byte, and the reason in headers. As secret as lease.grants.
    messages:
      deadLetter: {$ref: '#/components/messages/deadLetter'}
      mark: {$ref: '#/components/messages/mark'}
    bindings:
      kafka:
        partitions: 3
        topicConfiguration:
          unclean.leader.election.enable: "false"
          cleanup.policy: [delete]
          retention.ms: 2592000000
          max.message.bytes: 1114124
        bindingVersion: 0.5.0

operations:
  receiveSettlementCommands:
    action: receive
    channel: {$ref: '#/channels/settlement.events'}
    reply: {channel: {$ref: '#/channels/lease.results'}}
  receiveCleanupCommands:
    action: receive
    channel: {$ref: '#/channels/cleanup.events'}
    reply: {channel: {$ref: '#/channels/lease.results'}}
  receiveFileWriteCommands:
    action: receive
    channel: {$ref: '#/channels/file-write.events'}
    reply: {channel: {$ref: '#/channels/lease.results'}}
  receiveDeliveryCommands:
    action: receive
    channel: {$ref: '#/channels/delivery.events'}
    reply: {channel: {$ref: '#/channels/lease.results'}}
  receiveShareRatioCommands:
    action: receive
    channel: {$ref: '#/channels/share-ratio.events'}
    reply: {channel: {$ref: '#/channels/lease.results'}}
  receiveEdits:
    action: receive
    channel: {$ref: '#/channels/contract.events'}
    reply: {channel: {$ref: '#/channels/lease.results'}}
  receiveMaintenance:
    action: receive
    channel: {$ref: '#/channels/maintenance.events'}
    reply: {channel: {$ref: '#/channels/lease.results'}}
  receiveRenewals:
    action: receive
    channel: {$ref: '#/channels/lease.renewals'}
    reply: {channel: {$ref: '#/channels/lease.results'}}
  sendResults:
    action: send
    channel: {$ref: '#/channels/lease.results'}
  sendGrants:
    action: send
    channel: {$ref: '#/channels/lease.grants'}
  sendState:
    action: send
    channel: {$ref: '#/channels/lease.state'}
  sendDeadLetters:
    action: send
    channel: {$ref: '#/channels/lease.dead-letters'}

components:
  messages:
    command:
      description: >-
        Besides the holders' commands, run and pool kinds accept cancel, retry and dismiss, whose subject is the lease, and pause and resume,
        whose subject is the kind. Run kinds accept retire and report, and pool kinds announce. A request with `items` adds up to 1,000 items. A start or request with `again` begins a new generation.
      title: A command
      summary: <kind>.<command>; the record's key is its subject, or unset
      contentType: application/cloudevents+json
      bindings:
        kafka:
          key: {allOf: [{$ref: './schemas/common.json#/definitions/id'}]}
          bindingVersion: 0.5.0
      payload: {$ref: './schemas/event.json'}
    shareRatioCommand:
      title: A command of kind share-ratio
      summary: share-ratio.<command>; the record's key is its subject, or unset
      contentType: application/cloudevents+json
      bindings:
        kafka:
          key: {allOf: [{$ref: './schemas/common.json#/definitions/id'}]}
          bindingVersion: 0.5.0
      payload: {$ref: './schemas/kind.share-ratio.json'}
    renewal:
      title: A renewal
      summary: <kind>.renew; the record's key is its subject, or unset
      contentType: application/cloudevents+json
      bindings:
        kafka:
          key: {allOf: [{$ref: './schemas/common.json#/definitions/id'}]}
          bindingVersion: 0.5.0
      payload:
        allOf:
          - {$ref: './schemas/event.json'}
          - properties:
              type: {pattern: '\.renew$'}
    result:
      title: A result or event
      description: >-
        A record with `job` is about that job's `period`. `finished` then has the version, counts and totals in `result`
        (schemas/period.json), `replaces` if it is a correction, and `by_operator` if its output may be incomplete.
      contentType: application/json
      headers: {$ref: '#/components/schemas/resultHeaders'}
      bindings:
        kafka:
          key: {allOf: [{$ref: './schemas/common.json#/definitions/id'}]}
          bindingVersion: 0.5.0
      payload: {$ref: './schemas/result.json'}
    grant:
      title: A grant
      contentType: application/json
      headers: {$ref: '#/components/schemas/headers'}
      bindings:
        kafka:
          key: {allOf: [{$ref: './schemas/common.json#/definitions/id'}]}
          bindingVersion: 0.5.0
      payload: {$ref: './schemas/grant.json'}
    state:
      title: The state of a lease
      contentType: application/json
      headers: {$ref: '#/components/schemas/headers'}
      bindings:
        kafka:
          key: {type: string, description: <kind>/<lease>}
          bindingVersion: 0.5.0
      payload: {$ref: './schemas/state.json'}
    mark:
      title: A relay checkpoint
      contentType: application/json
      headers: {$ref: '#/components/schemas/markHeaders'}
      bindings:
        kafka:
          key: {type: string, pattern: '^~mark'}
          bindingVersion: 0.5.0
      payload: {$ref: './schemas/mark.json'}
    deadLetter:
      title: A dead letter
      contentType: application/octet-stream
      headers: {$ref: '#/components/schemas/deadLetterHeaders'}
      payload:
        description: The original's bytes, or null.
  schemas:
    period: {$ref: './schemas/period.json'}
    headers:
      type: object
      required: [ce_specversion, ce_id, ce_source, ce_type, ce_subject, ce_time, content-type, lease_number, lease_epoch]
      properties:
        ce_specversion: {const: '1.0'}
        ce_id: {type: string, pattern: '^[0-9]+$', description: the journal number}
        ce_source: {const: /leasehold}
        ce_type: {type: string, description: <kind>.<event>}
        ce_subject: {type: string}
        ce_time: {$ref: './schemas/common.json#/definitions/time'}
        content-type: {const: application/json}
        ce_traceparent: {type: string, description: "the command's own; for an expiry, that of the lease's last event"}
        lease_number: {type: string, pattern: '^[0-9]+$', description: the journal number}
        lease_epoch: {type: string, pattern: '^[0-9]+$', description: which relay wrote it}
        lease_rebuild: {type: string, pattern: '^[0-9]+$', description: "on lease.state: the topic's latest rebuild"}
    resultHeaders:
      allOf:
        - {$ref: '#/components/schemas/headers'}
        - type: object
          required: [lease_outcome]
          properties:
            lease_outcome: {type: string, description: the value's outcome}
            lease_fence: {type: string, pattern: '^[0-9]+$', description: "the value's fence, unless the command was refused: then it is only what the command claimed"}
    markHeaders:
      type: object
      required: [lease_mark, lease_number, lease_epoch]
      properties:
        ce_specversion: {const: '1.0'}
        ce_id: {type: string, description: <key>/<epoch>/<number>}
        ce_source: {const: /leasehold}
        ce_type: {const: leasehold.mark}
        ce_subject: {type: string, description: the record's key}
        content-type: {const: application/json}
        lease_mark: {const: '1'}
        lease_number: {type: string, pattern: '^[0-9]+$'}
        lease_epoch: {type: string, pattern: '^[0-9]+$'}
        lease_rebuild: {type: string, pattern: '^[0-9]+$', description: "the latest rebuild of lease.state, which is the epoch in which it began"}
        lease_rebuild_first: {const: '1', description: that rebuild's first record in this partition}
        lease_rebuild_last: {const: '1', description: "its last one; every lease has a record before it"}
    deadLetterHeaders:
      type: object
      description: The original's headers, followed by these.
      required: [lease_dlq_reason, lease_dlq_topic, lease_dlq_partition, lease_dlq_offset, lease_dlq_at, lease_number, lease_epoch,
                 kafka_dlt-original-topic]
      properties:
        lease_dlq_reason:
          type: string
          description: A stable code.
          enum: [null_value, empty_value, null_key, key_too_long, value_too_large, headers_too_large, batch_mode, not_cloudevents,
                 unknown_specversion, missing_attribute, invalid_attribute, unknown_type, invalid_encoding, invalid_json,
                 duplicate_member, too_deep, too_complex, killed_process, database_refused]
        lease_dlq_detail: {type: string, description: "a readable explanation; begins with `cut` where the record was too large to be kept whole"}
        lease_dlq_topic: {type: string}
        lease_dlq_partition: {type: string, pattern: '^[0-9]+$'}
        lease_dlq_offset: {type: string, pattern: '^[0-9]+$'}
        lease_dlq_at: {$ref: './schemas/common.json#/definitions/time'}
        lease_number: {type: string, pattern: '^[0-9]+$'}
        lease_epoch: {type: string, pattern: '^[0-9]+$'}
        kafka_dlt-original-topic: {type: string}
