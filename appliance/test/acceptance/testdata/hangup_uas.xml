<?xml version="1.0" encoding="UTF-8"?>
<scenario name="callee: answers and hangs up">
<recv request="INVITE" rrs="true"/>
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
<send retrans="500"><![CDATA[
SIP/2.0 200 OK
[last_Via:]
[last_Record-Route:]
[last_From:]
[last_To:];tag=[pid]s[call_number]
[last_Call-ID:]
[last_CSeq:]
Contact: <sip:sipp@[local_ip]:[local_port]>
Content-Length: 0

]]></send>
<recv request="ACK">
  <action>
    <ereg regexp=".*" search_in="hdr" header="From:" check_it="true" assign_to="caller"/>
    <ereg regexp=".*" search_in="hdr" header="To:" check_it="true" assign_to="callee"/>
  </action>
</recv>
<pause milliseconds="200"/>
<send retrans="500"><![CDATA[
BYE [next_url] SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch];rport
Max-Forwards: 70
[routes]
From:[$callee]
To:[$caller]
Call-ID: [call_id]
CSeq: 1 BYE
Content-Length: 0

]]></send>
<recv response="200"/>
</scenario>
