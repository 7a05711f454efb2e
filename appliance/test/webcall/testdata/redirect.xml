<?xml version="1.0"?>
<!-- Redirects to the URI of the key target. -->
<scenario name="redirect">
  <recv request="INVITE"/>
  <send><![CDATA[
      SIP/2.0 302 Moved Temporarily
      [last_Via:]
      [last_From:]
      [last_To:];tag=agent
      [last_Call-ID:]
      [last_CSeq:]
      Contact: <[target]>
      Content-Length: 0
  ]]></send>
  <recv request="ACK"/>
</scenario>
