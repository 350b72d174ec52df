# Zabbix: create a media type Webhook with these parameters, and send recoveries too.
#   host {HOST.HOST}             trigger_id {TRIGGER.ID}    trigger_name {TRIGGER.NAME.ORIG}
#   event_name {EVENT.NAME}      opdata {EVENT.OPDATA}      event_value {EVENT.VALUE}
#   event_tags {EVENT.TAGSJSON}  event_id {EVENT.ID}        event_nseverity {EVENT.NSEVERITY}
# Do not use {TRIGGER.NAME}: it contains live values, so the recovery would have a different name.
---
kind: mapper
id: zabbix
description: Zabbix problems and their recoveries
pattern: {event_value: {$exists: true}, trigger_id: {$exists: true}, host: {$ne: '{HOST.HOST}'}}
decode: [$.event_tags]
unique_keys: true
fields:
  component: $.host
  resource: '{{ trigger_name }} ({{ trigger_id }})'
  # A recovery keeps the problem's severity, so check event_value first.
  state:
    from: '{% if event_value|int == 0 %}over{% else %}{{ event_nseverity }}{% endif %}'
    map: {over: 0, '0': 1, '1': 1, '2': 1, '3': 1, '4': 2, '5': 2}
    default: 3
  output: $.event_name
  long_output: $.opdata
  tags: $.event_tags[*].tag
  # A trigger can have several open problems. In a recovery, {EVENT.ID} is still the id of the problem.
  alert_fingerprint: {from: '{{ trigger_id }}/{{ event_id }}', default: null}
  alert_team: {from: "{{ (event_tags|selectattr('tag', 'in', ['team', 'Team'])|first).value }}", default: null}
  # Business services that were imported from Zabbix find their members by this.
  extra.infos.zabbix_tags:
    '{% for each in event_tags if each is mapping %}{{ each.tag }}:{{ each.value }}{{
     ", " if not loop.last else "" }}{% endfor %}'
  extra.severity: $.event_nseverity
  extra.event: $.event_id
tests:
  - name: problem
    payload:
      {host: db1, trigger_id: '16201', trigger_name: Disk is full, event_name: 'Disk is full: /var', opdata: 97 %,
       event_value: '1', event_nseverity: '4', event_id: '88211', event_tags: '[{"tag": "scope", "value": "capacity"}]'}
    events:
      - {component: db1, resource: Disk is full (16201), state: 2, output: 'Disk is full: /var', long_output: 97 %,
         tags: [scope], extra.severity: '4', extra.infos.zabbix_tags: 'scope:capacity'}
  - name: recovery
    payload:
      {host: db1, trigger_id: '16201', trigger_name: Disk is full, event_name: 'Disk is full: /var', opdata: 60 %,
       event_value: '0', event_nseverity: '4', event_id: '88211', event_tags: '[]'}
    events: [{component: db1, resource: Disk is full (16201), state: 0, tags: []}]
  - name: a macro that Zabbix did not fill in
    payload:
      {host: db1, trigger_id: '16201', trigger_name: Disk is full, event_name: x, event_value: '1',
       event_nseverity: '{EVENT.NSEVERITY}', event_tags: ''}
    events: [{state: 3, tags: []}]
---
kind: mapper
id: zabbix-test
description: Zabbix's Test button sends unexpanded macros
pattern: {host: '{HOST.HOST}'}
fields: {component: zabbix, resource: test, state: 0, output: The button Test of Zabbix}
tests:
  - payload: {host: '{HOST.HOST}', trigger_id: '{TRIGGER.ID}', event_value: '{EVENT.VALUE}'}
    events: [{component: zabbix, resource: test, state: 0}]
