---
# BGP peers and OSPF neighbors. The standard BGP traps need no mapper. See docs/connect/devices.md.
kind: mapper
id: syslog-bgp
pattern:
  kind: syslog
  $or:
    # Cisco IOS XR
    - app: '%ROUTING-BGP-5-ADJCHANGE'
      message: {$regex: 'neighbor (?P<peer>\S+) (Up|(?P<down>Down))(.*\(VRF: (?P<vrf>[^)]+))?'}
    # Cisco NX-OS
    - app: '%BGP-5-ADJCHANGE'
      message: {$regex: '\((?P<vrf>\S+)\) neighbor (?P<peer>\S+) (Up|(?P<down>Down))'}
    # Cisco IOS
    - app: '%BGP-5-ADJCHANGE'
      message: {$regex: 'neighbor (?P<peer>\S+)( vpn vrf (?P<vrf>\S+))? (Up|(?P<down>Down))'}
    # FortiGate
    - pairs.msg: {$regex: '%BGP-5-ADJCHANGE: (VRF (?P<vrf>\d+) )?neighbor (?P<peer>\S+) (Up|(?P<down>Down))'}
    # PAN-OS
    - pairs.eventid: {$regex: '^routed-BGP-peer-(enter|(?P<down>left))-established'}
      pairs.description: {$regex: 'peer IP: (?P<peer>[\w.:]*\w)'}
      pairs.object: {$regex: '(?P<vrf>.+)?'}
    # Junos
    - app: rpd
      message:
        $regex: 'BGP peer (?P<peer>[^\s+]+).* state from (\w+ to Established|(?P<down>Established))(.*\(instance (?P<vrf>[^)]+))?'
    # HPE AOS-CX
    - message: {$regex: '\|(?P<peer>[\w.:]+): Peer (up|(?P<down>down))\..*vrf-name: (?P<vrf>\S+)'}
fields:
  component: $.host
  resource: BGP peer {{ match.peer }}
  # Two VRFs can have a peer with the same address.
  alert_fingerprint: "{{ match.vrf|default('default') }}"
  state: '{{ 2 if match.down is defined else 0 }}'
  output: {from: [$.pairs.msg, $.pairs.description, $.message]}
tests:
  - payload: {kind: syslog, host: r1, app: '%BGP-5-ADJCHANGE', message: neighbor 192.0.2.9 Down Peer closed the session}
    events: [{component: r1, resource: BGP peer 192.0.2.9, state: 2}]
---
kind: mapper
id: syslog-ospf
pattern:
  kind: syslog
  $or:
    # Cisco IOS, IOS XR and NX-OS
    - app: {$regex: '^%(ROUTING-)?OSPF(?P<v3>v3|V3)?-5-ADJCH(AN)?GE?$'}
      message: {$regex: 'Nbr (?P<peer>\S+) on (?P<port>\S+) .*?(to|went) (FULL|(?P<down>DOWN))'}
    # Junos
    - app: rpd
      message:
        $regex: 'OSPF neighbor (?P<peer>\S+) \(realm (ospf-v2|(?P<v3>\S+)) (?P<port>\S+).* changed from (\w+ to Full|(?P<down>Full))'
    # FortiGate
    - pairs.msg: {$regex: '%OSPF-5-ADJCHANGE: neighbor (?P<port>\S+)-(?P<peer>[\d.]+) (Up|(?P<down>Down))'}
    # HPE AOS-CX
    - message: {$regex: 'AdjChg: Nbr (?P<peer>\S+) on (?P<port>[^\s(:]+).* -> (Full|(?P<down>Down))'}
fields:
  component: $.host
  resource: OSPF neighbor {{ match.peer }}
  # A neighbor can be adjacent on several interfaces, and in both versions of OSPF.
  alert_fingerprint: "{{ match.port }}{{ ' v3' if match.v3 is defined else '' }}"
  state: '{{ 2 if match.down is defined else 0 }}'
  output: {from: [$.pairs.msg, $.message]}
tests:
  - payload: {kind: syslog, host: r1, app: '%OSPF-5-ADJCHG', message: 'Process 1, Nbr 192.0.2.9 on Gi0/4 from FULL to DOWN'}
    events: [{component: r1, resource: OSPF neighbor 192.0.2.9, state: 2}]
---
# ospfNbrStateChange, to the states down (1), twoWay (4) and full (8).
kind: mapper
id: trap-ospf
pattern: {kind: snmp, oid: 1.3.6.1.2.1.14.16.2.2, numbers.5: {$in: [1, 4, 8]}}
fields:
  component: $.host
  resource: OSPF neighbor {{ texts['4'] }}
  alert_fingerprint: "{{ texts['2'] }} {{ texts['3'] }}"
  state: {from: $.numbers.5, map: {'1': 2}, default: 0}
  output: OSPF neighbor {{ texts['4'] }} at {{ texts['2'] }} is {{ 'down' if numbers['5'] == 1 else 'up' }}
tests:
  - payload: {kind: snmp, host: r1, oid: 1.3.6.1.2.1.14.16.2.2, texts: {'2': 10.0.0.2, '3': '0', '4': 192.0.2.9}, numbers: {'5': 1}}
    events: [{resource: OSPF neighbor 192.0.2.9, state: 2}]
