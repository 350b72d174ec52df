"""Decodes the protocols that the gateway receives, such as SNMP and syslog. Nothing here opens a socket.

Each input becomes a message, a JSON object. The gateway adds ``kind``, ``id``, ``received`` and ``sender`` and forwards
it to Canopsis, where mapping rules turn it into events.
"""

from typing import Any

Message = dict[str, Any]
