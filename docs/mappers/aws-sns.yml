# Amazon CloudWatch alarms, through an SNS topic with an HTTPS subscription. SNS wraps the alarm's JSON in a string.
---
kind: mapper
id: aws-cloudwatch
description: Amazon CloudWatch alarms over SNS
pattern: {Type: Notification, Message: {$regex: '"NewStateValue"'}}
decode: [$.Message]
fields:
  # A metric math alarm has dimensions for each of its metrics.
  component:
    from:
      - $.Message.Trigger.Dimensions[0].value
      - "{{ (Message.Trigger.Metrics|selectattr('MetricStat')|first).MetricStat.Metric.Dimensions[0].value }}"
      - $.Message.AWSAccountId
  resource: $.Message.AlarmName
  state: {from: $.Message.NewStateValue, map: {OK: 0, ALARM: 2}, default: 3}
  output: $.Message.NewStateReason
  long_output: $.Message.AlarmDescription
  timestamp: {from: $.Message.StateChangeTime, as: time}
  tags: ['region:{{ payload.Message.Region }}', 'account:{{ payload.Message.AWSAccountId }}']
  extra.alarm: $.Message.AlarmArn
  extra.topic: $.TopicArn
tests:
  - name: an alarm fires
    payload:
      Type: Notification
      MessageId: 5c1f2a90-1f1d-5e0a-8d5b-0d1a2f0c9b11
      TopicArn: arn:aws:sns:eu-west-1:123456789012:ops
      Subject: 'ALARM: "CPU high" in EU (Ireland)'
      Message: >-
        {"AlarmName": "CPU high", "AlarmDescription": null, "AWSAccountId": "123456789012", "NewStateValue": "ALARM",
        "NewStateReason": "Threshold Crossed", "StateChangeTime": "2026-05-01T10:00:00.000+0000",
        "Region": "EU (Ireland)", "AlarmArn": "arn:aws:cloudwatch:eu-west-1:123456789012:alarm:CPU high",
        "OldStateValue": "OK", "Trigger": {"MetricName": "CPUUtilization", "Namespace": "AWS/EC2", "Threshold": 80.0,
        "Dimensions": [{"value": "i-0123456789abcdef0", "name": "InstanceId"}]}}
      Timestamp: '2026-05-01T10:00:00.350Z'
    events:
      - {component: i-0123456789abcdef0, resource: CPU high, state: 2, output: Threshold Crossed,
         timestamp: 1777629600, tags: ['region:EU (Ireland)', 'account:123456789012']}
  - name: a composite alarm without a trigger recovers
    payload:
      Type: Notification
      Message: >-
        {"AlarmName": "Shop", "AWSAccountId": "123456789012", "NewStateValue": "OK", "NewStateReason": "All is well",
        "StateChangeTime": "2026-05-01T10:05:00.000+0000", "Region": "EU (Ireland)"}
    events: [{component: '123456789012', resource: Shop, state: 0}]
  - name: without data the state is unknown
    payload:
      Type: Notification
      Message: '{"AlarmName": "Shop", "AWSAccountId": "1", "NewStateValue": "INSUFFICIENT_DATA", "Region": "EU"}'
    events: [{state: 3}]
  - name: a message that is not an alarm is rejected
    payload: {Type: Notification, Message: 'a text with "NewStateValue" in it'}
    refused: component
---
kind: mapper
id: aws-cloudwatch-raw
description: Amazon CloudWatch alarms over a subscription with raw message delivery
pattern: {AlarmName: {$exists: true}, NewStateValue: {$exists: true}}
fields:
  # A metric math alarm has dimensions for each of its metrics.
  component:
    from:
      - $.Trigger.Dimensions[0].value
      - "{{ (Trigger.Metrics|selectattr('MetricStat')|first).MetricStat.Metric.Dimensions[0].value }}"
      - $.AWSAccountId
  resource: $.AlarmName
  state: {from: $.NewStateValue, map: {OK: 0, ALARM: 2}, default: 3}
  output: $.NewStateReason
  long_output: $.AlarmDescription
  timestamp: {from: $.StateChangeTime, as: time}
  tags: ['region:{{ Region }}', 'account:{{ AWSAccountId }}']
  extra.alarm: $.AlarmArn
tests:
  - name: metric math names its queue
    payload:
      AlarmName: queue deep
      AWSAccountId: '123456789012'
      NewStateValue: ALARM
      NewStateReason: Threshold Crossed
      StateChangeTime: '2026-05-01T10:00:00.000+0000'
      Region: EU (Frankfurt)
      Trigger:
        Metrics:
          - {Expression: m1+m2, Id: e1, ReturnData: true}
          - Id: m1
            MetricStat: {Metric: {MetricName: Messages, Dimensions: [{name: QueueName, value: orders}]}, Period: 60}
    events: [{component: orders, resource: queue deep, state: 2, timestamp: 1777629600}]
---
kind: mapper
id: aws-sns-subscription
description: SNS asks you to confirm the subscription; open the URL in the alarm once
pattern: {Type: {$in: [SubscriptionConfirmation, UnsubscribeConfirmation]}}
fields:
  component: sns
  resource: $.TopicArn
  state: 1
  output: '{{ Type }}: to subscribe, open {{ SubscribeURL }}'
tests:
  - payload:
      Type: SubscriptionConfirmation
      TopicArn: arn:aws:sns:eu-west-1:123456789012:ops
      SubscribeURL: https://sns.eu-west-1.amazonaws.com/?Action=ConfirmSubscription
    events:
      - component: sns
        resource: arn:aws:sns:eu-west-1:123456789012:ops
        state: 1
        output: 'SubscriptionConfirmation: to subscribe, open
          https://sns.eu-west-1.amazonaws.com/?Action=ConfirmSubscription'
