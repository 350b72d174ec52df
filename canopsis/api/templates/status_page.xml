<?xml version="1.0" encoding="utf-8"?>
{#- The incident updates of a status page, as an Atom feed (RFC 4287). #}
{%- set updates = content.incidents | sum(start=[]) | sort(attribute="created", reverse=true) %}
<feed xmlns="http://www.w3.org/2005/Atom" xml:lang="{{ language }}">
  <id>urn:canopsis:status-page:{{ content.page.id }}</id>
  <title>{{ content.page.title }}</title>
  <updated>{{ utc_time(updates[0].created if updates else content.at) }}</updated>
  <author><name>{{ content.page.title }}</name></author>
  <link rel="self" href="feed{{ query }}"/>
  <link rel="alternate" type="text/html" href="../{{ content.page.id }}{{ query }}"/>
  {%- for update in updates %}
  <entry>
    <id>urn:canopsis:status-page:{{ content.page.id }}:{{ update.id }}</id>
    <title>[{{ texts[update.phase] }}] {{ update.title }}</title>
    <updated>{{ utc_time(update.created) }}</updated>
    <link rel="alternate" type="text/html" href="../{{ content.page.id }}{{ query }}"/>
    <content type="text">{{ update.message }}</content>
  </entry>
  {%- endfor %}
</feed>
