"""Talks to the MCP server with the client of the official Python SDK."""

import asyncio
import itertools
from concurrent.futures import ThreadPoolExecutor

from tests.support.web import key_of


class Assistant:
    """An MCP client with the key of a role. Its requests alternate between the web servers on ``ports``."""

    def __init__(self, ports, role="reader", mode="auto"):
        self._ports, self._role, self._mode = itertools.cycle(ports), role, mode
        self.version = ""
        self.largest_response = 0

    def tools(self):
        return {tool.name: tool for tool in self._run(lambda client: client.list_tools()).tools}

    def call(self, tool, **arguments):
        """Return the result of a tool, or the protocol error."""
        return self._run(lambda client: client.call_tool(tool, arguments))

    def ask(self, tool, **arguments):
        """Return the content of a call that must succeed."""
        result = self.call(tool, **arguments)
        assert not result.is_error, result.structured_content
        return result.structured_content

    def _run(self, action):
        # Playwright keeps an event loop running in the main thread.
        with ThreadPoolExecutor(1) as pool:
            return pool.submit(asyncio.run, self._connect_and(action)).result()

    async def _connect_and(self, action):
        # The SDK takes a second to import, which every collection of the tests would pay.
        import httpx2  # noqa: PLC0415
        from mcp import Client, MCPError  # noqa: PLC0415
        from mcp.client.streamable_http import streamable_http_client  # noqa: PLC0415

        async def alternate(request):
            request.url = request.url.copy_with(port=next(self._ports))

        async def measure(response):
            self.largest_response = max(self.largest_response, len(await response.aread()))

        url, headers = f"http://127.0.0.1:{next(self._ports)}/mcp", {"Authorization": f"Bearer {key_of(self._role)}"}
        hooks = {"request": [alternate], "response": [measure]}
        async with (
            httpx2.AsyncClient(headers=headers, event_hooks=hooks, trust_env=False, timeout=60) as http,
            Client(streamable_http_client(url, http_client=http), mode=self._mode) as client,
        ):
            self.version = client.protocol_version
            try:
                return await action(client)
            except MCPError as error:
                return error
