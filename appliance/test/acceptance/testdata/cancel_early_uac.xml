<?xml version="1.0" encoding="UTF-8"?>
<!-- Fields: caller, callee. The caller gives up at once: the callee has said nothing yet. -->
<scenario name="caller: INVITE 100 CANCEL 200 487 ACK">
<send retrans="500"><![CDATA[
INVITE sip:[field1]@acceptance.test SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch];rport
Max-Forwards: 70
From: <sip:[field0]@acceptance.test>;tag=[pid]c[call_number]
To: <sip:[field1]@acceptance.test>
Call-ID: [call_id]
CSeq: 1 INVITE
Contact: <sip:[field0]@[local_ip]:[local_port]>
Content-Type: application/sdp
Content-Length: [len]

v=0
o=- 1 1 IN IP4 [local_ip]
s=-
c=IN IP4 [media_ip]
t=0 0
m=audio [media_port] RTP/AVP 8
]]></send>
<recv response="100"/>
<send retrans="500"><![CDATA[
CANCEL sip:[field1]@acceptance.test SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch-2];rport
Max-Forwards: 70
From: <sip:[field0]@acceptance.test>;tag=[pid]c[call_number]
To: <sip:[field1]@acceptance.test>
Call-ID: [call_id]
CSeq: 1 CANCEL
Content-Length: 0

]]></send>
<recv response="200">
  <action>
    <ereg regexp="1 CANCEL" search_in="hdr" header="CSeq:" check_it="true" assign_to="answered"/>
  </action>
</recv>
<Reference variables="answered"/>
<recv response="487"/>
<send><![CDATA[
ACK sip:[field1]@acceptance.test SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch-5];rport
Max-Forwards: 70
From: <sip:[field0]@acceptance.test>;tag=[pid]c[call_number]
To: <sip:[field1]@acceptance.test>[peer_tag_param]
Call-ID: [call_id]
CSeq: 1 ACK
Content-Length: 0

]]></send>
</scenario>
