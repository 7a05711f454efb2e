<?xml version="1.0" encoding="UTF-8"?>
<!-- The CANCEL has one Via, so those of the INVITE are kept for its 487: they stand before Max-Forwards. -->
<scenario name="callee: rings until it is cancelled">
<recv request="INVITE">
  <action>
    <ereg regexp="(Record-Route: .*[^[:space:]])[[:space:]]+Max-Forwards:" search_in="msg" check_it="true" assign_to="found,routed"/>
  </action>
</recv>
<Reference variables="found"/>
<send><![CDATA[
SIP/2.0 180 Ringing
[last_Via:]
[last_Record-Route:]
[last_From:]
[last_To:];tag=[pid]s[call_number]
[last_Call-ID:]
[last_CSeq:]
Contact: <sip:sipp@[local_ip]:[local_port]>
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
