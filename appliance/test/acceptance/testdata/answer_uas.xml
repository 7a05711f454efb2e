<?xml version="1.0" encoding="UTF-8"?>
<scenario name="callee: answers">
<recv request="INVITE" rrs="true">
  <action>
    <ereg regexp="sip:[^@ ]*@acceptance.test" search_in="hdr" header="P-Called-Party-ID:" check_it="true" assign_to="called"/>
    <ereg regexp="From: .sip:([a-z0-9]+)@.*P-Asserted-Identity: .sip:\1@" search_in="msg" check_it="true" assign_to="caller"/>
    <ereg regexp="P-Charging-" search_in="msg" check_it_inverse="true" assign_to="charging"/>
  </action>
</recv>
<Reference variables="called,caller,charging"/>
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
<pause milliseconds="100"/>
<send retrans="500"><![CDATA[
SIP/2.0 200 OK
[last_Via:]
[last_Record-Route:]
[last_From:]
[last_To:];tag=[pid]s[call_number]
[last_Call-ID:]
[last_CSeq:]
Contact: <sip:sipp@[local_ip]:[local_port]>
Content-Type: application/sdp
Content-Length: [len]

v=0
o=- 2 2 IN IP4 [local_ip]
s=-
c=IN IP4 [media_ip]
t=0 0
m=audio [media_port] RTP/AVP 8
]]></send>
<recv request="ACK"/>
<recv request="BYE"/>
<send><![CDATA[
SIP/2.0 200 OK
[last_Via:]
[last_From:]
[last_To:]
[last_Call-ID:]
[last_CSeq:]
Content-Length: 0

]]></send>
</scenario>
