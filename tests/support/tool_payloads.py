"""Made-up payloads in the formats of the tools that need only a URL. Without arguments, each reports a failure."""

import json
from urllib.parse import quote

TIME = 1_700_000_000
ISO_TIME = "2023-11-14T22:13:20.000+0000"
SENTRY_LINK = "https://sentry.example.org/issues/41/"


def kuma(status=0, important=True, **monitor):
    tags = [{"name": "team", "value": "web"}, {"name": "priority", "value": "P2"}]
    return {
        "heartbeat": {"status": status, "time": "2023-11-14 22:13:20.000", "msg": "timeout", "important": important},
        "monitor": {"id": 1, "name": "shop", "url": "https://shop.example.org", "tags": tags} | monitor,
    }


def cloudwatch(state="ALARM", account="111"):
    alarm = {
        "AlarmName": "disk",
        "AlarmArn": f"arn:aws:cloudwatch:eu-west-1:{account}:alarm:disk",
        "AWSAccountId": account,
        "Region": "EU (Ireland)",
        "NewStateValue": state,
        "StateChangeTime": ISO_TIME,
        "Trigger": {"Dimensions": [{"name": "path", "value": "/"}, {"name": "InstanceId", "value": "i-0abc"}]},
    }
    return {"Type": "Notification", "Message": json.dumps(alarm)}


def datadog(transition="Triggered", name="Disk is full", group="host:db1,team:dba"):
    link = f"https://app.datadoghq.eu/monitors/7?from_ts=1&amp;group={quote(group)}"
    return {
        "title": f"[P2] [{transition} on {{{group}}}] {name}",
        "body": f"%%%\nFree some space.\n\n[[Monitor Status]({link})]\n%%%",
        "date": f"{TIME}000",
        "org": {"id": "5", "name": "Example"},
    }


def sentry(issue_id="41", level="error"):
    error = {
        "issue_id": issue_id,
        "title": "KeyError: cart",
        "level": level,
        "url": "https://sentry.example.org/api/0/projects/example/shop/events/ab/",
        "web_url": SENTRY_LINK,
        "tags": [["team", "web"], ["user", "ip:192.0.2.1"]],
    }
    return {"action": "triggered", "data": {"event": error}}


def sentry_issue(action):
    issue = {"id": "41", "project": {"slug": "shop"}, "assignedTo": {"type": "team", "name": "web"}, "priority": "high"}
    return {"action": action, "data": {"issue": issue}}


def sentry_metric(action, name="Slow"):
    incident = {"id": "3", "projects": ["shop"], "date_started": ISO_TIME, "alert_rule": {"id": "9", "name": name}}
    return {"action": action, "data": {"metric_alert": incident}}


def proxmox(severity="error", job="nightly", kind="vzdump"):
    fields = {"type": kind, "hostname": "pve2", "job-id": job}
    return {"title": f"Job: {severity}", "message": "Log", "severity": severity, "timestamp": TIME, "fields": fields}


def proxmox_gotify(priority=9, title="vzdump backup status (pve2.example.org): backup failed"):
    return {"title": title, "message": "```\nLog\n```", "priority": priority}


def wazuh(level=12, address="192.0.2.1"):
    alert = {
        "timestamp": ISO_TIME,
        "rule": {"id": "100200", "level": level, "description": "Many failed logins", "groups": ["sshd"]},
        "agent": {"name": "web1", "labels": {"team": "security"}},
        "data": {"srcip": address},
    }
    return {"severity": 3, "all_fields": alert}


def netdata(status="CRITICAL", old_status="CLEAR", chart="disk.var"):
    names = {"host": "db1", "chart": chart, "name": "space"}
    return names | {"status": status, "old_status": old_status, "when": TIME, "value": 97, "units": "%"}


def librenms(state=1, alerted=0, **fields):
    rule = {"rule_id": 4, "name": "Port down", "severity": "critical"}
    return rule | {"hostname": "sw1", "state": state, "alerted": alerted, "device_groups": {"2": "core"}} | fields


BUILDERS = {"uptime-kuma": kuma} | {
    build.__name__: build for build in (cloudwatch, datadog, sentry, proxmox, wazuh, netdata, librenms)
}
RECOVERIES = {
    "uptime-kuma": kuma(1),
    "cloudwatch": cloudwatch("OK"),
    "datadog": datadog("Recovered"),
    "sentry": sentry_issue("resolved"),
    "proxmox": proxmox("info"),
    "netdata": netdata("CLEAR", "CRITICAL"),
    "librenms": librenms(0, 1),
}
