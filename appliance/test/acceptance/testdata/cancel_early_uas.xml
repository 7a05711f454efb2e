<?xml version="1.0" encoding="UTF-8"?>
<!-- No CANCEL may come before the 100. -->
<scenario name="callee: is cancelled as soon as it says anything">
<recv request="INVITE">
  <action>
    <ereg regexp="(Record-Route: .*[^[:space:]])[[:space:]]+Max-Forwards:" search_in="msg" check_it="true" assign_to="found,routed"/>
  </action>
</recv>
<Reference variables="found"/>
<pause milliseconds="300"/>
<send><![CDATA[
SIP/2.0 100 Trying
[last_Via:]
[last_From:]
[last_To:]
[last_Call-ID:]
[last_CSeq:]
Content-Length: 0

]]></send>
<recv request="CANCEL"/>
<send><![CDATA[
SIP/2.0 200 OK
[last_Via:]
[last_From:]
[last_To:];tag=[pid]s[call_number]
[last_Call-ID:]
[last_CSeq:]
Content-Length: 0

]]></send>
<send retrans="500"><![CDATA[
SIP/2.0 487 Request Terminated
[$routed]
[last_From:]
[last_To:];tag=[pid]s[call_number]
[last_Call-ID:]
CSeq: 1 INVITE
Content-Length: 0

]]></send>
<recv request="ACK"/>
</scenario>
