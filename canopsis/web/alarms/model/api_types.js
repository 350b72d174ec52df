/** Generated from the OpenAPI document by `python -m tests.unit.web.api_types`. Do not edit it. */

/**
 * @typedef {object} ListedAlarm
 * @property {string} _id
 * @property {string} [display_name]
 * @property {number} [rev]
 * @property {boolean} [open]
 * @property {string} entity_id
 * @property {string} source_type
 * @property {string} connector
 * @property {string} connector_name
 * @property {string} component
 * @property {string | null} [resource]
 * @property {number} state
 * @property {number} status
 * @property {string} [output]
 * @property {string} [long_output]
 * @property {string} [initial_output]
 * @property {number} created
 * @property {number} updated
 * @property {number} last_event
 * @property {number} [failed_at]
 * @property {number} [last_ok]
 * @property {number} [expired_at]
 * @property {number} [arrived_late_at]
 * @property {number} [events_count]
 * @property {number | null} [resolved]
 * @property {number | null} [wake_at]
 * @property {Mark | null} [ack]
 * @property {Mark | null} [cancel]
 * @property {SnoozeMark | null} [snooze]
 * @property {Record<string, number>} [mark_states]
 * @property {boolean} [ack_until_ok]
 * @property {number | null} [ack_expires]
 * @property {number} [paged_at]
 * @property {string} [paged_by]
 * @property {Mark | null} [state_lock]
 * @property {Mark | null} [last_comment]
 * @property {Ticket | null} [ticket]
 * @property {Array<Ticket>} [tickets]
 * @property {Array<Alert>} [alerts]
 * @property {Array<string> | null} [alert_labels]
 * @property {string | null} [alert_group]
 * @property {Array<string> | null} [alert_teams]
 * @property {Array<string> | null} [snoozed_alerts]
 * @property {Array<RecoveredSnooze> | null} [recovered_snoozes]
 * @property {Array<KeptAck> | null} [kept_acks]
 * @property {Array<Alert> | null} [recovered_alerts]
 * @property {Array<EndedAlert> | null} [ended_alerts]
 * @property {number} [maintenance_since]
 * @property {Array<string>} [tags]
 * @property {Array<string>} [entity_tags]
 * @property {Record<string, any>} [infos]
 * @property {string | null} [team]
 * @property {string | null} [owner]
 * @property {Array<string>} [parents]
 * @property {Array<string>} [needs]
 * @property {Array<string> | null} [business_services]
 * @property {number} [impact]
 * @property {ServiceReport | null} [business_service]
 * @property {Assignee | null} [assignee]
 * @property {Cause | null} [cause]
 * @property {Followers | null} [followers]
 * @property {number} [regrouped_at]
 * @property {ManualGrouping | null} [placed]
 * @property {Array<string>} [with_cause]
 * @property {Maintenance | null} [maintenance]
 * @property {UnnotifiedMark | null} [unnotified]
 * @property {Silence | null} [silence]
 * @property {UnstableMark | null} [unstable]
 * @property {number | null} [pending_until]
 * @property {Array<FailureClock> | null} [failure_clocks]
 * @property {MuteState | null} [muted]
 * @property {number | null} [resolve_delay]
 * @property {FlapHistory | null} [swings]
 * @property {Array<Step>} [steps]
 * @property {string} [older]
 * @property {Array<string>} [written_by]
 * @property {number | null} [worst_state]
 * @property {string} [worst_output]
 * @property {string} id
 */

/**
 * @typedef {object} Mark
 * @property {string} author
 * @property {string} message
 * @property {number} t
 */

/**
 * @typedef {object} SnoozeMark
 * @property {string} author
 * @property {string} message
 * @property {number} t
 * @property {number} until
 */

/**
 * @typedef {object} Ticket
 * @property {string} author
 * @property {string} message
 * @property {number} t
 * @property {string} [number]
 * @property {string} [system]
 * @property {string} [url]
 */

/**
 * @typedef {object} Alert
 * @property {string} fingerprint
 * @property {number} state
 * @property {string} [output]
 * @property {number | null} [ends]
 * @property {Array<string>} [labels]
 * @property {string} [connector]
 * @property {string} [connector_name]
 * @property {Array<string>} [tags]
 * @property {string} [priority]
 * @property {string} [team]
 * @property {string} [url]
 * @property {number} [started]
 * @property {number} [since]
 * @property {number} [state_since]
 * @property {number} [last_seen]
 * @property {number} [occurrence]
 * @property {Array<AlertMark>} [marks]
 * @property {Maintenance | null} [maintenance]
 * @property {number | null} [pending_until]
 * @property {number} [seen_state]
 * @property {string} [seen_priority]
 * @property {AlertOverflow | null} [overflow]
 * @property {Array<AlertReporter>} [reporters]
 * @property {string} [source_key]
 * @property {Array<string>} [annotations]
 */

