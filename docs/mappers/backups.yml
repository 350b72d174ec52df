---
# Backup jobs. The next successful run ends the alarm. See docs/connect/devices.md.
kind: mapper
id: backup-result
pattern:
  $or:
    # Veeam. A mail server may add tags such as [EXTERNAL] to a subject, but a person's reply must not count.
    - kind: mail
      subject:
        $not: {$regex: '^(\[[^]]*\] *)*(re|aw) ?:', $options: i}
        $regex: '\[(Success|(?P<warning>Warning)|(?P<failed>Failed))\] (?P<job>.+?)( \((Retry|Full|Incremental)[^)]*\))* \(\d+ '
    - kind: syslog
      pairs.instanceId: '190'
      pairs.Description: {$regex: "job '(?P<job>.+?)( \\(Retry[^)]*\\))?' finished with (Success|(?P<warning>Warning)|(?P<failed>Failed))"}
    # Synology Hyper Backup
    - kind: mail
      subject: {$regex: 'backup - (?P<job>.+) (successful|(?P<failed>failed)) on (?P<nas>\S+)( \[[^]]*\])*$'}
    - kind: syslog
      message:
        $regex: '\]\[(?P<job>[^]]+)\] (Backup task (finished successfully|(?P<warning>was partially))|(?P<failed>Failed to .*backup))'
fields:
  component: {from: ['{{ match.nas }}', $.from, $.host]}
  resource: backup {{ match.job }}
  state: '{{ 2 if match.failed is defined else 1 if match.warning is defined else 0 }}'
  output: {from: [$.subject, $.pairs.Description, $.message]}
  long_output: $.body
  # Each failed run ends the acknowledgement of the one before.
  alert_new: true
tests:
  - payload: {kind: mail, from: veeam1@example.org, subject: '[Failed] Databases (3 objects) 1 failed'}
    events: [{component: veeam1@example.org, resource: backup Databases, state: 2}]