/**
 * @typedef {object} RecoveredSnooze
 * @property {string} alert_id
 * @property {AlertMark} mark
 */

/**
 * @typedef {object} KeptAck
 * @property {string} alert_id
 * @property {number} given_at
 * @property {number} ends_at
 */

/**
 * @typedef {object} EndedAlert
 * @property {string} key
 * @property {string} source
 * @property {number} at
 * @property {string} [replica]
 * @property {number} [started]
 * @property {number} [ends]
 * @property {string} [relayed_by]
 */

/**
 * @typedef {object} ServiceReport
 * @property {string} id
 * @property {string} name
 * @property {Array<ServiceCause>} [causes]
 * @property {number} [recovered_at]
 * @property {boolean} [is_budget]
 * @property {number} [down]
 * @property {number} [budget_left]
 */

/**
 * @typedef {object} Assignee
 * @property {string} author
 * @property {string} message
 * @property {number} t
 * @property {string} name
 */

/**
 * @typedef {object} Cause
 * @property {string} alarm_id
 * @property {string} name
 * @property {"cause" | "field" | "hand" | "host" | "parent"} by
 * @property {string} detail
 * @property {string} via
 * @property {number} [since]
 * @property {string} [similar]
 * @property {string} [root_id]
 * @property {boolean} [is_left_to_cause]
 * @property {boolean} [informs_team]
 */

/**
 * @typedef {object} Followers
 * @property {number} alarms
 * @property {number} hosts
 * @property {number} burning
 * @property {number} state
 * @property {"cause" | "field" | "hand" | "host" | "parent"} by
 * @property {string} detail
 * @property {Array<string>} [affected]
 * @property {number} [affected_count]
 * @property {Array<string>} [affected_ids]
 * @property {string} [similar]
 * @property {GroupTitle | null} [title]
 */

/**
 * @typedef {object} ManualGrouping
 * @property {string} author
 * @property {string} message
 * @property {number} t
 * @property {string} cause
 */

/**
 * @typedef {object} Maintenance
 * @property {string} window
 * @property {string} type
 * @property {string} reason
 * @property {string} author
 * @property {number | null} until
 * @property {boolean} [excuses_downtime]
 * @property {boolean} [via_business_service]
 * @property {boolean} [is_silence]
 */

/**
 * @typedef {object} UnnotifiedMark
 * @property {number} since
 * @property {string} rule
 * @property {string} reason
 * @property {string} via
 */

/**
 * @typedef {object} Silence
 * @property {number} since
 * @property {string} rule
 * @property {number} state
 * @property {string} output
 */

/**
 * @typedef {object} UnstableMark
 * @property {number} status
 * @property {string} rule
 * @property {number} until
 */

/**
 * @typedef {object} FailureClock
 * @property {string | null} alert_id
 * @property {number} since
 * @property {number | null} [break_at]
 */

/**
 * @typedef {object} MuteState
 * @property {number | null} state
 * @property {number} [status]
 */

/**
 * @typedef {object} FlapHistory
 * @property {Array<number>} turns
 * @property {boolean} rising
 * @property {number | null} began
 */

/**
 * @typedef {object} Step
 * @property {string} type
 * @property {number} t
 * @property {string} author
 * @property {string} message
 * @property {number} value
 * @property {string} e
 * @property {Record<string, number>} [counts]
 * @property {boolean} [muted]
 */

/**
 * @typedef {object} AlertMark
 * @property {string} author
 * @property {string} message
 * @property {number} t
 * @property {"ack" | "cancel" | "snooze"} kind
 * @property {number} state
 * @property {string} [priority]
 * @property {number | null} [until]
 * @property {boolean} [keep_if_worse]
 * @property {boolean} [is_shared]
 */

/**
 * @typedef {object} AlertOverflow
 * @property {Array<string>} keys
 * @property {Array<string>} common_tags
 * @property {Array<string>} common_labels
 * @property {Array<string>} [reporters]
 */

/**
 * @typedef {object} AlertReporter
 * @property {string} source
 * @property {string} [replica]
 * @property {string} [sender]
 * @property {number} [started]
 * @property {number} [last_seen]
 * @property {number | null} [ends]
 * @property {Maintenance | null} [silence]
 */

/**
 * @typedef {object} ServiceCause
 * @property {string} name
 * @property {string} [alarm_id]
 * @property {string} [business_service]
 * @property {string} [entity_id]
 */

/**
 * @typedef {object} GroupTitle
 * @property {number} count
 * @property {"alarms" | "hosts" | "pods"} unit
 * @property {string} [name]
 * @property {string} [namespace]
 * @property {string} [cluster]
 * @property {string} [host]
 */

export {};
